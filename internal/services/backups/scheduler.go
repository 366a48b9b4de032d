package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// RunSchedules starts the backups that are due, and applies the retention after those that have ended. However many
// runs a schedule has missed, it makes up for them with one. Two nodes may call it at once during a failover.
func (s Service) RunSchedules(ctx context.Context) (more bool, err error) {
	all, err := allSchedules(ctx, s.Store)
	for _, o := range all {
		isOfEarlierRelease := o.Status.VolumeID != string(o.Status.Private.Volume)
		if (isOfEarlierRelease || o.Status.Private.IsFollowing || s.isDue(o) || s.skippedRun(o) != "") && ctx.Err() == nil {
			_, turnErr := s.withSchedule(ctx, o.ID, func(t *turn) error { return t.advance(ctx) })
			err = errors.Join(err, turnErr)
		}
	}
	return false, err
}

func (s Service) isDue(o Schedule) bool {
	at, err := time.Parse(time.RFC3339, o.Status.NextRun)
	return err == nil && !at.After(s.Clock.Now())
}

// skippedRun returns the next run if that comes before next_run, because the clock was ahead when that was set.
func (s Service) skippedRun(o Schedule) string {
	next, err := o.Spec.next(s.Clock.Now().Add(clockSkew))
	if err != nil || timestamp(next) >= o.Status.NextRun {
		return ""
	}
	return timestamp(next)
}

// turn is one change of a schedule's status. Its requests are idempotent, so it can be repeated.
type turn struct {
	Service
	Schedule
	subject journal.Subject
	writer  journal.Writer
}

// withSchedule stores the status that change leaves, unless somebody has changed the schedule meanwhile.
func (s Service) withSchedule(ctx context.Context, id string, change func(*turn) error) (isLost bool, _ error) {
	st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id)
	if err != nil {
		return false, err
	}
	t := &turn{Service: s, subject: kind.SubjectOf(st.Resource)}
	t.writer = journal.Writer{Call: hcp.Call{Actor: journal.System}, Now: s.Clock.Now(), NewID: s.NewID}
	if t.Schedule, err = kind.Decode[ScheduleSpec, ScheduleStatus](st.Resource); err != nil {
		return false, err
	}
	before := t.Status
	if err = change(t); isHeld(err) {
		err = nil
	}
	if reflect.DeepEqual(t.Status, before) {
		return false, err
	}
	next, w := st.Resource, &t.writer
	next.Status, _ = json.Marshal(t.Status) // Strings and bools always encode.
	kind.Record(w, st.Resource, &next)
	w.Commit.Actor, w.Commit.Epoch, w.Commit.Seq = persistence.ActorRef{Kind: persistence.ActorResource, ID: id}, st.Epoch, st.Seq
	commitErr := s.Store.Commit(ctx, w.Commit)
	if _, isLost := persistence.RefusalOf(commitErr); isLost {
		return true, err
	}
	return false, errors.Join(err, commitErr)
}

func (t *turn) advance(ctx context.Context) (err error) {
	t.Status.VolumeID = string(t.Status.Private.Volume)
	t.Status.NextRun = cmp.Or(t.skippedRun(t.Schedule), t.Status.NextRun)
	if t.Status.Private.IsFollowing {
		err = t.follow(ctx)
	}
	if t.isDue(t.Schedule) {
		if runErr := t.runDue(ctx); runErr != nil && !isHeld(runErr) || err == nil {
			err = runErr
		}
	}
	return err
}

// maxProblems is how many of a run's problems last_error has.
const maxProblems = 3

// note adds a problem of the current run to last_error, and reports whether it is new.
func (t *turn) note(problem string) bool {
	p := &t.Status.Private
	if slices.Contains(p.Problems, problem) || len(p.Problems) > maxProblems {
		return false
	}
	if len(p.Problems) == maxProblems {
		problem = "and more"
	}
	p.Problems = append(slices.Clip(p.Problems), problem)
	t.Status.LastError = strings.Join(p.Problems, "; ")
	return true
}

