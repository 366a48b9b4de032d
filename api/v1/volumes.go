package v1

import "github.com/lotuscloud/hcp"

// CreateVolume asks for a data volume of a VM.
type CreateVolume struct {
	Name     string `json:"name" minLength:"1" doc:"Unique among the volumes of the VM"`
	SizeGiB  int    `json:"size_gib" minimum:"1" maximum:"65536"`
	Detached bool   `json:"detached,omitempty" doc:"Only make it, and attach it later"`
}

// GrowVolume makes an attached volume larger.
type GrowVolume struct {
	SizeGiB int `json:"size_gib" minimum:"1" maximum:"65536" doc:"The size after it; a volume never gets smaller"`
}

// RestoreVM takes a VM out of the recycle bin.
type RestoreVM struct {
	Name string `json:"name,omitempty" doc:"Another name, where somebody has taken the old one"`
}

// UpdateProject changes the fields that are present.
type UpdateProject struct {
	BinHours *int `json:"bin_hours,omitempty" reset:"0" minimum:"0" maximum:"2160" doc:"How long the recycle bin keeps deleted VMs; 0: there is none"`
}

// Volume is a data volume as lists show it.
type Volume = hcp.VolumeView
