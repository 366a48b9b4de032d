package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// applyParallel is how many changes are at work at a time: most of it is waiting for jobs.
	applyParallel = 32
	// applyTries is how often one change is planned anew when somebody else was faster.
	applyTries = 5
)

// applied is a change with what became of it.
type applied struct {
	manifest.Change
	Result string `json:"result,omitempty"` // empty: it is only planned
}

var changeListing = listing[applied]{
	noun: "changes", name: func(c applied) string { return strings.ToLower(c.Kind) + "/" + c.Name },
	columns: []column[applied]{
		{head: "KIND", keep: true, cell: func(_ *app, c applied) string { return c.Kind }},
		{head: "NAME", keep: true, cell: func(_ *app, c applied) string { return c.Name }},
		{head: "PROJECT", cell: func(_ *app, c applied) string { return c.Project }},
		{head: "RESULT", state: true, cell: func(_ *app, c applied) string { return c.Result }},
		{head: "FILE", isWide: true, cell: func(_ *app, c applied) string { return c.At }},
	},
}

func results(changes []manifest.Change) []applied {
	list := make([]applied, len(changes))
	for i, c := range changes {
		list[i].Change = c
	}
	return list
}

// applying is a plan that is carried out.
type applying struct {
	*plan
	w     *waitFlags
	allow consent
	show  progress
}

// run does what the plan says, kind after kind. What does not need a thing that failed
// goes on.
func (p *plan) run(ctx context.Context, w *waitFlags, allow consent) error {
	r := &applying{p, w, allow, p.a.newApplyProgress(w.progress, p.changes)}
	titles, failures := make([]string, len(p.changes)), make([]*failure, len(p.changes))
	var done []applied
	for begin := 0; begin < len(p.changes); {
		end := begin
		for end < len(p.changes) && !slices.ContainsFunc(p.changes[begin:end], p.changes[end].WaitsFor) {
			titles[end] = p.changes[end].Title()
			end++
		}
		made, _ := forIndex(ctx, p.a, applyParallel, titles[begin:end], func(ctx context.Context, i int) (applied, error) {
			c := p.changes[begin+i]
			if err := p.needed(c, failures[:begin]); err != nil {
				failures[begin+i] = err
				return applied{}, err
			}
			verb, err := r.one(ctx, &c)
			if err != nil {
				failures[begin+i] = p.a.explainFailure(ctx, err)
			}
			return applied{c, verb}, err
		})
		done, begin = append(done, made...), end
	}
	r.show.close()
	err := joinFailures(titles, failures)
	if err != nil && ctx.Err() != nil {
		return &failure{Code: codeInterrupted, Message: "interrupted; jobs that have started keep running. Run the same command again to continue", Try: about{a: p.a}.again()}
	}
	if p.a.isForPeople() {
		done = slices.DeleteFunc(done, func(c applied) bool { return c.Result == changeResults[manifest.Keep] })
	}
	return showPartial(p.a, changeListing, done, 0, err)
}

// needed is the failure of a change that needs something that failed before.
func (p *plan) needed(c manifest.Change, before []*failure) *failure {
	for i, f := range before {
		if f != nil && c.Verb != manifest.Delete && c.Needs(p.changes[i]) {
			return &failure{Code: f.Code, Reason: "not_begun", Exit: f.exitCode(), Message: c.Title() + " was skipped: it depends on " + p.changes[i].Title() + ", which failed",
				Hint: "fix that error and apply again"}
		}
	}
	return nil
}

var changeResults = map[manifest.Verb]string{manifest.Keep: "unchanged", manifest.Create: "created", manifest.Update: "updated", manifest.Delete: "deleted"}

// one makes one change, and says what it did. When somebody else was faster, or a job was
// at work, it looks again and does what is left.
func (r *applying) one(ctx context.Context, shown *manifest.Change) (result string, err error) {
	c := *shown
	if c.Skipped != "" {
		return skipped, nil
	}
	for try := 1; ; try++ {
		if c, err = r.quiet(ctx, c); err != nil {
			return "", err
		}
		if c.Verb == manifest.Never {
			return "", r.a.refused(c)
		}
		if err := r.a.tooMuch(c, r.allow); err != nil { // it may have come up meanwhile
			return "", err
		}
		r.amend(shown, c)
		err = r.steps(ctx, c)
		overtaken := c.Verb != manifest.Delete && (hcp.IsCode(err, hcp.CodeConflict) || hcp.IsCode(err, hcp.CodePreconditionFailed))
		if err == nil || !overtaken || try == applyTries {
			return changeResults[c.Verb], err
		}
		left, lookErr := r.again(ctx, c)
		if lookErr == nil {
			left, lookErr = r.quiet(ctx, left)
		}
		if lookErr != nil {
			return "", lookErr
		}
		if left.Verb == manifest.Never || !left.Within(c) {
			return "", err
		}
		if len(left.Steps) < len(c.Steps) {
			try = 0 // somebody does the same, and has done a part of it
		}
		c = left
	}
}

