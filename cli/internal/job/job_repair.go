package job

import (
	"context"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func jobRetryUndo(a *command.App) *cobra.Command {
	cmd := &cobra.Command{Use: "retry-undo JOB...", Short: "Retry the rollback of jobs whose rollback failed", Args: a.WantArgs(1, -1, "job"),
		Example: command.Examples(
			command.Example("After fixing the cause, retry the rollback and wait for it", "job retry-undo job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Send the request without waiting", "job retry-undo job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --no-wait")),
		ValidArgsFunction: a.CompleteMany(a.JobIDs)}
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		isOps, err := a.IsOps()
		if err != nil {
			return err
		}
		if isOps {
			return repairAll(cmd.Context(), a, "retry-undo", w, args,
				func(ctx context.Context, o *client.Ops, id string, opts ...client.CallOption) (hcp.AcceptedView, error) {
					return o.RetryUndo(ctx, id, opts...)
				})
		}
		return a.MutateAll(cmd.Context(), "job", "retry-undo", w, args,
			func(ctx context.Context, p *client.Project, id string, opts ...client.CallOption) (client.Accepted, error) {
				return p.RetryUndo(ctx, id, opts...)
			})
	}
	return cmd
}

func jobAbandon(a *command.App) *cobra.Command {
	cmd := &cobra.Command{Use: "abandon JOB...", Short: "Abandon stuck jobs (operators)", Args: a.WantArgs(1, -1, "job"),
		Long: "Abandon jobs that cannot finish. HCP stops retrying. The output lists any resources left on the hypervisor, which you must remove yourself. " +
			"The reason is recorded in the audit log. Try retry-undo first.",
		Example: command.Examples(
			command.Example("Abandon a job after removing its disk manually",
				"job abandon job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --reason 'disk removed by hand'"),
			command.Example("Skip the confirmation prompt", "job abandon job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --reason 'host is scrap' --yes")),
		ValidArgsFunction: a.CompleteMany(a.JobIDs)}
	w := a.AddWaitFlags(cmd)
	reason := command.ReasonFlag(cmd)
	yes := command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := command.WantReason(*reason); err != nil {
			return err
		}
		if _, err := a.Ops(); err != nil {
			return err
		}
		if err := a.Confirm(*yes, "job abandon", args, "job",
			"HCP stops retrying. You must remove any resources left on the hypervisor yourself."); err != nil {
			return err
		}
		return repairAll(cmd.Context(), a, "abandon", w, args,
			func(ctx context.Context, o *client.Ops, id string, opts ...client.CallOption) (hcp.AcceptedView, error) {
				return o.AbandonJob(ctx, id, *reason, opts...)
			})
	}
	return cmd
}

// repairAll sends an operator's command about jobs and waits until they have ended.
func repairAll(ctx context.Context, a *command.App, verb string, w *command.WaitFlags, ids []string,
	send func(ctx context.Context, o *client.Ops, id string, opts ...client.CallOption) (hcp.AcceptedView, error)) error {
	if err := w.Check(); err != nil {
		return err
	}
	o, err := a.Ops()
	if err != nil {
		return err
	}
	show := a.NewProgress(w.Progress)
	items, err := command.ForEach(ctx, a, command.Unique(ids), func(ctx context.Context, id string) (hcp.JobView, error) {
		key := w.Key
		if key == "" {
			key = uuid.NewString()
		}
		accepted, err := send(ctx, o, id, client.WithKey(key))
		if err != nil {
			return hcp.JobView{}, a.About("job", id, verb).WithKey(key).Failed(err)
		}
		if w.NoWait || accepted.Job.State.Final() {
			return accepted.Job, nil
		}
		j, err := a.FollowOps(ctx, o, w, show, accepted.JobID)
		if err != nil {
			return j, a.About("job", id, verb).Failed(err)
		}
		// A cancelled job, and one whose retried rollback has finished, did what was asked.
		if f := a.JobFailure(j); f != nil && (verb != "retry-undo" && verb != "cancel" || j.State == hcp.JobNeedsAttention) {
			return j, f
		}
		return j, nil
	})
	show.Close()
	return command.ShowPartial(a, command.JobListing, items, len(ids), err)
}
