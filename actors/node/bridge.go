package node

import (
	"context"
	"log/slog"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// Submit brings work of a VM to its cluster's workers.
func (n *Node) Submit(id hcp.ClusterID, w provider.Work) {
	if err := n.clusters.Tell(string(id), w); err != nil {
		go w.Refused(hcp.Errorf(hcp.CodeProviderUnavailable, hcp.ReasonNotGoverned, "this node does not currently own the cluster").WithCause(err))
	}
}

// Settle is the cluster's settle time as its last probe said.
func (n *Node) Settle(id hcp.ClusterID) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.settle[id]
}

func (n *Node) settled(id hcp.ClusterID, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.settle[id] = d
}

// Notice brings what a sweep saw to the VM's actor.
func (n *Node) Notice(id hcp.VMID, seen *drivers.Observation, missing, residue bool, at time.Time) {
	n.notify(id, vm.Notice{Seen: seen, Missing: missing, Residue: residue, At: at})
}

func (n *Node) restart(id hcp.VMID, seen *drivers.Observation, at time.Time) {
	n.notify(id, vm.Notice{Seen: seen, MayRestart: true, At: at})
}

func (n *Node) attachments(id hcp.VMID, found volumes.Attachments) { n.notify(id, found) }

func (n *Node) notify(id hcp.VMID, notice any) {
	if err := n.vms.Tell(string(id), notice); err != nil {
		n.deps.Log.Debug("inventory update was not delivered; the next inventory scan will resend it", "vm", id, "err", err)
	}
}

// ClusterUp tells active VM actors that their provider answers again.
func (n *Node) ClusterUp(id hcp.ClusterID) {
	for _, active := range n.vms.Active() {
		n.vms.TellActive(active, vm.ClusterUp{Cluster: id})
	}
}

// Yielded lets the VM actors of a cluster go that another node governs now.
func (n *Node) Yielded(id hcp.ClusterID) {
	for _, active := range n.vms.Active() {
		n.vms.TellActive(active, vm.Moved{Now: true, Cluster: id})
	}
}

// Holder is this node as it stands among the nodes.
func (n *Node) Holder() persistence.Holder { return n.deps.Members.Self().Holder() }

// Owns reports whether this node governs the cluster, as it knows now.
func (n *Node) Owns(id hcp.ClusterID) bool { return cluster.IsMine(n.deps.Members, id) }

// MayAct is nil while this node may accept commands and call providers.
func (n *Node) MayAct() error { return n.deps.Members.MayAct() }

// committed is told of every commit of a VM.
func (n *Node) committed(done []hcp.Job, events bool) {
	if len(done) > 0 {
		ids := make([]hcp.JobID, 0, len(done))
		for _, j := range done {
			ids = append(ids, j.ID)
			n.deps.Observer.JobEnded(j)
			n.logEnd(j)
		}
		n.deps.Wakes.Send(transport.Wake{Jobs: ids})
	}
	if events {
		n.publisher.wake()
	}
}

// logEnd says how a job ended. That one did what it was asked for is no news.
func (n *Node) logEnd(j hcp.Job) {
	level := slog.LevelInfo
	switch j.State {
	case hcp.JobSucceeded:
		level = slog.LevelDebug
	case hcp.JobNeedsAttention:
		level = slog.LevelWarn
	}
	ctx := correlate.With(context.Background(), correlate.OfJob(j))
	if !n.deps.Log.Enabled(ctx, level) {
		return
	}
	attrs := []slog.Attr{slog.String("kind", string(j.Kind)), slog.String("state", string(j.State)), slog.Duration("took", j.FinishedAt.Sub(j.CreatedAt))}
	if j.Error != nil {
		attrs = append(attrs, slog.String("code", string(j.Error.Code)), slog.String("reason", j.Error.Reason), slog.String("cause", j.Cause))
	}
	n.deps.Log.LogAttrs(ctx, level, "job finished", attrs...)
}
