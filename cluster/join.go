package cluster

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// remindEvery is how many tries to hear pass between two words in the log.
const remindEvery = 20

// join takes a row. It waits until the node hears the others: a member that is
// not heard would keep its share out of reach. first says that a process starts,
// whose name another may bear.
func (r *Register) join(ctx context.Context, first bool) error {
	j := persistence.Joining{Node: r.deps.Node, Version: r.deps.Version, PeerAddr: r.deps.PeerAddr, TTL: r.deps.Policy.TTL,
		Zone: r.deps.Zone, NATS: r.deps.NATS}
	if first { // what another process with this name answers to is no proof that this one hears
		if _, err := r.predecessor(ctx, first); err != nil {
			return err
		}
	}
	for tries := 0; ; tries++ {
		rows, err := r.deps.Store.ListMembers(ctx)
		if err != nil {
			return err
		}
		r.mu.Lock()
		if changed, _ := r.view.read(r.deps.Clock.Mono(), rows); changed {
			r.saw(r.view)
		}
		r.mu.Unlock()
		if r.hear(ctx) {
			break
		}
		if tries%remindEvery == 0 {
			r.log.Warn("waiting for messages from the other nodes before joining; check that all nodes use the same nats settings", "others", r.others())
		}
		if !wait(ctx, r.deps.Clock, r.deps.Policy.Heartbeat/4) {
			return hcp.Errorf(hcp.CodeUnavailable, "not_heard", "this node is not receiving messages from the other registered nodes").
				WithHint("check that the NATS servers can reach each other and that all nodes use the same nats settings").WithCause(ctx.Err())
		}
	}
	var err error
	if j.Replaces, err = r.predecessor(ctx, first); err != nil {
		return err
	}
	began := r.deps.Clock.Mono()
	incarnation, err := r.deps.Store.Join(ctx, j)
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.heard = r.deps.Clock.Mono()
	r.mu.Unlock()
	r.joined(incarnation, began, r.deps.Policy.lease())
	r.log.Info("joined the control plane", "incarnation", incarnation)
	r.read()
	r.hint()
	return nil
}

// predecessor is the incarnation of a row of this node's name that still counts
// and does not renew any more: a process that was killed. One that renews is
// another process with the same name, which is refused.
func (r *Register) predecessor(ctx context.Context, first bool) (int64, error) {
	var seen persistence.Member
	renewals := 0
	for {
		m, err := r.rowOf(ctx, r.deps.Node)
		if err != nil {
			return 0, err
		}
		if m.Node == "" || m.Gone {
			return 0, nil
		}
		if m.SinceRenewal >= r.deps.Policy.late() {
			return m.Incarnation, nil
		}
		if seen.Incarnation == m.Incarnation && seen.Gen != m.Gen {
			renewals++
		}
		seen = m
		if renewals > 1 || !first {
			return 0, hcp.Errorf(hcp.CodeConflict, "node_taken", "another process is now running as node %s", r.deps.Node).
				WithHint("give each node a unique name with --node")
		}
		if !wait(ctx, r.deps.Clock, r.deps.Policy.late()-m.SinceRenewal+time.Millisecond) {
			return 0, hcp.Errorf(hcp.CodeUnavailable, "interrupted", "the node was stopped while joining").WithCause(ctx.Err())
		}
	}
}

func (r *Register) rowOf(ctx context.Context, node string) (persistence.Member, error) {
	rows, err := r.deps.Store.ListMembers(ctx)
	for _, m := range rows {
		if m.Node == node {
			return m, err
		}
	}
	return persistence.Member{}, err
}
