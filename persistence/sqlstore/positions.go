package sqlstore

import (
	"context"
	"strconv"
)

// PositionQuery selects the last position, and the oldest event that still waits for one, or 0.
const PositionQuery = `select cast(value as bigint), coalesce((select n from events where pos is null order by n limit 1), 0)
	from meta where name = 'last_position'`

// maxBacklog is how many waiting events a group publishes before its own.
const maxBacklog = 500

// PublishAtCommit makes the group insert its events with their positions, which saves Publish from rewriting them.
// position is the result of PositionQuery, and the transaction must keep other publishers out. Without a row, or
// behind a long backlog, the events are left to Publish.
func (g *Group) PublishAtCommit(ctx context.Context, position Row) error {
	var waiting int64
	err := position.Scan(&g.published.Last, &waiting)
	if err == ErrNoRows {
		return nil
	}
	if err == nil && waiting != 0 {
		g.published, err = Publish(ctx, g.q, maxBacklog)
	}
	g.isPublishing = g.published.Events < maxBacklog
	return err
}

// Published returns what the group has published.
func (g *Group) Published() Published { return g.published }

// nextPosition returns the column pos of the next event.
func (g *Group) nextPosition() any {
	if !g.isPublishing {
		return nil
	}
	g.published.Events++
	g.published.Last++
	return g.published.Last
}

// writePosition stores the last position. Behind a long backlog it must not, because another call of Publish in the
// same transaction may have stored a higher one.
func (g *Group) writePosition(ctx context.Context) error {
	if p := g.Published(); g.isPublishing && p.Events > 0 {
		return g.put(ctx, errLostRow, `update meta set value = $1 where name = $2`, strconv.FormatInt(p.Last, 10), metaLastPos)
	}
	return nil
}

const waitingEvents = `select n from events where pos is null order by n limit $1`

// assignPositions gives the oldest waiting events the positions after last, and returns their number. It updates each
// run of consecutive rows by its range. A join would take quadratic time on PostgreSQL, whose statistics usually say
// that no event is waiting.
func assignPositions(ctx context.Context, q Querier, last int64, limit int) (int64, error) {
	rows, err := q.Query(ctx, waitingEvents, limit)
	waiting, err := collect(rows, err, func(rows Rows) (n int64, err error) {
		err = rows.Scan(&n)
		return n, err
	})
	if err != nil {
		return 0, err
	}
	g, start := NewGroup(q, nil, nil), 0
	for i, n := range waiting {
		if i+1 < len(waiting) && waiting[i+1] == n+1 {
			continue
		}
		offset := last + int64(i+1) - n
		if err := g.put(ctx, nil, `update events set pos = n + $1 where n between $2 and $3`, offset, waiting[start], n); err != nil {
			return 0, err
		}
		start = i + 1
	}
	return int64(len(waiting)), nil
}
