package hcp

import (
	"slices"
	"strings"
	"time"
)

const (
	// JobBackup reads a VM's disks for a backup, whose own job requests it with VerbBackup.
	JobBackup  JobKind = "vm.backup"
	VerbBackup Verb    = "vm.backup"
	// JobRestoreBackup creates a VM from a backup. Its request is a VerbCreate with CreateVM.Backup.
	JobRestoreBackup JobKind = "vm.restore_backup"
)

// The events of backups. EventBackupFailed has a schedule as its subject if the backup could not even be requested.
const (
	EventBackupCompleted EventType = "backup.completed"
	EventBackupFailed    EventType = "backup.failed"
)

// ConditionTPMNotIncluded is the condition of a backup that lacks the state of its VM's TPM. That does not affect its health,
// because no other backup of the VM could do better.
const ConditionTPMNotIncluded = "tpm_not_included"

// CreatesCopy reports whether a kind of job creates a VM with blank disks and then fills them.
func (k JobKind) CreatesCopy() bool { return k == JobClone || k == JobRestoreBackup }

// TakesSlot reports whether a kind of job copies disks through a node, for which it first waits for one of its slots.
func (k JobKind) TakesSlot() bool {
	return k == JobBackup || k == JobCapture || k == JobMove || k.Restores()
}

// Restores reports whether a kind of job writes the disks of a backup.
func (k JobKind) Restores() bool { return k == JobRestoreBackup || k == JobRestoreInPlace }

// Consistency says in what state the file systems in a backup are.
type Consistency string

// The consistencies.
const (
	ConsistencyOffline  Consistency = "offline"  // No guest was using the disks.
	ConsistencyQuiesced Consistency = "quiesced" // The guest had flushed and frozen its file systems.
	ConsistencyCrash    Consistency = "crash"    // They are as after a power failure.
)

// Backup says where a backup is and what it holds. Tenants do not see it. In a job, it is replaced and never changed.
type Backup struct {
	ID      string    `json:"id"`
	Project ProjectID `json:"project"`
	Target  string    `json:"target"` // the provider's ID
	Source  string    `json:"source"` // the name of the VM, the volume or the share
	// Zone is that of the source. ZoneName finds it in another installation.
	Zone     ZoneID `json:"zone,omitempty"`
	ZoneName string `json:"zone_name,omitempty"`
	// Disks begin with the boot disk, unless it is the backup of a volume or a share.
	Disks []BackupDisk `json:"disks"`

	TakenAt     time.Time   `json:"taken_at,omitzero"`
	Consistency Consistency `json:"consistency,omitempty"`
	Firmware    Firmware    `json:"firmware,omitempty"`
	Bus         string      `json:"bus,omitempty"` // of the boot disk
	// LacksTPM is true if the VM had a TPM. No driver can read its state.
	LacksTPM bool `json:"lacks_tpm,omitempty"`
	// IsDetached is true if the only disk is a detached volume of a running VM.
	IsDetached bool `json:"is_detached,omitempty"`
	// TracksChanges is true if the disks get a Point where the hypervisor can track their changes.
	TracksChanges bool `json:"tracks_changes,omitempty"`
	// Compares is true if the disks are read whole, and compared with their parents and the changes since.
	Compares bool `json:"compares,omitempty"`
	// NeedsNewExport is true while the temporary snapshot has only the changes since a parent that proved unusable.
	NeedsNewExport bool `json:"needs_new_export,omitempty"`
}

// BackupDisk is one disk of a backup.
type BackupDisk struct {
	Volume  VolumeID `json:"volume,omitempty"` // empty for the boot disk; it ends in the serial number
	Name    string   `json:"name"`             // unique in the backup
	SizeGiB int      `json:"size_gib"`
	Class   string   `json:"class,omitempty"` // the name of the volume's storage class
	// Share is the ID of a share. The disk is then a tar file of its files, whose size is ReadBytes.
	Share string `json:"share,omitempty"`
	// Key is the ID of the key of an encrypted volume, which is stored as it is, with its header.
	Key string `json:"key,omitempty"`
	// Wrapped is the wrapped passphrase in that header, which tells the version of the key that the disk needs.
	Wrapped string `json:"wrapped,omitempty"`
	// IsKeyLost is true if the backup's project has been found to lack that key or version.
	IsKeyLost bool `json:"is_key_lost,omitempty"`
	// Snapshot identifies the disk in the repository, once it is stored whole.
	Snapshot   string `json:"snapshot,omitempty"`
	AddedBytes int64  `json:"added_bytes,omitempty"`
	// ReadBytes is how much of the disk was read from the hypervisor.
	ReadBytes int64 `json:"read_bytes,omitempty"`
	// Point is the hypervisor's name for the stored content, if it tracks the changes since.
	Point string `json:"point,omitempty"`
	// Parent is an earlier backup of the disk that can supply the unchanged parts. The stored disk does not need it.
	Parent BackupParent `json:"parent,omitzero"`
	// WholeAt is when the disk was last read whole, if only its changes were read.
	WholeAt time.Time `json:"whole_at,omitzero"`
	// Comparison says whether the Parent and the tracked changes equal the disk. It is empty if they were not compared.
	Comparison BackupComparison `json:"comparison,omitempty"`
}

