package command

import (
	"strconv"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

var VolumeListing = Listing[hcp.VolumeView]{
	Noun: "volumes",
	Name: func(v hcp.VolumeView) string { return v.Name },
	Columns: []Column[hcp.VolumeView]{
		{Head: "NAME", Keep: true, Cell: func(_ *App, v hcp.VolumeView) string { return v.Name }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *App, v hcp.VolumeView) string { return string(v.State) }},
		{Head: "GIB", Right: true, Keep: true, Cell: func(_ *App, v hcp.VolumeView) string { return strconv.Itoa(v.SizeGiB) }},
		{Head: "VM", Keep: true, Cell: func(_ *App, v hcp.VolumeView) string { return volumeOwner(v) }},
		{Head: "SERIAL", Cell: func(_ *App, v hcp.VolumeView) string { return v.Serial }},
		{Head: "AGE", Cell: func(a *App, v hcp.VolumeView) string { return a.When(v.CreatedAt) }},
		{Head: "INDEPENDENT", IsWide: true, Cell: func(_ *App, v hcp.VolumeView) string { return display.YesNo(v.Independent) }},
		{Head: "ZONE", IsWide: true, Cell: func(_ *App, v hcp.VolumeView) string { return v.Zone }},
		{Head: "CLASS", IsWide: true, Cell: func(_ *App, v hcp.VolumeView) string { return v.CurrentClass() }},
		{Head: "KEY", IsWide: true, Cell: func(_ *App, v hcp.VolumeView) string { return v.Key }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *App, v hcp.VolumeView) string { return string(v.ID) }},
		HealthColumn("HEALTH", hcp.VolumeView.Assessment),
	},
}

// volumeOwner is what the volume's VM answers to: its id once its name is free.
func volumeOwner(v hcp.VolumeView) string {
	if v.VMState == hcp.StateDeleted || v.VMState == hcp.StateDeleting || v.VMState == hcp.StateBinned {
		return string(v.VM)
	}
	return v.VMName
}
