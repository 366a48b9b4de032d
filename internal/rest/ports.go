package rest

import (
	"context"
	"io"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Commander brings a command to the owner of its cluster and returns what the
// owner said. An error means that the owner did not answer; a refusal is
// Answer.Fault.
type Commander interface {
	Do(ctx context.Context, c hcp.Command) (hcp.Answer, error)
}

// Wakes are hints that there may be something new. A hint may come late, twice or
// not at all: whoever waits also re-reads. woken is level-triggered.
type Wakes interface {
	WaitJob(id hcp.JobID) (woken <-chan struct{}, stop func())
	WaitEvents() (woken <-chan struct{}, stop func())
}

// Images keeps image files and brings them to clusters.
type Images interface {
	// Expect is what the record of a new image says of its file: size bytes that will be
	// sent, or what HCP fetches from url.
	Expect(ctx context.Context, size int64, url string) (hcp.ImageFile, error)
	// Append adds size bytes of content to the file of an image, wherever that is kept. A
	// part that came before a cut is kept.
	Append(ctx context.Context, image hcp.Image, offset, size int64, content io.Reader) error
	// Wake says that a record has changed: there may be something to copy or to remove.
	Wake()
	// ImportImage is idempotent by (name, sha256). It reads content to its end or fails.
	ImportImage(ctx context.Context, cluster hcp.ClusterID, name, sha256 string, size int64, content io.Reader) (artefact string, err error)
}

// Consoles reaches the consoles of machines, wherever their cluster is governed.
type Consoles interface {
	// OpenConsole answers with the bytes of the protocol, behind the security handshake of
	// one that has it. ctx is the life of the console.
	OpenConsole(ctx context.Context, cluster hcp.ClusterID, vm hcp.VMID, ref hcp.ProviderRef, typ hcp.ConsoleType) (io.ReadWriteCloser, error)
}

// Observation is one finished request, for metrics.
type Observation struct {
	ID         hcp.RequestID
	TraceID    string
	ParentSpan string // the caller's own span; empty: it has none
	Route      string // route id; "" when none matched
	Method     string
	Status     int
	Err        *hcp.Error // nil when the answer is no error
	Replayed   bool       // it is what the call's key had made before
	IsUnnoted  bool       // the row that it owes the audit log is not written
	Began      time.Time
	Duration   time.Duration

	Sampling     hcp.TraceSampling
	Scheme       string
	Path         string // without the query, which can hold a console ticket
	PathTemplate string // such as /v1/projects/{project}/vms; empty if no route matched
	Source       string // client address
}

// Nodes tells who owns what. Membership and the owner's hash are the cluster's;
// the API only shows them.
type Nodes interface {
	// Self is the stable name of the node that answers.
	Self() string
	// Owner is the node that owns the cluster and all its VMs now; empty when none does.
	Owner(hcp.ClusterID) string
}

// Keyring changes the key that the store's data keys are wrapped with; id names the
// one that does afterwards. Both may be repeated.
type Keyring interface {
	// Rotate makes a fresh key; the ones before still open the store.
	Rotate(ctx context.Context) (id string, err error)
	// Forget gives up all keys but the present one.
	Forget(ctx context.Context) (id string, err error)
	// ChangeDataKeys begins to change the data keys themselves, unless that is under way;
	// the nodes bring it to its end.
	ChangeDataKeys(ctx context.Context, now time.Time) (persistence.KeyMove, error)
	// DataKeys tells how far that is.
	DataKeys(ctx context.Context) (persistence.KeyMove, error)
}

// EventConsumers applies the stored event consumers to the event bus.
type EventConsumers interface {
	// Changed is called after a commit that may have added or removed a consumer.
	Changed(ctx context.Context)
	// Backlog returns nil if the bus does not report the consumer's backlog.
	Backlog(ctx context.Context, id string) *v1.EventBacklog
}

// Keep is how long history is kept; 0: for ever.
type Keep struct{ History, Audit time.Duration }
