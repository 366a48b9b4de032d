package agent

import (
	"context"
	"net"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// What the agent has prepared before it calls a role. It has also put the names of the peers in /etc/hosts.
const (
	// DataDir is where the data volume is mounted. It outlives the VM.
	DataDir = "/srv/data"
	// Namespace is the network namespace with the tenant's subnet. Every engine runs in it.
	Namespace = "/run/netns/tenant"
	// ObjectStoreAddress is where the namespace reaches Document.ObjectStore, over TLS with the member's certificate.
	ObjectStoreAddress = "localhost:9000"
)

// Role runs the engines of one service.
type Role interface {
	// Apply makes the member what a document says. It is idempotent, and also runs whenever the agent starts. After a
	// Rejection the agent applies the last good document. It repeats the call after any other error, with the newest document.
	Apply(ctx context.Context, d protocol.Document) error
	// Observe is called twice a second, also while Apply runs, and must return within a few seconds.
	Observe(ctx context.Context) Observation
}

// Outgoing is a Role whose engines connect to wherever the tenant tells them. The firewall lets them into the tenant's
// network, and reserves ObjectStoreAddress for root.
type Outgoing interface {
	Role
	OpensConnections()
}

// Stateless is a Role whose members have no data volume, and so no DataDir.
type Stateless interface {
	Role
	HasNoVolume()
}

// Caller is a Role that sends calls to its service in hcpd.
type Caller interface {
	Role
	// UseCalls is called once, before the first Apply.
	UseCalls(Call)
}

// Call sends a protocol.Call, and decodes the response into out. It is safe for concurrent use.
type Call func(ctx context.Context, name string, in, out any) error

// Observation is the state of a role.
type Observation struct {
	// Report lacks the generations and the agent's own conditions and metrics.
	protocol.Report
	// VirtualIPs names those that this member should hold now.
	VirtualIPs []string
	// IsSteady says that no change is expected. The agent then skips two observations, unless it applies a document.
	IsSteady bool
}

// Rejection is the error for a document that can never be applied. Tenants see its text.
type Rejection string

func (r Rejection) Error() string { return string(r) }

// Dial connects from within Namespace. The address must have an IP address as its host.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)
