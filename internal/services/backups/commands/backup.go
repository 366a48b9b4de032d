package commands

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

const backupKind = "backup"

func restoreBackupCommand(k command.Kind) *cobra.Command {
	a := k.App
	cmd := &cobra.Command{
		Use: "restore BACKUP NAME", Short: "Create a VM from a backup", Args: a.WantArgs(2, 2, "backup and a name for the VM"),
		Long: "Create a VM with the disks of a backup, and wait until it is running. It gets its own host name, MAC addresses\n" +
			"and IP addresses. It keeps the labels and the description of the source, unless you give others. Its volumes keep\n" +
			"their storage classes and serial numbers. To restore a single disk as a volume, use hcpctl volume create\n" +
			"--from-backup. To overwrite the disks of the source, use hcpctl vm restore-in-place.",
		Example: command.Examples(
			command.Example("Restore a VM and start it", "backup restore nightly web-2"),
			command.Example("Restore it with other sizes and leave it stopped", "backup restore nightly web-2 --flavor small --stopped")),
		ValidArgsFunction: a.CompleteOne(k.Names),
	}
	flags := cmd.Flags()
	zone := flags.String("zone", "", "zone of the VM, which may have another hypervisor (default: that of the source)")
	flavor := flags.String("flavor", "", "flavor of the VM (default: the sizes of the source)")
	convert := flags.Bool("convert-guest", false, "install virtio drivers with virt-v2v, for a guest that comes to KVM from another hypervisor")
	classes := flags.StringArray("storage-class", nil, "storage class of a disk, as DISK=CLASS; - is the default storage (repeatable)")
	omitted := flags.StringArray("omit-disk", nil, "disk of the backup to leave out (repeatable)")
	noNetworks := flags.Bool("no-networks", false, "restore neither the source's networks nor its security groups")
	noLabels := flags.Bool("no-labels", false, "do not restore the source's labels, so that no selector matches the VM")
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	a.CompleteFlag(cmd, "flavor", a.FlavorNames)
	settings, w := a.CopyFlags(cmd, "VM"), a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := settings(args[1])
		if err != nil {
			return err
		}
		in := v1.RestoreBackup{Name: s.Name, Zone: *zone, Flavor: *flavor, Networks: s.Networks, Addresses: s.Addresses, SecurityGroups: s.SecurityGroups,
			Labels: s.Labels, Description: s.Description, DeletionProtection: s.DeletionProtection, ExpiresAt: s.ExpiresAt, Power: s.Power, ConvertGuest: *convert}
		in.OmitDisks, in.NoNetworks, in.NoLabels = *omitted, *noNetworks, *noLabels
		if in.StorageClasses, err = command.ParseDiskClasses(*classes); err != nil {
			return err
		}
		return a.MutateAll(cmd.Context(), k.Name, "restore", w, args[:1],
			func(ctx context.Context, p *client.Project, backup string, opts ...client.CallOption) (client.Accepted, error) {
				return p.RestoreBackup(ctx, backup, in, opts...)
			})
	}
	return cmd
}

var backupKeyListing = command.Listing[v1.BackupKey]{
	Noun: "keys", Name: func(k v1.BackupKey) string { return k.Password },
	Columns: []command.Column[v1.BackupKey]{
		{Head: "REPOSITORY", Keep: true, Cell: func(_ *command.App, k v1.BackupKey) string { return k.Repository }},
		{Head: "PASSWORD", Keep: true, Cell: func(_ *command.App, k v1.BackupKey) string { return k.Password }},
	},
}

func backupKeyCommand(k command.Kind) *cobra.Command {
	return &cobra.Command{
		Use: "key", Short: "Show the key that encrypts the project's backups", Args: k.App.WantArgs(0, 0, ""),
		Long: "Show the folder and the restic password of the project's repository, with which backups can be restored without HCP.\n" +
			"The request is recorded in the audit log.",
		Example: command.Examples(command.Example("Show the folder and the password", "backup key"),
			command.Example("Print only the password", "backup key -o name")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := k.App.ProjectFor("")
			if err != nil {
				return err
			}
			key, err := p.BackupKey(cmd.Context())
			if err != nil {
				return err
			}
			return command.ShowOne(k.App, backupKeyListing, key)
		},
	}
}
