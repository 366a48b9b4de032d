package messages

import (
	"cmp"
	"context"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

// pageSize ends a list of messages. The last one may exceed it.
const pageSize = 1 << 20

// Demand is what a consumer asks for.
type Demand struct {
	Max        int
	Visibility time.Duration
	// IsOnePerGroup is for a consumer that handles the messages of one receive in parallel.
	IsOnePerGroup bool
	// DeadLetters gets the messages that have been received MaxReceives times. While it is full, they are delivered again.
	DeadLetters *Queue
	MaxReceives int
}

// Received is the result of a receive.
type Received struct {
	Messages []v1.Message
	// DeadLettered is how many were moved instead. Further messages may be visible behind those.
	DeadLettered int
	// Next is when a hidden message becomes visible, if the receive has seen one.
	Next time.Time
}

// Receive hides the messages that it returns.
func (s *Store) Receive(ctx context.Context, now time.Time, from Queue, d Demand) (Received, error) {
	queues := []Queue{from}
	if d.DeadLetters != nil {
		queues = append(queues, *d.DeadLetters)
	}
	var out Received
	// The size is a guess, which keeps a transaction from growing beyond 64 pages.
	err := s.write(ctx, now, pageSize/16, queues, func(t *tx) (err error) {
		out, err = t.receive(from, d)
		return err
	})
	if err != nil {
		return Received{}, err
	}
	return out, nil
}

func (t *tx) receive(from Queue, d Demand) (out Received, _ error) {
	q, err := t.queue(from)
	if err != nil || q.depth == 0 {
		return out, err
	}
	rows, next, err := t.visible(q, d)
	if next != 0 {
		out.Next = time.UnixMilli(next)
	}
	if err == nil && d.DeadLetters != nil {
		n := len(rows)
		rows, err = t.deadLetter(q, rows, d)
		out.DeadLettered = n - len(rows)
	}
	if err != nil || len(rows) == 0 {
		return out, err
	}
	token, delivered := t.random(), make([]state, len(rows))
	out.Messages = make([]v1.Message, len(rows))
	for i, r := range rows {
		r.receives, r.firstReceivedAt = r.receives+1, cmp.Or(r.firstReceivedAt, t.now)
		delivered[i], out.Messages[i] = r.state, r.message()
		out.Messages[i].Receipt = receipt{r.seq, token}.encode(q.ID)
	}
	const assignments = `visible_at = $1, token = $2, receives = receives + 1, first_received_at = coalesce(nullif(first_received_at, 0), $3),
		entered_at = case when receives = 0 and visible_at > entered_at then visible_at else entered_at end` // See retainedSince.
	return out, t.update(q, delivered, assignments, t.now+d.Visibility.Milliseconds(), token, t.now)
}

// fitting returns about how many messages of a queue a page has. PostgreSQL sends all that a query selects.
func (q *queueRow) fitting(most int) int {
	return int(min(int64(most), 1+pageSize*q.depth/max(q.size, 1)))
}

// visible returns what a receive may deliver, and when the first gate that it has found closed opens.
func (t *tx) visible(q *queueRow, d Demand) (rows []row, next int64, err error) {
	const gates = `queue = $1 and gate = 1 order by visible_at, seq limit $2`
	most, size := q.fitting(d.Max), int64(0)
	isOpen := func(gate state) bool {
		if gate.visibleAt > t.now {
			next = gate.visibleAt
		}
		return next == 0
	}
	fits := func(s state) bool {
		size += s.size
		return size-s.size < pageSize
	}
	if !q.IsFIFO {
		rows, err = t.rows(gates, []any{q.num, most}, func(s state) bool { return isOpen(s) && fits(s) })
		return rows, next, err
	}
	open, err := t.states(gates, []any{q.num, most}, isOpen)
	for _, gate := range open {
		limit := most - len(rows)
		if err != nil || limit == 0 || size >= pageSize {
			break
		}
		if d.IsOnePerGroup {
			limit = 1
		}
		var group []row
		group, err = t.rows(inGroup, []any{q.num, gate.group, limit}, func(s state) bool { return s.visibleAt <= t.now && fits(s) })
		rows = append(rows, group...)
	}
	return rows, next, err
}

// deadLetter moves the messages that have been received too often, and returns the others.
func (t *tx) deadLetter(q *queueRow, rows []row, d Demand) ([]row, error) {
	spent := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.receives < int64(d.MaxReceives) })
	if len(spent) == 0 {
		return rows, nil
	}
	to, err := t.queue(*d.DeadLetters)
	if err != nil {
		return nil, err
	}
	n, err := t.move(q, to, spent, q.ID)
	isMoved := func(r row) bool { return slices.ContainsFunc(spent[:n], func(m row) bool { return m.seq == r.seq }) }
	return slices.DeleteFunc(rows, isMoved), err
}

// Peek returns the oldest messages whose sequence number is greater than after.
func (s *Store) Peek(ctx context.Context, from Queue, after int64, most int) ([]v1.Message, error) {
	found := []v1.Message{}
	err := s.read(ctx, time.Time{}, func(t *tx) error {
		q, err := t.queue(from)
		if err != nil {
			return err
		}
		rows, err := t.page(q, after, most)
		for _, r := range rows {
			found = append(found, r.message())
		}
		return err
	})
	return found, err
}

func (t *tx) page(q *queueRow, after int64, most int) ([]row, error) {
	var size int64
	return t.rows(`queue = $1 and seq > $2 order by seq limit $3`, []any{q.num, after, q.fitting(most)}, func(s state) bool {
		size += s.size
		return size-s.size < pageSize
	})
}
