package notify

import (
	"context"
	"fmt"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	"github.com/lotuscloud/hcp/persistence"
)

func TestH04_ASubscriptionGetsOnlyItsOwnEventsFromItsCreationOn(t *testing.T) {
	w := newWorld(t)
	web := map[string]string{"team": "web", "other": "x"}
	w.event(w.p, hcp.EventVMStarted, "before", web)
	w.subscribe("a", `,"selector":{"team":"web"}`)
	for range 2 { // The first round is read from the store, and the second is matched in memory.
		w.event(w.q, hcp.EventVMStarted, "another project", web)
		w.event("", hcp.EventVMStarted, "no project", web)
		w.event(w.p, hcp.EventJobFailed, "another type", web)
		w.event(w.p, hcp.EventVMStarted, "another team", map[string]string{"team": "db"})
		w.emit("no labels")
		w.event(w.p, hcp.EventVMStopped, "wanted", web)
		if m := w.sends(0, "wanted")[0]; m.Project != "p" || m.Subscription != "a" {
			t.Errorf("sent %+v", m)
		}
	}
	w.update("a", `{"event_types":["job.failed"]}`)
	w.event(w.p, hcp.EventJobFailed, "by the new filter", web)
	w.sends(0, "by the new filter")
}

func TestASubscriptionWaitsUntilItsCreationIsPublished(t *testing.T) {
	w := newWorld(t)
	w.emit("before")
	must(w.store.Publish(t.Context(), 10))
	w.subscribe("a", "")
	must(w.d.step(t.Context()))
	w.d.scheduler.turns.Wait()
	w.emit("after")
	w.sends(0, "after")
}

func TestIdleSubscriptionsCostNothingPerEvent(t *testing.T) {
	w := newWorld(t)
	w.emit("unseen")
	if w.after(time.Minute); w.store.eventReads.Load() != 0 || w.store.commits.Load() != 0 {
		t.Fatal("the dispatcher read events or wrote although there is no subscription")
	}
	for i := range 10 {
		w.subscribe(fmt.Sprint("s", i), "")
	}
	w.after(0)
	w.store.turns.Store(0)
	w.store.commits.Store(0)
	for range 20 {
		w.event(w.p, hcp.EventJobStarted, "other", nil)
		w.after(time.Second)
	}
	for range 10 {
		w.after(staleAfter / 2)
	}
	if turns, commits := w.store.turns.Load(), w.store.commits.Load(); turns != 0 || commits != 1 {
		t.Errorf("%d turns and %d commits, want only one checkpoint", turns, commits)
	}
	// The checkpoint tells that the purged events were of no interest.
	must(w.store.PurgeEvents(t.Context(), w.clock.Now()))
	w.restart()
	w.sends(0)
	if log := w.deliveries(w.get("s0").ID, ""); len(log) != 0 {
		t.Errorf("the log is %+v", log)
	}
}

func TestAHangingReceiverDelaysNoOther(t *testing.T) {
	w := newWorld(t)
	hanging, received := make(chan string), make(chan string)
	for i := range 10 {
		w.subscribe(fmt.Sprint("s", i), "")
		w.receiver.on(fmt.Sprint("s", i), func(ctx context.Context, m send.Message) send.Result {
			hanging <- m.Target
			<-ctx.Done()
			return unavailable503
		})
	}
	w.subscribe("healthy", "")
	w.receiver.on("healthy", func(_ context.Context, m send.Message) send.Result {
		received <- m.Event.Subject
		return send.Result{}
	})
	w.emit("1", "2", "3")
	w.step(w.d)
	for range 10 {
		<-hanging
	}
	if got := <-received + <-received + <-received; got != "123" {
		t.Errorf("received %s", got)
	}
	w.d.reset()
	w.hasStatus("s0", v1.SubscriptionHealthy, 3) // A shutdown is not the receiver's failure.
}

func TestTurnsAreBoundedAndSharedAmongProjects(t *testing.T) {
	t.Parallel()
	now := time.Unix(100, 0)
	lanes := func(behind map[*lane]bool, projects, each int, isFailing bool, due int64) map[*lane]bool {
		for i := range projects * each {
			behind[&lane{project: hcp.ProjectID(fmt.Sprint(due, "/", i%projects)), isFailing: isFailing, due: time.Unix(due, 0)}] = true
		}
		return behind
	}
	for name, c := range map[string]struct {
		others map[*lane]bool
		want   int
	}{
		"one large project": {lanes(map[*lane]bool{}, 1, 2000, false, 1), maxProjectTurns + 1},
		"many that fail":    {lanes(map[*lane]bool{}, 100, 20, true, 1), maxFailingTurns + 1},
		"many projects":     {lanes(map[*lane]bool{}, 100, 20, false, 1), maxTurns},
		"not due":           {lanes(map[*lane]bool{}, 1, 5, false, 101), 1},
	} {
		chosen, hasLatest := choose(lanes(c.others, 1, 1, false, 2), now), false
		for _, l := range chosen {
			hasLatest = hasLatest || l.project == "2/0"
		}
		if len(chosen) != c.want || !hasLatest {
			t.Errorf("%s: %d turns, want %d; the project that came last has one: %t", name, len(chosen), c.want, hasLatest)
		}
	}
}

