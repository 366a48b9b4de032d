package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
)

type gaugeSpec struct {
	Unit string `json:"unit,omitempty" doc:"What it measures"`
}

type gaugeStatus struct {
	Level int `json:"level" doc:"The last reading"`
}

type (
	gauge           = kind.Object[gaugeSpec, gaugeStatus]
	gaugeDefinition = kind.Definition[gaugeSpec, gaugeStatus]
)

// gaugeKinds completes and registers a kind whose create sets the level 1, and applies its parts.
func gaugeKinds(d gaugeDefinition) kind.Registry {
	d.Name, d.Service, d.Summary = "gauge", "sensors", "A gauge"
	d.Create = []kind.Step[gaugeSpec, gaugeStatus]{{Name: "read", Do: func(_ context.Context, g *gauge) error {
		g.Status.Level = 1
		return nil
	}}}
	if d.Parts != nil {
		d.Create = append(d.Create, kind.ApplyParts[gaugeSpec, gaugeStatus]())
		d.Observe = func(context.Context, *gauge, kind.Sight) (kind.Finding, error) { return kind.Finding{}, nil }
	}
	return append(services.All(), kind.Define(d))
}

func TestAnObserverGetsWhatItsServiceShares(t *testing.T) {
	t.Parallel()
	kinds := gaugeKinds(gaugeDefinition{Observe: func(_ context.Context, g *gauge, s kind.Sight) (kind.Finding, error) {
		g.Status.Level = kind.Instance[int](s.Services)
		return kind.Finding{}, nil
	}})
	w := trial{t: t, World: kindtest.NewWorld(t, kinds, kindtest.WithShared(7))}
	w.run(hcp.JobSucceeded, "gauge", "create", "", kind.Body{"name": "g"})
	if status := string(w.Settle()[0].Status); status != `{"level":7}` {
		t.Errorf("the status is %s", status)
	}
}

func TestAnLRNKeepsTheTypeOfItsCreation(t *testing.T) {
	t.Parallel()
	w := trial{t: t, World: kindtest.NewWorld(t, gaugeKinds(gaugeDefinition{LRNType: func(s gaugeSpec) string { return s.Unit }}))}
	job := w.run(hcp.JobSucceeded, "gauge", "create", "", kind.Body{"name": "g", "unit": "volt"})
	as := func(typ string) string {
		return hcp.LRN{Service: "sensors", Project: w.Project.ID, Type: typ, ID: string(job.VM)}.String()
	}
	if _, err := w.Submit("gauge", "update", as("volt"), kind.Body{"unit": "ohm"}); err != nil {
		t.Fatal(err)
	}
	if lrn := w.Settle()[0].LRN(); lrn != as("volt") || job.TargetLRN() != lrn {
		t.Errorf("the gauge is %s, and its job's target %s", lrn, job.TargetLRN())
	}
	for _, typ := range []string{"ohm", "gauge"} {
		if _, err := w.Submit("gauge", "delete", as(typ), nil); !hcp.IsCode(err, hcp.CodeNotFound) {
			t.Errorf("%s: got %v", as(typ), err)
		}
	}
}

func TestAChangeOfTheStatusEmitsTheKindsEvent(t *testing.T) {
	t.Parallel()
	hasRisen := func(before, after gaugeStatus) bool { return after.Level > before.Level }
	kinds := gaugeKinds(gaugeDefinition{
		Completed: "gauge.created",
		Events:    []kind.Event[gaugeStatus]{{Type: "gauge.rose", Summary: "The level rose.", When: hasRisen}},
		Observe: func(_ context.Context, g *gauge, _ kind.Sight) (kind.Finding, error) {
			if g.Activity == "" {
				g.Status.Level = 2
			}
			return kind.Finding{}, nil
		},
		ObserveEvery: 10 * time.Millisecond,
	})
	w := trial{t: t, World: kindtest.NewWorld(t, kinds)}
	job := w.run(hcp.JobSucceeded, "gauge", "create", "", kind.Body{"name": "g"})
	w.Await("the observer has raised the level", func() bool { return string(w.Settle()[0].Status) == `{"level":2}` })
	events, err := w.Store.VMHistory(t.Context(), job.VM, 0, 100)
	if events = slices.DeleteFunc(events, func(e hcp.Event) bool { return e.Type != "gauge.rose" }); err != nil || len(events) != 2 {
		t.Errorf("got %+v, %v; want one event of the step and one of the observer", events, err)
	}
	selected := subscriptions.Spec{EventTypes: []string{"gauge.*"}}.Types(kinds.Events())
	if !slices.Equal(selected, []hcp.EventType{"gauge.created", "gauge.rose"}) {
		t.Errorf("a subscription to gauge.* selects %v", selected)
	}
}

func TestAForcedDeleteReachesThePartsOnlyIfTheKindSaysSo(t *testing.T) {
	t.Parallel()
	parts := func(gauge) []kind.Part {
		return []kind.Part{{Slot: "log", Kind: "bucket", Body: kind.Body{"quota_gib": 1}}}
	}
	for _, forces := range []bool{false, true} {
		w := trial{t: t, World: kindtest.NewWorld(t, gaugeKinds(gaugeDefinition{Parts: parts, ForcesParts: forces}), kindtest.WithProviders)}
		w.run(hcp.JobSucceeded, "gauge", "create", "", kind.Body{"name": "g"})
		for _, r := range w.Settle() {
			if b, _ := kind.Decode[buckets.Spec, buckets.Status](r); r.Kind == buckets.KindBucket {
				w.Storage.Fill(b.Status.BucketName, objectstore.Usage{Bytes: 1, Objects: 1})
			}
		}
		w.refused(objectstore.ReasonNotEmpty, "gauge", "delete", "g", nil)
		_, err := w.ForceDelete("gauge", "g")
		if left := w.Settle(); (err == nil) != forces || (len(left) == 0) != forces {
			t.Errorf("with ForcesParts=%t, a forced delete returns %v and leaves %d resources", forces, err, len(left))
		}
	}
}

func TestPartsThatAreApartNeedAHostEach(t *testing.T) {
	t.Parallel()
	parts := func(g gauge) []kind.Part { // a VM for each letter of the unit
		all := []kind.Part{{Slot: "data", Kind: "volume", Body: kind.Body{"size_gib": 1}}}
		for _, letter := range g.Spec.Unit {
			body := kind.Body{"image": "tiny", "flavor": "small", "apart": true, "near_volume": kind.Slot("data")}
			all = append(all, kind.Part{Slot: kind.Slot(letter), Kind: kind.VM, Body: body})
		}
		return all
	}
	w := trial{t: t, World: kindtest.NewWorld(t, gaugeKinds(gaugeDefinition{Parts: parts}), kindtest.WithHypervisor)}
	job := w.run(hcp.JobFailed, "gauge", "create", "", kind.Body{"name": "five", "unit": "abcde"})
	if job.Error.Code != hcp.CodeNoCapacity || !strings.Contains(job.Error.Message, "a host of its own") {
		t.Errorf("five VMs on four hosts fail with %+v", job.Error)
	}
	w.run(hcp.JobSucceeded, "gauge", "create", "", kind.Body{"name": "four", "unit": "abcd"})
	hosts := map[string]bool{}
	for _, vm := range w.VMs() {
		hosts[vm.Ref.Host] = true
	}
	if len(hosts) != 4 {
		t.Errorf("four VMs are on %v", hosts)
	}
}
