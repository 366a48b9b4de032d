package hcp

import "cmp"

// The jobs that put a disk into another storage class, and the one that sets the hypervisor's high availability.
const (
	JobMigrateDisk   JobKind = "vm.migrate_disk"
	JobMigrateVolume JobKind = "vm.migrate_volume"
	JobSetHA         JobKind = "vm.set_ha"
)

// The commands that ask for those jobs.
const (
	VerbMigrateDisk   Verb = "vm.migrate_disk"
	VerbMigrateVolume Verb = "vm.migrate_volume"
	VerbSetHA         Verb = "vm.set_ha" // Command.Enable says whether it is turned on.
)

// StorageMigration is where a boot disk or a volume is to go. Only operators see it.
type StorageMigration struct {
	Class string `json:"class"`
	Pool  string `json:"pool"`
}

// VolumeCopies locates the two copies that a volume has during its migration. Only operators see it.
type VolumeCopies struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// CurrentClass returns the storage class that the volume is in now.
func (v Volume) CurrentClass() string { return cmp.Or(v.MigratedTo, v.Class) }
