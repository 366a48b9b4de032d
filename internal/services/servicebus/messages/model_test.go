package messages_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/servicebus/messages"
)

const (
	maxReceives = 3
	// Every message of the model has the same size, so that a limit is a number of messages.
	bodyBytes, messageBytes = 8, 212
	capacity, deadCapacity  = 25, 6
)

type modelMessage struct {
	id, group, receipt   string
	enteredAt, visibleAt time.Time
	receives             int
}

// model is what a queue and its dead-letter queue should hold. It knows nothing of gates.
type model struct {
	t           *testing.T
	rand        *rand.Rand
	nodes       []*messages.Store
	now         time.Time
	queue, dead messages.Queue

	live, letters []*modelMessage
	issued        []modelMessage // as they were delivered
	firstSends    map[string]modelMessage
	sent          int
	seen          map[string]int
}

func TestQueuesBehaveLikeTheModel(t *testing.T) {
	onBothStores(t, func(t *testing.T, nodes []*messages.Store) {
		seen, seed := map[string]int{}, testenv.Seed(t)
		for run := range uint64(4) {
			isFIFO := run%2 == 0
			m := &model{t: t, rand: rand.New(rand.NewPCG(seed, run)), nodes: nodes, now: epoch, seen: seen}
			m.queue = newQueue(fmt.Sprint("work", run), isFIFO, capacity*messageBytes)
			m.dead = newQueue(fmt.Sprint("dead", run), isFIFO, deadCapacity*messageBytes)
			m.firstSends = map[string]modelMessage{}
			for range 350 {
				m.step()
				m.compare()
			}
		}
		for _, event := range []string{"duplicate", "full", "blocked", "dead letter", "redriven", "expired", "stale_receipt", "not_in_flight"} {
			if seen[event] == 0 {
				t.Errorf("the steps have not covered %q: %v", event, seen)
			}
		}
	})
}

func (m *model) node() *messages.Store { return m.nodes[m.rand.IntN(len(m.nodes))] }

func (m *model) seconds(most int) time.Duration {
	return time.Duration(m.rand.IntN(most+1)) * time.Second
}

func (m *model) require(holds bool, format string, args ...any) {
	m.t.Helper()
	if !holds {
		m.t.Fatalf("%s at %s: %s", m.queue.Name, m.now.Sub(epoch), fmt.Sprintf(format, args...))
	}
}

func (m *model) step() {
	switch n := m.rand.IntN(200); {
	case n < 45:
		m.send()
	case n < 105:
		m.receive()
	case n < 130:
		m.settle(false)
	case n < 155:
		m.settle(true)
	case n < 190:
		m.now = m.now.Add(m.seconds(40))
	case n < 195:
		m.redrive()
	case n < 199:
		m.expire()
	default:
		m.require(must(m.node().Purge(m.t.Context(), m.queue)) == int64(len(m.live)), "a purge has counted wrongly")
		m.live = nil
	}
}

func (m *model) send() {
	batch := messages.Batch{Source: m.queue}
	var added []*modelMessage
	var want []string
	firsts := map[string]modelMessage{}
	for range 1 + m.rand.IntN(4) {
		m.sent++
		out := messages.Outgoing{ID: fmt.Sprintf("%0*d", bodyBytes, m.sent), DeduplicationID: fmt.Sprintf("%04d", m.rand.IntN(60))}
		if m.queue.IsFIFO {
			out.Group, out.DeduplicationID = fmt.Sprint(m.rand.IntN(3)), out.DeduplicationID[1:]
		}
		delay := m.seconds(1) * 20
		out.Copies = []messages.Copy{{To: m.queue, Body: out.ID, Delay: delay}}
		batch.Messages = append(batch.Messages, out)
		first, isKnown := firsts[out.DeduplicationID]
		if !isKnown {
			first = m.firstSends[out.DeduplicationID]
		}
		if m.now.Sub(first.enteredAt) >= 5*time.Minute {
			first = modelMessage{id: out.ID, group: out.Group, enteredAt: m.now, visibleAt: m.now.Add(delay)}
			added, firsts[out.DeduplicationID] = append(added, new(first)), first
		}
		want = append(want, first.id)
	}
	sent, err := m.node().Send(m.t.Context(), m.now, batch)
	if len(m.live)+len(added) > capacity {
		m.seen["full"]++
		m.require(isFull(err), "a full queue has responded with %v", err)
		return
	}
	m.require(err == nil, "%v", err)
	for i, s := range sent {
		m.require(s.ID == want[i] && s.Duplicate == (s.ID != batch.Messages[i].ID), "message %d gives %+v, want %s", i, s, want[i])
	}
	m.seen["duplicate"] += len(sent) - len(added)
	m.live = append(m.live, added...)
	for id, first := range firsts {
		m.firstSends[id] = first
	}
}

func (m *model) isInFlight(x *modelMessage) bool { return x.receives > 0 && x.visibleAt.After(m.now) }

// deliverable leaves out hidden messages. In a FIFO queue, also those behind one, and the groups that a consumer has.
func (m *model) deliverable() (all []*modelMessage) {
	for i, x := range m.live {
		isBlocked := false
		for j, other := range m.live {
			hides := m.isInFlight(other) || j < i && other.visibleAt.After(m.now)
			isBlocked = isBlocked || m.queue.IsFIFO && other.group == x.group && hides
		}
		if isVisible := !x.visibleAt.After(m.now); isVisible && isBlocked {
			m.seen["blocked"]++
		} else if isVisible {
			all = append(all, x)
		}
	}
	return all
}

