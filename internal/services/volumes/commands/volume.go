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

func volumeList(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "list [VM]", Aliases: []string{"ls"}, Short: "List the data volumes of a project or a VM", Args: a.WantArgs(0, 1, "VM"),
		Long: "List data volumes, including those of deleted VMs. A deleted VM is shown by its ID, which all volume commands accept.",
		Example: command.Examples(command.Example("List all volumes in the project", "volume list"),
			command.Example("List one VM's volumes with the serial numbers that the guest sees", "volume list db-1")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				p, err := a.Project()
				if err != nil {
					return err
				}
				items, err := command.Collect(p.AllVolumes(cmd.Context(), command.PageSize(0)), 0)
				if err != nil {
					return a.About("volume", "", "list").Failed(err)
				}
				return command.ShowMany(a, command.VolumeListing, items)
			}
			p, err := a.ProjectFor(args[0])
			if err != nil {
				return err
			}
			items, err := p.VolumesVM(cmd.Context(), args[0])
			if err != nil {
				return a.About("vm", args[0], "get").Failed(err)
			}
			return command.ShowMany(a, command.VolumeListing, items)
		},
	}
}
