package hcp

import (
	"encoding/json"
	"strings"
	"time"
)

// Verb is what a command asks of an actor.
type Verb string

const (
	VerbCreate  Verb = "vm.create"
	VerbStart   Verb = "vm.start"
	VerbStop    Verb = "vm.stop"
	VerbReboot  Verb = "vm.reboot"
	VerbDelete  Verb = "vm.delete"
	VerbUpdate  Verb = "vm.update"  // name, labels, description, protection: no job
	VerbRefresh Verb = "vm.refresh" // reads the provider now

	VerbResize         Verb = "vm.resize"
	VerbSnapshot       Verb = "vm.snapshot"
	VerbRevert         Verb = "vm.revert"
	VerbDeleteSnapshot Verb = "vm.delete_snapshot"
	VerbPause          Verb = "vm.pause"
	VerbSuspend        Verb = "vm.suspend"
	VerbResume         Verb = "vm.resume"
	VerbRecover        Verb = "vm.recover" // ends a job that hangs beyond its time, and looks at the machine

	VerbRetry   Verb = "job.retry" // asks again for what the last job did not do
	VerbCancel  Verb = "job.cancel"
	VerbExplain Verb = "vm.explain" // a question, changes nothing
	// VerbRetryUndo goes on undoing a job that gave up and needs attention.
	VerbRetryUndo Verb = "job.retry_undo"
	// VerbAbandon ends a job by an operator's word: what it left is theirs now.
	VerbAbandon Verb = "job.abandon"
	// VerbReinstate stores the record of a VM again that a restore has lost.
	VerbReinstate Verb = "vm.reinstate"
	// VerbAdopt takes a machine that HCP did not make; VerbUnmanage lets one go as it is.
	VerbAdopt    Verb = "vm.adopt"
	VerbUnmanage Verb = "vm.unmanage"
	// VerbRebind points a missing VM at the machine that has its marker under another provider ID.
	VerbRebind Verb = "vm.rebind"

	VerbRestore      Verb = "vm.restore" // out of the recycle bin: no job
	VerbCreateVolume Verb = "vm.create_volume"
	VerbAttachVolume Verb = "vm.attach_volume"
	VerbDetachVolume Verb = "vm.detach_volume"
	VerbGrowVolume   Verb = "vm.grow_volume"
	VerbDeleteVolume Verb = "vm.delete_volume"

	VerbMigrate      Verb = "vm.migrate"
	VerbMove         Verb = "vm.move"
	VerbConfirmMove  Verb = "vm.confirm_move"
	VerbRollBackMove Verb = "vm.roll_back_move"
	// VerbReconcileMove is sent by the inventory scan of a counterpart's cluster.
	VerbReconcileMove Verb = "vm.reconcile_move"

	VerbClusterCordon         Verb = "cluster.cordon"          // Enable says whether Command.Cordon is set or lifted.
	VerbClusterCheckMigration Verb = "cluster.check_migration" // a question about Command.Migrate
	VerbClusterCheckHA        Verb = "cluster.check_ha"        // a question about Command.Machine
	VerbClusterCheckSource    Verb = "cluster.check_source"    // a question about moving Create.VM away from the cluster
	VerbClusterCheckTarget    Verb = "cluster.check_target"    // a question about moving Create.VM to the cluster
	VerbClusterPut            Verb = "cluster.put"             // register or change
	VerbClusterMaintenance    Verb = "cluster.maintenance"
	VerbClusterDelete         Verb = "cluster.delete"
	VerbClusterProbe          Verb = "cluster.probe"
	VerbClusterOrphans        Verb = "cluster.orphans"
	VerbClusterSweep          Verb = "cluster.sweep" // a hint: what its room is judged by has changed
	VerbClusterCredentials    Verb = "cluster.credentials"
	VerbClusterInspect        Verb = "cluster.inspect"  // a question: what is the machine under Ref
	VerbClusterLook           Verb = "cluster.look"     // a question: what does a probe tell now
	VerbClusterArtefact       Verb = "cluster.artefact" // a question: can machines be made from Ref
)

