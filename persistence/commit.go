package persistence

import (
	"errors"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// ActorKind tells the actors that own rows.
type ActorKind string

const (
	ActorVM      ActorKind = "vm"
	ActorCluster ActorKind = "cluster"
	// ActorNone is a commit of no actor: catalogue changes, refused calls. It is not
	// fenced; its records carry their own versions.
	ActorNone ActorKind = ""
)

// ActorRef names the actor whose turn a commit makes durable.
type ActorRef struct {
	Kind ActorKind
	ID   string
}

// Commit is all that one actor turn makes durable. It is applied whole or not
// at all. Many commits may share one transaction (group commit); a refused one
// never fails its neighbours.
type Commit struct {
	Actor ActorRef
	// DryRun wants the commit judged as any other and not applied: nil says that it would
	// have been. Nobody else can tell that it was asked for.
	DryRun bool
	// Epoch and Seq are what the row must carry now; the store writes Seq+1. Epoch 0
	// with Seq 0 inserts the row with epoch 1: a VM exists from its create commit on,
	// never before. A mismatch is RefusedFenced.
	Epoch int64
	Seq   int64
	// Claim is set on the first commit of an activation: the store writes Epoch+1,
	// which fences every older activation.
	Claim bool
	// Holder is the node that claims or inserts; for cluster actors. One that is no
	// member, or another incarnation of one, is RefusedFenced.
	Holder Holder
	// Release gives a cluster's claim back: the next owner need not wait for a lease.
	Release bool

	VM      *hcp.VM      // the row after this turn; nil: unchanged
	Turn    *Turn        // who may call the provider for this VM from now on; nil: unchanged
	Cluster *hcp.Cluster // for cluster actors
	// Resource is required in a commit of ActorResource. The state deleted removes its row.
	Resource *resource.Resource
	Jobs     []hcp.Job // inserted or replaced by id; all of Actor's VM or resource
	// Wake says when a non-final job of this commit wants its actor active again.
	Wake      map[hcp.JobID]time.Time
	Events    []hcp.Event // journal and outbox in one; Seq is set by the store
	Holds     []QuotaChange
	Claims    []CapacityChange
	Groups    []GroupChange
	Addresses []AddressChange
	GPUs      []GPUChange
	Refill    *Refill // nil: no reservation is concerned
	Key       *IdempotencyRecord
	Audit     []hcp.AuditRecord
	// KeyRefusal stores that a key was refused. CheckKey applies the checks of Key without storing
	// a record, for a request with several commits. At most one of the three is set.
	KeyRefusal *KeyRefusal
	CheckKey   *hcp.IdempotencyKey
	// Opened and Closed keep the side table of calls that take long; closing one that
	// is not open is no change.
	Opened []hcp.OpenCall
	Closed []hcp.RequestID

	Records      []RecordChange   // catalogue rows
	Limits       []LimitChange    // quota limits
	Hits         []hcp.PolicyHits // added to what was counted before
	Secrets      []SecretChange
	Capacity     []CapacityLimit
	DropObserved []hcp.VMID // observed rows that end with this turn
	RebuildEdges []hcp.VMID // VMs whose edges are derived from their rows again; see EdgeIndex

	// HeldClaims are claims of resources that have no row. They are not checked against those of others.
	HeldClaims []HeldClaims

	// Loans are the independent volumes that the VM of this commit borrows or returns.
	Loans []Loan
	// Spawn inserts a resource together with this commit of a VM. Its Holds and Claims must be in this commit.
	Spawn *Commit

	Usage      *UsageChange
	Deliveries *DeliveryChange

	// Needs must exist, and nothing may depend on Unused; otherwise the commit is RefusedReference. Of a commit
	// that needs a resource and one that deletes it as unused, at most one is applied.
	Needs  []Reference
	Unused []Reference
	// Parent, if it is a job, must still be at the step that submitted this commit; otherwise it is RefusedReference.
	Parent *hcp.Parent
}

// Turn is the intent that a provider call must find unchanged: no intent, no
// call. The zero Turn permits nothing.
type Turn struct {
	Job     hcp.JobID
	Step    string
	Attempt int
}

// QuotaChange holds or releases what one VM counts as: for each resource one row
// keyed (vm, resource), and the three counters of Subjects, together or none.
// Holding what is held already with the same amounts is no change; with other
// amounts it replaces. Releasing what is not held is no change.
type QuotaChange struct {
	VM       hcp.VMID
	Subjects []hcp.QuotaSubject
	Amounts  map[hcp.Resource]int64 // nil or empty: release
	// Standing says that this is so already, whoever did it: a machine that somebody
	// started behind HCP's back. It is counted and not refused.
	Standing bool
}

// CapacityChange claims or releases a VM's room on a cluster, keyed (cluster,
// vm). The same rules of repetition as for QuotaChange hold.
type CapacityChange struct {
	Cluster hcp.ClusterID
	Host    string
	VM      hcp.VMID
	Sizes   hcp.Sizes // zero: release
	// Standing says that the VM's machine uses the room already: an adopted one. It
	// is counted and not refused.
	Standing bool
}

// GroupChange takes the VM into its placement group, moves it there, or takes it out,
// keyed (group, vm). The rule is judged against the others as they are in that very
// commit: two that choose one host at once are told apart here.
type GroupChange struct {
	hcp.GroupMember              // without a cluster: the VM leaves
	Pin             hcp.GroupPin // the rule; the group itself may be gone by now
	Crowd           int          // see hcp.Seat; for a rule about zones, the VMs in the zone
	// Standing says that the machine is there already: it is noted and not refused.
	Standing bool
	// WithGroup says that the whole group is migrating, so that only the other incoming entries count.
	WithGroup bool
}

// AddressChange takes a fixed address of a network for a VM, or gives it back. Taking
// what the VM has is no change.
type AddressChange struct {
	Network hcp.NetworkID
	IP      string
	VM      hcp.VMID
	Release bool
}

// CapacityLimit says how much may be claimed on a cluster; without a row nothing may.
type CapacityLimit struct {
	Cluster hcp.ClusterID
	Limit   hcp.Sizes
}

// LimitChange sets the limit of one quota counter.
type LimitChange struct {
	Subject  hcp.QuotaSubject
	Resource hcp.Resource
	Limit    hcp.Limit
}

// IdempotencyRecord remembers an accepted command: unique on (principal,
// project, method, path, key).
type IdempotencyRecord struct {
	hcp.IdempotencyKey
	Status    int
	Body      []byte
	VM        hcp.VMID
	Job       hcp.JobID
	CreatedAt time.Time
	ExpiresAt time.Time // the purge leaves records whose job is not final
}

// RecordKind names a catalogue table.
type RecordKind string

const (
	RecordSubject RecordKind = "subject"
	RecordGroup   RecordKind = "group"
	RecordRole    RecordKind = "role" // of hcp.CustomRole

	RecordOrg     RecordKind = "org"
	RecordProject RecordKind = "project"
	RecordZone    RecordKind = "zone"
	RecordImage   RecordKind = "image"
	RecordFlavor  RecordKind = "flavor"
	RecordPolicy  RecordKind = "policy"
	RecordBinding RecordKind = "role_binding"
	RecordFreeze  RecordKind = "freeze" // Name is hcp.Freeze.Key
	RecordJudged  RecordKind = "judged" // of hcp.Judged, one row

	RecordInstallation RecordKind = "installation" // of hcp.Installation, one row

	RecordBulk           RecordKind = "bulk"            // Name is made of the caller's key, Parent the project
	RecordNetwork        RecordKind = "network"         // Name is "{zone}/{name}", Parent the zone
	RecordPlacementGroup RecordKind = "placement_group" // Name is "{project}/{name}", Parent the project
	RecordReservation    RecordKind = "reservation"     // no name, Parent the project; see Commit.Reserve
	RecordConsole        RecordKind = "console"         // Name its slot, Parent the project; its version makes a token good once
	RecordEventConsumers RecordKind = "event_consumers" // all of one project; ID and Parent are the project, or "ops"
)

// Record is one catalogue row. Body is the JSON of the domain type and opaque
// to the store. (Kind, Name) is unique; Name may be empty where rows have none.
type Record struct {
	Kind    RecordKind
	ID      string
	Name    string
	Parent  string // e.g. the org of a project
	Version int64
	Body    []byte
}

// RecordChange puts or deletes a record. Version is what the row must carry now:
// 0 inserts. A mismatch is RefusedVersion, a taken name RefusedName.
type RecordChange struct {
	Record
	Delete bool
}

// SecretChange stores sealed bytes under a name; nil deletes them.
type SecretChange struct {
	Name   string // "cluster/{id}/credentials"
	Sealed hcp.Sealed
}

// RefusalKind says why a commit was not applied. A refused commit changed nothing.
type RefusalKind string

const (
	// RefusedFenced: epoch or seq moved; another activation owns the row. The actor
	// must drop its state and passivate.
	RefusedFenced RefusalKind = "fenced"
	// RefusedKey: a record with this idempotency key exists; Refusal.Record is it.
	RefusedKey      RefusalKind = "duplicate_key"
	RefusedQuota    RefusalKind = "quota"    // Refusal.Err is QUOTA_EXCEEDED
	RefusedCapacity RefusalKind = "capacity" // Refusal.Err is NO_CAPACITY
	RefusedName     RefusalKind = "name"     // a live VM of the project, a record or a live node has the name
	RefusedRef      RefusalKind = "ref"      // another VM of the cluster has this provider id
	RefusedAddress  RefusalKind = "address"  // another VM has this address
	RefusedVersion  RefusalKind = "version"  // a catalogue record moved
	// RefusedReference: see Commit.Needs. Refusal.Err is NOT_FOUND, or CONFLICT with the reason in_use and counts.
	RefusedReference RefusalKind = "reference"
	// RefusedSuperseded: the idempotency key was refused after the request arrived; see KeyRefusal.
	RefusedSuperseded RefusalKind = "superseded"
)

// Refusal is the error of a commit that the store understood and did not apply.
type Refusal struct {
	Kind   RefusalKind
	Record *IdempotencyRecord
	Err    *hcp.Error // what to tell the caller
}

func (r *Refusal) Error() string { return fmt.Sprintf("commit refused (%s): %v", r.Kind, r.Err) }

func (r *Refusal) Unwrap() error {
	if r.Err == nil {
		return nil
	}
	return r.Err
}

// RefusalOf finds a Refusal in a chain.
func RefusalOf(err error) (*Refusal, bool) { return errors.AsType[*Refusal](err) }

// ErrUnknownOutcome says that the store cannot tell whether the commit was
// applied (the connection was lost at COMMIT). The actor re-reads; it never
// retries from memory.
var ErrUnknownOutcome = errors.New("the outcome of the commit is unknown")

// ErrClosed is returned by every method after Close.
var ErrClosed = errors.New("the database is closed")
