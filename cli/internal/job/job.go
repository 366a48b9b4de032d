package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) jobCommands() *cobra.Command {
	return a.group("job", "Inspect and manage jobs", a.jobList(), a.jobGet(), a.jobDescribe(), a.jobExplain(), a.jobTimeline(),
		a.jobWait(), a.jobCancel(), a.jobRetry(), a.jobRetryUndo(), a.jobAbandon())
}

var opsJobListing = func() listing[v1.OpsJob] {
	l := mapListing(jobListing, func(j v1.OpsJob) hcp.JobView { return j.JobView })
	l.columns = slices.Insert(l.columns, len(l.columns)-2, // PARENT and CHILDREN come last, so that older CSV columns keep their positions.
		column[v1.OpsJob]{head: "CLUSTER", isWide: true, keep: true, cell: func(a *app, j v1.OpsJob) string { return a.nameOf(string(j.Cluster)) }},
		column[v1.OpsJob]{head: "CAUSE", isWide: true, cell: func(_ *app, j v1.OpsJob) string { return j.Cause }})
	return l
}()

func (a *app) jobList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List jobs, newest first", Args: a.wantArgs(0, 0, ""),
		Long: "List jobs, newest first. The list has only the jobs of VMs unless --target, --target-kind or --kind selects others.",
		Example: examples(example{"List the last 100 jobs", "job list"}, example{"List the failed jobs of one VM", "job list --vm web-1 --state failed"},
			example{"List all jobs that need attention", "job list --state needs_attention --limit 0"},
			example{"List jobs that failed since December 1, oldest first", "job list --filter 'state = failed AND finished_at >= 2026-12-01' --sort created_at"}),
	}
	search := a.addSearchFlags(cmd, "created_at")
	var vm, state, kind, target, targetKind string
	cmd.Flags().StringVar(&vm, "vm", "", "filter by VM")
	cmd.Flags().StringVar(&state, "state", "", "filter by state")
	cmd.Flags().StringVar(&kind, "kind", "", "filter by job kind, for example vm.create")
	cmd.Flags().StringVar(&target, "target", "", "filter by the ID or LRN of the resource that the jobs change")
	cmd.Flags().StringVar(&targetKind, "target-kind", "", "list the jobs of this kind of resource instead of VMs, or of all kinds with \"all\"")
	limit := cmd.Flags().Int("limit", 100, "maximum number of results (0 for no limit)")
	isWatched := watchFlag(cmd)
	a.completeFlag(cmd, "vm", a.vmNames)
	a.completeFlag(cmd, "state", jobStateWords)
	a.completeFlag(cmd, "kind", a.jobKindWords)
	a.completeFlag(cmd, "target-kind", a.targetKindWords)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if state != "" && !slices.Contains(hcp.JobStates(), hcp.JobState(state)) {
			return usage("unknown_state", "unknown job state %q; valid states are %s", state, joinWords(hcp.JobStates()))
		}
		if kind != "" && !slices.Contains(a.jobKinds(), hcp.JobKind(kind)) {
			return usage("unknown_kind", "unknown job kind %q; valid kinds are %s", kind, joinWords(a.jobKinds()))
		}
		if *limit < 0 {
			return usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		order, err := search.order(a, *limit)
		if err != nil {
			return err
		}
		l := client.ListJobs{State: hcp.JobState(state), Kind: hcp.JobKind(kind), Target: target, TargetKind: targetKind,
			Filter: search.filter, OrderBy: order, PageSize: pageSize(*limit)}
		if l.VM, err = a.vmFilter(cmd.Context(), vm); err != nil {
			return err
		}
		if *isWatched {
			return a.watchJobs(cmd.Context(), l)
		}
		return a.listJobs(cmd.Context(), l, *limit)
	}
	return cmd
}

func (a *app) listJobs(ctx context.Context, l client.ListJobs, limit int) error {
	isOps, err := a.isOps()
	if err != nil {
		return err
	}
	noun, name := "job", ""
	if l.VM != "" {
		noun, name = "vm", l.VM
	}
	if isOps {
		o, err := a.ops()
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(opsJobKinds, func(k hcp.JobKind) bool { return l.Kind == k || l.TargetKind == k.TargetKind() }) {
			l.Project = a.known.project
		}
		items, err := collect(o.AllJobs(ctx, l), limit)
		if err != nil {
			return a.about(noun, name, "list").failed(err)
		}
		return showMany(a, opsJobListing, items)
	}
	p, err := a.projectFor(l.VM)
	if err != nil {
		return err
	}
	items, err := collect(p.AllJobs(ctx, l), limit)
	if err != nil {
		return a.about(noun, name, "list").failed(err)
	}
	return showMany(a, jobListing, items)
}

func joinWords[T ~string](words []T) string {
	out := make([]string, len(words))
	for i, w := range words {
		out[i] = string(w)
	}
	return strings.Join(out, ", ")
}

func (a *app) jobGet() *cobra.Command {
	return &cobra.Command{
		Use: "get JOB...", Short: "Show jobs, one line each", Args: a.wantArgs(1, -1, "job"),
		Example: examples(example{"Show one job", "job get job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Print the full record as JSON", "job get job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"}),
		ValidArgsFunction: a.completeMany(a.jobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			isOps, err := a.isOps()
			switch {
			case err != nil:
				return err
			case isOps:
				items, err := forEach(cmd.Context(), a, unique(args), a.getOpsJob)
				return showPartial(a, opsJobListing, items, len(args), err)
			}
			if _, err := a.projectFor(args[0]); err != nil {
				return err
			}
			items, err := forEach(cmd.Context(), a, unique(args), a.getJob)
			return showPartial(a, jobListing, items, len(args), err)
		},
	}
}

