package kind

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Definition declares a kind. The struct S has the fields that users set, and T those that HCP sets.
// The package comment lists the types and tags of their fields.
type Definition[S, T any] struct {
	Name    string // "ssh-key"
	Plural  string // Defaults to Name with an s.
	Noun    string // "SSH key"; defaults to Name with spaces.
	Service string // The service in its LRNs, such as "dbaas". Defaults to hcp.LegacyLRNService, or else to compute.
	Summary string
	Example S // is shown in help texts, and used by tests.
	// LRNType returns the type in the LRN of a new resource, such as "postgres". It defaults to Name. Clients then take the
	// kind from the ID, so Name must be one word or SERVICE-TYPE, and Service none of compute, network and storage.
	LRNType func(S) string

	// Ops makes this a kind of operation that only operators see. Its resources have no project, quota or generated
	// routes, and T can be any struct. It has only Create steps, and a resource exists only while that job runs. A
	// request with the same name joins the job. The status is kept as the job's Result.
	Ops bool
	// OpsScope makes this a kind whose resources operators manage, and that belong to no project. They have no quota,
	// meters, parts or observer, and can refer only to other such kinds. Any kind can refer to them.
	OpsScope bool
	// TenantsRead lets all tenants list and get the resources of a kind with OpsScope, with all fields but the secrets.
	TenantsRead bool
	// Custom makes this a kind of projects whose routes, actions and commands are written by hand.
	Custom bool

	// CopyOf has the fields that name the source, if a resource keeps data from one instant, as a backup does. Such a
	// resource cannot be made again, so Terraform, manifests and Ansible keep it whatever becomes of its source.
	CopyOf []string
	// ReservedLabel marks the resources that HCP creates and deletes by itself. They are not desired state.
	ReservedLabel string

	// Admit validates a create or an update. Its references are IDs, unless one does not exist, which fails the request
	// afterwards. It may normalize the spec. It may also set the status, except in an update of a kind with jobs. It
	// must have no other effect.
	Admit func(*Object[S, T]) error
	// Prepare runs after Admit, for checks and reservations that depend on other resources. It only reads the store,
	// because dry runs call it too. It may set the status, which the kind's steps must then leave alone.
	Prepare func(context.Context, *Object[S, T], Env) error
	// AlsoNeeds returns the actions that a client must have in the whole project for a create or an update, because the
	// resource's parts do what these allow. stored is zero in a create, and next is as it was sent. It is pure.
	AlsoNeeds func(stored, next S) []string
	// WarnOfDelete tells the sender of a delete, also of a dry run, what goes with the resource and what stays. It calls Object.Warn.
	WarnOfDelete func(context.Context, *Object[S, T], persistence.Store) error
	// Derive returns the fields with secret,once that follow from a resource's ID and a key of the installation. The
	// response to the create has them, and they are stored nowhere.
	Derive DeriveFunc
	// Compare tells clients whether a value differs from what Prepare has kept of a write-only field. The spec has the
	// value. A kind with such a field needs it, and the engine compares all other secrets. It must have no effect.
	Compare func(context.Context, Object[S, T], Env) (Difference, error)
	// CompareNeeds is the action that reads the secrets, if there is one, because a comparison confirms a guess. It
	// defaults to that of an update, which can replace them.
	CompareNeeds string
	// Usage names what a resource counts toward in addition to the number of resources of its kind. A nil function
	// leaves the amount to Env.Count.
	Usage map[hcp.Resource]func(S) int64
	// Meters names what is metered while a resource exists. An amount applies once its create or update has succeeded.
	// A nil function meters the usage of the same name.
	Meters map[hcp.Meter]func(S) int64

	// DefaultLimit is how many resources a project can have while its quota for them is unlimited. It defaults to
	// 1,000 for a kind without jobs, and to no limit for the others.
	DefaultLimit int64

	// A kind with Create steps has a lifecycle: its resources are actors, and create and delete are jobs. An update is
	// a job if there are Update steps. A delete first deletes the owned children, newest first.
	Create, Update, Delete []Step[S, T]
	Verbs                  []Verb[S, T]
	// BeforeDelete are the steps of a delete that run while its children and parts still exist.
	BeforeDelete []Step[S, T]
	Reads        []Read[S, T]
	// Actions are those of the routes that the kind's service writes by hand, and those that its reads test with Sight.May.
	// Listing that of a sensitive read gives it to a lower role.
	Actions []v1.KindAction

	// Parts declares the parts that a resource should have. It is pure. A step with Parts applies the difference.
	Parts func(Object[S, T]) []Part
	// ForcesParts gives the delete the option force, and passes that on to the parts, such as a bucket that is not empty.
	// A kind without parts may set it too. Its steps find the option in the stored resource's Forced.
	// Such a kind holds data, so it prevents the deletion of its project even if it has no jobs.
	ForcesParts bool
	// CheckSpare is called before a part with data is deleted because its slot is, or was, no longer declared. It returns nil only if
	// the running service confirms that it has that data elsewhere; the stored status may be from a restored store.
	// Without CheckSpare, such a part is kept and the job fails. It must have no effect, and may return Pending.
	CheckSpare func(context.Context, Object[S, T], Slot) error
	// Observe checks a resource before each of its jobs succeeds, whenever it or one of its parts changes, and at least once
	// in ObserveEvery, which defaults to 30 seconds. It may change the status, and gets no secrets. It must have no other
	// effect. A kind with Parts needs it, because a job leaves the parts alone that have not changed.
	Observe      func(context.Context, *Object[S, T], Sight) (Finding, error)
	ObserveEvery time.Duration
	// Metrics are what tenants can set thresholds on.
	Metrics []Metric
	// Phase derives the kind's own state, which is one of Phases. It is pure.
	Phases []string
	Phase  func(Object[S, T]) string

	// HasData marks a kind that holds data, and reports whether a resource may have some now. A job that a restored store
	// lists as unfinished may have ended long ago. If HasData returns true, such a job ends with the reason
	// database_restored before it deletes the resource or reaches a step with Overwrites or UndoDeletes, and the changes
	// to the status are stored. It must have no other effect.
	HasData func(context.Context, *Object[S, T]) (bool, error)
	// HasNoData says that all of a kind's parts can be made again. Otherwise a kind with Parts holds data while it has any.
	HasNoData bool

	// Grants names the access that a resource of this kind gives, if it gives any. After a restore that the revocation journal
	// does not cover, such resources are withheld, and whatever uses one must ask selfservice.Withheld.HasResource.
	Grants string

	// KeepsDeleted returns for how long a deleted resource of a kind without jobs can be undeleted with its ID and its
	// secrets. The kind's service purges it afterwards; see Deleted. Such a kind prevents the deletion of its project.
	KeepsDeleted func(S) time.Duration

	// Completed is an event for each create that succeeds, and Failed one for each job but a delete that fails. Both are optional.
	Completed, Failed hcp.EventType
	// Events are emitted in the commit that changes the status of an existing resource, or that removes it.
	Events []Event[T]
}