func TestTwoLeadersRecordEachDeliveryOnce(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.after(0)
	w.emit("1", "2")
	other := w.newDispatcher()
	w.receiver.on("a", func(context.Context, send.Message) send.Result {
		w.receiver.on("a", nil)
		w.step(other)
		other.scheduler.turns.Wait()
		return unavailable503
	})
	if m := w.sends(0, "1", "1", "2"); m[0].ID != m[1].ID {
		t.Errorf("the duplicate has another ID: %s, %s", m[0].ID, m[1].ID)
	}
	w.sends(firstPause)
	w.hasStatus("a", v1.SubscriptionHealthy, 0)
	if log := w.deliveries(w.get("a").ID, v1.DeliverySucceeded); len(log) != 2 {
		t.Errorf("the log is %+v", log)
	}
}

func TestAFormerLeaderStartsNoTurn(t *testing.T) {
	w := newWorld(t)
	isLeader := true
	w.d.node.IsLeader = func() bool { return isLeader }
	w.subscribe("a", "")
	w.receiver.on("a", func(context.Context, send.Message) send.Result { isLeader = false; return send.Result{} })
	w.emit("1", "2")
	w.sends(0, "1")
}

func TestARestoredStoreIsReadAfresh(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.after(0)
	// This is the memory of a dispatcher that had read further before the restore.
	w.d.scheduler.head, w.d.scheduler.lanes[w.get("a").ID].cursor = 500, 500
	w.store.restores.Add(1)
	w.emit("after the restore")
	w.sends(0, "after the restore")
}

func TestNothingIsSentInObserveMode(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.after(0)
	f := hcp.Observe("frz_1", "restored", w.clock.Now())
	freeze := record[hcp.Freeze]{persistence.Record{Kind: persistence.RecordFreeze, ID: string(f.ID), Name: f.Key()}, f}
	w.commit(persistence.Commit{Records: freeze.change()})
	w.emit("1", "2")
	w.sends(0)
	w.restart()
	w.sends(time.Hour)
	if status := w.hasStatus("a", v1.SubscriptionHealthy, 2); status.Reason == "" {
		t.Errorf("the status does not explain the backlog: %+v", status)
	}
	freeze.Version = 1
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: freeze.Record, Delete: true}}})
	w.sends(0, "1", "2")
}

func TestAStoreThatRejectsWritesCausesFewDuplicates(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.after(0)
	w.emit("1", "2")
	w.store.isReadOnly.Store(true)
	w.sends(0, "1")
	w.sends(firstPause, "1")
	w.sends(firstPause)
	w.store.isReadOnly.Store(false)
	w.sends(firstPause, "1", "2")
}

func TestPurgedEventsAreReportedInTheLog(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.receiver.responds("a", unavailable503)
	w.emit("pending", "purged")
	w.sends(0, "pending")
	w.sends(time.Minute, "pending")
	must(w.store.PurgeEvents(t.Context(), w.clock.Now()))
	w.emit("kept")
	w.receiver.on("a", nil)
	w.restart()
	w.sends(time.Minute, "pending", "kept")
	missed := w.deliveries(w.get("a").ID, v1.DeliveryMissed)
	if len(missed) != 1 {
		t.Fatalf("missed: %+v", missed)
	}
	if _, err := w.Redeliver(t.Context(), w.get("a"), missed[0].ID, false); !hcp.IsCode(err, hcp.CodeConflict) {
		t.Errorf("a redelivery: %v", err)
	}
}

func TestADisabledSubscriptionDiscardsItsEvents(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", "")
	w.receiver.responds("a", unavailable503)
	w.emit("pending", "waiting")
	w.sends(0, "pending")
	w.receiver.on("a", nil)
	w.update("a", `{"disabled":true}`)
	w.emit("while disabled")
	w.update("a", `{"disabled":false}`) // The dispatcher never sees it disabled.
	w.emit("1")
	w.update("a", `{"description":"x"}`)
	w.sends(0, "1")
	if failed := w.deliveries(w.get("a").ID, v1.DeliveryFailed); len(failed) != 1 || failed[0].Subject != "pending" {
		t.Errorf("failed: %+v", failed)
	}
	w.update("a", `{"disabled":true}`)
	w.emit("while disabled")
	w.sends(0)
	w.hasStatus("a", v1.SubscriptionDisabled, 0)
	w.update("a", `{"disabled":false}`)
	w.emit("2")
	w.sends(0, "2")
}

func TestADeletedSubscriptionLeavesNothing(t *testing.T) {
	w := newWorld(t)
	for _, isLeaderDown := range []bool{false, true} {
		w.subscribe("a", "")
		w.emit("1")
		w.sends(0, "1")
		_, change, err := w.RotateSecret(t.Context(), w.get("a"), v1.RotateSubscriptionSecret{})
		w.commit(persistence.Commit{Records: must(change, err)})
		must(w.submit(w.p, resource.Delete, "a", ""))
		if w.emit("2"); isLeaderDown {
			w.restart()
		}
		w.sends(0)
		if left := must(w.log.SubscriptionIDs(t.Context())); len(left) != 0 {
			t.Errorf("left: %v", left)
		}
	}
}

func TestOldDeliveriesAndUnusedBudgetsArePruned(t *testing.T) {
	w := newWorld(t)
	w.subscribe("a", `,"channel":"email"`)
	w.emit("old")
	w.sends(0, "old")
	w.after(keptFor - 2*pruneEvery)
	w.emit("new")
	w.sends(0, "new")
	w.after(3 * pruneEvery)
	log, budgets := w.deliveries(w.get("a").ID, ""), must(w.store.ListRecords(t.Context(), persistence.RecordSendBudget, ""))
	if len(log) != 1 || log[0].Subject != "new" || len(budgets) != 0 {
		t.Errorf("the log is %+v, and the budgets are %v", log, budgets)
	}
}
