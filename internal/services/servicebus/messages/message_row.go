package messages

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
)

// overhead is what each message counts besides its text, so that tiny ones cannot fill the disk.
const overhead = 200

// state is the part of a message's row that decides what happens to it.
type state struct {
	seq, visibleAt, receives, token, enteredAt, size int64
	group                                            string
	isGate                                           bool
}

const stateColumns = `seq, visible_at, receives, token, entered_at, size, grp, gate`

func (s *state) fields() []any {
	return []any{&s.seq, &s.visibleAt, &s.receives, &s.token, &s.enteredAt, &s.size, &s.group, &s.isGate}
}

func (s state) isInFlight(now int64) bool { return s.receives > 0 && s.visibleAt > now }

// retainedSince is when the message's delay has ended, so that it cannot expire before anybody could receive it. The
// first receive overwrites visibleAt, and therefore moves that time to enteredAt.
func (s state) retainedSince() int64 {
	if s.receives == 0 {
		return max(s.enteredAt, s.visibleAt)
	}
	return s.enteredAt
}

// row is a whole message.
type row struct {
	state
	id, details, body       string
	sentAt, firstReceivedAt int64
}

const rowColumns = stateColumns + `, id, details, body, sent_at, first_received_at`

func (r *row) fields() []any {
	return append(r.state.fields(), &r.id, &r.details, &r.body, &r.sentAt, &r.firstReceivedAt)
}

// details are what most messages lack. They are stored as JSON, or as an empty text.
type details struct {
	Attributes      map[string]v1.MessageAttribute `json:"attributes,omitempty"`
	DeduplicationID string                         `json:"deduplication_id,omitempty"`
	Origin          string                         `json:"origin,omitempty"`
}

// setDetails also sets the size, which is that without the origin: a redriven message fits where it came from.
func (r *row) setDetails(d details) {
	r.details, r.size = "", int64(overhead+len(r.body)+len(r.group)+len(d.DeduplicationID))
	for name, a := range d.Attributes {
		r.size += int64(len(name) + len(a.Type) + len(a.Value))
	}
	if len(d.Attributes) > 0 || d.DeduplicationID != "" || d.Origin != "" {
		text, _ := fastjson.Marshal(d) // Strings always encode.
		r.details = string(text)
	}
}

func (r *row) decodeDetails() (d details) {
	if r.details != "" {
		_ = fastjson.Unmarshal([]byte(r.details), &d) // setDetails has encoded it.
	}
	return d
}

func (r *row) message() v1.Message {
	d := r.decodeDetails()
	m := v1.Message{
		ID:              r.id,
		Sequence:        r.seq,
		Body:            r.body,
		Attributes:      d.Attributes,
		Group:           r.group,
		DeduplicationID: d.DeduplicationID,
		Receives:        int(r.receives),
		SentAt:          time.UnixMilli(r.sentAt).UTC(),
		Origin:          d.Origin,
	}
	if r.firstReceivedAt != 0 {
		m.FirstReceivedAt = time.UnixMilli(r.firstReceivedAt).UTC()
	}
	return m
}

// states returns those of the messages that a clause selects, for as long as want returns true.
func (t *tx) states(clause string, args []any, want func(state) bool) (all []state, _ error) {
	var s state
	err := t.each(`select `+stateColumns+` from messages where `+clause, args, s.fields(), func() bool {
		if !want(s) {
			return false
		}
		all = append(all, s)
		return true
	})
	return all, err
}

// rows is states for whole messages.
func (t *tx) rows(clause string, args []any, want func(state) bool) (all []row, _ error) {
	var r row
	err := t.each(`select `+rowColumns+` from messages where `+clause, args, r.fields(), func() bool {
		if !want(r.state) {
			return false
		}
		all = append(all, r)
		return true
	})
	return all, err
}

const inGroup = `queue = $1 and grp = $2 and grp <> '' order by seq limit $3`

// head returns the sequence number of a group's first message, or 0.
func (t *tx) head(q *queueRow, group string) (seq int64, _ error) {
	err := t.each(`select seq from messages where `+inGroup, []any{q.num, group, 1}, []any{&seq}, func() bool { return true })
	return seq, err
}

