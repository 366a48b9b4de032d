package messages

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/annex"
)

// sweepBatch bounds the rows that one job deletes, so that the jobs of tenants do not wait for long.
const sweepBatch = MaxBatch

// discardedPrefix begins the ID of a row whose messages wait for Sweep.
const discardedPrefix = "discarded/"

// IsDiscarded reports whether the ID of a Summary is that of purged messages.
func IsDiscarded(id string) bool { return strings.HasPrefix(id, discardedPrefix) }

// Purge empties a queue at once, and returns how many messages it had.
func (s *Store) Purge(ctx context.Context, from Queue) (int64, error) {
	var purged int64
	err := s.write(ctx, time.Time{}, 0, []Queue{from}, func(t *tx) error {
		q, err := t.queue(from)
		purged = q.depth
		if err != nil || purged == 0 {
			return err
		}
		err = t.discard(q)
		q.stored, q.totals = totals{}, totals{num: t.random(), lastSeq: q.lastSeq, expired: q.expired}
		return err
	})
	if err != nil {
		return 0, err
	}
	return purged, nil
}

// Discard gives up a queue that has been deleted. With onlyIfEmpty, one with messages stays.
func (s *Store) Discard(ctx context.Context, from Queue, onlyIfEmpty bool) error {
	return s.write(ctx, time.Time{}, 0, []Queue{from}, func(t *tx) error {
		q, err := t.queue(from)
		if err != nil || onlyIfEmpty && q.depth > 0 {
			return err
		}
		return t.discard(q)
	})
}

func (t *tx) discard(q *queueRow) error {
	return t.exec(`update queues set id = $1 where id = $2`, discardedPrefix+strconv.FormatInt(q.num, 10), q.ID)
}

// Sweep deletes some of the messages of a discarded queue, and at last its row.
func (s *Store) Sweep(ctx context.Context, discarded Queue) (more bool, _ error) {
	return s.sweep(ctx, time.Time{}, discarded, func(t *tx, q *queueRow, oldest []state) (bool, error) {
		if len(oldest) == 0 {
			return false, t.exec(`delete from queues where id = $1`, q.ID)
		}
		for i := range oldest {
			oldest[i].group = "" // Nobody receives from it, so it needs no gates.
		}
		return true, t.remove(q, oldest)
	})
}

// Expire deletes some of the messages whose retention has begun before the cutoff.
func (s *Store) Expire(ctx context.Context, now time.Time, from Queue, cutoff time.Time) (more bool, _ error) {
	return s.sweep(ctx, now, from, func(t *tx, q *queueRow, oldest []state) (bool, error) {
		isFull := len(oldest) == sweepBatch
		due := slices.DeleteFunc(oldest, func(s state) bool { return s.retainedSince() >= cutoff.UnixMilli() })
		q.expired += int64(len(due))
		return isFull && len(due) > 0, t.remove(q, due)
	})
}

// MoveOld is Expire for messages that become dead letters instead. They stay while that queue is full.
func (s *Store) MoveOld(ctx context.Context, now time.Time, from, to Queue, cutoff time.Time) (more bool, _ error) {
	var moved int
	err := s.write(ctx, now, pageSize, []Queue{from, to}, func(t *tx) error {
		source, err := t.queue(from)
		if err != nil {
			return err
		}
		target, err := t.queue(to)
		if err != nil {
			return err
		}
		old, err := t.rows(`queue = $1 order by seq limit $2`, []any{source.num, source.fitting(sweepBatch)},
			func(s state) bool { return s.enteredAt < cutoff.UnixMilli() })
		if err == nil {
			moved, err = t.move(source, target, old, from.ID)
		}
		return err
	})
	return err == nil && moved > 0, err
}

func (s *Store) sweep(ctx context.Context, now time.Time, from Queue, fn func(*tx, *queueRow, []state) (bool, error)) (bool, error) {
	var more bool
	err := s.write(ctx, now, pageSize, []Queue{from}, func(t *tx) error {
		q, err := t.queue(from)
		if err != nil {
			return err
		}
		oldest, err := t.states(`queue = $1 order by seq limit $2`, []any{q.num, sweepBatch}, func(state) bool { return true })
		if err == nil {
			more, err = fn(t, q, oldest)
		}
		return err
	})
	return err == nil && more, err
}

// ForgetSends deletes some of the deduplication records that have expired.
func (s *Store) ForgetSends(ctx context.Context, now time.Time) (more bool, _ error) {
	const batch = 1000
	var deleted int64
	err := s.DB.Write(ctx, annex.Job{Locks: []string{"sends"}, Run: func(ctx context.Context, q annex.Querier) (err error) {
		// The outer condition spares a record that another node has just renewed.
		deleted, err = q.Exec(ctx, `delete from sends where key in (select key from sends where expires_at <= $1 limit $2)
			and expires_at + 0 <= $3`, now.UnixMilli(), batch, now.UnixMilli())
		return err
	}})
	return err == nil && deleted == batch, err
}
