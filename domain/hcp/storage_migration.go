package hcp

import "cmp"

// The jobs that put a disk into another storage class, and the one that sets the hypervisor's high availability.
const (
	JobMigrateDisk   JobKind = "vm.migrate_disk"
	JobMigrateVolume JobKind = "vm.migrate_volume"
	JobSetHA         JobKind = "vm.set_ha"
	// JobMigrateIndependentVolume has a JobMigrateVolume as its child if a VM has the volume.
	JobMigrateIndependentVolume JobKind = "volume.migrate"
)

// The commands that ask for the jobs of a VM.
const (
	VerbMigrateDisk   Verb = "vm.migrate_disk"
	VerbMigrateVolume Verb = "vm.migrate_volume"
	VerbSetHA         Verb = "vm.set_ha" // Command.Enable says whether it is turned on.
)

// StorageMigration is where a boot disk or a volume is to go. Only operators see it. It is replaced and never changed.
type StorageMigration struct {
	Class string `json:"class"`
	Pool  string `json:"pool"`
	// Volume is the VM's record of the volume at the end of a JobMigrateVolume, for the job's parent.
	Volume *Volume `json:"volume,omitempty"`
}

// CurrentClass returns the storage class that the volume is in now.
func (v VolumeView) CurrentClass() string { return cmp.Or(v.MigratedTo, v.StorageClass) }

// Stored locates one of the VM's volumes on its cluster.
func (v VM) Stored(one Volume) StoredVolume {
	return StoredVolume{Name: string(one.ID), Home: cmp.Or(one.StoredUnder(), v.ID), Storage: one.Storage,
		Leftover: one.Leftover, IsInDoubt: one.IsInDoubt}
}

// IsMigration reports whether a kind of job relocates a VM or one of its disks within the cluster.
func (k JobKind) IsMigration() bool {
	return k == JobMigrate || k == JobMigrateDisk || k == JobMigrateVolume || k == JobMigrateIndependentVolume
}