// BackupComparison is the result of a check of change tracking.
type BackupComparison string

// The results of a comparison.
const (
	BackupMatched  BackupComparison = "matched"
	BackupDiffered BackupComparison = "differed"
	BackupSkipped  BackupComparison = "skipped" // The changes or the parent could not be read.
	BackupDoubted  BackupComparison = "doubted" // The comparison of a later backup has differed.
)

// BackupParent has the Snapshot and the Point of a BackupDisk, and says when that disk was last read whole.
type BackupParent struct {
	Snapshot string    `json:"snapshot"`
	Point    string    `json:"point"`
	WholeAt  time.Time `json:"whole_at,omitzero"`
}

// WithoutParents returns the backup before any disk is stored, such that every disk is read whole.
func (b Backup) WithoutParents() Backup {
	b.Disks = slices.Clone(b.Disks)
	for i := range b.Disks {
		d := &b.Disks[i]
		d.Parent, d.Snapshot, d.Point, d.AddedBytes, d.ReadBytes = BackupParent{}, "", "", 0, 0
		d.WholeAt, d.Comparison = time.Time{}, ""
	}
	return b
}

// SizeGiB is the size of all disks.
func (b Backup) SizeGiB() (gib int) {
	for _, d := range b.Disks {
		gib += d.SizeGiB
	}
	return gib
}

// IsOfVM reports whether the backup has a boot disk.
func (b Backup) IsOfVM() bool { return len(b.Disks) > 0 && b.Disks[0].Volume == "" && !b.IsOfShare() }

// IsOfShare reports whether the backup has files instead of disks.
func (b Backup) IsOfShare() bool { return len(b.Disks) > 0 && b.Disks[0].Share != "" }

// IsLive reports whether the disks are read from a temporary snapshot.
func (b Backup) IsLive() bool { return b.Consistency != "" && b.Consistency != ConsistencyOffline }

// Percent is the progress of work on all disks, given that on the disk with an index.
func (b Backup) Percent(disk, percent int) int {
	return (100*Backup{Disks: b.Disks[:disk]}.SizeGiB() + percent*b.Disks[disk].SizeGiB) / max(b.SizeGiB(), 1)
}

// BackupDisks returns the boot disk and the attached volumes. A volume whose name is taken gets the end of its ID added.
func (v VM) BackupDisks() []BackupDisk {
	disks := []BackupDisk{{Name: "boot", SizeGiB: v.Flavor.DiskGiB}}
	for _, volume := range v.AttachedVolumes() {
		name := []rune(volume.Name)
		if slices.ContainsFunc(disks, func(d BackupDisk) bool { return d.Name == volume.Name }) {
			name = append(name[:min(len(name), 50)], []rune("-"+volume.ID[len(volume.ID)-8:])...)
		}
		disks = append(disks, BackupDisk{Volume: volume.ID, Name: string(name), SizeGiB: volume.SizeGiB, Class: volume.Class, Key: volume.Key})
	}
	return disks
}

// Matches reports whether a VM still has the disks that the backup is to hold.
func (b Backup) Matches(vm VM) bool {
	if b.IsOfVM() {
		return slices.EqualFunc(b.Disks, vm.BackupDisks(), func(x, y BackupDisk) bool { return x.Volume == y.Volume && x.SizeGiB == y.SizeGiB })
	}
	i := vm.VolumeAt(b.Disks[0].Volume)
	return i >= 0 && vm.Volumes[i].SizeGiB <= b.Disks[0].SizeGiB
}

// RestoreBackup is the argument of JobRestoreBackup and JobRestoreInPlace. It is replaced and never changed.
type RestoreBackup struct {
	// Backup has the IDs of the VM's volumes in its disks, and only the disks that are restored.
	Backup       Backup `json:"backup"`
	ConvertGuest bool   `json:"convert_guest,omitempty"`

	Format   ImageFormat `json:"format,omitempty"`   // that the cluster takes
	Restored int         `json:"restored,omitempty"` // how many disks
	// Formats has the volumes whose storage was asked for its format.
	Formats map[VolumeID]ImageFormat `json:"formats,omitempty"`

	// OldDisks are the volumes in which a restore in place keeps the previous content of each disk. Kept counts those
	// that are complete, and PutBack those that its rollback has copied back.
	OldDisks []VolumeID `json:"old_disks,omitempty"`
	Kept     int        `json:"kept,omitempty"`
	PutBack  int        `json:"put_back,omitempty"`
	// PartlyRestored is what the VM had under that name when the job was accepted.
	PartlyRestored []VolumeID `json:"partly_restored,omitempty"`
}

// MustStopForBackup is the error for a running VM whose disks cannot be read.
func MustStopForBackup() *Error {
	return Errorf(CodeConflict, "not_stopped", "the VM's hypervisor cannot read its disks while it is running").WithHint("stop the VM, and then back it up")
}

// ExportName is the name of the temporary snapshot of a JobBackup.
func (j Job) ExportName() string {
	return "backup_" + strings.TrimPrefix(string(j.ID), string(KindJob)+"_")
}
