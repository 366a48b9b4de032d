package commands

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// volumeAfter shows the volume of that name as the command left it.
func volumeAfter(name string) command.Listing[command.Mutation] {
	return command.MapListing(command.VolumeListing, func(m command.Mutation) hcp.VolumeView {
		if m.Volume != nil {
			return *m.Volume
		}
		among := m.Resource.Volumes
		if m.Job.Kind == hcp.JobDeleteVolume {
			among = m.Before.Volumes
		}
		v := hcp.VolumeView{Name: name, VM: m.ResourceID, VMName: m.Resource.Name}
		isIt := func(v hcp.VolumeView) bool { return command.RefersTo(name, v.ID, v.Name) }
		if i := slices.IndexFunc(among, isIt); i >= 0 {
			v = among[i]
		} else if i := slices.IndexFunc(m.Before.Volumes, isIt); i >= 0 && m.Job.Kind == hcp.JobDetachVolume { // It is independent.
			v = m.Before.Volumes[i]
			v.State, v.VM, v.VMName, v.VMState = hcp.VolumeDetached, "", "", ""
		}
		if m.Job.Kind == hcp.JobDeleteVolume {
			v.State = "deleted"
		}
		return v
	})
}

func volumeCommands(a *command.App) *cobra.Command {
	return a.Group("volume", "Manage data volumes",
		volumeCreate(a), volumeList(a), volumeGet(a), volumeUpdate(a), volumeAttach(a), volumeDetach(a), volumeGrow(a), volumeDelete(a),
		volumeMigrate(a))
}
