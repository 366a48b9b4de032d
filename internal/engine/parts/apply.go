// Package parts makes the parts of a resource what its kind declares. It decides from the stored state alone, so any job
// continues where another has stopped. The decisions in plan.go are pure. Start reading at Apply.
package parts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Apply does what can be done now for the selected slots, and updates the Parts and the Children of j. It returns as the
// methods of children.Job do. Surplus parts are removed only once all others are as wanted.
func Apply(ctx context.Context, j *children.Job, wanted kind.Wanted) error {
	if err := validate(j.Kinds, wanted.Parts); err != nil {
		return err
	}
	j.Parts = slices.Clone(j.Parts)
	ready := map[kind.Slot]string{}
	var pending, failure error
	for _, p := range wanted.Parts {
		var err error
		switch missing := firstMissing(p, ready); {
		case !wanted.Selects(p.Slot):
		case missing == "":
			err = advance(ctx, j, wanted, resolve(p, string(j.Job.VM), ready))
			err = leaveToRepair(ctx, j, p, err)
		case pending == nil && failure == nil:
			err = hcp.Errorf(hcp.CodeConflict, "part_missing", "the part %s needs the part %s, which does not exist", p.Slot, missing).
				WithHint("update the resource to create it")
		default:
			continue
		}
		wait, isPending := errors.AsType[kind.Pending](err)
		switch has := find(j.Parts, p.Slot); {
		case isPending && (pending == nil || wait == errStored):
			pending = err
		case err != nil && !isPending:
			failure = cmp.Or(failure, err)
		case err == nil && has != nil && has.IsCreated:
			ready[p.Slot] = has.ID
		}
	}
	if err := cmp.Or(pending, failure); err != nil { // A failure waits for the other parts, and holds up only those that need its own.
		return err
	}
	return removeSurplus(ctx, j, wanted)
}

// leaveToRepair drops the failure of an update to change a part that is lost, or that names a lost one. The update would
// leave a state that allows no repair, and so would every later one. The part stays outdated until the repair applies it.
func leaveToRepair(ctx context.Context, j *children.Job, p kind.Part, failure error) error {
	_, isOfRequest := errors.AsType[children.Failure](failure)
	if has := find(j.Parts, p.Slot); !isOfRequest || j.Job.Kind.Word() != resource.Update || has == nil || !has.IsCreated {
		return failure
	}
	for _, slot := range append(namedBy(p), p.Slot) {
		if seen, err := kind.See(ctx, j.Store, *find(j.Parts, slot)); err != nil || seen.IsLost() {
			return err
		}
	}
	return failure
}

// errStored has a decision committed. The next round acts on it.
var errStored = kind.Pending{After: time.Millisecond}

func find(all []resource.Part, slot kind.Slot) *resource.Part {
	if i := slices.IndexFunc(all, func(p resource.Part) bool { return p.Slot == string(slot) }); i >= 0 {
		return &all[i]
	}
	return nil
}

// Remove deletes the parts that are meant, and forgets them afterwards.
func Remove(ctx context.Context, j *children.Job, isMeant func(resource.Part) bool) (err error) {
	j.Parts = slices.Clone(j.Parts)
	var ids []string
	for i, has := range j.Parts {
		if !isMeant(has) {
			continue
		}
		if has.IsCreated || has.Change != nil {
			j.Parts[i].IsCreated, j.Parts[i].Change, err = false, nil, errStored
		}
		ids = append(ids, has.ID)
	}
	if len(ids) == 0 || err != nil {
		return err
	}
	if j.Job.Children, err = j.Delete(ctx, func(id string) bool { return slices.Contains(ids, id) }); err == nil {
		j.Parts = slices.DeleteFunc(j.Parts, isMeant)
	}
	return err
}

// advance returns nil once a part is as wanted.
func advance(ctx context.Context, j *children.Job, wanted kind.Wanted, w want) error {
	if find(j.Parts, w.Slot) == nil {
		j.Parts = append(j.Parts, resource.Part{Slot: string(w.Slot)})
	}
	has := find(j.Parts, w.Slot)
	has.Fields, has.Settings = maps.Clone(has.Fields), maps.Clone(has.Settings)
	if c := has.Change; c != nil && c.Job == j.Job.ID && c.Step == j.Intent.Step {
		if err := follow(ctx, j, w, has); err != nil {
			return err
		}
		if next := w.succeeded(j.Kinds, has); next != nil {
			return intend(j, has, *next)
		}
	}
	has.Change = nil
	var seen kind.Seen
	var err error
	if has.ID != "" {
		if seen, err = kind.See(ctx, j.Store, *has); err != nil {
			return err
		}
	}
	switch next, err := w.plan(j.Kinds, has, seen); {
	case next == nil:
		return err
	case next.Verb == resource.Delete:
		return cmp.Or(removeSpare(ctx, j, wanted, func(p resource.Part) bool { return p.Slot == string(w.Slot) }), error(errStored))
	case next.Verb == resource.Create:
		has.ID, has.Project = j.NewID(hcp.IDKindOf(w.Kind)), w.project(j.Job.Project)
		fallthrough
	default:
		return intend(j, has, *next)
	}
}

// intend records the next request about a part.
func intend(j *children.Job, has *resource.Part, c resource.PartChange) error {
	c.Job, c.Step = j.Job.ID, j.Intent.Step
	has.Change = &c
	has.Requests++
	j.Job.Children = slices.DeleteFunc(slices.Clone(j.Job.Children), func(c hcp.Child) bool { return isRequestOf(c, *has) })
	return errStored
}

// slotOf names the part's present request among the job's children.
func slotOf(has resource.Part) string {
	if has.Change.Verb == resource.Create {
		return has.Slot
	}
	return has.Slot + " " + has.Change.Verb
}

func isRequestOf(c hcp.Child, has resource.Part) bool {
	return c.Step == has.Change.Step && c.Slot == slotOf(has)
}

// follow sends the recorded request about a part, and returns nil once it has succeeded.
func follow(ctx context.Context, j *children.Job, w want, has *resource.Part) error {
	i := slices.IndexFunc(j.Job.Children, func(c hcp.Child) bool { return isRequestOf(c, *has) })
	if i < 0 {
		if err := j.Reclaim(ctx, *has); err != nil {
			return err
		}
		request := kind.Child{Slot: slotOf(*has), Kind: has.Kind, Verb: has.Change.Verb, Target: has.ID, Body: w.bodyOf(j.Kinds, *has)}
		sent, err := j.Follow(ctx, request, fmt.Sprint(has.ID, " request ", has.Requests))
		if err != nil {
			return err
		}
		if f := sent.Fault; f != nil && f.Reason == "already_in_state" {
			sent.Fault = nil
		}
		i, j.Job.Children = len(j.Job.Children), children.With(j.Job.Children, sent.Child)
	}
	statuses, err := children.Read(ctx, j.Store, j.Job.Children[i])
	switch {
	case err != nil:
		return err
	case statuses.Unfinished() != nil:
		return kind.Pending{}
	case statuses.Failed() != nil:
		return children.Failure{Child: statuses[0]}
	}
	return nil
}
