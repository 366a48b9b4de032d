package sqlite

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Commit renders on the caller's time and waits for the lane.
func (s *Store) Commit(ctx context.Context, c persistence.Commit) error {
	p, err := s.encoder.Prepare(c)
	if err != nil {
		return err
	}
	return s.lane.wait(ctx, &member{commit: p})
}

// Submit renders on the caller's time; done is called from the lane.
func (s *Store) Submit(c persistence.Commit, done func(error)) {
	p, err := s.encoder.Prepare(c)
	s.lane.submit(&member{commit: p, bad: err, done: done})
}

// Publish costs one index entry read while there is nothing new.
func (s *Store) Publish(ctx context.Context, limit int) (int, error) {
	if some, err := s.Unpublished(ctx); err != nil || !some {
		return int(s.lane.published.Swap(0)), err
	}
	p, err := write(ctx, s.lane, func(ctx context.Context, q sqlstore.Querier) (sqlstore.Published, error) {
		return sqlstore.Publish(ctx, q, limit)
	})
	if p.Events > 0 {
		s.lock.raise(p.Last)
	}
	return int(s.lane.published.Swap(0)) + p.Events, err
}

// purgeChunk is how many rows one transaction of a purge drops: the lane is shared, and
// commits wait behind it.
const purgeChunk = 100

// purge repeats drop until it drops less than a chunk.
func (s *Store) purge(ctx context.Context, drop func(context.Context, sqlstore.Querier) (int64, error)) (total int64, err error) {
	for {
		n, err := write(ctx, s.lane, drop)
		total += n
		if err != nil || n < purgeChunk {
			return total, err
		}
	}
}

func (s *Store) PurgeJobs(ctx context.Context, before time.Time) (int64, error) {
	return s.purge(ctx, func(ctx context.Context, q sqlstore.Querier) (int64, error) {
		return sqlstore.PurgeJobs(ctx, q, before, purgeChunk)
	})
}

func (s *Store) PurgeEvents(ctx context.Context, before time.Time) (int64, error) {
	n, err := s.purge(ctx, func(ctx context.Context, q sqlstore.Querier) (int64, error) {
		return sqlstore.PurgeEvents(ctx, q, before, purgeChunk)
	})
	if err != nil || n == 0 {
		return n, err
	}
	return n, s.shrink(ctx) // events are the most of what goes
}

func (s *Store) PurgeKeys(ctx context.Context, now time.Time) (int64, error) {
	return s.purge(ctx, func(ctx context.Context, q sqlstore.Querier) (int64, error) {
		return sqlstore.PurgeKeys(ctx, q, now, purgeChunk)
	})
}

func (s *Store) PutReachability(ctx context.Context, g persistence.Governor, r hcp.Reachability) error {
	return s.lane.exec(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.PutReachability(ctx, q, g, r)
	})
}

func (s *Store) PutObserved(ctx context.Context, g persistence.Governor, rows []hcp.Observed) error {
	if len(rows) == 0 {
		return nil
	}
	return s.lane.exec(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.PutObserved(ctx, q, g, rows)
	})
}

// RingKey writes only when there is no key yet.
func (s *Store) RingKey(ctx context.Context, purpose string, fresh hcp.Sealed) (hcp.Sealed, error) {
	if key, err := s.FindRingKey(ctx, purpose); !hcp.IsCode(err, hcp.CodeNotFound) {
		return key, err
	}
	return write(ctx, s.lane, func(ctx context.Context, q sqlstore.Querier) (hcp.Sealed, error) {
		return sqlstore.RingKey(ctx, q, purpose, fresh)
	})
}

// SignNotes first signs what an upgrade has noted, a part at a time.
func (s *Store) SignNotes(ctx context.Context, key []byte) error {
	s.Notes.Use(key)
	for after := ""; ; {
		next, err := write(ctx, s.lane, func(ctx context.Context, q sqlstore.Querier) (string, error) { return s.Notes.Adopt(ctx, q, after) })
		if err != nil || next == "" {
			return err
		}
		after = next
	}
}

func (s *Store) SealAudit(ctx context.Context, seal hcp.AuditSeal, batches []string) error {
	return s.lane.exec(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.SealAudit(ctx, q, seal, batches)
	})
}

// CutAudit drops a seal at a time: the lane is shared.
func (s *Store) CutAudit(ctx context.Context, cut hcp.AuditCut) (rows int64, err error) {
	cut, err = write(ctx, s.lane, func(ctx context.Context, q sqlstore.Querier) (hcp.AuditCut, error) {
		return sqlstore.PutCut(ctx, q, cut)
	})
	for found := true; found && err == nil; {
		var n int64
		n, err = write(ctx, s.lane, func(ctx context.Context, q sqlstore.Querier) (n int64, err error) {
			n, found, err = sqlstore.DropSeal(ctx, q, cut.N)
			return n, err
		})
		rows += n
	}
	return rows, err
}

func (s *Store) ReplaceRingKey(ctx context.Context, purpose string, old, next hcp.Sealed) error {
	return s.lane.exec(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.ReplaceRingKey(ctx, q, purpose, old, next)
	})
}

func (s *Store) ReplaceSealed(ctx context.Context, old persistence.SealedValue, next hcp.Sealed) error {
	return s.lane.exec(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.ReplaceSealed(ctx, q, old, next)
	})
}

// UseFormats lets the store write the formats that the installation has enabled.
func (s *Store) UseFormats(ctx context.Context, inst hcp.Installation) error {
	return s.encoder.UseFormats(ctx, s.DB, inst)
}
