package broker

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

const day = 24 * time.Hour

func TestTheServiceHasNoDatabaseBeforeItsFirstMessage(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "queue create", body{"name": "q"})
	w.stats(id)
	w.expectBodies("q", "")
	w.upkeep()
	w.expectAttention("")
	if must(w.b.messages.DB.Exists(t.Context())) {
		t.Error("the database exists")
	}
	if _, at := w.b.Sample(id); at.IsZero() {
		t.Error("alarms have no sample of an empty queue")
	}
}

func TestAlarmsGetNoSampleOnceTheSurveyIsOld(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "queue create", body{"name": "q"})
	w.expectReason("", w.send("q", text("x")))
	w.pass(time.Minute)
	w.upkeep()
	if stats, _ := w.b.Sample(id); stats.Depth != 1 || stats.AgeSeconds != 60 {
		t.Errorf("the sample is %+v", stats)
	}
	w.pass(surveyFor + time.Second)
	if _, at := w.b.Sample(id); !at.IsZero() {
		t.Error("an outdated sample passes for a current one")
	}
}

func TestRetentionWaitsAfterAClockStepAndInObserveMode(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "queue create", body{"name": "q", "retention_seconds": 60})
	w.expectReason("", w.send("q", text("old")))
	w.pass(gapGrace)
	w.expectReason("", w.send("q", text("new")))
	w.isObserving = true
	w.upkeep()
	w.expectBodies("q", "old new")
	w.isObserving = false
	w.upkeep()
	w.expectBodies("q", "new")
	if w.stats(id).Expired != 1 {
		t.Errorf("the stats are %+v", w.stats(id))
	}

	w.clock.wrongBy.Store(int64(365 * day))
	w.upkeep()
	w.expectBodies("q", "new")
	w.pass(gapGrace)
	w.upkeep()
	w.expectBodies("q", "")
}

// The invocations of a function that could not run for 14 days were deleted, and its dead-letter queue got none.
func TestTheMessagesOfAnotherResourcesQueueDoNotExpire(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "queue create", body{"name": "inbox", "retention_seconds": 60})
	w.expectReason("", w.send("inbox", text("run")))
	w.pass(15 * day)
	s := must(w.b.takeSurvey(t.Context()))
	if w.b.choreFor(s, s.queues[id], identity{}) == nil {
		t.Fatal("the messages of a tenant's queue do not expire")
	}
	inbox := s.owners[id]
	inbox.Parent = "function_1"
	s.owners[id] = inbox
	if w.b.choreFor(s, s.queues[id], identity{}) != nil {
		t.Error("the invocations expire")
	}
}

func TestTheRetentionOfABackupWaitsForItsOwner(t *testing.T) {
	w := newWorld(t)
	w.run("", "queue create", body{"name": "q", "retention_seconds": 60})
	w.expectReason("", w.send("q", text("x")))
	w.pass(day)
	w.resume()
	w.run("", "queue update q", body{"deletion_protection": true})
	w.upkeep()
	w.expectBodies("q", "x")
	w.pass(restoreGrace)
	w.upkeep() // It sees a gap.
	w.pass(gapGrace)
	w.upkeep()
	w.expectBodies("q", "")
}

func TestOnlyAForcedDeleteDiscardsMessages(t *testing.T) {
	w := newWorld(t)
	w.b.Capacity = 3000
	w.run("", "queue create", body{"name": "other"})
	for _, name := range []string{"forced", "raced", "survivor"} {
		w.run("", "queue create", body{"name": name})
		w.expectReason("", w.send(name, text(strings.Repeat("x", 900))))
	}
	for _, name := range []string{"forced", "survivor"} {
		r := resource.Resource{Meta: w.queue(name).Meta}
		w.expectReason("", w.b.Guard(t.Context(), resource.Request{Verb: resource.Delete, Force: true}, r, r))
	}
	w.upkeep()
	w.expectReason("service_bus_full", w.send("other", text("x")))
	w.expectAttention("messages_near_capacity")

	w.run("", "queue delete forced", nil) // This world's admission has no guard.
	w.run("", "queue delete raced", nil)
	w.pass(forcedFor + time.Second)
	w.upkeep()
	w.run("", "queue delete survivor", nil)
	for range 2 { // The discarded queue is swept, and then no longer measured.
		w.upkeep()
	}
	w.expectAttention("queues_orphaned")
	w.expectReason("", w.send("other", text("x")))
	if orphans := must(w.b.Orphans(t.Context())); len(orphans) != 2 || orphans[0].Name != "raced" || orphans[1].Name != "survivor" {
		t.Errorf("the orphans are %+v", orphans)
	}
}

