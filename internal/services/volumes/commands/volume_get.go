package commands

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func volumeGet(a *command.App) *cobra.Command {
	vm := new(string)
	list := func(p *client.Project, ctx context.Context) (page v1.Page[hcp.VolumeView], err error) {
		page.Items, err = readVolumes(ctx, p, *vm)
		return page, err
	}
	get := func(p *client.Project, ctx context.Context, volume string) (hcp.VolumeView, error) {
		if *vm != "" {
			return p.GetVMVolume(ctx, *vm, volume)
		}
		return p.GetVolume(ctx, volume)
	}
	volumes := command.Reads[hcp.VolumeView]{
		App:     a,
		Noun:    "volume",
		Listing: command.VolumeListing,
		List:    command.OfProject(a, list),
		Get:     command.OneOfProject(a, get),
	}
	cmd := a.GetCommand("volume", "Show data volumes", volumes, nil, command.Example("Look up by name", "volume get data"),
		command.Example("Name the VM if several VMs have a volume with that name", "volume get data --vm db-1"),
		command.Example("Print the result as JSON", "volume get data -o json"))
	cmd.Flags().StringVar(vm, "vm", "", "look only at the volumes of this VM")
	a.CompleteFlag(cmd, "vm", a.VMNames)
	return cmd
}
