package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/persistence"
)

// Membership is what a node knows of itself and the others.
type Membership interface {
	// Self is this node; its incarnation is 0 while it is no member.
	Self() Node
	// Nodes are the stable names of all nodes that count, in order.
	Nodes() []string
	// Incarnation of a node that counts; 0 of any other.
	Incarnation(node string) int64
	// MayAct is nil while this node may accept commands and call providers: it is a
	// member by its own clock and reaches the store. Else it is UNAVAILABLE.
	MayAct() error
	// Changed is closed when the nodes, the overrides or this node's own standing have changed.
	Changed() <-chan struct{}
	// Doubt says that a node does not answer: it is looked at closely, and marked gone
	// when its renewal is late too.
	Doubt(node string)
}

// Node is one process of the control plane. The name is stable over restarts,
// the incarnation rises with each.
type Node struct {
	Name        string
	Incarnation int64
}

// Holder is the node as the store knows it.
func (n Node) Holder() persistence.Holder {
	return persistence.Holder{Node: n.Name, Incarnation: n.Incarnation}
}

// Solo is the membership of a node whose store nobody else can open: the store's
// own lock is what keeps a second one out, so that there is nothing to renew.
type Solo struct {
	self  Node
	store persistence.Members
}

var _ Membership = (*Solo)(nil)

// JoinSolo takes the node's row with a new incarnation, which fences every
// provider call of the one before.
func JoinSolo(ctx context.Context, store persistence.Members, name, version string) (*Solo, error) {
	return JoinSoloAs(ctx, store, persistence.Joining{Node: name, Version: version})
}

// JoinSoloAs is JoinSolo for a node that has more to say about itself, such as its zone.
func JoinSoloAs(ctx context.Context, store persistence.Members, j persistence.Joining) (*Solo, error) {
	rows, err := store.ListMembers(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range rows {
		switch {
		case m.Node == j.Node:
			j.Replaces = m.Incarnation
		case !m.Gone: // this store had a node of another name
			if _, err := store.MarkGone(ctx, persistence.Gone{Node: m.Node, Incarnation: m.Incarnation, Why: persistence.GoneLeft}); err != nil {
				return nil, err
			}
		}
	}
	incarnation, err := store.Join(ctx, j)
	if err != nil {
		return nil, err
	}
	return &Solo{self: Node{j.Node, incarnation}, store: store}, nil
}

func (s *Solo) Self() Node               { return s.self }
func (s *Solo) Nodes() []string          { return []string{s.self.Name} }
func (s *Solo) MayAct() error            { return nil }
func (s *Solo) Changed() <-chan struct{} { return nil }
func (s *Solo) Doubt(string)             {}

func (s *Solo) Incarnation(node string) int64 {
	if node != s.self.Name {
		return 0
	}
	return s.self.Incarnation
}

// Leave marks the node gone.
func (s *Solo) Leave(ctx context.Context) error {
	_, err := s.store.MarkGone(ctx, persistence.Gone{Node: s.self.Name, Incarnation: s.self.Incarnation, Why: persistence.GoneLeft})
	return err
}

// Policy are the bounds of the register. The zero value is not usable.
type Policy struct {
	// Heartbeat is how often a node renews its row and reads the others'.
	Heartbeat time.Duration
	// TTL is how long a row is good for after a renewal.
	TTL time.Duration
}

// DefaultPolicy: a node that was killed is replaced within two seconds, one that
// was frozen within three and a half.
func DefaultPolicy() Policy { return Policy{Heartbeat: time.Second, TTL: 3 * time.Second} }

// lease is how long a node may act after the moment before its renewal was sent.
// It ends before the row does: nobody else acts while this node still may.
func (p Policy) lease() time.Duration { return p.TTL * 9 / 10 }

// late is how old a renewal must be before a silent node may be evicted: a live
// process is never older, whatever happens to NATS.
func (p Policy) late() time.Duration { return p.Heartbeat * 3 / 2 }

// Owns reports whether the cluster is this node's to govern.
func Owns(m Membership, owner string) bool {
	self := m.Self()
	return owner == self.Name && self.Incarnation != 0 && slices.Contains(m.Nodes(), owner)
}