func (m *model) receive() {
	demand := messages.Demand{Max: 1 + m.rand.IntN(6), Visibility: m.seconds(30), DeadLetters: &m.dead, MaxReceives: maxReceives}
	allowed := m.deliverable()
	got := must(m.node().Receive(m.t.Context(), m.now, m.queue, demand))
	letters := must(m.node().Peek(m.t.Context(), m.dead, 0, 100))[len(m.letters):]
	m.require(len(letters) == got.DeadLettered && len(letters)+len(got.Messages) == min(demand.Max, len(allowed)),
		"got %d messages and %d dead letters of %d, with max %d", len(got.Messages), len(letters), len(allowed), demand.Max)
	take := func(message v1.Message) *modelMessage {
		i := slices.IndexFunc(allowed, func(x *modelMessage) bool { return x.id == message.Body })
		m.require(i >= 0, "%s is hidden, gone or delivered twice", message.Body)
		x := allowed[i]
		overtakes := slices.ContainsFunc(allowed[:i], func(earlier *modelMessage) bool { return earlier.group == x.group })
		m.require(!m.queue.IsFIFO || !overtakes, "%s has overtaken a message of its group", x.id)
		allowed = slices.Delete(allowed, i, i+1)
		return x
	}
	for _, letter := range letters {
		x := take(letter)
		m.require(x.receives >= maxReceives && letter.Origin == m.queue.ID, "%+v is a dead letter after %d receives", letter, x.receives)
		m.live, m.letters = slices.DeleteFunc(m.live, func(y *modelMessage) bool { return y == x }), append(m.letters, x)
		m.seen["dead letter"]++
	}
	for _, message := range got.Messages {
		x := take(message)
		m.require(x.receives < maxReceives || len(m.letters) == deadCapacity, "%s should be a dead letter", x.id)
		x.enteredAt = x.retainedSince()
		x.receives, x.visibleAt, x.receipt = x.receives+1, m.now.Add(demand.Visibility), message.Receipt
		m.require(message.Receives == x.receives, "%s counts %d receives, want %d", x.id, message.Receives, x.receives)
		m.issued = append(m.issued, *x)
	}
}

// settle uses recent receipts in any order, also outdated ones.
func (m *model) settle(isExtend bool) {
	if len(m.issued) == 0 {
		return
	}
	receipts, want, visibility := []string{"ffff"}, []string{messages.InvalidReceipt}, m.seconds(2)*15
	var held []*modelMessage
	for range 1 + m.rand.IntN(3) {
		delivery, refusal := m.issued[len(m.issued)-1-m.rand.IntN(min(len(m.issued), 10))], ""
		// A message that has been redriven is a new one, with a later enteredAt or without a receipt.
		i := slices.IndexFunc(m.live, func(x *modelMessage) bool { return x.id == delivery.id && x.enteredAt.Equal(delivery.enteredAt) })
		switch {
		case i >= 0 && m.live[i].receipt != delivery.receipt:
			refusal = messages.StaleReceipt
		case isExtend && (i < 0 || !m.isInFlight(m.live[i])):
			refusal = messages.NotInFlight
		case i >= 0:
			held = append(held, m.live[i])
		}
		m.seen[refusal]++
		receipts, want = append(receipts, delivery.receipt), append(want, refusal)
	}
	var got messages.Settled
	if isExtend {
		got = must(m.node().Extend(m.t.Context(), m.now, m.queue, receipts, visibility))
		for _, x := range held {
			x.visibleAt = m.now.Add(visibility)
		}
	} else {
		got = must(m.node().Ack(m.t.Context(), m.now, m.queue, receipts))
		m.live = slices.DeleteFunc(m.live, func(x *modelMessage) bool { return slices.Contains(held, x) })
	}
	m.require(slices.Equal(got.Refusals, want), "the refusals are %q, want %q", got.Refusals, want)
}

func (m *model) redrive() {
	m.now = m.now.Add(time.Second)
	want := min(len(m.letters), capacity-len(m.live))
	moved, err := m.node().Redrive(m.t.Context(), m.now, m.dead, 0, 1<<40, map[string]messages.Queue{m.queue.ID: m.queue})
	m.require(moved == want && (err == nil && want == len(m.letters) || isFull(err) && want < len(m.letters)), "moved %d: %v", moved, err)
	for _, x := range m.letters[:want] {
		m.live = append(m.live, &modelMessage{id: x.id, group: x.group, enteredAt: m.now, visibleAt: m.now})
	}
	m.letters = m.letters[want:]
	m.seen["redriven"] += want
}

// retainedSince is the end of the message's delay.
func (x *modelMessage) retainedSince() time.Time {
	if x.receives == 0 {
		return x.visibleAt
	}
	return x.enteredAt
}

func (m *model) expire() {
	cutoff, before := m.now.Add(-m.seconds(120)), len(m.live)
	must(m.node().Expire(m.t.Context(), m.now, m.queue, cutoff))
	m.live = slices.DeleteFunc(m.live, func(x *modelMessage) bool { return x.retainedSince().Before(cutoff) })
	m.seen["expired"] += before - len(m.live)
}

func (m *model) compare() {
	type counts struct {
		depth, size, inFlight, delayed int64
		oldest                         int64
	}
	want := counts{depth: int64(len(m.live)), size: int64(len(m.live)) * messageBytes, oldest: time.Time{}.Unix()}
	for _, x := range slices.Backward(m.live) {
		want.oldest = x.enteredAt.Unix()
		if m.isInFlight(x) {
			want.inFlight++
		} else if x.visibleAt.After(m.now) {
			want.delayed++
		}
	}
	s := must(m.node().Describe(m.t.Context(), m.now, m.queue.ID, true))
	got := counts{s.Depth, s.Size, s.InFlight, s.Delayed, s.Oldest.Unix()}
	m.require(got == want, "the queue has %+v, want %+v", got, want)
}
