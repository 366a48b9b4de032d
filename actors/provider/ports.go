package provider

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// Policy are the bounds of a cluster's governor.
type Policy struct {
	CallTimeout       time.Duration
	ProbeInterval     time.Duration
	InventoryInterval time.Duration
	// Concurrency is how much work runs at once where the cluster's option
	// "concurrency" says nothing.
	Concurrency int
	Queue       int // work waiting beyond which more is refused as busy
	// FirstLook is how long work waits at most, after a start, for the first list of a
	// hypervisor that answers.
	FirstLook time.Duration
	// TakeoverDelay is how long the owner's probes must fail before another node may take over.
	// Zero disables takeovers from this node.
	TakeoverDelay time.Duration
	// TakeoverHoldDown is how long a cluster stays on a node after a takeover, and how long its
	// default owner must reach it before it returns.
	TakeoverHoldDown time.Duration
	// ReservedSlots is how many of a cluster's concurrency slots only short operations may use.
	ReservedSlots int
}

// DefaultPolicy is what holds without configuration.
func DefaultPolicy() Policy {
	return Policy{CallTimeout: 30 * time.Second, ProbeInterval: 10 * time.Second, InventoryInterval: 10 * time.Second,
		Concurrency: 8, Queue: 20_000, FirstLook: 20 * time.Second, ReservedSlots: 1}
}

// VMs is where notices about VMs go.
type VMs interface {
	// Notice tells the VM's actor what a sweep saw; it activates it. A machine that is
	// missing and seen is one under the VM's provider id that does not carry its marker.
	Notice(vm hcp.VMID, seen *drivers.Observation, missing, residue bool, at time.Time)
	// ClusterUp tells active VM actors that their provider answers again.
	ClusterUp(cluster hcp.ClusterID)
	// Yielded tells active VM actors of a cluster that it has gone to another node.
	Yielded(cluster hcp.ClusterID)
}

// Standing is this node's place among the nodes.
type Standing interface {
	// Holder is the node as it stands now; with incarnation 0 it is no member.
	Holder() persistence.Holder
	// MayAct is nil while the node may call providers.
	MayAct() error
	// Owns reports whether the cluster is this node's to govern, as it knows now.
	Owns(cluster hcp.ClusterID) bool
}
