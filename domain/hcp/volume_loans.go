package hcp

import (
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// The states that only an independent volume has.
const (
	VolumeDeleting VolumeState = "deleting"
	VolumeError    VolumeState = "error" // Its create or its delete has failed.
)

const (
	// VerbReleaseVolume makes a VM's own volume independent, at once and without a job. Command.Resource is what it becomes.
	VerbReleaseVolume Verb = "vm.release_volume"
	// VerbClusterVolume has the owner of a cluster run one round of a VolumeCall. The response is a VolumeProgress.
	VerbClusterVolume Verb = "cluster.volume"
)

// OptionStorageClass begins the cluster options that map a storage class to a pool, as in storage_class.fast=ssd.
const OptionStorageClass = "storage_class."

// StorageClasses returns the cluster's pools by storage class.
func (c Cluster) StorageClasses() map[string]string {
	pools := map[string]string{}
	for option, pool := range c.Options {
		if class, is := strings.CutPrefix(option, OptionStorageClass); is {
			pools[class] = pool
		}
	}
	return pools
}

// VolumeLoan describes the independent volume that an attach is for.
type VolumeLoan struct {
	Home       VMID      `json:"home"`
	Generation int64     `json:"generation"` // of the volume as it was read
	CreatedAt  time.Time `json:"created_at"`
	Leftover   string    `json:"leftover,omitempty"` // as in StoredVolume
	IsInDoubt  bool      `json:"is_in_doubt,omitempty"`
	Key        string    `json:"key,omitempty"` // as in Volume
}

// ShownResource replaces the resource in a 202 response, for a request whose job runs on another one.
type ShownResource struct {
	ID   string          `json:"id"`
	View json.RawMessage `json:"view"`
}

// AcceptedBody returns the body of the 202 response.
func (r ShownResource) AcceptedBody(job Job) ([]byte, error) {
	return json.Marshal(struct {
		ResourceID string          `json:"resource_id"`
		JobID      JobID           `json:"job_id"`
		Resource   json.RawMessage `json:"resource"`
		Job        JobView         `json:"job"`
	}{r.ID, job.ID, r.View, job.View()})
}

// StoredVolume locates a volume or a volume snapshot on its cluster.
type StoredVolume struct {
	Name    string `json:"name"`
	Home    VMID   `json:"home"`
	Storage string `json:"storage,omitempty"` // empty if it may be anywhere
	// Leftover is a storage in which a migration may have another copy. That is never the volume, although it has its name.
	Leftover string `json:"leftover,omitempty"`
	// IsInDoubt is set if a restored store has found both copies complete, so that the Leftover may be the newer one.
	IsInDoubt bool `json:"is_in_doubt,omitempty"`
	// IsMissing is set if the hypervisor no longer had the volume when its last VM was deleted. It is only reported.
	IsMissing bool `json:"is_missing,omitempty"`
}

// VolumeOp is what a VolumeCall works toward.
type VolumeOp string

// The operations. Each is repeated until VolumeProgress.IsDone.
const (
	VolumePlace  VolumeOp = "place"  // chooses the storage, and only reads
	VolumeMake   VolumeOp = "make"   // creates the volume, or copies it from From
	VolumeRemove VolumeOp = "remove" // deletes it
	VolumeSave   VolumeOp = "save"   // stores it as the disk of Backup
	VolumeLoad   VolumeOp = "load"   // fills it with the disk of Backup
	VolumeStop   VolumeOp = "stop"   // ends the save or the load of Resource

	// The operations of a migration to another storage class.
	VolumePlanCopy       VolumeOp = "plan_copy"       // chooses the Leftover in Pool, and only reads
	VolumeCopyTo         VolumeOp = "copy_to"         // copies the volume to its Leftover
	VolumeRemoveLeftover VolumeOp = "remove_leftover" // deletes that
	VolumeRecover        VolumeOp = "recover"         // finds out which of the two copies is left, and only reads
)

// VolumeCall is work on a volume that no VM has, for a step of the job of a resource.
type VolumeCall struct {
	Op      VolumeOp      `json:"op"`
	Volume  StoredVolume  `json:"volume"`
	From    *StoredVolume `json:"from,omitempty"`
	SizeGiB int           `json:"size_gib,omitempty"`
	Pool    string        `json:"pool,omitempty"`
	Near    ProviderRef   `json:"near,omitzero"`
	Task    *TaskRef      `json:"task,omitempty"` // of the previous round
	Backup  *Backup       `json:"backup,omitempty"`
	Key     string        `json:"key,omitempty"` // as in Volume

	// Nothing is changed unless Command.Job is still at Step of this resource.
	Resource string    `json:"resource"`
	Project  ProjectID `json:"project"`
	Kind     JobKind   `json:"kind"`
	Step     string    `json:"step"`
	Attempt  int       `json:"attempt"`
}

// VolumeProgress is the result of one round of a VolumeCall.
type VolumeProgress struct {
	IsDone    bool       `json:"is_done,omitempty"`
	Storage   string     `json:"storage,omitempty"` // where the volume is, or is to be
	Leftover  string     `json:"leftover,omitempty"`
	IsInDoubt bool       `json:"is_in_doubt,omitempty"`
	Task      *TaskRef   `json:"task,omitempty"`
	Percent   int        `json:"percent,omitempty"`
	Wait      string     `json:"wait,omitempty"`    // as in Step
	Failure   *WireError `json:"failure,omitempty"` // of the task, which is then over
	Saved     BackupDisk `json:"saved,omitzero"`
	// Settle is how long a call with an unknown outcome may take to show.
	Settle time.Duration `json:"settle,omitempty"`
}

// IsBorrowed reports whether the volume is an independent one, which has its own quota and outlives the VM's record.
func (v Volume) IsBorrowed() bool { return v.Home != "" }

// OwnVolumes returns the volumes that are not borrowed.
func (v VM) OwnVolumes() []Volume {
	return slices.DeleteFunc(slices.Clone(v.Volumes), Volume.IsBorrowed)
}

// ClonedVolumes returns the volumes that a clone of the VM gets copies of.
func (v VM) ClonedVolumes() []Volume {
	return slices.DeleteFunc(v.AttachedVolumes(), Volume.IsBorrowed)
}

// CheckNoBorrowed refuses an operation that would take a borrowed volume out of HCP's reach. done is its participle.
func (v VM) CheckNoBorrowed(done string) error {
	i := slices.IndexFunc(v.Volumes, Volume.IsBorrowed)
	if i < 0 {
		return nil
	}
	return Errorf(CodeConflict, "independent_volume", "the VM cannot be %s while it has the independent volume %s", done, v.Volumes[i].Name).
		WithHint("detach the volume first, and delete the VM's snapshots that include it")
}

// CheckMayLeave returns why another VM cannot have one of the VM's volumes yet, apart from the VM's jobs. Whatever could
// still attach the volume to this VM prevents that.
func (v VM) CheckMayLeave(one Volume) error {
	refuse := func(reason, hint, format string, args ...any) error {
		return Errorf(CodeConflict, reason, format, args...).WithHint(hint).WithDetail("vm", string(v.ID))
	}
	since := one.CreatedAt
	if one.IsBorrowed() {
		since = one.BorrowedAt
	}
	snapshot := slices.IndexFunc(v.Snapshots, func(s Snapshot) bool { return !s.CreatedAt.Before(since) })
	mayAttachLate := func(c LateCall) bool {
		isAttach := c.Kind == JobAttachVolume || c.Kind == JobCreateVolume && c.Params.AttachVolume && !c.WasUsable
		isRecent := v.LateCheckAt.Sub(c.Since) < LateWindow // Each check moves that time, and is a commit.
		return isRecent && (c.Kind == JobSnapshot || c.Kind == JobRevert || isAttach && c.Params.Volume == one.ID)
	}
	switch {
	case one.LeftOn != nil:
		return refuse("volume_attached", "detach the volume, which checks that nothing uses it any more",
			"the volume may still be attached to what is left of VM %s", v.Name)
	case v.Lifecycle == LifecycleDeleted:
	case one.State == VolumeAttached && v.Lifecycle == LifecycleBinned:
		return refuse("volume_attached", "restore that VM and detach the volume, or delete the VM permanently",
			"the volume is attached to VM %s, which is in the recycle bin", v.Name)
	case one.State == VolumeAttached, v.Rebuilding != nil && slices.Contains(v.Rebuilding.Attach, one.ID):
		return refuse("volume_attached", "detach it first", "the volume is attached to VM %s", v.Name)
	case one.State == VolumeMissing && one.IsBorrowed():
		return refuse("volume_missing", "refresh that VM to check again, or detach the volume to give it up",
			"the volume stays with VM %s, because it is missing on the hypervisor", v.Name)
	case one.State != VolumeDetached && one.State != VolumeMissing:
		return refuse("volume_unknown", "wait for that VM's jobs, or refresh it", "the volume may be attached to VM %s", v.Name)
	case snapshot >= 0:
		return refuse("in_snapshot", "delete that snapshot first",
			"the volume stays with VM %s, because its snapshot %s may include it", v.Name, v.Snapshots[snapshot].Name)
	case slices.ContainsFunc(v.LateCalls, mayAttachLate):
		return refuse("volume_unknown", "retry later; HCP frees the volume within an hour",
			"the volume stays with VM %s, because an interrupted operation may still attach it", v.Name)
	}
	return nil
}

// AmbiguousVolume is the error for a name that several volumes have.
func AmbiguousVolume(ids []VolumeID) *Error {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = string(id)
	}
	return Errorf(CodeConflict, "ambiguous", "several volumes have this name: %s", strings.Join(words, ", ")).
		WithHint("use the volume's ID; see hcpctl volume list -o wide").WithDetail("ids", words)
}
