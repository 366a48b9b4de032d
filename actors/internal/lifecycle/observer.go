package lifecycle

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// observe calls a kind's observer once. Its failure is a finding too.
func (d *Deps) observe(ctx context.Context, k *kind.Kind, r resource.Resource) Observed {
	o, err := d.callObserver(ctx, k, r)
	if ctx.Err() == nil {
		faultlog.Warn(d.Engine.Log, err, "failed to observe a resource", "resource", r.ID)
	}
	if err != nil {
		return unobserved(k.Noun, r, err)
	}
	return o
}

func (d *Deps) callObserver(ctx context.Context, k *kind.Kind, r resource.Resource) (o Observed, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the observer panicked: %v\n%s", p, debug.Stack())
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, d.CallTimeout)
	defer cancel()
	if o.Finding, o.Status, err = k.Observe(ctx, r, kind.Sight{Store: d.Engine.Store, Now: d.Engine.Clock.Now()}); err != nil {
		return o, err
	}
	o.Status, o.Of = k.Conceal(o.Status), r.UpdatedAt
	err = withholdRepair(ctx, d.Engine.Store, k.Noun, r, &o.Finding)
	return o, err
}

// unobserved is the result of an observer that has failed. The conditions that it found earlier stay.
func unobserved(noun string, r resource.Resource, err error) Observed {
	earlier := slices.DeleteFunc(slices.Clone(r.Conditions), func(c hcp.Condition) bool { return c.Type == kind.ConditionUnobserved })
	failed := hcp.Condition{Type: kind.ConditionUnobserved, Reason: strings.ToLower(string(hcp.AsError(err).Code)),
		Message: "HCP could not check the " + noun + ", so its status may be outdated"}
	return Observed{Finding: kind.Finding{Conditions: append([]hcp.Condition{failed}, earlier...)}, Status: r.Status, Of: r.UpdatedAt}
}
