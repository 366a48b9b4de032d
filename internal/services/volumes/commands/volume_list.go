package commands

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func volumeList(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [VM]", Aliases: []string{"ls"}, Short: "List the data volumes of a project or a VM", Args: a.WantArgs(0, 1, "VM"),
		Long: "List data volumes, including those of deleted VMs. A deleted VM is shown by its ID, which all volume commands accept.",
		Example: command.Examples(command.Example("List all volumes in the project", "volume list"),
			command.Example("List one VM's volumes with the serial numbers that the guest sees", "volume list db-1"),
			command.Example("List the detached volumes that have a label", "volume list -l team=web --filter 'state = detached'")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	search := client.SearchResources{Kinds: []string{"volume"}, PageSize: command.PageSize(0)}
	cmd.Flags().StringVar(&search.Filter, "filter", "", "filter by an expression over id, name, state, labels, owner and created_at")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "filter by label, as key=value (repeatable)")
	isWatched := command.WatchFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if search.Labels, err = command.ParseSelector("label", *labels); err != nil {
			return err
		}
		vm, about := "", a.About("volume", "", "list")
		if len(args) > 0 {
			vm, about = args[0], a.About("vm", args[0], "get")
		}
		p, err := a.ProjectFor(vm)
		if err != nil {
			return err
		}
		read := func(ctx context.Context) (page v1.Page[hcp.VolumeView], err error) {
			page.Items, err = readVolumes(ctx, p, vm)
			if err == nil && (search.Filter != "" || len(search.Labels) > 0) {
				page.Items, err = keepMatches(ctx, p, search, page.Items)
			}
			return page, err
		}
		if *isWatched {
			return command.WatchList(cmd.Context(), a, "volume", command.VolumeListing, read)
		}
		page, err := read(cmd.Context())
		if err != nil {
			return about.Failed(err)
		}
		return command.ShowMany(a, command.VolumeListing, page.Items)
	}
	return cmd
}

// readVolumes returns the volumes of a VM, or those of the project if vm is empty.
func readVolumes(ctx context.Context, p *client.Project, vm string) ([]hcp.VolumeView, error) {
	if vm != "" {
		return p.VolumesVM(ctx, vm)
	}
	return command.Collect(p.AllVolumes(ctx, command.PageSize(0)), 0)
}

// keepMatches keeps the volumes that a search finds. The list of volumes has no filters of its own.
func keepMatches(ctx context.Context, p *client.Project, s client.SearchResources, all []hcp.VolumeView) ([]hcp.VolumeView, error) {
	isMatch := map[string]bool{}
	for r, err := range client.All(func(token string) (v1.Page[v1.ResourceSummary], error) {
		s.PageToken = token
		return p.SearchResources(ctx, s)
	}) {
		if err != nil {
			return nil, err
		}
		isMatch[r.ID] = true
	}
	return slices.DeleteFunc(all, func(v hcp.VolumeView) bool { return !isMatch[string(v.ID)] }), nil
}
