package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// This file has the commands that show an item of another resource.

// showItem prints the result of reading one item.
func showItem[T any](a *app, noun, name string, l listing[T], v T, err error) error {
	if err != nil {
		return a.about(noun, name, "get").failed(err)
	}
	return showOne(a, l, v)
}

func (a *app) snapshotGet() *cobra.Command {
	return &cobra.Command{
		Use: "get VM SNAPSHOT", Aliases: []string{"show"}, Short: "Show a snapshot of a VM", Args: a.wantArgs(2, 2, "VM and the snapshot name"),
		Example: examples(example{"Look up by name", "vm snapshot get web-1 before-upgrade"},
			example{"Print its ID", "vm snapshot get web-1 before-upgrade --jq .id"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := a.projectFor(args[0])
			if err != nil {
				return err
			}
			snapshot, err := p.GetSnapshot(cmd.Context(), args[0], args[1])
			return showItem(a, "vm", args[0], snapshotListing, snapshot, err)
		},
	}
}

func (a *app) volumeGet() *cobra.Command {
	vm := new(string)
	list := func(p *client.Project, ctx context.Context) (page v1.Page[hcp.VolumeView], err error) {
		if *vm != "" {
			page.Items, err = p.VolumesVM(ctx, *vm)
		} else {
			page.Items, err = collect(p.AllVolumes(ctx, pageSize(0)), 0)
		}
		return page, err
	}
	get := func(p *client.Project, ctx context.Context, volume string) (hcp.VolumeView, error) {
		if *vm != "" {
			return p.GetVMVolume(ctx, *vm, volume)
		}
		return p.GetVolume(ctx, volume)
	}
	volumes := reads[hcp.VolumeView]{a, "volume", volumeListing, ofProject(a, list), oneOfProject(a, get)}
	cmd := a.getCommand("volume", "Show data volumes", volumes, nil, example{"Look up by name", "volume get data"},
		example{"Name the VM if several VMs have a volume with that name", "volume get data --vm db-1"},
		example{"Print the result as JSON", "volume get data -o json"})
	cmd.Flags().StringVar(vm, "vm", "", "look only at the volumes of this VM")
	a.completeFlag(cmd, "vm", a.vmNames)
	return cmd
}

var storedKeyListing = listing[v1.AccessKey]{
	noun: "access keys", name: func(k v1.AccessKey) string { return k.ID },
	columns: []column[v1.AccessKey]{
		{head: "ID", keep: true, cell: func(_ *app, k v1.AccessKey) string { return k.ID }},
		{head: "EXPIRES", cell: func(_ *app, k v1.AccessKey) string {
			if k.ExpiresAt == nil {
				return "never"
			}
			return rfc3339(*k.ExpiresAt)
		}},
		{head: "AGE", cell: func(a *app, k v1.AccessKey) string { return a.when(k.CreatedAt) }},
	},
}

func (a *app) keyGet() *cobra.Command {
	return &cobra.Command{
		Use: "get-key ACCOUNT KEY", Short: "Show an access key without its secret", Args: a.wantArgs(2, 2, "service account and the key ID"),
		Example: examples(example{"See when a key expires", "service-account get-key nightly key_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Print the result as JSON", "service-account get-key nightly key_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"}),
		ValidArgsFunction: a.completeOne(a.accountNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			key, err := o.GetKey(cmd.Context(), args[0], args[1])
			return showItem(a, "service-account", args[0], storedKeyListing, key, err)
		},
	}
}