// Object is a resource with its spec and status decoded.
type Object[S, T any] struct {
	resource.Meta
	Spec   S
	Status T
	// Stored is the spec before the update that Admit or Prepare is called for. It is nil otherwise.
	Stored *S
	// Children has the IDs of the children of the running job's steps, by slot.
	Children map[string]string
	// Job is set in Do and Undo.
	Job *Job

	parts         []resource.Part
	args          json.RawMessage
	formerSecrets map[string][]string
	warnings      []string
}

// Warn tells the sender of a request, also of a dry run, that it may not do what they expect. Admit and Prepare can
// call it. The text names the cause and the remedy, as that of an error does.
func (o *Object[S, T]) Warn(format string, args ...any) {
	o.warnings = append(o.warnings, fmt.Sprintf(format, args...))
}

// PartID returns the ID of the part in a slot, or "" if there is none.
func (o Object[S, T]) PartID(slot Slot) string {
	if i := slices.IndexFunc(o.parts, func(p resource.Part) bool { return p.Slot == string(slot) }); i >= 0 {
		return o.parts[i].ID
	}
	return ""
}

// ArgsOf returns the arguments of the verb whose Check or step was called. A is the type of Verb.Args.
func ArgsOf[A, S, T any](o Object[S, T]) (args A) {
	_ = json.Unmarshal(o.args, &args) // ResolveArgs encoded them from an A.
	return args
}

// Job is the running job, for a step that decides about its children as it goes. The step lists those that it waits
// for in Children, which is stored like the status.
type Job struct {
	hcp.Job
	Intent    persistence.Turn
	IDs       map[string]string // as Object.Children
	Now       time.Time
	Store     persistence.Store
	Submitter resource.Submitter
	Syncer    resource.Syncer
	NewID     func(hcp.IDKind) string
	// Services has the Shared value of each service.Instance. See Instance.
	Services []any
	// Note is stored with the step if it succeeds, as hcp.Step.Note.
	Note string
}

