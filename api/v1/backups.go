package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// RestoreBackup asks for a new VM with the disks of a backup.
type RestoreBackup struct {
	Name               string            `json:"name" minLength:"1" doc:"Name of the new VM, unique among the project's existing VMs"`
	Zone               string            `json:"zone,omitempty" doc:"Name, ID or LRN. Defaults to the zone of the source. It may have another hypervisor"`
	Flavor             string            `json:"flavor,omitempty" doc:"Name, ID or LRN. Defaults to the sizes of the source. The boot disk never gets smaller"`
	Networks           []string          `json:"networks,omitempty" maxItems:"8" nullable:"false" doc:"Subnets or networks, one per NIC. Defaults to the source's networks, with an automatic address wherever the source had a static one"`
	Addresses          map[string]string `json:"addresses,omitempty" doc:"Static IP addresses by network. The value auto takes the next free address of the network's allocation range"`
	SecurityGroups     *[]string         `json:"security_groups,omitempty" maxItems:"16" nullable:"false" doc:"Names, IDs or LRNs of security groups. Defaults to those of the source"`
	Labels             map[string]string `json:"labels,omitempty" doc:"Up to 64 labels. Defaults to those of the source"`
	Description        string            `json:"description,omitempty" maxLength:"1024" doc:"Defaults to that of the source"`
	DeletionProtection bool              `json:"deletion_protection,omitempty" doc:"While true, delete requests are rejected"`
	ExpiresAt          string            `json:"expires_at,omitempty" doc:"When the VM expires (RFC 3339). If empty, it never expires"`
	Power              hcp.Power         `json:"power,omitempty" enum:"running,stopped" doc:"Desired power state of the VM. Defaults to running"`
	ConvertGuest       bool              `json:"convert_guest,omitempty" doc:"Install virtio drivers in the boot disk with virt-v2v, for a guest that comes to KVM from another hypervisor"`

	NoNetworks bool     `json:"no_networks,omitempty" doc:"Restore neither the source's networks nor its security groups"`
	NoLabels   bool     `json:"no_labels,omitempty" doc:"Do not restore the source's labels, so that no selector matches the new VM"`
	OmitDisks  []string `json:"omit_disks,omitempty" nullable:"false" doc:"Disks of the backup to leave out, other than boot"`
	// StorageClasses maps the names of disks to classes.
	StorageClasses map[string]string `json:"storage_classes,omitempty" doc:"Other classes by disk name; - means the default storage"`
}

// RestoreInPlace asks to overwrite a VM's disks with those of a backup.
type RestoreInPlace struct {
	Backup string   `json:"backup" minLength:"1" doc:"Name, ID or LRN of a backup of this VM, or of a volume that it has attached"`
	Disks  []string `json:"disks,omitempty" minItems:"1" nullable:"false" doc:"Disks of the backup. Defaults to all that are attached"`
}

// RestorePlan is the response to the dry run of a RestoreInPlace.
type RestorePlan struct {
	VM      hcp.VMID       `json:"vm"`
	Backup  string         `json:"backup" doc:"The ID of the backup"`
	TakenAt time.Time      `json:"taken_at" doc:"The time whose content the overwritten disks get"`
	Disks   []RestoredDisk `json:"disks" nullable:"false" doc:"The disks of the backup, and the other volumes that are attached"`
}

// RestoredDisk says what a restore in place does with one disk.
type RestoredDisk struct {
	Disk       string       `json:"disk,omitempty" doc:"The name of the disk in the backup"`
	Volume     hcp.VolumeID `json:"volume,omitempty" doc:"Empty for the boot disk"`
	VolumeName string       `json:"volume_name,omitempty" doc:"The name that the volume has now, if the VM has it"`
	SizeGiB    int          `json:"size_gib,omitempty" doc:"The size that the disk has and keeps, if it is attached"`
	Action     DiskAction   `json:"action" enum:"overwrite,not_attached,not_selected,not_in_backup" doc:"Only overwrite changes the disk"`
}

// DiskAction is DiskOverwritten, or the reason why a disk stays as it is.
type DiskAction string

// The actions.
const (
	DiskOverwritten DiskAction = "overwrite"
	DiskNotAttached DiskAction = "not_attached"
	DiskNotSelected DiskAction = "not_selected"
	DiskNotInBackup DiskAction = "not_in_backup"
)

// CloneVM returns the fields that a restore shares with a clone.
func (r RestoreBackup) CloneVM() CloneVM {
	return CloneVM{Name: r.Name, Networks: r.Networks, Addresses: r.Addresses, SecurityGroups: r.SecurityGroups, Labels: r.Labels,
		Description: r.Description, DeletionProtection: r.DeletionProtection, ExpiresAt: r.ExpiresAt, Power: r.Power}
}

// BackupKey opens a project's restic repositories without HCP.
type BackupKey struct {
	Repository string `json:"repository" doc:"The folder of the project's repository on each backup target"`
	Password   string `json:"password" doc:"The restic password"`
}