// admit gives a message its place at the end of a queue, and reports whether there is room. insert then stores it.
func (t *tx) admit(q *queueRow, r *row) bool {
	if q.size+r.size > q.MaxSize {
		return false
	}
	if !q.IsFIFO {
		r.group = ""
	}
	r.seq, r.enteredAt = t.nextSeq(q), t.now
	q.depth, q.size = q.depth+1, q.size+r.size
	return true
}

func (t *tx) insert(q *queueRow, rows []row) error {
	if len(rows) == 0 {
		return nil
	}
	const width = 11
	args := make([]any, 0, width*len(rows))
	for i, r := range rows {
		isGate := r.group == ""
		if !isGate && !slices.ContainsFunc(rows[:i], func(earlier row) bool { return earlier.group == r.group }) {
			head, err := t.head(q, r.group)
			if err != nil {
				return err
			}
			isGate = head == 0
		}
		args = append(args, q.num, r.seq, number(isGate), r.visibleAt, r.enteredAt, r.size, r.group, r.id, r.sentAt, r.details, r.body)
	}
	return t.exec(`insert into messages (queue, seq, gate, visible_at, entered_at, size, grp, id, sent_at, details, body) values `+
		tuples(args, 0, width), args...)
}

// update applies the assignments, whose arguments come first, to messages, and then moves the gates of their groups.
func (t *tx) update(q *queueRow, messages []state, assignments string, args ...any) error {
	return t.change(q, messages, `update messages set `+assignments, args)
}

func (t *tx) remove(q *queueRow, messages []state) error {
	for _, m := range messages {
		q.depth, q.size = q.depth-1, q.size-m.size
	}
	return t.change(q, messages, `delete from messages`, nil)
}

// span is a run of consecutive sequence numbers. Statements name messages by spans, because for a list of numbers,
// PostgreSQL reads the whole queue if the table was empty when it made its plan.
type span struct{ first, last int64 }

func spansOf(seqs []int64) (spans []span) {
	for _, seq := range slices.Compact(slices.Sorted(slices.Values(seqs))) {
		if n := len(spans); n > 0 && spans[n-1].last == seq-1 {
			spans[n-1].last = seq
		} else {
			spans = append(spans, span{seq, seq})
		}
	}
	return spans
}

func (t *tx) change(q *queueRow, messages []state, statement string, args []any) error {
	if len(messages) == 0 {
		return nil
	}
	var seqs []int64
	var groups []string
	for _, m := range messages {
		seqs = append(seqs, m.seq)
		if m.group != "" && !slices.Contains(groups, m.group) {
			groups = append(groups, m.group)
		}
	}
	statement += fmt.Sprintf(` where queue = $%d and seq between $%d and $%d`, len(args)+1, len(args)+2, len(args)+3)
	var err error
	for _, s := range spansOf(seqs) {
		if err == nil {
			err = t.exec(statement, slices.Concat(args, []any{q.num, s.first, s.last})...)
		}
	}
	for _, group := range groups {
		if err == nil {
			err = t.moveGate(q, group)
		}
	}
	return err
}

// moveGate needs only a group's first message and those that have been received, which are the first ones too.
func (t *tx) moveGate(q *queueRow, group string) error {
	n := 0
	front, err := t.states(inGroup, []any{q.num, group, MaxBatch}, func(s state) bool {
		n++
		return n == 1 || s.receives > 0
	})
	if err != nil || len(front) == 0 {
		return err
	}
	gate := slices.MaxFunc(front, func(a, b state) int { return cmp.Compare(a.visibleAt, b.visibleAt) })
	for _, s := range front {
		if isGate := s.seq == gate.seq; isGate != s.isGate && err == nil {
			err = t.exec(`update messages set gate = $1 where queue = $2 and seq = $3`, number(isGate), q.num, s.seq)
		}
	}
	return err
}

// move takes messages from one queue to another until that is full, and returns how many it has moved.
func (t *tx) move(from, to *queueRow, rows []row, origin string) (int, error) {
	var moved []row
	var left []state
	for _, r := range rows {
		was, d := r.state, r.decodeDetails()
		d.Origin, r.visibleAt = origin, t.now
		r.setDetails(d)
		if !t.admit(to, &r) {
			break
		}
		moved, left = append(moved, r), append(left, was)
	}
	if err := t.insert(to, moved); err != nil {
		return 0, err
	}
	return len(moved), t.remove(from, left)
}
