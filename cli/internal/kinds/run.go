package kinds

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// withoutJob adds the flags of a verb that takes effect at once.
func withoutJob(k command.Kind, cmd *cobra.Command) command.RunChange {
	a, flag := k.App, command.KeyFlag(cmd)
	return func(ctx context.Context, refs []string, send command.SendChange) error {
		key := a.Key(flag)
		items, err := command.ForEach(ctx, a, refs, func(ctx context.Context, ref string) (v1.Resource, error) {
			resources, err := k.Resources(ref)
			if err != nil {
				return v1.Resource{}, err
			}
			result, err := send(ctx, resources, ref, client.WithKey(key))
			if err != nil {
				return v1.Resource{}, a.About(k.Name, ref, cmd.Name()).WithKey(key).Failed(err)
			}
			if cmd.Name() == "delete" { // The response has no body.
				result.Resource.Name = ref
			}
			return result.Resource, nil
		})
		if created := k.Additions().Created; created != nil && cmd.Name() == "create" && err == nil && !a.IsDryRun {
			defer created(k, items[0])
		}
		if cmd.Name() != "delete" {
			return command.ShowPartial(a, listing(k), items, len(refs), err)
		}
		var deleted []command.Removed
		for _, r := range items {
			deleted = append(deleted, a.Gone(r.Name))
		}
		return command.ShowPartial(a, command.RemovedListing, deleted, len(refs), err)
	}
}

// withJob adds the flags of a verb that starts a job.
func withJob(k command.Kind, cmd *cobra.Command) command.RunChange {
	w := k.App.AddWaitFlags(cmd)
	return func(ctx context.Context, refs []string, send command.SendChange) error {
		return k.App.MutateAndShow(ctx, k.Name, cmd.Name(), w, refs, command.MapListing(listing(k), func(m command.Mutation) v1.Resource {
			return *m.Other
		}),
			func(ctx context.Context, p *client.Project, ref string, opts ...client.CallOption) (client.Accepted, error) {
				result, err := send(ctx, p.Resources(k.Kind), ref, opts...)
				accepted := client.Accepted{Other: &result.Resource, Meta: result.Meta}
				if accepted.ResourceID = hcp.VMID(result.Resource.ID); result.Job != nil {
					accepted.JobID, accepted.Job = result.Job.ID, *result.Job
				}
				return accepted, err
			})
	}
}
