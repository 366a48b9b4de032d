package lifecycle

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/parts"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// observe calls a kind's observer once. Its failure is a finding too.
func (d *Deps) observe(ctx context.Context, k *kind.Kind, r resource.Resource, endsJob bool) Observed {
	o, err := d.awaitObserver(ctx, k, r, endsJob)
	if ctx.Err() == nil {
		faultlog.Warn(d.Engine.Log, err, "failed to observe a resource", "resource", r.ID)
	}
	if err != nil {
		o = unobserved(k.Noun, r, err)
	}
	o.Of, o.AfterJob = r.UpdatedAt, lastJobID(r)
	return o
}

var errOverdue = hcp.Errorf(hcp.CodeProviderTimeout, "observer_stalled", "the observer has ignored its deadline")

// awaitObserver gives up on an observer that ignores its deadline, which would otherwise keep its last finding for ever.
// The resource gets no further call until that one has returned.
func (d *Deps) awaitObserver(ctx context.Context, k *kind.Kind, r resource.Resource, endsJob bool) (Observed, error) {
	if _, isOverdue := d.Overdue.Load(r.ID); isOverdue {
		return Observed{}, errOverdue
	}
	ctx, cancel := context.WithTimeout(ctx, 2*d.CallTimeout) // One that returns at its deadline has a result.
	defer cancel()
	var o Observed
	done := make(chan error, 1)
	go func() {
		var err error
		o, err = d.callObserver(ctx, k, r, endsJob)
		done <- err
	}()
	select {
	case err := <-done:
		return o, err
	case <-ctx.Done():
	}
	d.Overdue.Store(r.ID, nil)
	go func() {
		<-done
		d.Overdue.Delete(r.ID)
	}()
	return Observed{}, errOverdue
}

func (d *Deps) callObserver(ctx context.Context, k *kind.Kind, r resource.Resource, endsJob bool) (o Observed, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the observer panicked: %v\n%s", p, debug.Stack())
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, d.CallTimeout)
	defer cancel()
	sight := kind.Sight{Store: d.Engine.Store, Now: d.Engine.Clock.Now(), Services: d.Services}
	if o.Finding, o.Status, err = k.Observe(ctx, r, sight); err != nil {
		return o, err
	}
	o.Status = k.Conceal(o.Status)
	err = withholdRepair(ctx, d.Engine.Store, k.Noun, r, &o.Finding)
	if err == nil && k.HasParts() {
		err = d.checkParts(ctx, k, r, endsJob, &o)
	}
	return o, err
}

// checkParts adds a condition if a job has left a part behind. A verb that fails leaves the state active, and the kind's
// observer cannot know what has been applied.
func (d *Deps) checkParts(ctx context.Context, k *kind.Kind, r resource.Resource, endsJob bool, o *Observed) error {
	switch {
	case endsJob:
	case r.Activity != "": // The job is at work on them.
		if i := slices.IndexFunc(r.Conditions, func(c hcp.Condition) bool { return c.Type == kind.ConditionPartsOutdated }); i >= 0 {
			o.Conditions = append(o.Conditions, r.Conditions[i])
		}
		return nil
	case len(r.Conditions) == 0 && (r.LastJob == nil || r.LastJob.State == hcp.JobSucceeded): // That job has ended with this check.
		return nil
	}
	r.Status = o.Status
	r, err := k.Reveal(ctx, d.Engine.Store, d.Sealer, r)
	if err != nil {
		return err
	}
	declared, err := k.DeclaredParts(r)
	if err != nil {
		return err
	}
	if slot := parts.FirstOutdated(d.Kinds, r, declared); slot != "" {
		o.Conditions = append(o.Conditions, hcp.Condition{Type: kind.ConditionPartsOutdated, Reason: "not_applied",
			Message: fmt.Sprintf("a change of the part %s has not been completed; retry the failed job, or update the %s", slot, k.Noun)})
	}
	return nil
}

// unobserved is the result of an observer that has failed. The conditions that it found earlier stay.
func unobserved(noun string, r resource.Resource, err error) Observed {
	earlier := slices.DeleteFunc(slices.Clone(r.Conditions), func(c hcp.Condition) bool { return c.Type == kind.ConditionUnobserved })
	failed := hcp.Condition{Type: kind.ConditionUnobserved, Reason: strings.ToLower(string(hcp.AsError(err).Code)),
		Message: "HCP could not check the " + noun + ", so its status may be outdated"}
	return Observed{Finding: kind.Finding{Conditions: append([]hcp.Condition{failed}, earlier...)}, Status: r.Status}
}