func TestTheRetentionOfAnOrphanBeginsWithItsAdoption(t *testing.T) {
	w := newWorld(t)
	id := w.run("", "queue create", body{"name": "q"})
	w.pass(-30 * day)
	w.expectReason("", w.send("q", text("x")))
	w.pass(30 * day)
	w.run("", "queue delete q", nil)
	var adoption resource.Request
	w.expectReason("", w.b.Adopt(t.Context(), must(w.b.FindOrphan(t.Context(), id)), v1.AdoptQueue{}, w.Project.ID, &adoption))
	must(w.SubmitRequest(adoption))
	w.upkeep()
	w.expectBodies("q", "x")
}

func TestSendsStopBeforeTheDiskIsFull(t *testing.T) {
	w := newWorld(t)
	w.run("", "queue create", body{"name": "q"})
	w.expectReason("", w.send("q", text("x")))
	if free := must(w.b.messages.DB.FreeBytes(t.Context())); free <= 0 {
		t.Errorf("the disk has %d free bytes", free)
	}
	w.b.FreeBytes = func(context.Context) (int64, error) { return diskReserve, nil }
	w.upkeep()
	w.expectReason("service_bus_full", w.send("q", text("y")))
	w.expectAttention("messages_near_capacity")
	if must(w.b.Attention(t.Context()))[0].Severity != v1.HealthCritical {
		t.Error("the status is only a warning")
	}
	if got := must(w.b.Receive(t.Context(), w.queue("q"), v1.ReceiveMessages{}, Poll{})); len(got) != 1 {
		t.Errorf("a consumer got %v", got)
	}
}

func TestALostOrOlderDatabaseIsReported(t *testing.T) {
	t.Parallel()
	store := sqlitetest.Path(t)
	file := strings.TrimSuffix(store, filepath.Ext(store)) + "-messages.db"
	w := &world{t: t, clock: &stoppedClock{base: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}}
	w.startOn(must(sqlite.Open(t.Context(), sqlite.Config{Path: store, NoSync: true})))
	t.Cleanup(func() { _ = w.b.Store.Close() })
	must(w.b.messages.DB.Mark(t.Context()))
	restart := func(meanwhile func() error, want string) {
		t.Helper()
		_ = w.b.Close()
		w.expectReason("", meanwhile())
		w.startOn(w.b.Store)
		_, err := w.b.upkeep(t.Context(), true)
		w.b.noteUpkeep(err)
		w.expectAttention(want)
	}
	w.upkeep()
	var older []byte
	restart(func() (err error) { older, err = os.ReadFile(file); return err }, "")
	restart(func() error { return os.WriteFile(file, older, 0o600) }, "messages_lost")
	if known, _, _ := w.b.readIdentity(t.Context()); !known.GapAt.Equal(w.clock.Now()) {
		t.Error("retention does not wait for the consumers of the other file")
	}
	w.pass(lossFor)
	restart(func() error { return nil }, "")

	w.expectReason("", os.Remove(file))
	_, err := w.b.upkeep(t.Context(), true)
	w.expectReason("store_broken", err)
	restart(func() error { return nil }, "messages_unavailable") // The log is still there.
	w.expectReason("", os.Remove(file+"-wal"))
	restart(func() error { return os.Symlink(filepath.Join(t.TempDir(), "unmounted.db"), file) }, "messages_unavailable")
	restart(func() error { return os.Remove(file) }, "messages_lost")
}

// PF5: a message whose delay reached the retention expired while it was still hidden.
func TestTheRetentionBeginsWhenTheDelayEnds(t *testing.T) {
	w := newWorld(t)
	w.run("", "queue create", body{"name": "q", "retention_seconds": 60, "delay_seconds": 120})
	w.run("", "topic create", body{"name": "t"})
	w.run("", "topic-subscription create", body{"name": "s", "topic": "t", "queue": "q"})
	w.upkeep()
	w.expectReason("", w.send("q", text("sent"), v1.NewMessage{Body: "own", DelaySeconds: new(300)}))
	w.expectReason("", w.send("q", v1.NewMessage{Body: "prompt", DelaySeconds: new(0)}))
	w.publish("t", text("published"))
	// Upkeep runs often, because it would take a long pause for an outage and hold the retention.
	expectAfter := func(d time.Duration, want string) {
		t.Helper()
		for range d / (10 * time.Second) {
			w.pass(10 * time.Second)
			w.upkeep()
		}
		w.expectBodies("q", want)
	}
	expectAfter(170*time.Second, "sent own published")
	expectAfter(20*time.Second, "own")
	expectAfter(160*time.Second, "own")
	expectAfter(20*time.Second, "")
}