// tried marks a verb on the wire that is to be judged and not done.
const tried = "?"

// Tried is the verb under which a dry run of v travels: a node that does not know dry
// runs does not know the verb either, and refuses what it would otherwise do.
func (v Verb) Tried() Verb { return v + tried }

// Untried takes the mark off and reports whether it was there.
func (v Verb) Untried() (Verb, bool) {
	plain, is := strings.CutSuffix(string(v), tried)
	return Verb(plain), is
}

// Command is one request to one actor; it is accepted or refused as a whole. It
// travels as JSON between nodes.
type Command struct {
	ID   CommandID `json:"id"`
	Verb Verb      `json:"verb"`
	// DryRun wants the command judged and answered as any other, and nothing done. It
	// travels in the verb, see Verb.Tried.
	DryRun  bool      `json:"-"`
	Cluster ClusterID `json:"cluster"` // whose owner node must handle it
	VM      VMID      `json:"vm,omitempty"`
	Job     JobID     `json:"job,omitempty"`
	Call    Call      `json:"call"`
	// Key is the caller's idempotency key, nil when none came.
	Key *IdempotencyKey `json:"key,omitempty"`
	// Deadline is when the caller stops waiting for the answer.
	Deadline time.Time `json:"deadline"`
	// Unreachable is true if the VM's cluster or host was unreachable when the request arrived. The
	// VM's recorded power state is then only the last known one.
	Unreachable bool `json:"unreachable,omitempty"`
	// Force lets the delete of a resource destroy the data that it holds.
	Force bool `json:"force,omitempty"`

	Create *CreateVM `json:"create,omitempty"`
	Stop   *StopVM   `json:"stop,omitempty"`
	Update *UpdateVM `json:"update,omitempty"`
	Resize *ResizeVM `json:"resize,omitempty"`
	// Snapshot is the new one, or which one is meant.
	Snapshot *SnapshotVM  `json:"snapshot,omitempty"`
	Delete   *DeleteVM    `json:"delete,omitempty"` // nil: for good, and the volumes stay
	Volume   *VolumeWish  `json:"volume,omitempty"`
	Put      *PutCluster  `json:"put,omitempty"`
	Prune    *PruneImages `json:"prune,omitempty"`
	Enable   bool         `json:"enable,omitempty"` // cluster.maintenance: on or off
	Reason   string       `json:"reason,omitempty"` // job.abandon, vm.unmanage: why
	Ref      string       `json:"ref,omitempty"`    // cluster.inspect: the provider id; cluster.artefact: the image's reference
	// ISO is the resolved image of vm.insert_iso.
	ISO     *ISO       `json:"iso,omitempty"`
	Capture *CaptureVM `json:"capture,omitempty"`
	// Machine is the new provider ID and host for vm.rebind.
	Machine *ProviderRef `json:"machine,omitempty"`
	// Resource is the resolved create or update of a registered kind. VM is then its ID, and Cluster its shard.
	// It is a pointer so that Command stays comparable.
	Resource *json.RawMessage `json:"resource,omitempty"`
	// Args are the resolved arguments of a registered kind's own verb.
	Args *json.RawMessage `json:"args,omitempty"`

	Clone   VMID       `json:"clone,omitempty"` // vm.hold_for_clone: for which
	Rebuild *RebuildVM `json:"rebuild,omitempty"`
	Backup  *Backup    `json:"backup,omitempty"`
	// Restore is the resolved vm.restore_in_place.
	Restore *RestoreInPlace `json:"restore,omitempty"`

	Cordon  *Cordon    `json:"cordon,omitempty"`
	Migrate *MigrateVM `json:"migrate,omitempty"`
	Move    *MoveVM    `json:"move,omitempty"`
	NIC     *NICChange `json:"nic,omitempty"`

	SecurityGroups *SecurityGroupChange `json:"security_groups,omitempty"`
	Storage        *StorageMigration    `json:"storage,omitempty"`

	Verify     *VerifyCall    `json:"verify,omitempty"`
	VolumeCall *VolumeCall    `json:"volume_call,omitempty"`
	Shown      *ShownResource `json:"shown,omitempty"`
}

