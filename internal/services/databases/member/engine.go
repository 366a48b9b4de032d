// Package member is the role of hcp-agent for the engines that bring no backup tool, which are MySQL and MongoDB, and has what
// the role for PostgreSQL shares with them. It must not choose the primary, which is the engine's job, and needs hcpd for nothing
// but new documents. Start reading at Engine.
package member

import (
	"context"
	"errors"

	"github.com/lotuscloud/hcp/internal/services/databases/member/archive"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// The folders of a member, which belong to the engine's account.
const (
	// ConfigDir has the files of a document. The role writes CAFile and IdentityFile, which has the certificate and its key.
	ConfigDir            = "/run/hcp-database"
	CAFile, IdentityFile = ConfigDir + "/ca.pem", ConfigDir + "/member.pem"
	// HomeDir is on the data volume.
	HomeDir = agent.DataDir + "/database"
	// DataDir has the server's data. The role creates it only by a restore, on the first member and before the first Configure.
	DataDir = HomeDir + "/data"
	// SnapshotDir is for an engine's clone of DataDir. The role removes one that an interrupted backup has left, because
	// it would keep every block that the server changes.
	SnapshotDir = HomeDir + "/snapshot"
	// scratchDir is where Recover works.
	scratchDir = HomeDir + "/scratch"
	// damageFile has what a restore has found, until a verification passes.
	damageFile = HomeDir + "/damage"
)

// ErrOutdated is what Reconcile returns if the database has seen a newer document.
var ErrOutdated = errors.New("the database has seen a newer document")

// Engine runs one server of a database. Different methods are called concurrently, and none before the first Configure,
// except for Recover and Inspect.
type Engine interface {
	archive.Source

	// Configure writes the files, starts the units and joins the group. It is idempotent, and is repeated until it succeeds,
	// so it returns an agent.Fault instead of waiting for long. It creates a new database only if Spec.IsFounder.
	Configure(ctx context.Context, s *Spec) error
	// Inspect is called twice a second, and must return within a few seconds. It may start repairs in the background.
	Inspect(ctx context.Context, s *Spec) State
	// Reconcile runs on the primary, in each term and for each Spec. It puts in force what is replicated, such as users, and
	// ends once a failover would keep that. While the Spec IsClosed, no client may commit, and while it IsNearlyFull, none
	// may add data. It stores the generation with the data, and Recover must clear that.
	Reconcile(ctx context.Context, s *Spec) error

	// SwitchOver runs on the primary, and makes another member that.
	SwitchOver(ctx context.Context, s *Spec, target string) error
	// Restart stops this member's server and starts it again.
	Restart(ctx context.Context) error
	// Drop runs on the primary, and removes a logical database if it exists.
	Drop(ctx context.Context, name string) error
}

// State is what an engine knows about its member.
type State struct {
	// Version is empty while the server is down.
	Version string
	// Term is empty unless the server takes writes. It changes whenever another member may have done so meanwhile.
	Term string
	// IsReady is as in protocol.Report, and IsSynchronous and NeedsRestart are as in contract.Status.
	IsReady, IsSynchronous, NeedsRestart bool
	// VirtualIPs names those that the member should hold.
	VirtualIPs  []string
	Unreachable []string
	Databases   []string
	Conditions  []protocol.Condition
	// Metrics has at least connections and usable_connections, and protocol.MetricProgress while the member catches up.
	Metrics map[string]int64
}

// NoData is the condition of a member that has an empty volume after the create, until it has found a primary.
func NoData() protocol.Condition {
	return protocol.Condition{
		Type: "no_data", Reason: "empty_volume", Message: "the data volume is empty, and this member has found no primary to copy",
	}
}
