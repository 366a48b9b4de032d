package cli

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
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
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, v hcp.VolumeView) string { return string(v.ID) }},
	},
}

// volumeAfter shows the volume of that name as the command left it.
func volumeAfter(name string) listing[mutation] {
	return mapListing(volumeListing, func(m mutation) hcp.VolumeView {
		among := m.Resource.Volumes
		if m.Job.Kind == hcp.JobDeleteVolume {
			among = m.before.Volumes
		}
		v := hcp.VolumeView{Name: name, VM: m.ResourceID, VMName: m.Resource.Name}
		if i := slices.IndexFunc(among, func(v hcp.VolumeView) bool { return refersTo(name, v.ID, v.Name) }); i >= 0 {
			v = among[i]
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
		a.volumeCreate(), a.volumeList(), a.volumeGet(), a.volumeAttach(), a.volumeDetach(), a.volumeGrow(), a.volumeDelete())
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

func (a *app) volumeCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create VM VOLUME", Short: "Create an empty data volume and attach it", Args: a.wantArgs(2, 2, "VM and the volume name"),
		Long: "Create an empty data volume and attach it to the VM. In the guest, identify the disk by the serial number that `hcpctl volume list` shows.",
		Example: examples(example{"Create a 100 GiB volume for a database", "volume create db-1 data --size-gib 100"},
			example{"Create a volume and attach it later", "volume create db-1 data --size-gib 100 --detached"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	size := cmd.Flags().Int("size-gib", 0, "size in GiB (required)")
	detached := cmd.Flags().Bool("detached", false, "create the volume without attaching it")
	return a.volumeVerb(cmd, "create", func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error) {
		return p.CreateVolume(ctx, vm, v1.CreateVolume{Name: volume, SizeGiB: *size, Detached: *detached}, opts...)
	}, size)
}

func (a *app) volumeAttach() *cobra.Command {
	return a.volumeVerb(&cobra.Command{
		Use: "attach VM VOLUME", Short: "Attach a volume to the VM that owns it", Args: a.wantArgs(2, 2, "VM and the volume name"),
		Example:           examples(example{"Attach a volume to a running VM", "volume attach db-1 data"}, example{"Print the job ID and return without waiting", "volume attach db-1 data --no-wait -o name"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}, "attach", (*client.Project).AttachVolume, nil)
}

func (a *app) volumeDetach() *cobra.Command {
	return a.volumeVerb(&cobra.Command{
		Use: "detach VM VOLUME", Short: "Detach a volume from its VM and keep its data", Args: a.wantArgs(2, 2, "VM and the volume name"),
		Long:              "Detach a volume from its VM and keep its data. Unmount it in the guest first, or unwritten data is lost.",
		Example:           examples(example{"Detach a volume after unmounting it in the guest", "volume detach db-1 data"}, example{"Print the job ID and return without waiting", "volume detach db-1 data --no-wait -o name"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}, "detach", (*client.Project).DetachVolume, nil)
}

func (a *app) volumeGrow() *cobra.Command {
	cmd := &cobra.Command{
		Use: "grow VM VOLUME", Short: "Increase the size of an attached volume", Args: a.wantArgs(2, 2, "VM and the volume name"),
		Long:              "Increase the size of an attached volume. You must grow the file system in the guest yourself. Volumes cannot be shrunk.",
		Example:           examples(example{"Grow a volume to 200 GiB", "volume grow db-1 data --size-gib 200"}, example{"Print the job ID and return without waiting", "volume grow db-1 data --size-gib 200 --no-wait -o name"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	size := cmd.Flags().Int("size-gib", 0, "new size in GiB (required)")
	return a.volumeVerb(cmd, "grow", func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error) {
		return p.GrowVolume(ctx, vm, volume, v1.GrowVolume{SizeGiB: *size}, opts...)
	}, size)
}

func (a *app) volumeDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete VM VOLUME", Aliases: []string{"rm"}, Short: "Delete a detached volume and its data", Args: a.wantArgs(2, 2, "VM and the volume name"),
		Long: "Permanently delete a detached volume and its data. If its VM was deleted, pass the VM ID that `hcpctl volume list` shows.",
		Example: examples(example{"Delete after a confirmation prompt", "volume delete db-1 data"},
			example{"Delete a volume of a deleted VM", "volume delete vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 data --yes"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	yes := confirmFlag(cmd)
	cmd = a.volumeVerb(cmd, "delete", (*client.Project).DeleteVolume, nil)
	remove := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if _, err := a.projectFor(args[0]); err != nil {
			return err
		}
		if err := a.confirm(*yes, "volume delete", args, "VM", "The volume's data is deleted. This cannot be undone."); err != nil {
			return err
		}
		return remove(cmd, args)
	}
	return cmd
}

// volumeCall is one call about a volume of a VM.
type volumeCall func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error)

// volumeVerb makes the command send its call and wait for the job. size is a flag that
// must be given; nil: there is none.
func (a *app) volumeVerb(cmd *cobra.Command, verb string, call volumeCall, size *int) *cobra.Command {
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if size != nil && *size < 1 {
			return usage("missing_flag", "hcpctl volume %s requires --size-gib", verb)
		}
		w.volume = args[1]
		return a.mutateAndShow(cmd.Context(), "vm", verb, w, args[:1], volumeAfter(args[1]), func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return call(p, ctx, name, args[1], opts...)
		})
	}
	return cmd
}
