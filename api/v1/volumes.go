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
