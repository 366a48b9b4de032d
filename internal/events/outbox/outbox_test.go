package outbox

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
)

// countingLog has the events 1 to last, whose actor is the generation.
type countingLog struct {
	generation    string
	last, decoded int64
}

func (l *countingLog) Generation(context.Context) (string, error) { return l.generation, nil }

func (l *countingLog) EventsAfter(_ context.Context, _ persistence.EventFilter, pos int64, limit int) (events []hcp.Event, _ int64, _ error) {
	for ; pos < l.last && len(events) < limit; pos++ {
		events = append(events, hcp.Event{Pos: pos + 1, Actor: l.generation})
		l.decoded++
	}
	return events, pos, nil
}

// step reads one batch, and returns the new position.
func step(t *testing.T, tail *Tail, log *countingLog, pos int64) int64 {
	t.Helper()
	events, err := tail.After(t.Context(), pos)
	if err != nil || len(events) > Batch || len(events) == 0 && pos < log.last {
		t.Fatalf("After(%d) = %d events, %v", pos, len(events), err)
	}
	for _, e := range events {
		if pos++; e.Pos != pos || e.Actor != log.generation {
			t.Fatalf("got %+v at position %d of generation %s", e, pos, log.generation)
		}
	}
	return pos
}

func TestWorkersShareOneDecodingWhileAnotherCatchesUp(t *testing.T) {
	log := &countingLog{generation: "a", last: 100 * Batch}
	tail, first, second, behind := NewTail(log), log.last, log.last, int64(0)
	for range 30 {
		log.last += 300
		first, behind = step(t, tail, log, first), step(t, tail, log, behind)
		before := log.decoded
		if second = step(t, tail, log, second); log.decoded != before || second != log.last {
			t.Fatalf("the second worker decoded %d events and is at %d of %d", log.decoded-before, second, log.last)
		}
	}
	if len(tail.recent) > 2*cached {
		t.Errorf("%d events are cached", len(tail.recent))
	}
}

func TestARestoredStoreEmptiesTheCache(t *testing.T) {
	log := &countingLog{generation: "a", last: 10}
	tail := NewTail(log)
	step(t, tail, log, 0)
	log.generation = "b"
	step(t, tail, log, 5)
}

func TestAWorkerRunsOnlyOnTheLeaderAndPausesAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isLeader, fails atomic.Bool
		var steps atomic.Int64
		hints := make(chan struct{}, 1)
		node := Node{Clock: clock.Real(), Log: slog.New(slog.DiscardHandler), IsLeader: isLeader.Load,
			WaitEvents: func() (<-chan struct{}, func()) { return hints, func() {} }}
		defer node.Follow(worker.Worker{Gather: time.Second, Every: time.Hour, Step: func(context.Context) (bool, error) {
			if steps.Add(1); fails.Load() {
				return true, errors.New("down")
			}
			return steps.Load() < 3, nil
		}})()
		expect := func(after time.Duration, want int64) {
			t.Helper()
			select {
			case hints <- struct{}{}:
			default:
			}
			<-time.After(after)
			if synctest.Wait(); steps.Load() != want {
				t.Fatalf("%d steps ran, want %d", steps.Load(), want)
			}
		}
		expect(time.Minute, 0)
		isLeader.Store(true)
		expect(time.Minute, 3)
		fails.Store(true)
		expect(time.Minute, 4)
		expect(time.Minute, 4)
		expect(time.Hour, 5)
	})
}
