package hcp

import (
	"encoding/json"
	"time"
)

// JobParams are the verb's options.
type JobParams struct {
	StopMode    StopMode      `json:"stop_mode,omitempty"`
	StopTimeout time.Duration `json:"stop_timeout,omitempty"` // nanoseconds; how long a graceful stop may take
	StartAfter  bool          `json:"start_after,omitempty"`  // create: power on when made
	Reason      string        `json:"reason,omitempty"`       // unmanage: why, by the operator's word
	// StopAnyway: a guest that does not shut down in time has its power cut.
	StopAnyway  bool `json:"stop_anyway,omitempty"`
	DropVolumes bool `json:"drop_volumes,omitempty"` // delete: the data volumes, too
	// After are the jobs that were copying the data that this one destroys when it was accepted. It runs only if they succeed.
	After []AwaitedJob `json:"after,omitempty"`

	Volume       VolumeID `json:"volume,omitempty"` // of a job about one
	VolumeName   string   `json:"volume_name,omitempty"`
	VolumeGiB    int      `json:"volume_gib,omitempty"`    // create, grow
	AttachVolume bool     `json:"attach_volume,omitempty"` // create

	Flavor    *FlavorPin `json:"flavor,omitempty"`    // resize, revert: the sizes after it
	Was       *FlavorPin `json:"was,omitempty"`       // the same: the sizes when the job began
	Live      bool       `json:"live,omitempty"`      // resize: a running machine takes other sizes, too
	Snapshot  SnapshotID `json:"snapshot,omitempty"`  // the one that the job takes, reverts to or deletes
	Name      string     `json:"name,omitempty"`      // snapshot: the tenant's name for it
	Memory    bool       `json:"memory,omitempty"`    // snapshot, revert: with the memory
	Elsewhere []Site     `json:"elsewhere,omitempty"` // create: where else, should the place be full

	Revert   *RevertOptions   `json:"revert,omitempty"`
	Affected []AffectedVolume `json:"affected,omitempty"` // revert, roll_back_move

	Peer    VMID       `json:"peer,omitempty"` // clone: the source; hold: the clone
	Rebuild *RebuildVM `json:"rebuild,omitempty"`
	ISO     *ISO       `json:"iso,omitempty"`     // insert_iso
	Capture *Image     `json:"capture,omitempty"` // It is replaced and never changed.

	Backup  *Backup        `json:"backup,omitempty"`
	Restore *RestoreBackup `json:"restore,omitempty"`

	Trigger string `json:"trigger,omitempty"` // why HCP started the job without a request

	Migrate *MigrateVM `json:"migrate,omitempty"`
	Move    *MoveVM    `json:"move,omitempty"`
	NIC     *NICChange `json:"nic,omitempty"`

	Storage *StorageMigration `json:"storage,omitempty"` // migrate_disk, migrate_volume
	HA      bool              `json:"ha,omitempty"`      // set_ha

	Args json.RawMessage `json:"args,omitempty"` // as in Command
}

// AwaitedJob names a job that another one waits for.
type AwaitedJob struct {
	ID   JobID   `json:"id"`
	Kind JobKind `json:"kind"`
}
