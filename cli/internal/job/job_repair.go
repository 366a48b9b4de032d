package cli

import (
	"context"
	"strings"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) jobRetryUndo() *cobra.Command {
	cmd := &cobra.Command{Use: "retry-undo JOB...", Short: "Retry the rollback of jobs whose rollback failed", Args: a.wantArgs(1, -1, "job"),
		Example: examples(example{"After fixing the cause, retry the rollback and wait for it", "job retry-undo job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Send the request without waiting", "job retry-undo job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --no-wait"}),
		ValidArgsFunction: a.completeMany(a.jobIDs)}
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		isOps, err := a.isOps()
		if err != nil {
			return err
		}
		if isOps {
			return a.repairAll(cmd.Context(), "retry-undo", w, args, func(ctx context.Context, o *client.Ops, id string, opts ...client.CallOption) (hcp.AcceptedView, error) {
				return o.RetryUndo(ctx, id, opts...)
			})
		}
		return a.mutateAll(cmd.Context(), "job", "retry-undo", w, args, func(ctx context.Context, p *client.Project, id string, opts ...client.CallOption) (client.Accepted, error) {
			return p.RetryUndo(ctx, id, opts...)
		})
	}
	return cmd
}

func (a *app) jobAbandon() *cobra.Command {
	cmd := &cobra.Command{Use: "abandon JOB...", Short: "Abandon stuck jobs (operators)", Args: a.wantArgs(1, -1, "job"),
		Long: "Abandon jobs that cannot finish. HCP stops retrying. The output lists any resources left on the hypervisor, which you must remove yourself. " +
			"The reason is recorded in the audit log. Try retry-undo first.",
		Example: examples(example{"Abandon a job after removing its disk manually", "job abandon job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --reason 'disk removed by hand'"},
			example{"Skip the confirmation prompt", "job abandon job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --reason 'host is scrap' --yes"}),
		ValidArgsFunction: a.completeMany(a.jobIDs)}
	w := a.addWaitFlags(cmd)
	reason := reasonFlag(cmd)
	yes := confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := wantReason(*reason); err != nil {
			return err
		}
		if _, err := a.ops(); err != nil {
			return err
		}
		if err := a.confirm(*yes, "job abandon", args, "job", "HCP stops retrying. You must remove any resources left on the hypervisor yourself."); err != nil {
			return err
		}
		return a.repairAll(cmd.Context(), "abandon", w, args, func(ctx context.Context, o *client.Ops, id string, opts ...client.CallOption) (hcp.AcceptedView, error) {
			return o.AbandonJob(ctx, id, *reason, opts...)
		})
	}
	return cmd
}

// repairAll sends an operator's command about jobs and waits until they have ended.
func (a *app) repairAll(ctx context.Context, verb string, w *waitFlags, ids []string,
	send func(ctx context.Context, o *client.Ops, id string, opts ...client.CallOption) (hcp.AcceptedView, error)) error {
	if err := w.check(); err != nil {
		return err
	}
	o, err := a.ops()
	if err != nil {
		return err
	}
	show := a.newProgress(w.progress)
	items, err := forEach(ctx, a, unique(ids), func(ctx context.Context, id string) (hcp.JobView, error) {
		key := w.key
		if key == "" {
			key = uuid.NewString()
		}
		accepted, err := send(ctx, o, id, client.WithKey(key))
		if err != nil {
			return hcp.JobView{}, a.about("job", id, verb).withKey(key).failed(err)
		}
		if w.noWait || accepted.Job.State.Final() {
			return accepted.Job, nil
		}
		j, err := a.followOps(ctx, o, w, show, accepted.JobID)
		if err != nil {
			return j, a.about("job", id, verb).failed(err)
		}
		// A cancelled job, and one whose retried rollback has finished, did what was asked.
		if f := a.jobFailure(j); f != nil && (verb != "retry-undo" && verb != "cancel" || j.State == hcp.JobNeedsAttention) {
			return j, f
		}
		return j, nil
	})
	show.close()
	return showPartial(a, jobListing, items, len(ids), err)
}

func reasonFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("reason", "", "reason to record in the audit log (required)")
}

func wantReason(reason string) error {
	if strings.TrimSpace(reason) == "" {
		return usage("missing_flag", "--reason is required: it is recorded in the audit log")
	}
	return nil
}
