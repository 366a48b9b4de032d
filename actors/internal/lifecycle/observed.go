package lifecycle

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Observed is the message with the result of an observer.
type Observed struct {
	kind.Finding
	Status json.RawMessage
	// Of is the UpdatedAt of the row that was observed. The status and the repair apply only while that is current.
	Of time.Time
	// AfterJob is that row's last job. Nothing applies once another has ended, because that makes the next observation due.
	AfterJob hcp.JobID
}

func lastJobID(r resource.Resource) hcp.JobID {
	if r.LastJob == nil {
		return ""
	}
	return r.LastJob.ID
}

// repairPause is how long a verb that has failed is not started as a repair.
const repairPause = 5 * time.Minute

// isObservable reports whether a resource is between its create and its delete.
func isObservable(r resource.Resource) bool { return r.ObservedGeneration > 0 && r.AcceptsReferences() }

// changes reports whether an observation has anything to store or to start.
func (o Observed) changes(k kind.Kind, r resource.Resource, now time.Time) bool {
	return !slices.Equal(withSince(o.Conditions, r.Conditions, now), r.Conditions) || o.changesStatus(r) || o.mayRepair(k, r, now)
}

// isCurrent reports whether the row has not changed since it was observed. A running job owns the status.
func (o Observed) isCurrent(r resource.Resource) bool {
	return o.Of.Equal(r.UpdatedAt) && r.Activity == ""
}

func (o Observed) changesStatus(r resource.Resource) bool {
	return o.isCurrent(r) && !bytes.Equal(o.Status, r.Status)
}

func (o Observed) mayRepair(k kind.Kind, r resource.Resource, now time.Time) bool {
	if o.Repair == nil || !o.isCurrent(r) {
		return false
	}
	last := r.LastJob
	switch {
	case last == nil || last.Kind != k.JobKind(o.Repair.Verb):
		return true
	case last.State == hcp.JobSucceeded: // A repair that does not help must not run without end.
		return now.Sub(last.FinishedAt) >= k.ObserveEvery
	}
	return now.Sub(last.FinishedAt) >= repairPause
}

// withSince gives each condition the time from which it has held.
func withSince(found, stored []hcp.Condition, now time.Time) (all []hcp.Condition) {
	for _, c := range found {
		c.Since = now
		if i := slices.IndexFunc(stored, func(old hcp.Condition) bool { return old.Type == c.Type && old.Reason == c.Reason }); i >= 0 {
			c.Since = stored[i].Since
		}
		all = append(all, c)
	}
	return all
}

func (a *adapter) Handle(msg any, now time.Time) bool {
	o, isObserved := msg.(Observed)
	res, shard := a.State.Resource, resource.Shard(a.self.ID())
	if !isObserved || !isObservable(res) || a.deps.Engine.MayAct() != nil || !a.deps.Engine.Owns(shard) {
		return isObserved
	}
	if o.Repair != nil && a.deps.Freezes().Of(shard, res.Project, a.kind.JobKind(o.Repair.Verb)) != nil {
		o.Repair = nil
	}
	t := begin(a.deps.Config, *a.kind, a.State, now)
	isChanged, err := t.observe(o)
	if err != nil {
		a.deps.Engine.Log.WarnContext(a.About(), "a repair was refused", "verb", o.Repair.Verb, "err", err)
	}
	if isChanged {
		a.Perform(msg, t.decision(true))
	}
	return true
}

// observe stores an observation and starts its repair. The error is the refusal of the repair.
func (t *turn) observe(o Observed) (isChanged bool, err error) {
	before := t.res
	if o.AfterJob != lastJobID(before) {
		return false, nil
	}
	isChanged = t.setConditions(o.Conditions)
	if o.changesStatus(before) {
		t.res.Status, isChanged = o.Status, true
	}
	t.derive()
	if !o.mayRepair(t.kind, before, t.Now) {
		t.KeepRunning()
		return isChanged, nil
	}
	err = t.repair(*o.Repair)
	return isChanged || err == nil, err
}

// setConditions stores what the observer has found, and adds an event if that has changed.
func (t *turn) setConditions(found []hcp.Condition) (isChanged bool) {
	before := t.res.Conditions
	t.res.Conditions = withSince(found, before, t.Now)
	if slices.Equal(t.res.Conditions, before) {
		return false
	}
	reason := "recovered"
	if len(found) > 0 {
		reason = found[0].Reason
	}
	t.AddEvent(kind.SubjectOf(t.res), hcp.EventResourceUpdated, nil, hcp.EventData{Name: t.res.Name, Reason: reason})
	return true
}

func (t *turn) repair(r kind.Repair) error {
	if _, isOwn := t.kind.Verb(r.Verb); !isOwn || slices.Contains([]string{resource.Create, resource.Update, resource.Delete}, r.Verb) {
		return hcp.Errorf(hcp.CodeInternal, "unknown_verb", "a repair must be one of the kind's own verbs")
	}
	cmd := hcp.Command{Verb: hcp.Verb(t.kind.JobKind(r.Verb))}
	body, err := json.Marshal(r.Args)
	if err == nil {
		cmd.Args, err = t.kind.ResolveArgs(r.Verb, body, func(_, id string) (string, error) { return id, nil })
	}
	if err == nil {
		t.trigger = r.Reason
		_, err = t.change(cmd, nil)
	}
	return err
}
