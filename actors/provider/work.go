package provider

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/persistence"
)

// Work is one piece of provider work of a VM. Exactly one of Do and Refused is
// called, once, from a worker.
type Work struct {
	VM      hcp.VMID
	Job     hcp.JobID
	Project hcp.ProjectID
	Kind    hcp.JobKind
	// SourceHost is the host that a migration leaves.
	SourceHost string
	// Remote is the other cluster that the work uses, if any. A freeze of either cluster holds it.
	Remote hcp.ClusterID
	// Mutates is false for work that only reads.
	Mutates bool
	// Begun says that the job has called the provider before: maintenance lets it end.
	Begun bool
	// Deadline is until when it may wait for its turn; zero: for ever.
	Deadline time.Time
	seated   bool // its VM has a place
	// Do returns the provider error that ended the work, for the circuit breaker.
	Do      func(ctx context.Context, s Session) error
	Refused func(err *hcp.Error) // the provider takes no work now; nothing was called
}

// Session is what a worker may use while it works.
type Session struct {
	Driver       drivers.Driver
	DriverName   string
	Info         hcp.ClusterInfo
	Cordoned     []string // hosts that get no new VMs
	ClusterEpoch int64
	// Holder is the node as it claimed the cluster: part of the fence of each call.
	Holder      persistence.Holder
	CallTimeout time.Duration
	// MaySend is asked at the last moment before a mutating request is written: a
	// process that was frozen between its check and its call must not send it.
	MaySend func() error
	// Admit waits until the cluster's rate allows a call; nil: at once.
	Admit func(ctx context.Context, log *CallLog) error
	// Frozen is how long the work waited under a freeze: that time does not count
	// against any deadline.
	Frozen time.Duration
	// Stay keeps the work's place for the VM's next work: a task of its goes on at the
	// hypervisor, and counts there.
	Stay func()
	// Uploads is cancelled when image uploads must stop, because another node is taking over.
	Uploads context.Context
	// Report hands an observation to the inventory, so that it shows at once.
	Report func(drivers.Observation)
	// Record is Report for what only the inventory keeps. It returns nil once the observation is stored.
	Record func(context.Context, drivers.Observation) error
}

// Workers takes work for the cluster that a VM is placed on.
type Workers interface {
	Submit(cluster hcp.ClusterID, w Work)
	// Inquire asks the cluster's governor how a VM's work stands there.
	Inquire(cluster hcp.ClusterID, m Inquire)
	// Settle is the cluster's settle time; zero while it is not known.
	Settle(cluster hcp.ClusterID) time.Duration
}
