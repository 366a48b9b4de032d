package v1

import "github.com/lotuscloud/hcp/domain/hcp"

// ResizeVM asks for other sizes. At least one field must be there.
type ResizeVM struct {
	Flavor  string `json:"flavor,omitempty" doc:"Name, ID or LRN. If empty, vCPUs and memory are unchanged"`
	DiskGiB int    `json:"disk_gib,omitempty" minimum:"1" doc:"Size of the boot disk, overriding the flavor. A disk cannot be shrunk"`
}

// RevertSnapshot has the options of a revert. The body is optional.
type RevertSnapshot struct {
	OverwriteDetachedVolumes bool `json:"overwrite_detached_volumes,omitempty" doc:"Also revert and attach the snapshot's detached volumes"`

	ConfirmedVolumes *[]hcp.VolumeID `json:"confirmed_volumes,omitempty" maxItems:"1000" nullable:"false" doc:"The IDs of the volumes that a dry run has named. If it is present, a revert that would change another volume is refused"`
}

// CreateSnapshot sets the state of a VM aside.
type CreateSnapshot struct {
	Name   string `json:"name" minLength:"1" doc:"Unique among the VM's snapshots"`
	Memory bool   `json:"memory,omitempty" doc:"Include the memory of the running VM, so that it is running after a revert"`
}
