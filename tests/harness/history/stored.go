package history

import (
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Stored is what there is once everything has come to rest.
type Stored struct {
	VMs    []v1.OpsVM // deleted ones as well
	Jobs   []v1.OpsJob
	Events []Event
	// Streamed are the ids that one reader of the project's events saw, in the order
	// in which they came, over all nodes that it read from; nil: nobody read.
	Streamed []hcp.EventID
	// Project is whose events were streamed.
	Project hcp.ProjectID
	Sims    []Sim
	Epochs  []Epoch
	// QuotaDrift and CapacityDrift name counters that differ from what they count.
	QuotaDrift    []string
	CapacityDrift []string
	// Leaks name what is held for nobody.
	Leaks []string
}

// Event is a row of the journal. Pos is 0 while it is not published.
type Event struct {
	ID      hcp.EventID
	Actor   string
	Seq     int64
	Pos     int64
	Project hcp.ProjectID
}

// Sim is one simulated hypervisor: what it holds, and what it counted since the
// begin of the history.
type Sim struct {
	Cluster  hcp.ClusterID
	Name     string
	Machines []Machine
	Clones   int64 // that took effect
	Deletes  int64
	// Uncounted: a hypervisor that does not count what took effect.
	Uncounted bool
}

// Machine is one machine of a hypervisor; Marker is the VM id, empty for a stranger.
type Machine struct {
	ID     string
	Marker hcp.VMID
}

// Epoch is the fence of a cluster at one moment.
type Epoch struct {
	At      time.Duration
	Cluster string
	Epoch   int64
	Seq     int64
	Holder  string
}
