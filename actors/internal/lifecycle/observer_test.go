package lifecycle

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// probe returns a kind whose observer calls wait and then finds nothing, a resource of it, and what observes that.
func probe(wait func(context.Context)) (kind.Kind, resource.Resource, *Deps) {
	type none = struct{}
	k := kind.Define(kind.Definition[none, none]{Name: "probe", Summary: "A probe",
		Create: []kind.Step[none, none]{{Name: "nothing", Do: func(context.Context, *kind.Object[none, none]) error { return nil }}},
		Observe: func(ctx context.Context, _ *kind.Object[none, none], _ kind.Sight) (kind.Finding, error) {
			wait(ctx)
			return kind.Finding{}, nil
		}})
	r := resource.Resource{Meta: resource.Meta{ID: "probe_1"}, Spec: json.RawMessage("{}"), Status: json.RawMessage("{}")}
	return k, r, &Deps{Engine: engine.Deps{Clock: clock.Real(), Log: slog.New(slog.DiscardHandler)},
		CallTimeout: time.Second, Overdue: &sync.Map{}}
}

func TestAnObserverThatIgnoresItsDeadlineIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		calls, release := make(chan bool, 3), make(chan struct{})
		k, r, deps := probe(func(ctx context.Context) {
			calls <- true
			<-release
			<-ctx.Done()
		})
		for range 2 {
			if found := deps.observe(t.Context(), &k, r, false).Conditions; len(found) != 1 || found[0].Type != kind.ConditionUnobserved {
				t.Errorf("a stalled observer gives %+v", found)
			}
		}
		if len(calls) != 1 {
			t.Errorf("%d calls have piled up", len(calls))
		}
		close(release)
		synctest.Wait()
		if found := deps.observe(t.Context(), &k, r, false).Conditions; len(found) > 0 {
			t.Errorf("an observer that returns at its deadline gives %+v", found)
		}
	})
}

func TestASlowObservationDoesNotUndoThatOfALaterJob(t *testing.T) {
	t.Parallel()
	k, r, deps := probe(func(context.Context) {})
	config := engine.Config{NewID: func(hcp.IDKind) string { return "id" }}
	before := deps.observe(t.Context(), &k, r, false)
	r.LastJob, r.Conditions = &hcp.LastJob{ID: "job_1"}, []hcp.Condition{{Type: "full"}}
	if isChanged, _ := begin(config, k, state{Resource: r}, time.Time{}).observe(before); isChanged {
		t.Error("an observation from before the job has cleared its condition")
	}
	if isChanged, _ := begin(config, k, state{Resource: r}, time.Time{}).observe(deps.observe(t.Context(), &k, r, false)); !isChanged {
		t.Error("an observation from after the job has no effect")
	}
}