// Instance returns the first of services that has type T. Without one, as when only the table of routes is built, it returns zero.
func Instance[T any](services []any) (found T) {
	for _, s := range services {
		if instance, ok := s.(T); ok {
			return instance
		}
	}
	return found
}

// Running is the result of a step whose background work goes on. That has its own time limit, so only the attempts
// after the first few count toward the step's.
func (j *Job) Running(percent int) Pending {
	return Pending{Progress: percent, Renew: j.Intent.Attempt <= 5}
}

// Verb is an operation in addition to create, update and delete.
type Verb[S, T any] struct {
	Name     string
	Summary  string
	Operator bool // The role project-operator allows it.
	// AlsoNeeds are the actions that a client must have in the whole project too. See Definition.AlsoNeeds.
	AlsoNeeds []string
	// Revives allows the verb after a delete has failed. Its success proves the resource whole, and makes it active again.
	// If an update had failed before the delete, the resource returns to that state, in which it can be updated.
	Revives bool
	// MakesRecoveryData marks a verb such as a backup. A delete without force waits for its job instead of cancelling it, and
	// fails without a change unless that job succeeds. Its steps must work while the resource is in the state deleting.
	MakesRecoveryData bool
	// Args is an example of the verb's arguments: a struct with tags like those of a spec. See ArgsOf.
	Args any
	// In has the states and phases that allow the verb. The state error stands for a failed update. Without In, the verb
	// needs an active resource, and waits behind a create or an update.
	In []string
	// Check validates a request against the present resource. It is pure, and optional.
	Check func(Object[S, T]) error
	Steps []Step[S, T]

	// Change replaces In, Check and Steps in a kind without jobs. It sets the status as Prepare does, and the verb is
	// committed as an update. Its arguments can be secrets.
	Change func(context.Context, *Object[S, T], Env) error
	// Revokes allows a verb with Change in observe mode, because a restore may have undone it.
	Revokes bool
}

// Step is one step of a job. It has one of Do, Children and Parts.
type Step[S, T any] struct {
	Name string
	// Do may run more than once, also after it took effect, so it must be idempotent. Changes to the status are
	// stored, even after an error. An *hcp.Error with a retryable code is retried, and any other error fails the job.
	Do func(context.Context, *Object[S, T]) error
	// Undo reverts Do, however far that got. It is optional.
	Undo func(context.Context, *Object[S, T]) error
	// Overwrites reports whether Do would replace the data of a resource that is in use, and UndoDeletes says that Undo
	// deletes it. Both are optional; see Definition.HasData.
	Overwrites  func(Object[S, T]) bool
	UndoDeletes bool
	// Irreversible marks a step that cannot be cancelled, and whose failure ends the job without undoing the steps before it.
	Irreversible bool

	// Children returns requests that are submitted on behalf of the requester. The step ends when their jobs have.
	// Children are owned: they are creates, they are deleted if the job fails, and later only with their parent.
	Children func(Object[S, T]) []Child
	// Independent children can have any verb. They all run to their end, are never undone, and are ordinary
	// resources afterwards. The step fails if one of them does.
	Independent bool

	// Parts selects the slots in which the step creates, changes and removes parts, until they are as Definition.Parts
	// declares. Only a create is rolled back. After another job has failed, the next one continues from what is there.
	Parts func(Object[S, T], Slot) bool
}

// ApplyParts returns the step that applies the given slots, or all if there are none.
func ApplyParts[S, T any](slots ...Slot) Step[S, T] {
	return Step[S, T]{Name: "apply_parts", Parts: func(_ Object[S, T], s Slot) bool { return len(slots) == 0 || slices.Contains(slots, s) }}
}

// Child is a request that a step submits.
type Child struct {
	Slot   string // unique in the job
	Kind   string // "vm" or a registered kind
	Verb   string // Defaults to create.
	Target string // for the other verbs
	Body   any    // the body of the equivalent API request
}

// Pending is what Do or Undo returns to be called again after a pause, until the step's deadline.
type Pending struct {
	After    time.Duration
	Progress int // in percent
	// Renew extends the deadline for as long as the step repeats it. What the step waits for must have its own.
	Renew bool
	// Wait is a clause that names the lock for which the step is waiting. The job's explanation shows it.
	Wait string
}

func (Pending) Error() string { return "the step has not finished" }
