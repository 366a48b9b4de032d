package system

import (
	"context"
	"fmt"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func systemAdopt(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "adopt [ID...]", Short: "Bring orphans back under HCP's management", Args: a.WantArgs(0, -1, "orphan ID"),
		Long: "Adopt some orphans, those of the project in --project, or all. An orphan with a record returns to its project with its ID " +
			"and settings, together with its parts, what belongs to it and what it needs. That changes nothing at a provider, and works " +
			"in observe mode. An orphan without a record is adopted after you have resumed, into --project if you give its ID.",
		Example: command.Examples(
			command.Example("Show what would be adopted", "system adopt --all --dry-run"),
			command.Example("Adopt everything", "system adopt --all"),
			command.Example("Adopt the orphans of one project", "system adopt --project demo"),
			command.Example("Adopt a VM under another name", "system adopt vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --name web-2")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	var in v1.AdoptOrphans
	cmd.Flags().BoolVar(&in.All, "all", false, "adopt the orphans of all projects")
	cmd.Flags().StringVar(&in.Name, "name", "", "new name for the orphan, if its own is taken")
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone for VMs and volumes without a record, if their cluster is in several")
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	w, yes := a.AddWaitFlags(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, ids []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		hasProject := a.Given("project") // The project of a context chooses nothing.
		if in.All == (len(ids) > 0) && (in.All || !hasProject) {
			return failure.Usage("invalid_selection", "specify either the IDs of orphans, --project or --all")
		}
		in.IDs = ids
		if hasProject {
			in.Project, in.All = a.Known.Project, false
		}
		const consequence = "Their projects can use and delete them again. --dry-run lists them, with their parts and what they need."
		if err := a.Confirm(*yes, "system adopt", ids, "orphans", consequence); err != nil {
			return err
		}
		result, err := adoptAll(cmd.Context(), a, o, in, w)
		if err != nil {
			return err
		}
		return showAdopted(a, result)
	}
	return cmd
}

// adoptAll repeats the request while the server has more, and waits for the jobs of the orphans without a record.
func adoptAll(ctx context.Context, a *command.App, o *client.Ops, in v1.AdoptOrphans, w *command.WaitFlags) (v1.AdoptedOrphans, error) {
	var all v1.AdoptedOrphans
	key := w.Key
	if key == "" {
		key = uuid.NewString()
	}
	for round := 0; ; round++ {
		part, err := o.AdoptOrphans(ctx, in, client.WithKey(fmt.Sprint(key, "-", round)))
		if err != nil {
			return all, a.About("system", "", "adopt").WithKey(key).Failed(err)
		}
		all.Refused, all.Uncompared, all.HasMore = part.Refused, part.Uncompared, part.HasMore
		all.Adopted = append(all.Adopted, part.Adopted...)
		if !part.HasMore || a.IsDryRun || len(in.IDs) > 0 {
			break
		}
	}
	if w.NoWait {
		return all, nil
	}
	return awaitAdoptions(ctx, a, o, w, all)
}

func awaitAdoptions(ctx context.Context, a *command.App, o *client.Ops, w *command.WaitFlags, all v1.AdoptedOrphans,
) (v1.AdoptedOrphans, error) {
	show := a.NewProgress(w.Progress)
	defer show.Close()
	accepted := all.Adopted
	all.Adopted = []v1.ProviderOrphan{}
	for _, one := range accepted {
		if one.Job != "" {
			job, err := a.FollowOps(ctx, o, w, show, one.Job)
			if err != nil {
				return all, a.About("job", string(one.Job), "").Failed(err)
			}
			if f := a.JobFailure(job); f != nil {
				one.Obstacle = f.Message
				all.Refused = append(all.Refused, one)
				continue
			}
		}
		all.Adopted = append(all.Adopted, one)
	}
	return all, nil
}

func showAdopted(a *command.App, result v1.AdoptedOrphans) error {
	if len(result.Uncompared) > 0 {
		a.Note("Not compared yet: %s. Run hcpctl system orphans again later.", strings.Join(result.Uncompared, ", "))
	}
	if len(result.Refused) == 0 && !result.HasMore {
		return command.ShowMany(a, orphanListing, result.Adopted)
	}
	for _, o := range result.Refused {
		a.Warn(fmt.Sprintf("%s %s was not adopted: %s", o.Kind, o.ID, o.Obstacle))
	}
	incomplete := &failure.Error{Code: hcp.CodeConflict, Reason: "not_all_adopted", Try: "hcpctl system orphans",
		Message: fmt.Sprintf("%d adopted, %d refused", len(result.Adopted), len(result.Refused))}
	if result.HasMore {
		incomplete.Message += "; the request has reached its limit before the rest"
	}
	if len(result.Adopted) == 0 {
		return incomplete
	}
	return command.ShowPartial(a, orphanListing, result.Adopted, len(result.Adopted)+len(result.Refused), incomplete)
}

func systemForget(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "forget ID...", Short: "Discard the lost records of orphans", Args: a.WantArgs(1, -1, "orphan ID"),
		Long: "Discard the lost records of orphans and of their parts, and free their addresses. " +
			"An orphan that a provider still has is refused.",
		Example: command.Examples(
			command.Example("Forget a VM that was deleted on the hypervisor", "system forget vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --reason gone"),
			command.Example("Show what would be discarded", "system forget vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --reason gone --dry-run")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	reason, flag, yes := command.ReasonFlag(cmd), command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, ids []string) error {
		if err := command.WantReason(*reason); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		const consequence = "They can no longer be adopted. The record of a key or a secret is its only copy."
		if err := a.Confirm(*yes, "system forget", ids, "orphans", consequence); err != nil {
			return err
		}
		key := a.Key(flag)
		page, err := o.ForgetOrphans(cmd.Context(), v1.ForgetOrphans{IDs: ids, Reason: *reason}, client.WithKey(key))
		if err != nil {
			return a.About("system", "", "forget").WithKey(key).Failed(err)
		}
		return command.ShowMany(a, orphanListing, page.Items)
	}
	return cmd
}