// report is note for a problem about which no backup publishes an event.
func (t *turn) report(prefix string, e *hcp.Error) {
	if t.note(prefix + e.Message) {
		t.publish(e)
	}
}

func (t *turn) publish(e *hcp.Error) {
	t.writer.AddEvent(t.subject, hcp.EventBackupFailed, nil, hcp.EventData{Name: t.Name, Code: e.Code, Reason: e.Reason})
}

func (t *turn) backups(ctx context.Context) ([]Backup, error) {
	f := persistence.ResourceFilter{Project: t.Project, Kind: KindBackup, Labels: map[string]string{ScheduleLabel: t.ID}}
	return kind.List[Spec, Status](ctx, t.Store, f)
}

// request is made in the name of the schedule's owner, whose quota and policies apply.
func (t *turn) request(ctx context.Context, occasion string, r resource.Request) (hcp.Answer, error) {
	r.Org, r.Project = t.Org, t.Project
	return t.submit(ctx, t.Owner, t.ID+" "+occasion, r)
}

// follow applies the retention and verifies backups until the jobs of the current run have ended. Each request is
// accepted once per run, so one that fails is left to the next.
func (t *turn) follow(ctx context.Context) error {
	all, err := t.backups(ctx)
	if err != nil {
		return err
	}
	in, err := readRepositories(ctx, t.Store) // It comes second, so it has all damage that the backups show.
	if err != nil {
		return err
	}
	p := &t.Status.Private
	t.noteFailures(all, in)
	isBusy := slices.ContainsFunc(all, func(b Backup) bool { return b.Activity != "" })
	var u upkeep
	if !t.Spec.Paused {
		u = t.Spec.upkeep(all, in, t.Clock.Now(), !p.IsOverQuota)
	}
	for _, work := range []struct {
		verb    string
		backups []Backup
	}{{verbVerify, u.unverified}, {resource.Delete, u.expired}} {
		for _, b := range work.backups {
			isStarted, err := t.tend(ctx, work.verb, b)
			if err != nil {
				return err
			}
			isBusy = isBusy || isStarted
		}
	}
	if p.IsFollowing = isBusy; !isBusy && p.Stalled == "" {
		t.Status.LastError = strings.Join(p.Problems, "; ")
	}
	return nil
}

func (t *turn) noteFailures(all []Backup, in repositories) {
	p := t.Status.Private
	for _, b := range all {
		if b.Status.Private.Run != p.Run || p.Run == "" && b.ID != t.Status.LastBackup { // Release 48b4a5ad has no runs.
			continue
		}
		if b.State == hcp.ResourceError && b.LastJob != nil {
			t.note(t.about(b.Status.Source) + failureOf(b).Message)
		}
		if in.of(b).IsDamaged() {
			t.note("the project's repository on " + b.Status.StoredOn + " is damaged, and the operator must repair it")
		}
	}
}

func failureOf(b Backup) *hcp.Error {
	if e := b.LastJob.Error; e != nil {
		return &hcp.Error{Code: e.Code, Reason: e.Reason, Message: e.Message}
	}
	return hcp.Errorf(hcp.CodeConflict, "cancelled", "the backup was cancelled")
}

// tend verifies or deletes a backup, and reports whether there is more to wait for.
func (t *turn) tend(ctx context.Context, verb string, b Backup) (isStarted bool, _ error) {
	if b.Activity != "" {
		return true, nil
	}
	// The generation changes if the backup has just lost its label or gained a lock.
	answer, err := t.request(ctx, b.ID+" after "+t.Status.Private.Run, resource.Request{Verb: verb, Target: b.ID, IfGeneration: b.Generation})
	prefix := "could not " + verb + " " + b.Name + ": "
	switch {
	case mayPass(ctx, err):
		return false, err
	case hcp.IsCode(err, hcp.CodePreconditionFailed):
		return true, nil
	case hcp.IsCode(err, hcp.CodeNotFound):
	case err != nil:
		t.report(prefix, hcp.AsError(err))
	case answer.Replayed && b.LastJob != nil && b.LastJob.Error != nil:
		t.report(prefix, failureOf(b))
	}
	return err == nil && !answer.Replayed, nil
}
