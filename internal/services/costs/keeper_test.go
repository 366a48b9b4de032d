package costs

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/services/metering/coverage"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// hookedStore calls a function before it reads intervals.
type hookedStore struct {
	*sqlite.Store
	beforeScan func()
}

func (s hookedStore) ScanUsage(ctx context.Context, f persistence.UsageFilter, visit func(hcp.UsageInterval) error) error {
	s.beforeScan()
	return s.Store.ScanUsage(ctx, f, visit)
}

// A month that took more than 30 seconds to read was never closed, and the timeout kept that from being reported.
func TestASlowMonthIsClosedOrReported(t *testing.T) {
	for takes, want := range map[time.Duration]string{5 * time.Minute: "[true false]", 2 * time.Hour: "[false true]"} {
		synctest.Test(t, func(t *testing.T) {
			w := openWorld(t)
			w.addList("UTC", "2024-01-01", "", hourly("vms", "1"))
			w.advance(date("2024-02-01"))
			k := w.keeper()
			k.Store = hookedStore{w.Store, func() { time.Sleep(takes) }}
			node := outbox.Node{Clock: clock.Real(), Log: slog.New(slog.DiscardHandler)}
			node.WaitEvents = func() (<-chan struct{}, func()) { return nil, func() {} }
			defer node.Follow(k.Worker())()
			time.Sleep(takes + time.Second)
			w.expect([]bool{w.month("2024-01").Final, !must(FailingSince(t.Context(), w.Store)).IsZero()}, want)
		})
	}
}

// newBudgetWorld has a VM that costs 1 an hour for ten days, and a budget that was checked on the second day.
func newBudgetWorld(t *testing.T, amount string) *world {
	w := newWorld(t)
	w.expect(w.submitList(resource.Create, "list", kind.Body{"valid_from": "2024-01-01"}), "ok")
	for day := range 10 {
		w.record(w.vm("vm_1", w.since.AddDate(0, 0, day), w.since.AddDate(0, 0, day+1)))
	}
	must(w.submit(KindBudget, resource.Create, "", kind.Body{"name": "b", "amount": amount}))
	w.advance(date("2024-01-02"))
	w.keep()
	return w
}

func (w *world) budgetStatus() BudgetStatus {
	stored := must(w.Store.GetResource(w.t.Context(), w.Project.ID, KindBudget, "b"))
	return must(kind.Decode[BudgetSpec, BudgetStatus](stored.Resource)).Status
}

func (w *world) thresholdsReached() int {
	must(w.Store.Publish(w.t.Context(), 100))
	events, _, err := w.Store.EventsAfter(w.t.Context(), persistence.EventFilter{Types: []hcp.EventType{hcp.EventSpendingReached}}, 0, 100)
	w.check(err)
	return len(events)
}

// The last check of a month read the intervals that its statement had just released for purging, and missed a threshold.
func TestABudgetSeesAMonthThatIsBeingPurged(t *testing.T) {
	w := newBudgetWorld(t, "240")
	w.advance(date("2024-02-01"))
	k := w.keeper()
	k.Store = hookedStore{w.Store, func() {
		purge := persistence.UsageChange{PurgeBefore: must(OldestNeeded(t.Context(), w.Store, w.now))}
		w.check(w.Store.Commit(t.Context(), persistence.Commit{Usage: &purge}))
	}}
	for must(k.Step(t.Context())) {
	}
	w.expect([]any{w.month("2024-01").Final, w.thresholdsReached()}, "[true 1]")
}

// A clock that was briefly months ahead made those months final, and used up the thresholds of budgets.
func TestAForwardStepOfTheClockClosesNoMonth(t *testing.T) {
	w := newBudgetWorld(t, "240")
	k := w.keeper()
	k.Clock = clock.NewTracker(k.Clock, func(time.Duration) {})
	w.advance(date("2024-04-01"))
	must(k.Step(t.Context()))
	w.now = date("2024-01-03") // The meter stays ahead.
	must(k.Step(t.Context()))
	s := w.budgetStatus()
	w.expect([]any{w.month("2024-01").Final, w.thresholdsReached(), s.Month, s.Spent}, "[false 0 2024-01 24]")
}

