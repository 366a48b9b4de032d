package eventbus

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cloudevents/sdk-go/v2/event"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/transport"
)

func TestMessagesAreStructuredCloudEvents(t *testing.T) {
	f, server := external(t, "jetstream {}")
	f.add(3)
	f.catchUp()
	m, err := server.EventStream(t).GetMsg(t.Context(), 2)
	f.check(err)
	var e event.Event
	f.check(json.Unmarshal(m.Data, &e))
	f.check(e.Validate())
	if e.ID() != "a2" || e.Type() != "vm.started" || e.Extensions()["sequence"] != "00000000000000000002" {
		t.Errorf("event = %v", e)
	}
	if m.Subject != "lotuscloud.events.eu.org_1.prj_1.vm.started" || m.Header.Get("Nats-Msg-Id") != "a2" ||
		m.Header.Get("Content-Type") != event.ApplicationCloudEventsJSON {
		t.Errorf("subject %s, headers %v", m.Subject, m.Header)
	}
}

func TestTextCannotAddATokenOrWildcard(t *testing.T) {
	for want, e := range map[string]hcp.Event{
		"_._._.cluster.changed": {Type: "cluster.changed", Subject: hcp.LRNOf("cluster", "c")},
		"_._._._":               {Subject: "not:an:lrn:at:all"},
		"eu_1__._._.a._.b_c":    {Type: "a..b c", Subject: hcp.LRNOfVM("eu.1\r\n", "p", "v"), Org: "*", Project: ">"},
	} {
		if got := subject(e); got != transport.EventSubjectPrefix+want {
			t.Errorf("subject = %q, want the tokens %q", got, want)
		}
	}
}

func TestCatchesUpAfterAnOutage(t *testing.T) {
	cfg := embedded(t.TempDir())
	f := newFixture(t, cfg)
	f.add(5)
	f.catchUp()
	f.conn.Close()
	f.add(1100)
	if err := drain(t.Context(), f.publisher); err == nil {
		t.Fatal("publishing succeeded without a server")
	}
	f.open(cfg)
	f.catchUp()
	f.wantStream(ids("a", 1, 1105))
}

// interrupted stores half of each batch and reports a failure.
type interrupted struct{ Stream }

func (s interrupted) Append(ctx context.Context, lastSeq uint64, messages []transport.StreamMessage) error {
	return errors.Join(s.Stream.Append(ctx, lastSeq, messages[:(len(messages)+1)/2]), errors.New("connection lost"))
}

func TestAFailureInMidBatchLeavesNoGapOrDuplicate(t *testing.T) {
	f := newFixture(t, embedded(t.TempDir()))
	f.Stream = interrupted{f.Stream}
	f.add(40)
	for range 6 {
		if err := drain(t.Context(), f.publisher); err == nil {
			t.Fatal("the failure was not reported")
		}
	}
	f.wantStream(ids("a", 1, 40))
}

func TestTwoLeadersPublishEachEventOnce(t *testing.T) {
	f, server := external(t, "jetstream {}")
	other := newFixture(t, transport.Config{Servers: []string{"nats://" + server.Address}})
	other.Store, other.Node = f.Store, f.Node
	for range 10 {
		f.add(30)
		var both sync.WaitGroup
		for _, p := range []*publisher{f.publisher, other.publisher} {
			both.Go(func() { _ = drain(t.Context(), p) }) // One of them may lose.
		}
		both.Wait()
	}
	f.catchUp()
	f.wantStream(ids("a", 1, 300))
}

func TestAWipedStreamGetsTheRetainedEventsAtTheirOldSequenceNumbers(t *testing.T) {
	f, server := external(t, "jetstream {}")
	f.add(20)
	f.catchUp()
	f.clock.elapsed += time.Hour
	f.add(5)
	f.catchUp()
	f.check(server.Admin.DeleteStream(t.Context(), transport.EventStreamName))
	f.catchUp()
	f.wantStream(ids("a", 21, 25))
	if s := f.state(); s.FirstSeq != 21 {
		t.Errorf("the first sequence number is %d", s.FirstSeq)
	}
}

func TestADamagedStoreIsRebuilt(t *testing.T) {
	for name, pattern := range map[string]string{"messages": "msgs/*", "settings": "meta.*"} {
		t.Run(name, func(t *testing.T) {
			cfg := embedded(t.TempDir())
			f := newFixture(t, cfg)
			f.add(20)
			f.catchUp()
			f.conn.Close()
			files, _ := filepath.Glob(filepath.Join(cfg.Events.Dir, "jetstream/EVENTS/streams/HCP_EVENTS", pattern))
			if len(files) == 0 {
				t.Fatal("the stream has no such files")
			}
			for _, file := range files {
				f.check(os.Truncate(file, 100))
			}
			f.open(cfg)
			f.add(1)
			f.catchUp()
			f.wantStream(ids("a", 1, 21))
		})
	}
}

