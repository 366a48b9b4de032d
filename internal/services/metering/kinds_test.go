package metering

import (
	"context"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/cascade"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

type poolSpec struct {
	GPUs int `json:"gpus" doc:"The number of GPUs"`
}

type poolStep = kind.Step[poolSpec, struct{}]

// runPools runs a node with a metered kind. Its meter has not started.
func runPools(t *testing.T, steps ...poolStep) (w *world, submit func(verb, target string, body map[string]any) string) {
	k := kind.Define(kind.Definition[poolSpec, struct{}]{Name: "gpu-farm", Summary: "GPUs", Example: poolSpec{GPUs: 1}, Create: steps, Update: steps,
		Meters: map[hcp.Meter]func(poolSpec) int64{"gpus": func(s poolSpec) int64 { return int64(s.GPUs) }}})
	if got := (kind.Registry{k}).Descriptors()[0].Meters; !slices.Equal(got, []hcp.Meter{"gpus"}) {
		t.Errorf("the descriptor lists the meters %v", got)
	}
	node := kindtest.NewWorld(t, kind.Registry{k})
	w = worldOn(t, node.Store)
	w.config.Clock = clock.Real()
	w.restart()
	return w, func(verb, target string, body map[string]any) string {
		answer := must(node.Submit(k.Name, verb, target, body))(w)
		node.Settle()
		return string(answer.VM)
	}
}

// expectGPUs compares the amounts of a resource's intervals, which must be adjacent and closed.
func (w *world) expectGPUs(id string, want ...int64) {
	w.t.Helper()
	w.settle()
	var spans []span
	var got []int64
	for _, u := range w.intervals()[id] {
		spans = extend(spans, span{u.Start, u.End, u.Kind})
		if !u.End.Equal(nextBoundary(u.Start, w.config.Period)) { // The test may run at midnight.
			got = append(got, u.Amounts["gpus"])
		}
	}
	if d := cmp.Diff(want, got); d != "" || len(want) > 0 && (len(spans) != 1 || spans[0].End.IsZero() || spans[0].State != "gpu-farm") {
		w.t.Errorf("metered %+v; amounts (-want +got):\n%s", spans, d)
	}
}

func TestAKindIsMeteredByTheSpecThatTookEffect(t *testing.T) {
	t.Parallel()
	w, submit := runPools(t, poolStep{Name: "allocate", Do: func(_ context.Context, o *kind.Object[poolSpec, struct{}]) error {
		if o.Spec.GPUs > 8 {
			return hcp.Errorf(hcp.CodeInvalidRequest, "too_many", "there are only 8 GPUs")
		}
		return nil
	}})
	w.settle()
	failed := submit("create", "", map[string]any{"name": "huge", "gpus": 9})
	id := submit("create", "", map[string]any{"name": "train", "gpus": 2})
	submit("update", id, map[string]any{"gpus": 4})
	submit("update", id, map[string]any{"labels": map[string]string{"team": "ml"}})
	submit("update", id, map[string]any{"gpus": 9})
	submit("delete", id, nil)
	w.expectGPUs(id, 2, 4)
	if all := w.intervals()[id]; all[len(all)-1].Labels["team"] != "ml" {
		t.Errorf("the last interval lacks the new label: %+v", all)
	}
	w.expectGPUs(failed)
}

func TestAKindWithoutJobsIsSeededAndEndsWithItsProject(t *testing.T) {
	t.Parallel()
	w, submit := runPools(t)
	id := submit("create", "", map[string]any{"name": "train", "gpus": 2})
	w.settle()
	submit("update", id, map[string]any{"gpus": 4})
	project := must(w.store.ListRecords(t.Context(), persistence.RecordProject, ""))(w)[0]
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: project, Delete: true}}})
	w.check(cascade.Cleaner{Store: w.store, NewID: ident.Random().New, Now: clock.Real().Now}.Run(t.Context()))
	w.expectGPUs(id, 2, 4)
}

func TestAHiddenPartIsMeteredInItsTenantsProject(t *testing.T) {
	t.Parallel()
	k := kind.Define(kind.Definition[poolSpec, struct{}]{Name: "gpu-farm", Summary: "GPUs",
		Meters: map[hcp.Meter]func(poolSpec) int64{"gpus": func(s poolSpec) int64 { return int64(s.GPUs) }}})
	node := kindtest.NewWorld(t, kind.Registry{k})
	w := worldOn(t, node.Store)
	w.config.Clock = clock.Real()
	w.restart()
	create := func(name string) string {
		return string(must(node.SubmitRequest(resource.Request{Project: node.Project.ID.System(), Kind: k.Name, Verb: resource.Create,
			Body: []byte(`{"name":"` + name + `","gpus":1}`)}))(w).VM)
	}
	seeded := create("before-the-meter")
	w.settle()
	followed := create("after-the-meter")
	w.settle()
	for _, id := range []string{seeded, followed} {
		if got := w.intervals()[id]; len(got) == 0 || got[0].Project != node.Project.ID {
			t.Errorf("the intervals of %s are %+v", id, got)
		}
	}
}
