package postgres

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// Commit renders on the caller's time and waits for its lane.
func (s *Store) Commit(ctx context.Context, c persistence.Commit) error {
	p, err := s.encoder.Prepare(c)
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return engineError(err) // not submitted: nothing happened
	}
	result := make(chan error, 1)
	s.lanes.submit(newMember(p, nil, func(err error) { result <- err }))
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return persistence.ErrUnknownOutcome
	}
}

// Submit renders on the caller's time; done is called from a lane.
func (s *Store) Submit(c persistence.Commit, done func(error)) {
	p, err := s.encoder.Prepare(c)
	s.lanes.submit(newMember(p, err, done))
}

// writeTries bounds how often a small write runs again after somebody was in its way.
const writeTries = 4

// write runs fn in a transaction of its own, outside of the lanes. What goes
// through here may run twice: it writes what is, not what changed.
func (s *Store) write(ctx context.Context, fn func(context.Context, sqlstore.Querier) error) error {
	var err error
	for blocked, dead := 0, 0; blocked < writeTries && dead < freshTries; {
		c, takeErr := s.pool.take(ctx)
		if takeErr != nil {
			return takeErr
		}
		err = newPipeline(c.Conn()).transact(ctx, fn)
		s.pool.give(c)
		if err == nil {
			s.lanes.others.Add(1)
			return nil
		}
		if ctx.Err() != nil || errors.Is(err, persistence.ErrUnknownOutcome) {
			break
		}
		switch {
		case transient(err):
			blocked++
		case lost(err):
			dead++
		default:
			s.writeFailed(err)
			return err
		}
	}
	if errors.Is(err, persistence.ErrUnknownOutcome) || ctx.Err() != nil && !errors.Is(err, ctx.Err()) {
		err = unavailable("interrupted", "the database request was cancelled or timed out", errors.Join(err, ctx.Err()))
	}
	return err
}

// inTx runs fn in a transaction. Its error is ErrUnknownOutcome when COMMIT was sent
// and not answered.
func inTx(ctx context.Context, c *pgx.Conn, fn func(sqlstore.Querier) error) error {
	if _, err := c.Exec(ctx, "begin"); err != nil {
		return engineError(err)
	}
	if err := fn(querier{c}); err != nil {
		rollback(ctx, c)
		return err
	}
	return commit(ctx, c)
}

func commit(ctx context.Context, c *pgx.Conn) error {
	tag, err := c.Exec(ctx, "commit")
	switch {
	case err == nil && strings.HasPrefix(tag.String(), "COMMIT"):
		return nil
	case err == nil:
		return unavailable("rolled_back", "PostgreSQL rolled the transaction back", nil)
	case aborted(err):
		return engineError(err)
	}
	return errors.Join(persistence.ErrUnknownOutcome, err)
}

// rollback leaves the connection usable, or closed.
func rollback(ctx context.Context, c *pgx.Conn) {
	if c.IsClosed() {
		return
	}
	if _, err := c.Exec(ctx, "rollback"); err != nil {
		discard(c)
	}
}

func written[T any](ctx context.Context, s *Store, fn func(context.Context, sqlstore.Querier) (T, error)) (T, error) {
	var made, none T
	err := s.write(ctx, func(ctx context.Context, q sqlstore.Querier) (err error) {
		made, err = fn(ctx, q)
		return err
	})
	if err != nil {
		return none, err
	}
	return made, nil
}

// Publish is called by several nodes at once: the row of the last position is
// locked before anything is read, so that positions appear in their order.
func (s *Store) Publish(ctx context.Context, limit int) (int, error) {
	atCommit := int(s.lanes.published.Swap(0))
	if some, err := s.Unpublished(ctx); err != nil || !some {
		return atCommit, err
	}
	p, err := written(ctx, s, func(ctx context.Context, q sqlstore.Querier) (sqlstore.Published, error) {
		lock(q, `select 1 from meta where name = 'last_position' for update`)
		return sqlstore.Publish(ctx, q, limit)
	})
	if p.Events > 0 {
		s.seen(p.Last)
	}
	return atCommit + p.Events, err
}

// lock sends a locking statement of a write in the round trip of the next statement, and before it.
func lock(q sqlstore.Querier, query string, args ...any) { q.(*pipeline).add(query, plain(args)...) }

// purgeChunk is how many rows one transaction of a purge drops.
const purgeChunk = 500