// CreateVM is a resolved create: image pinned, sizes copied, cluster chosen. For an
// adopt its VM has the provider's identity and Adoption.
type CreateVM struct {
	VM    VM    `json:"vm"`    // id, names, pins, placement; lifecycle creating
	Claim Sizes `json:"claim"` // capacity claimed on the cluster
	Start bool  `json:"start"`
	// Crowd is how many of the VM's group were on its host, see Seat.
	Crowd int `json:"crowd,omitempty"`
	// Reserved is the reservation that it takes from; nil: none.
	Reserved *ReservationUse `json:"reserved,omitempty"`
	// Elsewhere are other places of the zone, best first, in case that this one turns out full.
	Elsewhere []Site `json:"elsewhere,omitempty"`
	// CloneOf is the VM whose disks the new one gets instead of its image.
	CloneOf VMID `json:"clone_of,omitempty"`
	// Backup has the disks instead.
	Backup *RestoreBackup `json:"backup,omitempty"`
	// Why sums up how the place was found, for the job's trail.
	Why string `json:"why,omitempty"`
	// CheckReferences says that the VM was resolved against stored records, such as its project, zone and image.
	// It is then refused if one of them has been deleted since.
	CheckReferences bool `json:"check_references,omitempty"`
}

// Site is all that a VM has of where it goes, inside of its zone.
type Site struct {
	Cluster  ClusterID `json:"cluster"`
	Pool     string    `json:"pool,omitempty"`
	Artefact string    `json:"artefact"` // the image's reference there
	NICs     []NIC     `json:"nics,omitempty"`
	GPUs     []string  `json:"gpus,omitempty"` // devices of the seat's host
	Seat
}

// GoTo puts a VM that has no machine there.
func (v *VM) GoTo(p Site) {
	v.Cluster, v.Pool, v.Image.Artefact, v.Host, v.NICs = p.Cluster, p.Pool, p.Artefact, p.Seat.Host, p.NICs
	v.GPUs = p.GPUs
}

type StopVM struct {
	Mode    StopMode      `json:"mode"`
	Timeout time.Duration `json:"timeout"`
}

// DeleteVM says how a VM goes.
type DeleteVM struct {
	Retention   time.Duration `json:"retention,omitempty"` // of its project's recycle bin; 0: for good, at once
	DropVolumes bool          `json:"drop_volumes,omitempty"`
}

// VolumeWish is what is asked of one data volume of a VM.
type VolumeWish struct {
	ID      VolumeID `json:"id,omitempty"`       // of one that is there
	Name    string   `json:"name,omitempty"`     // create
	SizeGiB int      `json:"size_gib,omitempty"` // create, grow
	Attach  bool     `json:"attach,omitempty"`   // create: and put it on the machine
	// Loan is set in the attach of an independent volume, which also has Name and SizeGiB.
	Loan *VolumeLoan `json:"loan,omitempty"`
}

// ResizeVM asks for other sizes.
type ResizeVM struct {
	Flavor  *FlavorPin `json:"flavor,omitempty"`   // nil: the VM's
	DiskGiB int        `json:"disk_gib,omitempty"` // of the boot disk; 0: the flavor's
	Live    bool       `json:"live,omitempty"`     // the cluster can do it to a running machine
	// Limits are the sizes to which the running VM can grow on a cluster without Live.
	Limits *Sizes `json:"limits,omitempty"`
}

// SnapshotVM names a snapshot: a new one by its name, one that is there by its id.
type SnapshotVM struct {
	ID     SnapshotID `json:"id,omitempty"`
	Name   string     `json:"name,omitempty"`
	Memory bool       `json:"memory,omitempty"` // with the memory of the running machine

	Revert RevertOptions `json:"revert,omitzero"`
	// ConfirmedVolumes are the only ones that a revert may change. If it is nil, any may be.
	ConfirmedVolumes *[]VolumeID `json:"confirmed_volumes,omitempty"`
}

