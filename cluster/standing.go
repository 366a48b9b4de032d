package cluster

import (
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// standing is this node's own place among the members, as every goroutine may
// ask for it.
type standing struct {
	mono func() time.Duration

	mu      sync.Mutex
	self    Node
	until   time.Duration // of the lease, by the steady clock
	storeOK bool
	isDeaf  bool // it does not hear the others, and others hear each other
	nodes   []string
	known   map[string]int64
	changed chan struct{}

	overrides map[hcp.ClusterID]Node
}

func newStanding(name string, mono func() time.Duration) *standing {
	return &standing{mono: mono, self: Node{Name: name}, known: map[string]int64{}, changed: make(chan struct{})}
}

func (s *standing) Self() Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.self
}

func (s *standing) Nodes() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes
}

func (s *standing) Incarnation(node string) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known[node]
}

func (s *standing) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changed
}

// MayAct is asked before a command is taken and before a request is written.
func (s *standing) MayAct() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.self.Incarnation == 0:
		return notActing("not_a_member", "this node is not currently a member of the control plane")
	case !s.storeOK:
		return notActing("store_gate", "this node cannot currently reach the database")
	case s.mono() >= s.until:
		return notActing("no_lease", "this node could not renew its membership in time")
	}
	return nil
}

func notActing(reason, message string) *hcp.Error {
	return hcp.Errorf(hcp.CodeUnavailable, reason, "%s", message).WithRetryAfter(time.Second).
		WithHint("retry the request with the same idempotency key; another node may be able to handle it")
}

// Ready is MayAct, and that this node hears the others: one that does not reaches
// only its own share.
func (s *standing) Ready() error {
	if err := s.MayAct(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isDeaf {
		return notActing("deaf", "this node is not receiving messages from the other nodes")
	}
	return nil
}

func (s *standing) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// announce tells everybody who waits on Changed; the caller holds the lock.
func (s *standing) announce() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// renewed moves the lease: it began before the renewal was sent.
func (s *standing) renewed(began, lease time.Duration) {
	s.set(func() { s.until, s.storeOK = began+lease, true })
}

// joined begins an incarnation.
func (s *standing) joined(incarnation int64, began, lease time.Duration) {
	s.set(func() {
		s.self.Incarnation, s.until, s.storeOK, s.isDeaf = incarnation, began+lease, true, false
		s.announce()
	})
}

// lost ends one: whatever ran under it must go.
func (s *standing) lost() {
	s.set(func() {
		s.self.Incarnation, s.until = 0, 0
		s.announce()
	})
}

// saw takes over a changed view.
func (s *standing) saw(v *view) {
	known := map[string]int64{}
	for name, m := range v.rows {
		known[name] = m.Incarnation
	}
	nodes := v.nodes()
	s.set(func() {
		s.nodes, s.known = nodes, known
		s.announce()
	})
}
