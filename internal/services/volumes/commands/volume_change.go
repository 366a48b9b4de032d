package commands

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// volumeCall is one call about a volume. vm is empty if the command names none.
type volumeCall func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error)

// independentFlags are the flags of volume create that a volume of a VM cannot have.
var independentFlags = []string{
	"zone", "storage-class", "near-vm", "from-volume", "from-snapshot", "from-backup", "backup-disk", "description", "label", "protect", "key",
	"no-labels",
}

func volumeCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create [VM] VOLUME", Short: "Create a data volume", Args: a.WantArgs(1, 2, "volume name"),
		Long: "Create an independent volume, which one VM after the other can attach. With a VM, create a volume that belongs to that VM, and attach it. " +
			"In the guest, identify the disk by the serial number that `hcpctl volume list` shows.",
		Example: command.Examples(command.Example("Create an independent 100 GiB volume", "volume create data --size-gib 100"),
			command.Example("Create a volume from a snapshot", "volume create data-copy --from-snapshot nightly"),
			command.Example("Create a volume that belongs to a VM, and attach it", "volume create db-1 data --size-gib 100")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	var in v1.CreateIndependentVolume
	flags := cmd.Flags()
	flags.IntVar(&in.SizeGiB, "size-gib", 0, "size in GiB (required, except for a copy)")
	detached := flags.Bool("detached", false, "create a VM's volume without attaching it")
	flags.StringVar(&in.Zone, "zone", "", "zone of an independent volume")
	flags.StringVar(&in.StorageClass, "storage-class", "", "one of the storage classes that hcpctl zone list shows")
	flags.StringVar(&in.NearVM, "near-vm", "", "create the volume where this VM can attach it")
	flags.StringVar(&in.FromVolume, "from-volume", "", "clone this independent volume")
	flags.StringVar(&in.FromSnapshot, "from-snapshot", "", "copy this volume snapshot")
	flags.StringVar(&in.FromBackup, "from-backup", "", "restore this backup")
	flags.StringVar(&in.BackupDisk, "backup-disk", "", "which disk of the backup, if it has several")
	flags.StringVar(&in.Key, "key", "", "encrypt an independent volume with this key")
	flags.StringVar(&in.Description, "description", "", "description of an independent volume")
	flags.BoolVar(&in.DeletionProtection, "protect", false, "enable deletion protection for an independent volume")
	labels := flags.StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	noLabels := flags.Bool("no-labels", false, "do not restore the labels and the description from the backup")
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	a.CompleteFlag(cmd, "near-vm", a.VMNames)
	cmd.PreRunE = func(_ *cobra.Command, args []string) (err error) {
		if i := slices.IndexFunc(independentFlags, flags.Changed); i >= 0 && len(args) == 2 {
			return failure.Usage("conflicting_flags", "--%s applies only to an independent volume; omit the VM", independentFlags[i])
		}
		if in.SizeGiB < 1 && (flags.Changed("size-gib") || in.FromVolume+in.FromSnapshot+in.FromBackup == "") {
			return failure.Usage("missing_flag", "hcpctl volume create requires --size-gib")
		}
		in.RestoreLabels = in.FromBackup != "" && !*noLabels
		in.Labels, err = command.ParseLabels("label", *labels)
		return err
	}
	return volumeVerb(a, cmd,
		func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error) {
			if in.Name = volume; vm == "" {
				return p.Volumes().Create(ctx, in, opts...)
			}
			return p.CreateVolume(ctx, vm, v1.CreateVolume{Name: volume, SizeGiB: in.SizeGiB, Detached: *detached}, opts...)
		})
}

func volumeUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update VOLUME", Short: "Change the name, description, labels or deletion protection of an independent volume",
		Args: a.WantArgs(1, 1, "volume name"),
		Example: command.Examples(command.Example("Rename a detached volume", "volume update data --name archive"),
			command.Example("Add one label and remove another", "volume update data --label team=web --remove-label old")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	cmd.Flags().String("name", "", "new name")
	cmd.Flags().String("description", "", "new description; an empty value removes it")
	cmd.Flags().StringArrayP("label", "l", nil, "set a label, as key=value (repeatable)")
	dropLabels := cmd.Flags().StringArray("remove-label", nil, "remove the label with this key (repeatable)")
	protect := cmd.Flags().Bool("protect", false, "enable deletion protection")
	noProtect := cmd.Flags().Bool("no-protect", false, "disable deletion protection")
	var patch map[string]any
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if *protect && *noProtect {
			return failure.Usage("invalid_flag", "--protect and --no-protect are mutually exclusive")
		}
		patch, err = command.Kind{App: a}.Body(cmd)
		if *protect || *noProtect {
			patch["deletion_protection"] = *protect
		}
		for _, key := range *dropLabels {
			command.RemoveKey(patch, "labels", key)
		}
		if err == nil && len(patch) == 0 {
			return failure.Usage("nothing_to_change",
				"nothing to change: specify --name, --description, --label, --remove-label, --protect or --no-protect")
		}
		return err
	}
	return volumeVerb(a, cmd,
		func(p *client.Project, ctx context.Context, _, volume string, opts ...client.CallOption) (client.Accepted, error) {
			return p.Volumes().Patch(ctx, volume, patch, opts...)
		})
}