// UpdateVM changes what a nil pointer does not leave alone.
type UpdateVM struct {
	IfGeneration       int64              `json:"if_generation"`
	Name               *string            `json:"name,omitempty"`
	Labels             *map[string]string `json:"labels,omitempty"`
	Description        *string            `json:"description,omitempty"`
	DeletionProtection *bool              `json:"deletion_protection,omitempty"`
	Reconcile          *Reconcile         `json:"reconcile,omitempty"`
	ExpiresAt          *time.Time         `json:"expires_at,omitempty"` // the zero time: never
	AutoRestart        *bool              `json:"auto_restart,omitempty"`
}

// PutCluster registers a cluster, or changes the one with the same id.
type PutCluster struct {
	Cluster     Cluster `json:"cluster"`
	Credentials Sealed  `json:"credentials,omitempty"` // sealed with CredentialContext
	Unchecked   bool    `json:"unchecked,omitempty"`   // saved although nobody has seen it answer
	// Base holds the name, endpoint and options that an update was computed from. The update is
	// refused if the cluster no longer has them. Nil means that the update is unconditional.
	Base *Cluster `json:"base,omitempty"`
}

// IdempotencyKey is the identity of an idempotency record, and the fingerprint
// of the request that came with it.
type IdempotencyKey struct {
	Principal   string    `json:"principal"`
	Project     ProjectID `json:"project"`
	Method      string    `json:"method"`
	Path        string    `json:"path"` // resolved: ids, not names
	Key         string    `json:"key"`
	Fingerprint string    `json:"fingerprint"` // over the canonical body
	// RefusalSeen is the version of the key's last refusal before the request arrived, or NoRefusalSeen.
	// The store rejects the commit if the key was refused since. Zero, which older releases send, skips the check.
	RefusalSeen int64 `json:"refusal_seen,omitempty"`
}

// NoRefusalSeen is the RefusalSeen of a request whose key had not been refused when it arrived.
const NoRefusalSeen = -1

// Answer is what an actor says to a command. Exactly one of Fault and the rest is set.
type Answer struct {
	Fault    *WireError      `json:"fault,omitempty"`
	Status   int             `json:"status,omitempty"` // 200 or 202
	Body     json.RawMessage `json:"body,omitempty"`
	VM       VMID            `json:"vm,omitempty"`
	Job      JobID           `json:"job,omitempty"`
	Replayed bool            `json:"replayed,omitempty"`
	// DryRun says that the owner knew that the command was not to be done.
	DryRun bool `json:"dry_run,omitempty"`
}

// WireError carries an Error between nodes, the cause as text for logs.
type WireError struct {
	Code       Code           `json:"code"`
	Reason     string         `json:"reason,omitempty"`
	Message    string         `json:"message"`
	Hint       string         `json:"hint,omitempty"`
	RetryAfter time.Duration  `json:"retry_after,omitempty"`
	Details    map[string]any `json:"details,omitempty"`
	Fields     []FieldError   `json:"fields,omitempty"`
	Cause      string         `json:"cause,omitempty"`
	Job        JobID          `json:"job,omitempty"`
}

// Wire and FromWire are inverse, but for the cause's type.
func (e *Error) Wire() *WireError {
	w := &WireError{Code: e.Code, Reason: e.Reason, Message: e.Message, Hint: e.Hint, RetryAfter: e.RetryAfter, Details: e.Details, Fields: e.Fields}
	if e.Err != nil {
		w.Cause = e.Err.Error()
	}
	return w
}

func (w *WireError) Error() *Error {
	e := &Error{Code: w.Code, Reason: w.Reason, Message: w.Message, Hint: w.Hint, RetryAfter: w.RetryAfter, Details: w.Details, Fields: w.Fields}
	if w.Cause != "" {
		e.Err = foreignError(w.Cause)
	}
	return e
}

type foreignError string

func (e foreignError) Error() string { return string(e) }
