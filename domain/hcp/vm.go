package hcp

import (
	"slices"
	"time"
)

// Lifecycle is where a VM stands between its creation and its end.
type Lifecycle string

const (
	LifecycleCreating Lifecycle = "creating"
	LifecycleActive   Lifecycle = "active"
	LifecycleDeleting Lifecycle = "deleting"
	LifecycleDeleted  Lifecycle = "deleted"
	LifecycleError    Lifecycle = "error"
	LifecycleBinned   Lifecycle = "binned" // deleted, off, and still to be had back
)

// Power is what the hypervisor last said about the machine, or that it cannot be known.
type Power string

const (
	PowerRunning   Power = "running"
	PowerStopped   Power = "stopped"
	PowerPaused    Power = "paused"
	PowerSuspended Power = "suspended"
	PowerUnknown   Power = "unknown"
)

// State is the one word tenants see, derived from lifecycle, power and the live job.
type State string

const (
	StateCreating   State = "creating"
	StateStarting   State = "starting"
	StateRunning    State = "running"
	StateStopping   State = "stopping"
	StateStopped    State = "stopped"
	StateRestarting State = "restarting"
	StateDeleting   State = "deleting"
	StateDeleted    State = "deleted"
	StateError      State = "error"
	StateUnknown    State = "unknown"
	StatePaused     State = "paused"
	StateSuspended  State = "suspended"
	StateBinned     State = "binned"
)

// States lists every State, for documentation, filters and schemas.
func States() []State {
	return []State{StateCreating, StateStarting, StateRunning, StateStopping, StateStopped, StateRestarting,
		StateDeleting, StateDeleted, StateError, StateUnknown, StatePaused, StateSuspended, StateBinned}
}