// amend prints the fields that appeared when a change was planned again, before they are changed,
// and adds them to the result.
func (r *applying) amend(shown *manifest.Change, now manifest.Change) {
	var lines []string
	for _, f := range now.Fields {
		if !slices.ContainsFunc(shown.Fields, func(old manifest.Field) bool { return old.Name == f.Name && old.New == f.New }) {
			shown.Verb, shown.Fields, lines = now.Verb, append(shown.Fields, f), append(lines, fieldText(f))
		}
	}
	if len(lines) > 0 {
		r.show.notice(printable(now.Title() + " changed after the plan was computed; the plan now includes " + strings.Join(lines, "; ")))
	}
}

// quiet is the change as it is when no job is at work: until then its fields are a guess.
func (r *applying) quiet(ctx context.Context, c manifest.Change) (manifest.Change, error) {
	for try := 0; c.Busy != "" && try < applyTries; try++ {
		if err := r.settle(ctx, c); err != nil {
			return c, err
		}
		var err error
		if c, err = r.again(ctx, c); err != nil {
			return c, err
		}
	}
	return c, nil
}

func (r *applying) again(ctx context.Context, c manifest.Change) (manifest.Change, error) {
	now, err := manifest.Read(ctx, r.clients, []manifest.Document{c.Document})
	if err != nil {
		return c, r.a.at(c).about(c.Noun(), c.Name, "get").failed(err)
	}
	return now.Again(c, r.world), nil
}

func (r *applying) steps(ctx context.Context, c manifest.Change) error {
	for _, s := range c.Steps {
		accepted, err := r.send(ctx, s)
		if err != nil {
			return r.a.at(c).about(c.Noun(), c.Name, s.Verb).failed(err)
		}
		if accepted.JobID == "" {
			continue
		}
		r.show.update(accepted.Job)
		if err := r.follow(ctx, c, accepted.JobID); err != nil {
			return err
		}
	}
	return nil
}

// send waits for a server that does not answer, as whoever waits for a job does: hcpd that
// starts again leaves no hole in what was applied. A call that was taken without an answer is
// in conflict with its repeat, and the change is then planned anew.
func (r *applying) send(ctx context.Context, s manifest.Step) (client.Accepted, error) {
	for began := r.a.clock.Now(); ; r.a.pause(ctx, time.Second) {
		accepted, err := s.Send(ctx, r.clients)
		if !isPassing(err) || hcp.AsError(err).Reason == hcp.ReasonZoneAway || ctx.Err() != nil || r.a.clock.Now().Sub(began) > patience {
			return accepted, err
		}
		if isLimited(err) {
			r.show.notice(limitedNotice(err))
			r.a.awaitRetryAfter(ctx, err)
			continue
		}
		r.show.notice("the server is unreachable, retrying: " + r.a.about("", "", "").failed(err).Message)
	}
}

// settle waits for the jobs of a resource that is at work: an apply that was interrupted has left them.
func (r *applying) settle(ctx context.Context, c manifest.Change) error {
	noun, list := "vm", client.ListJobs{VM: string(c.Busy)}
	if _, isRegistered := c.Document.Spec.(*manifest.Resource); isRegistered {
		noun, list = c.Noun(), client.ListJobs{Target: string(c.Busy)}
	}
	jobs, err := r.clients.Project(c.Project).ListJobs(ctx, list)
	if err != nil {
		return r.a.about(noun, string(c.Busy), "").failed(err)
	}
	for _, j := range jobs.Items {
		if j.State.Final() {
			continue
		}
		// How it ends shows at the next look; that it has not ended is told.
		if err := r.follow(ctx, c, j.ID); err != nil && (ctx.Err() != nil || isUnfinished(err)) {
			return err
		}
	}
	return nil
}

func isUnfinished(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.Code == codeWaitTimeout
}

func (r *applying) follow(ctx context.Context, c manifest.Change, job hcp.JobID) error {
	p, a := r.clients.Project(c.Project), r.a.at(c)
	j, err := a.follow(ctx, r.w, r.show, job, func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		return p.WaitJobOnce(ctx, string(job), d)
	})
	if err != nil {
		return a.about("job", string(job), "").failed(err)
	}
	if f := a.jobFailure(j); f != nil {
		return f
	}
	return nil
}

// manifests returns the registered kinds of this run.
func (a *app) manifests() manifest.Registry { return a.kinds }

// kindsText lists the kinds for help and messages.
func (a *app) kindsText() string { return strings.Join(a.manifests().Kinds(), ", ") }