// A budget kept its last figures as if they were current.
func TestABudgetHasNoFiguresWithoutPriceLists(t *testing.T) {
	w := newBudgetWorld(t, "10")
	k := w.keeper()
	check := func(want string) {
		t.Helper()
		must(k.Step(t.Context()))
		s := w.budgetStatus()
		w.expect([]any{s.Currency, s.Spent, w.thresholdsReached()}, want)
	}
	check("[EUR 24 1]")
	w.expect(w.submitList(resource.Delete, "list", nil), "ok")
	check("[  1]")
	w.addList("UTC", "2024-01-01", "", hourly("vms", "2"))
	check("[EUR 48 1]")
}

// With a short metering.keep, the start of the month was purged between the delete of the only list and its replacement.
func TestReplacingThePriceListKeepsTheUsageOfTheMonth(t *testing.T) {
	w := newBudgetWorld(t, "10")
	w.expect(w.submitList(resource.Delete, "list", nil), "ok")
	w.keep()
	for limit, want := range map[string]string{"2023-12-30": "2023-12-30", "2024-01-20": "2024-01-01", "2024-02-03": "2024-02-03"} {
		w.expect(must(OldestNeeded(t.Context(), w.Store, date(limit))).Format(time.DateOnly), want)
	}
}

// A month in which metering was disabled for days looked complete, also to its budgets.
func TestAGapInMeteringIsReported(t *testing.T) {
	w := newBudgetWorld(t, "1000")
	meterThrough := func(now time.Time) {
		w.now = now
		gaps := []coverage.Gap{{From: date("2024-01-11"), To: date("2024-01-20")}}
		w.put(persistence.RecordCursor, "metering", map[string]any{"since": w.since, "through": now, "swept": now, "gaps": gaps})
		w.keep()
	}
	meterThrough(date("2024-01-21"))
	w.expect(w.budgetStatus().Incomplete, "true")
	meterThrough(date("2024-02-02"))
	january, before, after := w.month("2024-01"), w.report(w.since, date("2024-01-11"), "UTC", ByProject), w.month("2024-02")
	w.expect([]bool{january.Final, january.MeteringBehind, before.MeteringBehind, after.MeteringBehind}, "[true true false false]")
}

// The months since a backup were closed at its prices as soon as HCP resumed, although later price lists were lost with the rest.
func TestPricesThatARestoreHasLostCanBeEnteredAgain(t *testing.T) {
	w := newWorld(t)
	w.expect(w.submitList(resource.Create, "old", kind.Body{"valid_from": "2024-01-01"}), "ok")
	w.record(w.vm("vm_1", date("2024-03-01"), date("2024-03-01").Add(time.Hour)))
	resumed := time.Now()
	gaps := []coverage.Gap{{From: date("2024-02-20"), To: resumed, IsRestore: true}}
	meterThrough := func(now time.Time) {
		w.now = now
		w.put(persistence.RecordCursor, "metering", map[string]any{"since": w.since, "through": now, "swept": now, "gaps": gaps})
		w.keep()
	}
	meterThrough(resumed)
	w.expect([]bool{w.month("2024-01").Final, w.month("2024-02").Final}, "[true false]")
	w.expect(w.submitList(resource.Update, "old", kind.Body{"valid_until": "2024-01-31"}), "month_finished")
	w.expect(w.submitList(resource.Update, "old", kind.Body{"valid_until": "2024-03-01"}), "ok")
	w.expect(w.submitList(resource.Create, "lost", kind.Body{"valid_from": "2024-03-01"}), "ok")
	w.expect(w.submitList(resource.Update, "lost", kind.Body{"prices": []Price{hourly("vcpus", "4")}}), "ok")

	meterThrough(resumed.Add(restoreGrace))
	w.expect([]any{w.month("2024-03").Final, w.month("2024-03").Total}, "[true 8]")
	w.expect(w.submitList(resource.Update, "lost", kind.Body{"prices": []Price{hourly("vcpus", "5")}}), "month_finished")
}

// After a long outage, budgets were checked before the meter had caught up, and not again for 15 minutes.
func TestBudgetsAreCheckedOnceTheMeterHasCaughtUp(t *testing.T) {
	w := newBudgetWorld(t, "100")
	k := w.keeper()
	w.now = date("2024-01-09")
	must(k.Step(t.Context()))
	w.advance(w.now)
	must(k.Step(t.Context()))
	w.expect([]any{w.budgetStatus().Spent, w.thresholdsReached()}, "[192 1]")
}
