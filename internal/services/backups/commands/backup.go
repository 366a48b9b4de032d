package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

const backupKind = "backup"

func (k kindCLI) restoreBackupCommand() *cobra.Command {
	a := k.a
	cmd := &cobra.Command{
		Use: "restore BACKUP NAME", Short: "Create a VM from a backup", Args: a.wantArgs(2, 2, "backup and a name for the VM"),
		Long: "Create a VM with the disks of a backup, and wait until it is running. It gets its own host name, MAC addresses\n" +
			"and IP addresses. Its volumes keep their storage classes and serial numbers. To restore a single disk as a volume,\n" +
			"use hcpctl volume create --from-backup. To overwrite the disks of the source, use hcpctl vm restore-in-place.",
		Example: examples(
			example{"Restore a VM and start it", "backup restore nightly web-2"},
			example{"Restore it with other sizes and leave it stopped", "backup restore nightly web-2 --flavor small --stopped"}),
		ValidArgsFunction: a.completeOne(k.names),
	}
	flags := cmd.Flags()
	zone := flags.String("zone", "", "zone of the VM, which may have another hypervisor (default: that of the source)")
	flavor := flags.String("flavor", "", "flavor of the VM (default: the sizes of the source)")
	convert := flags.Bool("convert-guest", false, "install virtio drivers with virt-v2v, for a guest that comes to KVM from another hypervisor")
	classes := flags.StringArray("storage-class", nil, "storage class of a disk, as DISK=CLASS; - is the default storage (repeatable)")
	omitted := flags.StringArray("omit-disk", nil, "disk of the backup to leave out (repeatable)")
	noNetworks := flags.Bool("no-networks", false, "restore neither the source's networks nor its security groups")
	a.completeFlag(cmd, "zone", a.zoneNames)
	a.completeFlag(cmd, "flavor", a.flavorNames)
	settings, w := a.copyFlags(cmd, "VM"), a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		s, err := settings(args[1])
		if err != nil {
			return err
		}
		in := v1.RestoreBackup{Name: s.Name, Zone: *zone, Flavor: *flavor, Networks: s.Networks, Addresses: s.Addresses, SecurityGroups: s.SecurityGroups,
			Labels: s.Labels, Description: s.Description, DeletionProtection: s.DeletionProtection, ExpiresAt: s.ExpiresAt, Power: s.Power, ConvertGuest: *convert}
		in.OmitDisks, in.NoNetworks = *omitted, *noNetworks
		if in.StorageClasses, err = parseDiskClasses(*classes); err != nil {
			return err
		}
		return a.mutateAll(cmd.Context(), k.Name, "restore", w, args[:1], func(ctx context.Context, p *client.Project, backup string, opts ...client.CallOption) (client.Accepted, error) {
			return p.RestoreBackup(ctx, backup, in, opts...)
		})
	}
	return cmd
}

var backupKeyListing = listing[v1.BackupKey]{
	noun: "keys", name: func(k v1.BackupKey) string { return k.Password },
	columns: []column[v1.BackupKey]{
		{head: "REPOSITORY", keep: true, cell: func(_ *app, k v1.BackupKey) string { return k.Repository }},
		{head: "PASSWORD", keep: true, cell: func(_ *app, k v1.BackupKey) string { return k.Password }},
	},
}

func (k kindCLI) backupKeyCommand() *cobra.Command {
	return &cobra.Command{
		Use: "key", Short: "Show the key that encrypts the project's backups", Args: k.a.wantArgs(0, 0, ""),
		Long: "Show the folder and the restic password of the project's repository, with which backups can be restored without HCP.\n" +
			"The request is recorded in the audit log.",
		Example: examples(example{"Show the folder and the password", "backup key"}, example{"Print only the password", "backup key -o name"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := k.a.projectFor("")
			if err != nil {
				return err
			}
			key, err := p.BackupKey(cmd.Context())
			if err != nil {
				return err
			}
			return showOne(k.a, backupKeyListing, key)
		},
	}
}