// VM is one virtual machine as its actor stores it. Only its actor writes it.
type VM struct {
	ID      VMID      `json:"id"`
	Name    string    `json:"name"`
	Org     OrgID     `json:"org"`
	Project ProjectID `json:"project"`
	Owner   string    `json:"owner"` // subject of the token that created it
	Region  string    `json:"region"`
	Zone    ZoneID    `json:"zone"`
	// ZoneName is copied so that a row can be shown without a join.
	ZoneName string    `json:"zone_name"`
	Cluster  ClusterID `json:"cluster"`
	Pool     string    `json:"pool,omitempty"`
	// Host is the one that placement chose for a VM of a group or with GPUs; empty: the cluster chooses.
	Host  string    `json:"host,omitempty"`
	Group *GroupPin `json:"group,omitempty"`
	// GPUs are the devices of Host that placement chose for the flavor's GPUs. Only operators see them.
	GPUs []string `json:"gpus,omitempty"`

	Lifecycle Lifecycle `json:"lifecycle"`
	Power     Power     `json:"power"`
	PowerAt   time.Time `json:"power_at,omitzero"`  // when the provider last said so
	Activity  JobKind   `json:"activity,omitempty"` // kind of the live job; written only with it
	Waiting   *Waiting  `json:"waiting,omitempty"`  // why the live job pauses; written only with it

	Desired            Desired           `json:"desired"`
	Reconcile          Reconcile         `json:"reconcile,omitzero"`
	Reverts            []time.Time       `json:"reverts,omitempty"` // of the power, by HCP itself
	Was                *WasShaped        `json:"was,omitempty"`
	Took               *ReservationShare `json:"took,omitempty"` // until its create has succeeded
	Image              ImagePin          `json:"image"`
	Flavor             FlavorPin         `json:"flavor"`
	Hostname           string            `json:"hostname"`
	SSHKeys            []string          `json:"ssh_keys,omitempty"`
	UserData           Sealed            `json:"user_data,omitempty"` // sealed with associated data UserDataContext(ID)
	Networks           []string          `json:"networks,omitempty"`  // as the tenant names them
	NICs               []NIC             `json:"nics,omitempty"`      // one a network
	Labels             map[string]string `json:"labels,omitempty"`
	Description        string            `json:"description,omitempty"`
	DeletionProtection bool              `json:"deletion_protection,omitempty"`

	// SecureBoot and TPM are fixed when the VM is created.
	SecureBoot bool `json:"secure_boot,omitempty"`
	TPM        bool `json:"tpm,omitempty"`

	// SecurityGroups are the IDs of the groups that apply to its NICs, each in its own VPC. NoPortSecurity turns off all
	// filtering on its subnets, and is fixed when the VM is created.
	SecurityGroups []string `json:"security_groups,omitempty"`
	NoPortSecurity bool     `json:"no_port_security,omitempty"`
	// SecurityGroupVPCs has the VPC of each security group. It is replaced and never changed.
	SecurityGroupVPCs []string `json:"security_group_vpcs,omitempty"`

	// Rebuilds counts how often the boot disk was replaced.
	Rebuilds int `json:"rebuilds,omitempty"`

	// AutoRestart makes HCP start the VM again when a reboot of its host has stopped it.
	AutoRestart  bool        `json:"auto_restart,omitempty"`
	AutoRestarts []time.Time `json:"auto_restarts,omitempty"` // the recent attempts, oldest first
	LastRun      LastRun     `json:"last_run,omitzero"`
	// PanickedAt is the time of the guest's last kernel panic that HCP has counted.
	PanickedAt time.Time `json:"panicked_at,omitzero"`

	// ISO is in the VM's drive, and PendingISO is what an unfinished job inserts. Both keep their image from being
	// deleted, and are replaced and never changed.
	ISO        *ISO `json:"iso,omitempty"`
	PendingISO *ISO `json:"pending_iso,omitempty"`

	// Volumes are the data volumes made for the VM. They outlive it unless they are deleted.
	Volumes []Volume `json:"volumes,omitempty"`
	// ReleasedVolumes have become independent. The hypervisor still stores them under the VM's ID.
	ReleasedVolumes []VolumeID `json:"released_volumes,omitempty"`

	ExpiresAt time.Time   `json:"expires_at,omitzero"`
	Expiry    ExpiryStage `json:"expiry,omitempty"`
	Bin       *Bin        `json:"bin,omitempty"` // while the lifecycle is binned

	ProviderName string       `json:"provider_name"` // generated ASCII name on the hypervisor
	Ref          *ProviderRef `json:"ref,omitempty"` // nil until prepared, nil again once verified absent
	// CreateIntent is true from the commit that journals a create until the provider
	// object is known to exist or known to be absent. While it is true an object with
	// our marker may appear late; on a failed or deleted VM it is residue.
	CreateIntent bool `json:"create_intent,omitempty"`
	// LateUntil bounds how long a call that makes the machine, and whose answer was
	// lost, is taken to be under way still: see MayBeLate.
	LateUntil time.Time `json:"late_until,omitzero"`
	// SentRefs are the provider ids under which HCP has sent a call that makes the
	// machine, or marks it, until that has ended well: a late one can only be there.
	SentRefs []string `json:"sent_refs,omitempty"`
	// Parent is the resource that owns the VM, if any.
	Parent string `json:"parent,omitempty"`

	// CopyID is set while the VM is not on its Origin, the cluster that it was first moved from. It is in the names of the
	// files that the move created, so that they differ from the source's even in one storage. Only operators see both.
	CopyID VMID      `json:"copy_id,omitempty"`
	Origin ClusterID `json:"origin,omitempty"`
	// Counterpart is set during a move and until the move is confirmed or rolled back. It is replaced and never changed.
	Counterpart *Counterpart `json:"counterpart,omitempty"`

	// Cloning is true until the job that clones or restores a new VM has succeeded, and FromBackup is set during a restore.
	// Rebuilding is set while a rebuild has left it incomplete.
	Cloning    bool        `json:"cloning,omitempty"`
	FromBackup string      `json:"from_backup,omitempty"`
	Rebuilding *Rebuilding `json:"rebuilding,omitempty"`
	// RestoredFrom is the ID of the backup from which the VM was created.
	RestoredFrom string `json:"restored_from,omitempty"`
	// PartlyRestored are the disks that ConditionRestoreIncomplete is about. The boot disk has the empty ID.
	PartlyRestored []VolumeID `json:"partly_restored,omitempty"`

	// LateCalls may still take effect, oldest first. LateCheckAt is when HCP next checks for that.
	LateCalls   []LateCall `json:"late_calls,omitempty"`
	LateCheckAt time.Time  `json:"late_check_at,omitzero"`

	// Adoption says how HCP came to a machine that it did not make; nil: it made it.
	Adoption *Adoption `json:"adoption,omitempty"`

	// PastShapes are the shapes that the machine had, or may have had, during HCP's latest changes,
	// oldest first. Was holds only one of them, and is kept for releases that do not know this field.
	PastShapes []WasShaped `json:"past_shapes,omitempty"`

	// ReportedDrift is the drift that has had its vm.drift_detected event, but no vm.drift_cleared yet.
	ReportedDrift []Drift `json:"reported_drift,omitempty"`

	// Holding is true while the VM holds quota and capacity.
	Holding bool `json:"holding"`
	// Runs is true while the VM counts as running against the quota. The store keeps it
	// beside the row.
	Runs bool `json:"-"`
	// Snapshots are those of the VM, oldest first; they count against the quota.
	Snapshots []Snapshot `json:"snapshots,omitempty"`
	// Reserved is the sizes that the VM may get by the jobs it has, where they are larger
	// than its own; nil: none are. Written only with the jobs.
	Reserved *FlavorPin `json:"reserved,omitempty"`

	Generation int64       `json:"generation"` // counts changes a tenant can see; the ETag
	CreatedAt  time.Time   `json:"created_at"`
	UpdatedAt  time.Time   `json:"updated_at"`
	DeletedAt  time.Time   `json:"deleted_at,omitzero"`
	LastJob    *LastJob    `json:"last_job,omitempty"`
	Conditions []Condition `json:"conditions,omitempty"`
}