func TestAnEmptiedStreamContinuesWhereItEnded(t *testing.T) {
	f, server := external(t, "jetstream {}")
	f.add(5)
	f.catchUp()
	f.check(server.EventStream(t).Purge(t.Context())) // This leaves the same state as expiry.
	f.add(2)
	f.clock.elapsed += 2 * time.Hour
	f.catchUp()
	f.wantStream(ids("a", 6, 7))
}

func TestPurgedEventsAreReportedAsAGap(t *testing.T) {
	f := newFixture(t, embedded(t.TempDir()))
	f.add(3)
	f.catchUp()
	f.add(7)
	f.log.purged = 8
	f.catchUp()
	f.add(1)
	f.catchUp()
	f.wantStream(ids("a", 1, 3), ids("a", 9, 11))
	if got := f.lastingProblems(); !strings.HasPrefix(got, "event_bus_gap: events 4 to 8 ") {
		t.Errorf("status = %q", got)
	}
	f.clock.elapsed += gapReportedFor
	if got := f.lastingProblems(); got != "" {
		t.Errorf("status after a day = %q", got)
	}
}

func TestARestoredDatabaseContinuesAfterTheLastCommonEvent(t *testing.T) {
	for name, c := range map[string]struct{ restored, added int }{"shorter": {4, 2}, "longer": {4, 9}, "copy": {10, 2}, "ahead": {12, 1}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, embedded(t.TempDir()))
			f.add(10)
			f.catchUp()
			f.add(2)
			f.restore("b", c.restored)
			f.add(c.added)
			f.catchUp()
			f.add(1)
			f.catchUp()
			f.wantStream(ids("a", 1, max(10, c.restored)), ids("b", c.restored+1, c.restored+c.added+1))
		})
	}
}

func TestARestoreWithoutACommonEventRepublishesTheRetainedEvents(t *testing.T) {
	f := newFixture(t, embedded(t.TempDir()))
	f.add(5)
	f.catchUp()
	f.restore("b", 3)
	f.add(2)
	f.catchUp()
	f.clock.elapsed += time.Hour
	f.restore("c", 1)
	f.add(6)
	f.catchUp()
	f.wantStream(ids("a", 1, 5), ids("b", 4, 5), ids("c", 2, 7))
}

func TestAnotherPublishersMessageDisplacesNoEvent(t *testing.T) {
	f, server := external(t, "jetstream {}")
	f.add(3)
	f.catchUp()
	_, err := server.Admin.Publish(t.Context(), transport.EventSubjectPrefix+"test", []byte(`{"id": "x1"}`))
	f.check(err)
	f.add(4)
	f.check(drain(t.Context(), f.publisher)) // with the cached cursor
	f.catchUp()
	f.wantStream(ids("a", 1, 3), ids("x", 1, 1), ids("a", 4, 7))
}

func TestAnotherInstallationsStreamIsLeftAlone(t *testing.T) {
	f, _ := external(t, "jetstream {}")
	f.add(2)
	f.catchUp()
	f.Installation, f.monitor.deps.Installation = "other", "other"
	f.add(1)
	if err := f.resume(t.Context()); err == nil {
		t.Error("the publisher accepted the stream")
	}
	if got := f.lastingProblems(); !strings.HasPrefix(got, "event_bus_foreign: stream HCP_EVENTS belongs to installation ours") {
		t.Errorf("status = %q", got)
	}
}

func TestAnOperatorsStreamKeepsItsSettings(t *testing.T) {
	f, server := external(t, "jetstream {}")
	server.CreateEventStream(t, 48*time.Hour, 1024)
	f.add(3)
	f.log.events[1].Data.Reason = strings.Repeat("x", 1024)
	f.catchUp()
	server.CreateEventStream(t, 24*time.Hour, 1024) // This also drops HCP's metadata.
	f.add(1)
	f.catchUp()
	f.catchUp()
	f.wantStream(ids("a", 1, 4))
	for seq, want := range map[uint64]string{2: "true", 3: ""} {
		m, err := server.EventStream(t).GetMsg(t.Context(), seq)
		if f.check(err); m.Header.Get("Hcp-Truncated") != want {
			t.Errorf("message %d has the headers %v", seq, m.Header)
		}
	}
	if got := f.state().Limits.MaxAge; got != 24*time.Hour {
		t.Errorf("the retention is %v", got)
	}
	f.Limits.MaxAge = 2 * time.Hour
	f.catchUp()
	if s := f.state(); s.Limits.MaxAge != 2*time.Hour || s.MaxMessageSize != 1024 {
		t.Errorf("after a change of events.keep, the stream is %+v", s)
	}
}