func (s *Store) purge(ctx context.Context, drop func(context.Context, sqlstore.Querier) (int64, error)) (total int64, err error) {
	for {
		n, err := written(ctx, s, drop)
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
	return s.purge(ctx, func(ctx context.Context, q sqlstore.Querier) (int64, error) {
		return sqlstore.PurgeEvents(ctx, q, before, purgeChunk)
	})
}

func (s *Store) PurgeKeys(ctx context.Context, now time.Time) (int64, error) {
	return s.purge(ctx, func(ctx context.Context, q sqlstore.Querier) (int64, error) {
		return sqlstore.PurgeKeys(ctx, q, now, purgeChunk)
	})
}

// governs keeps a claim of the cluster out until what its owner saw is stored.
func governs(q sqlstore.Querier, g persistence.Governor) {
	lock(q, `select 1 from clusters where id = $1 for share`, g.Cluster)
}

func (s *Store) PutReachability(ctx context.Context, g persistence.Governor, r hcp.Reachability) error {
	return s.write(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		governs(q, g)
		return sqlstore.PutReachability(ctx, q, g, r)
	})
}

// PutObserved locks the VMs in the order in which group commits do, because it
// derives their states anew.
func (s *Store) PutObserved(ctx context.Context, g persistence.Governor, rows []hcp.Observed) error {
	rows = slices.Clone(rows)
	slices.SortStableFunc(rows, func(a, b hcp.Observed) int { return strings.Compare(string(a.VM), string(b.VM)) })
	if len(rows) == 0 {
		return nil
	}
	ids := make([]string, len(rows))
	for i := range rows {
		ids[i] = string(rows[i].VM)
	}
	return s.write(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		lock(q, lockVMs, ids)
		governs(q, g)
		return sqlstore.PutObserved(ctx, q, g, rows)
	})
}

// RingKey writes only when there is no key yet; the first of all nodes wins.
func (s *Store) RingKey(ctx context.Context, purpose string, fresh hcp.Sealed) (hcp.Sealed, error) {
	if key, err := s.FindRingKey(ctx, purpose); !hcp.IsCode(err, hcp.CodeNotFound) {
		return key, err
	}
	return written(ctx, s, func(ctx context.Context, q sqlstore.Querier) (hcp.Sealed, error) {
		return sqlstore.RingKey(ctx, q, purpose, fresh)
	})
}

// SignNotes first signs what an upgrade has noted, a part at a time.
func (s *Store) SignNotes(ctx context.Context, key []byte) error {
	s.Notes.Use(key)
	for after := ""; ; {
		next, err := written(ctx, s, func(ctx context.Context, q sqlstore.Querier) (string, error) { return s.Notes.Adopt(ctx, q, after) })
		if err != nil || next == "" {
			return err
		}
		after = next
	}
}

func (s *Store) SealAudit(ctx context.Context, seal hcp.AuditSeal, batches []string) error {
	return s.write(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.SealAudit(ctx, q, seal, batches)
	})
}

// CutAudit drops a seal at a time, so that no lock is held for long.
func (s *Store) CutAudit(ctx context.Context, cut hcp.AuditCut) (rows int64, err error) {
	cut, err = written(ctx, s, func(ctx context.Context, q sqlstore.Querier) (hcp.AuditCut, error) {
		return sqlstore.PutCut(ctx, q, cut)
	})
	for found := true; found && err == nil; {
		var n int64
		n, err = written(ctx, s, func(ctx context.Context, q sqlstore.Querier) (n int64, err error) {
			n, found, err = sqlstore.DropSeal(ctx, q, cut.N)
			return n, err
		})
		rows += n
	}
	return rows, err
}

func (s *Store) ReplaceRingKey(ctx context.Context, purpose string, old, next hcp.Sealed) error {
	return s.write(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.ReplaceRingKey(ctx, q, purpose, old, next)
	})
}

func (s *Store) ReplaceSealed(ctx context.Context, old persistence.SealedValue, next hcp.Sealed) error {
	return s.write(ctx, func(ctx context.Context, q sqlstore.Querier) error {
		return sqlstore.ReplaceSealed(ctx, q, old, next)
	})
}

// UseFormats lets the store write the formats that the installation has enabled.
func (s *Store) UseFormats(ctx context.Context, inst hcp.Installation) error {
	return s.encoder.UseFormats(ctx, s.DB, inst)
}
