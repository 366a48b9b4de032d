package cli

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
)

var volumeListing = listing[hcp.VolumeView]{
	noun: "volumes",
	name: func(v hcp.VolumeView) string { return v.Name },
	columns: []column[hcp.VolumeView]{
		{head: "NAME", keep: true, cell: func(_ *app, v hcp.VolumeView) string { return v.Name }},
		{head: "STATE", state: true, keep: true, cell: func(_ *app, v hcp.VolumeView) string { return string(v.State) }},
		{head: "GIB", right: true, keep: true, cell: func(_ *app, v hcp.VolumeView) string { return strconv.Itoa(v.SizeGiB) }},
		{head: "VM", keep: true, cell: func(_ *app, v hcp.VolumeView) string { return volumeOwner(v) }},
		{head: "SERIAL", cell: func(_ *app, v hcp.VolumeView) string { return v.Serial }},
		{head: "AGE", cell: func(a *app, v hcp.VolumeView) string { return a.when(v.CreatedAt) }},
		{head: "INDEPENDENT", isWide: true, cell: func(_ *app, v hcp.VolumeView) string { return yesNo(v.Independent) }},
		{head: "ZONE", isWide: true, cell: func(_ *app, v hcp.VolumeView) string { return v.Zone }},
		{head: "CLASS", isWide: true, cell: func(_ *app, v hcp.VolumeView) string { return v.CurrentClass() }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, v hcp.VolumeView) string { return string(v.ID) }},
	},
}

// volumeAfter shows the volume of that name as the command left it.
func volumeAfter(name string) listing[mutation] {
	return mapListing(volumeListing, func(m mutation) hcp.VolumeView {
		if m.volume != nil {
			return *m.volume
		}
		among := m.Resource.Volumes
		if m.Job.Kind == hcp.JobDeleteVolume {
			among = m.before.Volumes
		}
		v := hcp.VolumeView{Name: name, VM: m.ResourceID, VMName: m.Resource.Name}
		isIt := func(v hcp.VolumeView) bool { return refersTo(name, v.ID, v.Name) }
		if i := slices.IndexFunc(among, isIt); i >= 0 {
			v = among[i]
		} else if i := slices.IndexFunc(m.before.Volumes, isIt); i >= 0 && m.Job.Kind == hcp.JobDetachVolume { // It is independent.
			v = m.before.Volumes[i]
			v.State, v.VM, v.VMName, v.VMState = hcp.VolumeDetached, "", "", ""
		}
		if m.Job.Kind == hcp.JobDeleteVolume {
			v.State = "deleted"
		}
		return v
	})
}

// volumeOwner is what the volume's VM answers to: its id once its name is free.
func volumeOwner(v hcp.VolumeView) string {
	if v.VMState == hcp.StateDeleted || v.VMState == hcp.StateDeleting || v.VMState == hcp.StateBinned {
		return string(v.VM)
	}
	return v.VMName
}

func volumeText(all []hcp.VolumeView) string {
	parts := make([]string, len(all))
	for i, v := range all {
		parts[i] = v.Name + " (" + strconv.Itoa(v.SizeGiB) + " GiB, " + string(v.State) + ")"
	}
	return strings.Join(parts, ", ")
}

func (a *app) volumeCommands() *cobra.Command {
	return a.group("volume", "Manage data volumes",
		a.volumeCreate(), a.volumeList(), a.volumeGet(), a.volumeUpdate(), a.volumeAttach(), a.volumeDetach(), a.volumeGrow(), a.volumeDelete(),
		a.volumeMigrate())
}

func (a *app) volumeList() *cobra.Command {
	return &cobra.Command{
		Use: "list [VM]", Aliases: []string{"ls"}, Short: "List the data volumes of a project or a VM", Args: a.wantArgs(0, 1, "VM"),
		Long: "List data volumes, including those of deleted VMs. A deleted VM is shown by its ID, which all volume commands accept.",
		Example: examples(example{"List all volumes in the project", "volume list"},
			example{"List one VM's volumes with the serial numbers that the guest sees", "volume list db-1"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				p, err := a.project()
				if err != nil {
					return err
				}
				items, err := collect(p.AllVolumes(cmd.Context(), pageSize(0)), 0)
				if err != nil {
					return a.about("volume", "", "list").failed(err)
				}
				return showMany(a, volumeListing, items)
			}
			p, err := a.projectFor(args[0])
			if err != nil {
				return err
			}
			items, err := p.VolumesVM(cmd.Context(), args[0])
			if err != nil {
				return a.about("vm", args[0], "get").failed(err)
			}
			return showMany(a, volumeListing, items)
		},
	}
}
