package cluster

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

func (r *Register) lastHeard() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.heard
}

// hearing finds out whether this node hears the others (R4). One that does not,
// while others do, holds clusters that nobody reaches: it steps aside by itself.
// When nobody hears anybody, moving would help nobody, and everybody stays.
func (r *Register) hearing() {
	p := r.deps.Policy
	for {
		if r.hear(r.ctx) {
			r.mu.Lock()
			r.heard = r.deps.Clock.Mono()
			r.mu.Unlock()
		}
		silence := r.deps.Clock.Mono() - r.lastHeard()
		r.mu.Lock()
		overshadowed := r.view.isOvershadowed(r.deps.Node)
		r.mu.Unlock()
		r.set(func() { r.isDeaf = silence >= 2*p.Heartbeat && overshadowed })
		if self := r.Self(); silence >= 4*p.Heartbeat && overshadowed && self.Incarnation != 0 {
			r.log.Warn("this node is not receiving messages from the other nodes and is leaving the control plane", "silence", silence)
			// The renewal that is refused next does the rest.
			r.mark(persistence.Gone{Node: self.Name, Incarnation: self.Incarnation, Why: persistence.GoneDeaf})
		}
		if !r.pause(p.Heartbeat / 2) {
			return
		}
	}
}

// hear probes once. With a NATS apart from the nodes it is enough to hear
// oneself; a node that carries its own server hears itself always, and must hear
// another. A node without others hears enough.
func (r *Register) hear(ctx context.Context) bool {
	if !r.deps.Bus.IsEmbedded() {
		_, err := r.probe(ctx, r.deps.Node)
		return err == nil
	}
	others := r.others()
	if len(others) == 0 {
		return true
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan error, len(others))
	for _, name := range others {
		go func() {
			_, err := r.probe(ctx, name)
			answers <- err
		}()
	}
	for range others {
		if err := <-answers; err == nil {
			return true
		}
	}
	return false
}

// probe asks a node whether it is there; its answer is its incarnation.
func (r *Register) probe(ctx context.Context, node string) (incarnation int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.callTimeout()/2)
	defer cancel()
	answer, err := r.deps.Bus.Request(ctx, transport.SubjectNode(node, kindProbe), nil)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(answer), 10, 64)
}

// Doubt looks at a node that did not answer (R2). No responders is true of every
// node that has not come back yet after a restart of NATS: it evicts only together
// with a renewal that is late, which a live process's never is.
func (r *Register) Doubt(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.doubts[node] || node == r.deps.Node || r.ctx.Err() != nil {
		return
	}
	r.doubts[node] = true
	r.running.Go(func() {
		r.doubt(node)
		r.mu.Lock()
		delete(r.doubts, node)
		r.mu.Unlock()
	})
}

func (r *Register) doubt(node string) {
	row := func() (m persistence.Member) {
		_ = r.within(func(ctx context.Context) (err error) {
			m, err = r.rowOf(ctx, node)
			return err
		})
		return m
	}
	first := row()
	if first.Node == "" || first.Gone {
		r.readSoon() // somebody else was faster, or the store does not answer
		return
	}
	m := first
	if early := r.deps.Policy.late() - first.SinceRenewal; early > 0 {
		if !r.pause(early + time.Millisecond) {
			return
		}
		m = row()
	}
	if m.Node == "" || m.Gone || m.Incarnation != first.Incarnation || m.Gen != first.Gen || m.SinceRenewal < r.deps.Policy.late() {
		r.readSoon()
		return // the process is alive
	}
	for range 2 {
		if _, err := r.probe(r.ctx, node); !errors.Is(err, transport.ErrNoResponders) {
			return // an answer, or a silence that may be the network's
		}
	}
	r.mark(persistence.Gone{Node: node, Incarnation: m.Incarnation, Gen: m.Gen, Why: persistence.GoneEvicted})
}