func (a *app) getJob(ctx context.Context, id string) (hcp.JobView, error) {
	p, err := a.projectFor(id)
	if err != nil {
		return hcp.JobView{}, err
	}
	j, err := p.GetJob(ctx, id)
	if err != nil {
		return j, a.about("job", id, "get").failed(err)
	}
	return j, nil
}

func (a *app) getOpsJob(ctx context.Context, id string) (v1.OpsJob, error) {
	o, err := a.ops()
	if err != nil {
		return v1.OpsJob{}, err
	}
	j, err := o.GetJob(ctx, id)
	if err != nil {
		return j, a.about("job", id, "get").failed(err)
	}
	return j, nil
}

func (a *app) jobDescribe() *cobra.Command {
	return &cobra.Command{
		Use: "describe JOB", Aliases: []string{"show"}, Short: "Show a job with every step, attempt and error", Args: a.wantArgs(1, 1, "job"),
		Example: examples(example{"Find out why a job failed", "job describe job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Print the result as YAML", "job describe job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o yaml"}),
		ValidArgsFunction: a.completeOne(a.jobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			isOps, err := a.isOps()
			switch {
			case err != nil:
				return err
			case isOps:
				j, err := a.getOpsJob(cmd.Context(), args[0])
				if err != nil {
					return err
				}
				details := append(jobDetails(j.JobView), [2]string{"Cause", j.Cause}, [2]string{"Cluster", a.nameAndID(string(j.Cluster))})
				for _, t := range j.Tasks {
					details = append(details, [2]string{"Task", taskText(a, t)})
				}
				for _, t := range j.Trail {
					details = append(details, [2]string{"History", rfc3339(t.At) + " " + t.Text})
				}
				return showDetails(a, opsJobListing, j, details)
			}
			j, err := a.getJob(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return showDetails(a, jobListing, j, jobDetails(j))
		},
	}
}

func (a *app) jobWait() *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait JOB...", Short: "Wait for jobs to finish and exit with their result", Args: a.wantArgs(1, -1, "job"),
		Example: examples(example{"Resume waiting after Ctrl-C", "job wait job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Wait for a job started with --no-wait", "job wait $(hcpctl vm start web-1 --no-wait -o name) --wait-timeout 5m"}),
		ValidArgsFunction: a.completeMany(a.jobIDs),
	}
	w := &waitFlags{}
	a.addWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		isOps, err := a.isOps()
		if err == nil && !isOps {
			_, err = a.projectFor(args[0])
		}
		if err != nil {
			return err
		}
		show := a.newProgress(w.progress)
		items, err := forEach(cmd.Context(), a, unique(args), func(ctx context.Context, id string) (hcp.JobView, error) {
			return a.waitJob(ctx, w, show, id)
		})
		show.close()
		return showPartial(a, jobListing, items, len(args), err)
	}
	return cmd
}

func (a *app) waitJob(ctx context.Context, w *waitFlags, show progress, id string) (hcp.JobView, error) {
	j, err := a.followJob(ctx, w, show, id)
	if err != nil {
		return j, a.about("job", id, "wait").failed(err)
	}
	if f := a.jobFailure(j); f != nil {
		return j, f
	}
	return j, nil
}

func (a *app) followJob(ctx context.Context, w *waitFlags, show progress, id string) (hcp.JobView, error) {
	if isOps, _ := a.isOps(); isOps { // Either path reports the error.
		o, err := a.ops()
		if err != nil {
			return hcp.JobView{}, err
		}
		return a.followOps(ctx, o, w, show, hcp.JobID(id))
	}
	p, err := a.projectFor(id)
	if err != nil {
		return hcp.JobView{}, err
	}
	return a.follow(ctx, w, show, hcp.JobID(id), func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		return p.WaitJobOnce(ctx, id, d)
	})
}

func (a *app) jobCancel() *cobra.Command {
	return a.jobVerb("cancel", "Cancel jobs at the next safe point and roll them back", (*client.Project).CancelJob,
		example{"Cancel a job and wait for it to finish", "job cancel job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
		example{"Send the request without waiting", "job cancel job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --no-wait"})
}

func (a *app) jobRetry() *cobra.Command {
	return a.jobVerb("retry", "Retry a failed create job on the same VM", (*client.Project).RetryJob,
		example{"Retry a job and wait for it to finish", "job retry job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
		example{"Print the result as JSON", "job retry job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"})
}

func (a *app) jobVerb(verb, short string, call func(*client.Project, context.Context, string, ...client.CallOption) (client.Accepted, error), list ...example) *cobra.Command {
	cmd := &cobra.Command{Use: verb + " JOB...", Short: short, Args: a.wantArgs(1, -1, "job"), Example: examples(list...),
		ValidArgsFunction: a.completeMany(a.jobIDs)}
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if isOps, _ := a.isOps(); isOps && verb == "cancel" { // Either path reports the error.
			return a.repairAll(cmd.Context(), verb, w, args, func(ctx context.Context, o *client.Ops, id string, opts ...client.CallOption) (hcp.AcceptedView, error) {
				return o.CancelJob(ctx, id, opts...)
			})
		}
		return a.mutateAll(cmd.Context(), "job", verb, w, args, func(ctx context.Context, p *client.Project, id string, opts ...client.CallOption) (client.Accepted, error) {
			return call(p, ctx, id, opts...)
		})
	}
	return cmd
}