// Desired is what the tenant asked for.
type Desired struct {
	Power Power `json:"power"` // running or stopped
}

// ImagePin is the image as it was when the VM was accepted; later changes of the
// catalogue do not touch it.
type ImagePin struct {
	ID      ImageID `json:"id"`
	Name    string  `json:"name"`
	Version string  `json:"version"`
	SHA256  string  `json:"sha256"`
	// Artefact is the image's reference on the VM's cluster. Operators only.
	Artefact string   `json:"artefact,omitempty"`
	Firmware Firmware `json:"firmware,omitempty"`
	OS       OSKind   `json:"os,omitempty"`
	// IsISO says that the VM began with a blank disk and the image in its drive.
	IsISO bool `json:"is_iso,omitempty"`
	// IsCaptured says that the image belongs to the VM's project, which chose its name.
	IsCaptured bool `json:"is_captured,omitempty"`
}

// Firmware is how a machine boots.
type Firmware string

const (
	FirmwareBIOS Firmware = "bios"
	FirmwareUEFI Firmware = "uefi"
)

// FlavorPin is the flavor's sizes, copied at create.
type FlavorPin struct {
	ID        FlavorID `json:"id"`
	Name      string   `json:"name"`
	VCPUs     int      `json:"vcpus"`
	MemoryMiB int      `json:"memory_mib"`
	DiskGiB   int      `json:"disk_gib"`
	GPUs      int      `json:"gpus,omitempty"`
	GPUPool   string   `json:"gpu_pool,omitempty"`
}

// ProviderRef is the provider's identity of the VM. Operators only.
type ProviderRef struct {
	ID   string `json:"id"`             // vmid, moref, uuid; unique in the cluster
	Host string `json:"host,omitempty"` // where it lives, if the provider has hosts
}

// LastJob tells from the VM alone what happened last and why.
type LastJob struct {
	ID         JobID     `json:"id"`
	Kind       JobKind   `json:"kind"`
	State      JobState  `json:"state"`
	Error      *Fault    `json:"error,omitempty"`
	FinishedAt time.Time `json:"finished_at,omitzero"`
}

// Waiting says why the live job does not go on now, and when it will.
type Waiting struct {
	Step          string    `json:"step"`
	Code          Code      `json:"code"`
	Reason        string    `json:"reason,omitempty"`
	NextAttemptAt time.Time `json:"next_attempt_at"`
}

// Condition is a standing remark on a VM: why it is in error, what is left over.
type Condition struct {
	Type    string    `json:"type"`   // e.g. "create_failed", "residue", "missing", "duplicate"
	Reason  string    `json:"reason"` // listed snake_case word
	Message string    `json:"message"`
	Since   time.Time `json:"since"`
}

// Sealed is ciphertext. It marshals to base64 and cannot print.
type Sealed []byte

func (s Sealed) String() string   { return "[sealed]" }
func (s Sealed) GoString() string { return "[sealed]" }

