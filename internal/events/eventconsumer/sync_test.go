package eventconsumer

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

type oneRecord struct {
	persistence.Store
	record persistence.Record
}

func (s oneRecord) ListRecords(context.Context, persistence.RecordKind, string) ([]persistence.Record, error) {
	return []persistence.Record{s.record}, nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSyncCreatesMissingConsumersAndDeletesOnlyItsOwnOrphans(t *testing.T) {
	id := func(n byte) string { return hcp.FormatID(hcp.IDKindOf(Kind), [16]byte{6: 0x70, 15: n}) }
	missing, orphan := id(1), id(2)
	change, err := Set{Consumers: []Consumer{{ID: missing}}}.Record()
	must(t, err)
	bus, err := transport.Open(t.Context(), transport.Config{Node: "a", User: "hcp", Password: "x", Events: transport.EventsConfig{Dir: t.TempDir()}},
		slog.New(slog.DiscardHandler))
	must(t, err)
	defer bus.Close()
	s := Syncer{Store: oneRecord{record: change.Record}, Bus: bus}
	if s.sync(t.Context()) == nil || s.Backlog(t.Context(), missing) != nil {
		t.Error("a bus without the stream was in sync")
	}

	must(t, bus.EventStream().Create(t.Context(), 1, transport.StreamLimits{Replicas: 1}, nil))
	must(t, bus.CreateConsumer(t.Context(), transport.Consumer{Name: orphan}))
	must(t, bus.CreateConsumer(t.Context(), transport.Consumer{Name: "operators-own"}))
	s.IsPaused = func(context.Context) (bool, error) { return true, nil }
	must(t, s.sync(t.Context()))
	if s.Backlog(t.Context(), orphan) == nil || s.Backlog(t.Context(), missing) != nil {
		t.Error("a paused sync changed the bus")
	}
	s.IsPaused = nil
	must(t, s.sync(t.Context()))
	names, err := bus.ConsumerNames(t.Context())
	must(t, err)
	if got := slices.Sorted(maps.Keys(names)); !slices.Equal(got, []string{missing, "operators-own"}) {
		t.Errorf("the bus has %q", got)
	}
}

func TestOnlyALastingFailureNeedsAttention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Syncer{Clock: clock.Real(), Log: slog.New(slog.DiscardHandler)}
		refused := errors.New("refused")
		for i, step := range []struct {
			err  error
			want int
		}{{refused, 0}, {refused, 1}, {nil, 0}, {refused, 0}} {
			s.report(step.err)
			if got := s.Attention(); len(got) != step.want {
				t.Errorf("step %d: %+v", i, got)
			}
			time.Sleep(reportAfter)
		}
	})
}
