package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Health is how bad it is. Warning: it works, and somebody should look. Critical:
// something does not work now.
type Health string

const (
	HealthOK       Health = "ok"
	HealthWarning  Health = "warning"
	HealthCritical Health = "critical"
)

// Mode says whether other nodes can join: on a store that one process alone can
// open they cannot.
type Mode string

const (
	ModeSingle Mode = "single"
	ModeShared Mode = "shared"
)

// SystemStatus is the control plane at a glance: what there is, what is wrong,
// and what to do about it.
type SystemStatus struct {
	Health     Health                               `json:"health" enum:"ok,warning,critical" doc:"The highest severity in attention"`
	Attention  []Attention                          `json:"attention" nullable:"false" doc:"Problems that need attention, most severe first"`
	Version    string                               `json:"version" doc:"Version of the responding node"`
	Node       string                               `json:"node" doc:"Name of the responding node"`
	Mode       Mode                                 `json:"mode" enum:"single,shared"`
	Engine     string                               `json:"engine" doc:"Database engine: sqlite or postgresql"`
	Generation string                               `json:"generation" doc:"ID of the database's history. It changes when the database is restored"`
	Nodes      NodeCounts                           `json:"nodes"`
	Clusters   []ClusterStatus                      `json:"clusters" nullable:"false" doc:"Clusters, sorted by name"`
	Jobs       map[hcp.JobKind]map[hcp.JobState]int `json:"jobs" doc:"Number of unfinished jobs, by kind and state"`

	Installation string         `json:"installation,omitempty" doc:"ID of this HCP installation. It is written beside the ownership markers and survives a restore"`
	Formats      []FormatStatus `json:"formats,omitempty" doc:"Data formats that the responding node supports"`

	NextStep *RestoreStep `json:"next_step,omitempty" doc:"After a restore of the database, what to do next. It is absent once nothing is left"`
}

// FormatStatus says whether a data format is written, or which nodes prevent that.
type FormatStatus struct {
	Name       hcp.Format `json:"name"`
	Enabled    bool       `json:"enabled"`
	EnabledAt  *time.Time `json:"enabled_at,omitempty"`
	WaitingFor []string   `json:"waiting_for,omitempty" doc:"Nodes that are not known to support the format, including nodes that are down"`
	HeldBy     []string   `json:"held_by,omitempty" doc:"Nodes that have the setting formats.hold"`
}

// Attention is one thing that is wrong.
type Attention struct {
	Severity Health     `json:"severity" enum:"warning,critical"`
	Reason   string     `json:"reason" doc:"Machine-readable reason, such as node_gone or cluster_unreachable"`
	Subject  string     `json:"subject" doc:"Name of the node or cluster, or ID of the job or VM. Empty for system-wide problems"`
	Message  string     `json:"message"`
	Since    *time.Time `json:"since,omitempty"`
	Hint     string     `json:"hint" doc:"Suggested next step"`
	Count    int        `json:"count,omitempty" doc:"Number of affected jobs, VMs or hosts, if the entry summarizes them"`
}

// NodeCounts counts rows of the register. A node that left on purpose is gone and
// not missed.
type NodeCounts struct {
	Active int `json:"active"`
	Late   int `json:"late"`
	Gone   int `json:"gone" doc:"Nodes that are down, excluding those that shut down cleanly"`
}

// ClusterStatus is the health of one cluster and who governs it.
type ClusterStatus struct {
	ID          hcp.ClusterID `json:"id"`
	Name        string        `json:"name"`
	Driver      string        `json:"driver"`
	Owner       string        `json:"owner" doc:"The node that currently owns the cluster. Empty if there is none"`
	Holder      string        `json:"holder,omitempty" doc:"The node that last claimed the cluster. Differs from owner during a handover"`
	Maintenance bool          `json:"maintenance"`
	// Reachability is nil before the first probe.
	Reachability *hcp.Reachability  `json:"reachability,omitempty"`
	Override     *hcp.OwnerOverride `json:"override,omitempty" doc:"Present while the cluster is taken over from a node that could not reach it"`
}

// NodeState is where a node stands in the register.
type NodeState string

const (
	NodeActive NodeState = "active"
	NodeLate   NodeState = "late" // it has not renewed for half its lease; it still counts
	NodeGone   NodeState = "gone"
)

// Node is one process of the control plane. All its times are the database's.
type Node struct {
	Name        string    `json:"name"`
	State       NodeState `json:"state" enum:"active,late,gone"`
	IsThis      bool      `json:"is_this" doc:"Whether this is the responding node"`
	Version     string    `json:"version"`
	Incarnation int64     `json:"incarnation" doc:"A counter, shared by all nodes, that increases each time a node starts"`
	Hears       bool      `json:"hears" doc:"Whether the node receives messages from the other nodes over NATS"`
	Clusters    []string  `json:"clusters" nullable:"false" doc:"Names of the clusters that the node owns"`
	PeerAddress string    `json:"peer_address,omitempty" doc:"Address at which other nodes forward uploads and console traffic to this node"`
	JoinedAt    time.Time `json:"joined_at"`
	RenewedAt   time.Time `json:"renewed_at"`
	// SinceRenewalMS and LeaseLeftMS are absent without a lease: the store's own lock
	// keeps every other node out.
	SinceRenewalMS *int64 `json:"since_renewal_ms,omitempty"`
	LeaseLeftMS    *int64 `json:"lease_left_ms,omitempty" doc:"Time left on the lease. Negative if the lease has expired"`
	GoneReason     string `json:"gone_reason,omitempty" enum:"left,expired,evicted,deaf"`

	UnreachableClusters []string `json:"unreachable_clusters,omitempty" doc:"Names of the clusters that the node cannot reach, or that another node has taken over for that reason"`

	Zone string `json:"zone,omitempty" doc:"The failure domain in which the node runs, from its setting zone"`
}
