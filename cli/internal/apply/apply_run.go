package apply

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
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

var changeListing = command.Listing[applied]{
	Noun: "changes", Name: func(c applied) string { return strings.ToLower(c.Kind) + "/" + c.Name },
	Columns: []command.Column[applied]{
		{Head: "KIND", Keep: true, Cell: func(_ *command.App, c applied) string { return c.Kind }},
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, c applied) string { return c.Name }},
		{Head: "PROJECT", Cell: func(_ *command.App, c applied) string { return c.Project }},
		{Head: "RESULT", State: true, Cell: func(_ *command.App, c applied) string { return c.Result }},
		{Head: "FILE", IsWide: true, Cell: func(_ *command.App, c applied) string { return c.At }},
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
	w     *command.WaitFlags
	allow consent
	show  command.Progress
	// failed is the first change that has failed.
	failed atomic.Pointer[manifest.Change]
}

// run does what the plan says, kind after kind. After a failure, the creates and updates that do not need the failed
// change go on, but no delete begins.
func (p *plan) run(ctx context.Context, w *command.WaitFlags, allow consent) error {
	r := &applying{plan: p, w: w, allow: allow, show: newApplyProgress(p.a, w.Progress, p.changes)}
	titles, failures := make([]string, len(p.changes)), make([]*failure.Error, len(p.changes))
	var done []applied
	for begin := 0; begin < len(p.changes); {
		end := begin
		for end < len(p.changes) && !slices.ContainsFunc(p.changes[begin:end], p.changes[end].WaitsFor) {
			titles[end] = p.changes[end].Title()
			end++
		}
		made, _ := command.ForIndex(ctx, p.a, applyParallel, titles[begin:end], func(ctx context.Context, i int) (applied, error) {
			c := p.changes[begin+i]
			if err := p.needed(c, failures[:begin]); err != nil {
				failures[begin+i] = err
				return applied{}, err
			}
			verb, err := r.one(p.warningAbout(ctx, c), &c)
			if err != nil {
				r.failed.CompareAndSwap(nil, &c)
				failures[begin+i] = p.a.ExplainFailure(ctx, err)
			}
			return applied{c, verb}, err
		})
		done, begin = append(done, made...), end
	}
	r.show.Close()
	err := command.JoinFailures(titles, failures)
	if err != nil && ctx.Err() != nil {
		return &failure.Error{
			Code:    failure.CodeInterrupted,
			Message: "interrupted; jobs that have started keep running. Run the same command again to continue",
			Try:     command.About{App: p.a}.Again(),
		}
	}
	if p.a.IsForPeople() {
		done = slices.DeleteFunc(done, func(c applied) bool { return c.Result == changeResults[manifest.Keep] })
	}
	return command.ShowPartial(p.a, changeListing, done, 0, err)
}

// needed is the failure of a change that needs something that failed before.
func (p *plan) needed(c manifest.Change, before []*failure.Error) *failure.Error {
	for i, f := range before {
		if f != nil && c.Verb != manifest.Delete && c.Needs(p.changes[i]) {
			return &failure.Error{Code: f.Code, Reason: "not_begun", Exit: f.ExitCode(),
				Message: c.Title() + " was skipped: it depends on " + p.changes[i].Title() + ", which failed",
				Hint:    "fix that error and apply again"}
		}
	}
	return nil
}

// heldBack refuses to begin a delete once any change has failed, because the resource may be all that is left of what
// that change was meant to replace.
func (r *applying) heldBack(c manifest.Change) error {
	failed := r.failed.Load()
	if failed == nil || c.Verb != manifest.Delete {
		return nil
	}
	return &failure.Error{Code: hcp.CodeConflict, Reason: "not_begun",
		Message: c.Title() + " was not deleted, because " + failed.Title() + " failed",
		Hint:    "fix that error and run the command again"}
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
			return "", refused(r.a, c)
		}
		if err := tooMuch(r.a, c, r.allow); err != nil { // it may have come up meanwhile
			return "", err
		}
		if err := r.heldBack(c); err != nil {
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
		r.show.Notice(display.Printable(now.Title() + " changed after the plan was computed; the plan now includes " + strings.Join(lines, "; ")))
	}
}

