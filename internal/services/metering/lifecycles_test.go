package metering

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
)

// span is a time in one state.
type span struct {
	Start, End time.Time
	State      string
}

func describe(m hcp.Metered, name string, labels map[string]string) string {
	return fmt.Sprint(m, name, labels)
}

// extend appends a span, and joins it to the last one if that is adjacent and in the same state.
func extend(spans []span, s span) []span {
	if n := len(spans); n > 0 && spans[n-1].State == s.State && spans[n-1].End.Equal(s.Start) {
		spans[n-1].End = s.End
		return spans
	}
	return append(spans, s)
}

// life is a VM and the states that it has been in.
type life struct {
	vm    *hcp.VM
	spans []span
}

// change does something random to the VM, and records the state that ends with that.
func (l *life) change(w *world, r *rand.Rand) {
	vm, was := l.vm, l.vm.Metered()
	if was.Power != "" && w.faulty.unreachable[vm.ID] {
		was.Power = hcp.PowerUnknown
	}
	if w.clock.now.After(vm.UpdatedAt) {
		l.spans = extend(l.spans, span{vm.UpdatedAt, w.clock.now, describe(was, vm.Name, vm.Labels)})
	}
	switch n := r.IntN(10); {
	case vm.Lifecycle == hcp.LifecycleDeleted:
		vm.Volumes = nil
	case n < 3:
		vm.Lifecycle = hcp.LifecycleDeleted
	case n < 5:
		vm.Lifecycle, vm.Power = hcp.LifecycleActive, []hcp.Power{hcp.PowerRunning, hcp.PowerStopped, hcp.PowerUnknown}[r.IntN(3)]
	case n == 5:
		vm.Flavor.VCPUs = 1 + r.IntN(2)
	case n == 6:
		vm.Volumes = []hcp.Volume{{ID: "vol_1", SizeGiB: 1 + r.IntN(9), State: hcp.VolumeAttached}}
	case n == 7:
		vm.Lifecycle = hcp.LifecycleBinned
	default:
		w.reach(vm, w.faulty.unreachable[vm.ID])
		vm.UpdatedAt = w.clock.now
		return
	}
	// The labels change only with the amounts, because the meter may backdate a change of labels alone.
	vm.Labels = map[string]string{"vcpus": fmt.Sprint(vm.Metered().Amounts[hcp.MeterVCPUs])}
	w.write(vm)
}

// crash makes the meter's nth commit from now go wrong in one of five ways, and reports whether it got that far.
func (w *world) crash(way, nth int) (hasCrashed bool) {
	errCrash := errors.New("the meter crashed")
	rival := New(w.config)
	rival.Store = &meterStore{Store: fault.Wrap(w.store), generation: w.faulty.generation, unreachable: w.faulty.unreachable}
	rule := []fault.Rule{
		{When: fault.Before, Err: errCrash},
		{When: fault.After, Err: errCrash},
		{When: fault.Before, Err: persistence.ErrUnknownOutcome},
		{When: fault.After, Err: persistence.ErrUnknownOutcome},
		{When: fault.Before, Hook: func(ctx context.Context) { must(rival.Step(ctx))(w) }}, // A second leader commits first.
	}[way%5]
	rule.Method, rule.Nth = "Commit", nth
	before := w.faulty.Calls("Commit")
	w.faulty.Add(rule)
	defer w.faulty.Clear()
	w.publish()
	for more := true; more; {
		var err error
		switch more, err = w.meter.Step(w.t.Context()); {
		case errors.Is(err, errCrash):
			w.restart()
		case !errors.Is(err, persistence.ErrUnknownOutcome):
			w.check(err)
		}
	}
	return w.faulty.Calls("Commit")-before >= rule.Nth
}

func TestE11_IntervalsEqualTheTimeInEachStateDespiteCrashes(t *testing.T) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) { runLifecycles(worldOn(t, openSQLite(t)), 1000) })
	t.Run("postgres", func(t *testing.T) {
		url, err := pgtest.Start(t, pgtest.Options{}).Database()
		if err != nil {
			t.Fatal(err)
		}
		store, err := postgres.Open(t.Context(), postgres.Config{URL: url})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = store.Close() })
		runLifecycles(worldOn(t, store), 120)
	})
}

func runLifecycles(w *world, count int) {
	const wantCrashes = 20
	seed := rand.Uint64()
	w.t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	w.config.Period = 5 * time.Minute
	w.restart()
	w.enableFormat()
	w.settle()

	var all, living []*life
	crashes := 0
	for len(all) < count || len(living) > 0 || crashes < wantCrashes {
		w.skip(time.Duration(r.IntN(3)) * time.Duration(r.IntN(2e6)) * time.Microsecond) // A third of the changes are simultaneous.
		if len(living) == 0 || len(all) < count && r.IntN(2) == 0 {
			l := &life{vm: w.create(func(vm *hcp.VM) { vm.Labels = map[string]string{"vcpus": "2"} })}
			all, living = append(all, l), append(living, l)
			continue
		}
		i := r.IntN(len(living))
		if living[i].change(w, r); !living[i].vm.Metered().IsMetered() {
			living = slices.Delete(living, i, i+1)
		}
		if r.IntN(count/15) > 0 { // The meter lags behind.
			continue
		}
		if crashes < wantCrashes && w.crash(crashes, 1+r.IntN(2)) {
			crashes++
		} else {
			w.settle()
		}
	}
	w.settle()

	intervals, reported := w.intervals(), w.reports()
	for _, l := range all {
		var spans []span
		for _, u := range intervals[string(l.vm.ID)] {
			if !u.Start.Before(u.End) || u.End.After(nextBoundary(u.Start, w.config.Period)) {
				w.t.Fatalf("%s is open, empty or in two periods: %+v", u.ID, u)
			}
			if d := cmp.Diff([]hcp.UsageInterval{u}, reported[u.ID]); d != "" {
				w.t.Fatalf("the reports of %s (-want +got):\n%s", u.ID, d)
			}
			delete(reported, u.ID)
			spans = extend(spans, span{u.Start, u.End, describe(u.Metered, u.Name, u.Labels)})
		}
		if d := cmp.Diff(l.spans, spans); d != "" {
			w.t.Fatalf("the states of %s (-lived +metered):\n%s", l.vm.ID, d)
		}
	}
	if c := w.meter.stored; len(reported) > 0 || c.Open != 0 || c.Unreachable != 0 {
		w.t.Errorf("%d reported intervals are not stored, and the cursor is %+v", len(reported), c)
	}
}

// reports returns the reported intervals by their ID.
func (w *world) reports() map[string][]hcp.UsageInterval {
	reported := map[string][]hcp.UsageInterval{}
	filter := persistence.EventFilter{Project: "prj_1", Types: []hcp.EventType{hcp.EventUsageReported}}
	for pos, last := int64(0), must(w.store.LastPosition(w.t.Context()))(w); pos < last; {
		events, searched, err := w.store.EventsAfter(w.t.Context(), filter, pos, 1000)
		w.check(err)
		for _, e := range events {
			if u := e.Data.Usage; e.Subject == u.LRN && e.VM == "" {
				reported[u.ID] = append(reported[u.ID], *u)
			}
		}
		pos = searched
	}
	return reported
}
