package vmmetrics

import (
	"encoding/json"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/transport"
)

// subject is where a node serves queries. Nothing responds there on a node of a release without VM metrics.
func subject(node string) string { return transport.SubjectNode(node, "vm_metrics") }

// query asks a cluster's owner for the listed VMs or, with All, for the page of VMs that follows After.
type query struct {
	Cluster hcp.ClusterID `json:"cluster"`
	VMs     []hcp.VMID    `json:"vms,omitempty"`
	History bool          `json:"history,omitempty"`
	All     bool          `json:"all,omitempty"`
	After   hcp.VMID      `json:"after,omitempty"`
}

// pageSize is how many VMs are certain to fit into one message.
func (q query) pageSize() int {
	if q.History {
		return 80
	}
	return 1000
}

type reply struct {
	Disabled bool      `json:"disabled,omitempty"`
	Failure  *Failure  `json:"failure,omitempty"`
	VMs      []reading `json:"vms,omitempty"` // only those that have a sample
}

// reading is what the owner has of one VM. Run, Counters and the traffic totals belong to Latest.
type reading struct {
	VM        hcp.VMID      `json:"vm"`
	IsCurrent bool          `json:"current,omitempty"`
	Latest    v1.VMSample   `json:"latest"`
	Run       string        `json:"run,omitempty"`
	Counters  namedCounters `json:"counters"`
	History   []v1.VMSample `json:"history,omitempty"`
	// These are the hypervisor's own totals, which the meter needs because they outlast a change of owner.
	ReceivedBytes *float64 `json:"received,omitempty"`
	SentBytes     *float64 `json:"sent,omitempty"`
}

// namedCounters are what a VM has used since the owner first sampled it. Those that its hypervisor does not keep are nil.
type namedCounters struct {
	CPUSeconds           *float64 `json:"cpu,omitempty"`
	DiskReadBytes        *float64 `json:"read,omitempty"`
	DiskWrittenBytes     *float64 `json:"written,omitempty"`
	NetworkReceivedBytes *float64 `json:"received,omitempty"`
	NetworkSentBytes     *float64 `json:"sent,omitempty"`
}

func (c counters) view() namedCounters {
	return namedCounters{orNil(c[cpu]), orNil(c[diskRead]), orNil(c[diskWritten]), orNil(c[networkReceived]), orNil(c[networkSent])}
}

// Failure says why the collections of a cluster keep failing. It is for operators only.
type Failure struct {
	Since   time.Time `json:"since"`
	Message string    `json:"message"`
	Hint    string    `json:"hint,omitempty"`
}

// Serve answers the queries that other nodes send to this one.
func (r *Recorder) Serve(bus transport.Bus, node string) (stop func(), err error) {
	return bus.Serve(subject(node), func(payload []byte, respond func([]byte)) {
		var q query
		var data []byte // The requester treats an empty reply as a failure.
		if json.Unmarshal(payload, &q) == nil {
			data, _ = json.Marshal(r.answer(q))
		}
		respond(data)
	})
}