// quiet is the change as it is when no job is at work: until then its fields are a guess.
func (r *applying) quiet(ctx context.Context, c manifest.Change) (manifest.Change, error) {
	for try, fewest := 0, len(c.Steps); c.Busy != "" && try < applyTries; try++ {
		if err := r.settle(ctx, c); err != nil {
			return c, err
		}
		var err error
		if c, err = r.again(ctx, c); err != nil {
			return c, err
		}
		if len(c.Steps) < fewest { // Another apply is making the same change, one job after the other.
			try, fewest = -1, len(c.Steps)
		}
	}
	return c, nil
}

func (r *applying) again(ctx context.Context, c manifest.Change) (manifest.Change, error) {
	docs := []manifest.Document{c.Document}
	now, err := manifest.Read(ctx, r.clients, docs)
	if err == nil && c.Verb != manifest.Delete {
		err = now.Compare(ctx, r.clients, docs, r.updatesSecrets)
	}
	if err != nil {
		return c, at(r.a, c).About(c.Noun(), c.Name, "get").Failed(err)
	}
	return now.Again(c, r.world), nil
}

func (r *applying) steps(ctx context.Context, c manifest.Change) error {
	for _, s := range c.Steps {
		accepted, err := r.send(ctx, s)
		if err != nil {
			return at(r.a, c).About(c.Noun(), c.Name, s.Verb).Failed(err)
		}
		if accepted.JobID == "" {
			continue
		}
		r.show.Update(accepted.Job)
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
	for began := r.a.Clock.Now(); ; r.a.Pause(ctx, time.Second) {
		accepted, err := s.Send(ctx, r.clients)
		if !command.IsPassing(err) || hcp.AsError(err).
			Reason == hcp.ReasonZoneAway || ctx.Err() != nil || r.a.Clock.Now().Sub(began) > command.Patience {
			return accepted, err
		}
		if command.IsLimited(err) {
			r.show.Notice(command.LimitedNotice(err))
			r.a.AwaitRetryAfter(ctx, err)
			continue
		}
		r.show.Notice("the server is unreachable, retrying: " + r.a.About("", "", "").Failed(err).Message)
	}
}

// settle waits for the jobs of a resource that is at work: an apply that was interrupted has left them.
func (r *applying) settle(ctx context.Context, c manifest.Change) error {
	noun, list := "vm", client.ListJobs{VM: string(c.Busy)}
	if !hcp.IsID(hcp.KindVM, string(c.Busy)) {
		noun, list = c.Noun(), client.ListJobs{Target: string(c.Busy)}
	}
	jobs, err := r.clients.In(c.Project).ListJobs(ctx, list)
	if err != nil {
		return r.a.About(noun, string(c.Busy), "").Failed(err)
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
	f, ok := errors.AsType[*failure.Error](err)
	return ok && f.Code == failure.CodeWaitTimeout
}

func (r *applying) follow(ctx context.Context, c manifest.Change, job hcp.JobID) error {
	p, a := r.clients.In(c.Project), at(r.a, c)
	j, err := a.Follow(ctx, r.w, r.show, job, func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		return p.WaitJobOnce(ctx, string(job), d)
	})
	if err != nil {
		return a.About("job", string(job), "").Failed(err)
	}
	if f := a.JobFailure(j); f != nil {
		return f
	}
	return nil
}

// manifests returns the registered kinds of this run.
func manifests(a *command.App) manifest.Registry { return a.Kinds }

// kindsText lists the kinds for help and messages.
func kindsText(a *command.App) string { return strings.Join(manifests(a).Kinds(), ", ") }