func volumeAttach(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "attach VM VOLUME", Short: "Attach a volume to a VM", Args: a.WantArgs(2, 2, "VM and the volume name"),
		Long: "Attach the VM's volume with this name, or else an independent volume. A volume that belongs to another VM needs --move.",
		Example: command.Examples(command.Example("Attach a volume to a running VM", "volume attach db-1 data"),
			command.Example("Print the job ID and return without waiting", "volume attach db-1 data --no-wait -o name")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	move := cmd.Flags().Bool("move", false, "allow a volume that belongs to another VM, which becomes independent")
	return volumeVerb(a, cmd,
		func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error) {
			if *move {
				return p.Volumes().Attach(ctx, volume, vm, opts...)
			}
			if v, err := p.GetVolume(ctx, volume); err == nil && v.Independent {
				switch listed, err := p.GetVMVolume(ctx, vm, volume); {
				case hcp.IsCode(err, hcp.CodeNotFound), err == nil && listed.ID == v.ID:
					return p.Volumes().Attach(ctx, string(v.ID), vm, opts...)
				case err != nil:
					return client.Accepted{}, err
				}
			}
			return p.AttachVolume(ctx, vm, volume, opts...)
		})
}

func volumeDetach(a *command.App) *cobra.Command {
	return volumeVerb(a, &cobra.Command{
		Use: "detach [VM] VOLUME", Short: "Detach a volume from its VM and keep its data", Args: a.WantArgs(1, 2, "volume name"),
		Long: "Detach a volume from its VM and keep its data. Unmount it in the guest first, or unwritten data is lost.",
		Example: command.Examples(command.Example("Detach a volume after unmounting it in the guest", "volume detach data"),
			command.Example("Print the job ID and return without waiting", "volume detach db-1 data --no-wait -o name")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}, func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error) {
		if vm == "" {
			return p.Volumes().Detach(ctx, volume, opts...)
		}
		return p.DetachVolume(ctx, vm, volume, opts...)
	})
}

func volumeGrow(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "grow [VM] VOLUME", Short: "Increase the size of a volume", Args: a.WantArgs(1, 2, "volume name"),
		Long: "Increase the size of a volume. One that belongs to a VM must be attached. You must grow the file system in the guest yourself. " +
			"Volumes cannot be shrunk.",
		Example: command.Examples(command.Example("Grow a volume to 200 GiB", "volume grow data --size-gib 200"),
			command.Example("Print the job ID and return without waiting", "volume grow db-1 data --size-gib 200 --no-wait -o name")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	var in v1.GrowVolume
	cmd.Flags().IntVar(&in.SizeGiB, "size-gib", 0, "new size in GiB (required)")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if in.SizeGiB < 1 {
			return failure.Usage("missing_flag", "hcpctl volume grow requires --size-gib")
		}
		return nil
	}
	return volumeVerb(a, cmd,
		func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error) {
			if vm == "" {
				return p.Volumes().Grow(ctx, volume, in, opts...)
			}
			return p.GrowVolume(ctx, vm, volume, in, opts...)
		})
}

func volumeDelete(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete [VM] VOLUME", Aliases: []string{"rm"}, Short: "Delete a detached volume and its data", Args: a.WantArgs(1, 2, "volume name"),
		Long: "Permanently delete a detached volume and its data. Without a VM, a name means the independent volume," +
			" or else the only volume of a VM that has that name.",
		Example: command.Examples(command.Example("Delete after a confirmation prompt", "volume delete data"),
			command.Example("Delete a volume of a deleted VM", "volume delete vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 data --yes")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	yes := command.ConfirmFlag(cmd)
	cmd.PreRunE = func(_ *cobra.Command, args []string) error {
		if _, err := a.ProjectFor(args[0]); err != nil {
			return err
		}
		return a.Confirm(*yes, "volume delete", args, volumeArgument(args), "The volume's data is deleted. This cannot be undone.")
	}
	return volumeVerb(a, cmd,
		func(p *client.Project, ctx context.Context, vm, volume string, opts ...client.CallOption) (client.Accepted, error) {
			if vm == "" {
				return p.Volumes().Delete(ctx, volume, opts...)
			}
			return p.DeleteVolume(ctx, vm, volume, opts...)
		})
}

// volumeArgument says what the first argument names.
func volumeArgument(args []string) string {
	if len(args) == 2 {
		return "VM"
	}
	return "volume"
}

// volumeVerb makes the command send its call and wait for the job. Its PreRunE becomes the first part of its RunE.
func volumeVerb(a *command.App, cmd *cobra.Command, call volumeCall) *cobra.Command {
	w, check := a.AddWaitFlags(cmd), cmd.PreRunE
	cmd.PreRunE, cmd.RunE = nil, func(cmd *cobra.Command, args []string) error {
		if check != nil {
			if err := check(cmd, args); err != nil {
				return err
			}
		}
		var vm string
		if w.Volume = args[len(args)-1]; len(args) == 2 {
			vm = args[0]
		}
		return a.MutateAndShow(cmd.Context(), "vm", cmd.Name(), w, args[:1], volumeAfter(w.Volume),
			func(ctx context.Context, p *client.Project, _ string, opts ...client.CallOption) (client.Accepted, error) {
				return call(p, ctx, vm, w.Volume, opts...)
			})
	}
	return cmd
}