// UserDataContext binds sealed user data to its VM.
func UserDataContext(id VMID) string { return "vm/" + string(id) + "/user-data" }

// CredentialContext binds sealed provider credentials to their cluster.
func CredentialContext(id ClusterID) string { return "cluster/" + string(id) + "/credentials" }

// SetCondition replaces the condition of the same type, keeping its Since when the reason is unchanged.
func (v *VM) SetCondition(c Condition) {
	for i, old := range v.Conditions {
		if old.Type == c.Type {
			if old.Reason == c.Reason {
				c.Since = old.Since
			}
			v.Conditions[i] = c
			return
		}
	}
	v.Conditions = append(v.Conditions, c)
}

// ClearCondition removes the condition of that type.
func (v *VM) ClearCondition(typ string) {
	for i, c := range v.Conditions {
		if c.Type == typ {
			v.Conditions = append(v.Conditions[:i:i], v.Conditions[i+1:]...)
			return
		}
	}
}

// Clone copies the VM so that the copy can be changed freely.
func (v VM) Clone() VM {
	c := v
	c.SSHKeys = append([]string(nil), v.SSHKeys...)
	c.Networks = append([]string(nil), v.Networks...)
	c.SecurityGroups = slices.Clone(v.SecurityGroups)
	c.NICs = append([]NIC(nil), v.NICs...)
	c.Conditions = append([]Condition(nil), v.Conditions...)
	c.SentRefs = append([]string(nil), v.SentRefs...)
	c.PartlyRestored = slices.Clone(v.PartlyRestored)
	c.LateCalls = slices.Clone(v.LateCalls)
	c.Volumes = append([]Volume(nil), v.Volumes...)
	c.ReleasedVolumes = append([]VolumeID(nil), v.ReleasedVolumes...)
	if v.Bin != nil {
		bin := *v.Bin
		c.Bin = &bin
	}
	c.Snapshots = append([]Snapshot(nil), v.Snapshots...)
	if v.Labels != nil {
		c.Labels = make(map[string]string, len(v.Labels))
		for k, val := range v.Labels {
			c.Labels[k] = val
		}
	}
	if v.Ref != nil {
		ref := *v.Ref
		c.Ref = &ref
	}
	if v.Group != nil {
		group := *v.Group
		c.Group = &group
	}
	if v.Adoption != nil {
		adoption := *v.Adoption
		c.Adoption = &adoption
	}
	if v.LastJob != nil {
		last := *v.LastJob
		c.LastJob = &last
	}
	if v.Reserved != nil {
		reserved := *v.Reserved
		c.Reserved = &reserved
	}
	if v.Waiting != nil {
		waiting := *v.Waiting
		c.Waiting = &waiting
	}
	return c
}

// HoldsName reports whether the VM still occupies its name: a name is free from
// the commit that accepts the delete.
func (v VM) HoldsName() bool {
	return v.Lifecycle != LifecycleDeleting && v.Lifecycle != LifecycleDeleted && v.Lifecycle != LifecycleBinned && v.Activity != JobDelete
}

// HasCondition reports whether a condition of that type stands.
func (v *VM) HasCondition(typ string) bool {
	return slices.ContainsFunc(v.Conditions, func(c Condition) bool { return c.Type == typ })
}

// LateWindow is how long after a create without an answer a machine with the VM's
// marker is taken for what became of it. Beyond it somebody may have brought the
// machine back from a backup: then it is listed, and not touched.
const LateWindow = time.Hour

// MayBeLate reports whether a create that did not end well may still make a machine
// after the VM's end: its outcome is not known, or another try of it made the machine
// that is gone again, and the lost call may still come true.
func (v VM) MayBeLate(now time.Time) bool {
	return v.CreateIntent || v.Ref == nil && now.Before(v.LateUntil)
}

// AskedFor reports whether HCP itself has named the provider id for this VM. The marker
// alone says little: whoever copies a machine, or restores it elsewhere, copies it too.
func (v VM) AskedFor(ref string) bool {
	return v.Ref != nil && v.Ref.ID == ref || slices.Contains(v.SentRefs, ref)
}

// IsLate reports whether a machine with our marker under that provider id is residue
// of the VM's create. Any other is an orphan.
func (v VM) IsLate(ref string, now time.Time) bool { return v.MayBeLate(now) && v.AskedFor(ref) }
