package v1

import "github.com/lotuscloud/hcp/domain/hcp"

// CreateVolume asks for a data volume of a VM.
type CreateVolume struct {
	Name     string `json:"name" minLength:"1" doc:"Unique among the VM's volumes"`
	SizeGiB  int    `json:"size_gib" minimum:"1" maximum:"65536"`
	Detached bool   `json:"detached,omitempty" doc:"Create the volume without attaching it"`
}

// GrowVolume makes an attached volume larger.
type GrowVolume struct {
	SizeGiB int `json:"size_gib" minimum:"1" maximum:"65536" doc:"New size in GiB. A volume cannot be shrunk"`
}

// RestoreVM takes a VM out of the recycle bin.
type RestoreVM struct {
	Name string `json:"name,omitempty" doc:"New name for the VM, if its original name is now in use"`
}

// UpdateProject changes the fields that are present.
type UpdateProject struct {
	BinHours *int `json:"bin_hours,omitempty" reset:"0" minimum:"0" maximum:"2160" doc:"Hours that deleted VMs stay in the recycle bin. 0 disables the recycle bin"`
}

// Volume is a data volume as lists show it.
type Volume = hcp.VolumeView

// CreateIndependentVolume asks for a volume that belongs to no VM.
type CreateIndependentVolume struct {
	Name         string            `json:"name" minLength:"1" doc:"Unique among the project's independent volumes"`
	SizeGiB      int               `json:"size_gib,omitempty" minimum:"1" maximum:"65536" doc:"Required, except for a copy, which defaults to the size of its source"`
	Zone         string            `json:"zone,omitempty" minLength:"1" doc:"Defaults to the zone of near_vm or of the source, or else to any zone"`
	StorageClass string            `json:"storage_class,omitempty" minLength:"1" doc:"One of the zone's storage_classes. Defaults to the storage of boot disks"`
	NearVM       string            `json:"near_vm,omitempty" minLength:"1" doc:"Create the volume where this VM can attach it"`
	FromVolume   string            `json:"from_volume,omitempty" minLength:"1" doc:"Clone this independent volume"`
	FromSnapshot string            `json:"from_snapshot,omitempty" minLength:"1" doc:"Copy this volume snapshot"`
	FromBackup   string            `json:"from_backup,omitempty" minLength:"1" doc:"Restore this backup"`
	BackupDisk   string            `json:"backup_disk,omitempty" minLength:"1" doc:"Which disk of the backup, if it has several. A VM's boot disk is named boot"`
	Key          string            `json:"key,omitempty" minLength:"1" doc:"Encrypt the volume with this key. A copy has the key of its source"`
	Description  string            `json:"description,omitempty" maxLength:"1024"`
	Labels       map[string]string `json:"labels,omitempty" doc:"Up to 64 labels"`

	RestoreLabels      bool `json:"restore_labels,omitempty" doc:"With from_backup, labels and description default to the source's"`
	DeletionProtection bool `json:"deletion_protection,omitempty" doc:"While true, delete requests are rejected"`
}

// UpdateVolume changes the fields of an independent volume that are present.
type UpdateVolume struct {
	Name        *string            `json:"name,omitempty"`
	Description *string            `json:"description,omitempty" reset:"" maxLength:"1024"`
	Labels      *map[string]string `json:"labels,omitempty" reset:"{}"`

	DeletionProtection *bool `json:"deletion_protection,omitempty" reset:"false" doc:"While true, delete requests are rejected"`
}

// AttachVolume names the VM that is to have a volume.
type AttachVolume struct {
	VM string `json:"vm" minLength:"1" doc:"Name, ID or LRN of a VM in the volume's cluster"`
}

// AcceptedVolume is the response to a change of a volume. The job may be one of a VM.
type AcceptedVolume struct {
	ResourceID hcp.VolumeID `json:"resource_id"`
	JobID      hcp.JobID    `json:"job_id"`
	Resource   Volume       `json:"resource"`
	Job        hcp.JobView  `json:"job"`
}
