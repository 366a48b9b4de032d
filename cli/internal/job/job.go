package job

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func Commands(a *command.App) *cobra.Command {
	return a.Group("job", "Inspect and manage jobs", jobList(a), jobGet(a), jobDescribe(a), jobExplain(a), jobTimeline(a),
		jobWait(a), jobCancel(a), jobRetry(a), jobRetryUndo(a), jobAbandon(a))
}

func jobList(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List jobs, newest first", Args: a.WantArgs(0, 0, ""),
		Long: "List jobs, newest first. The list has only the jobs of VMs unless --target, --target-kind or --kind selects others.",
		Example: command.Examples(command.Example("List the last 100 jobs", "job list"),
			command.Example("List the failed jobs of one VM", "job list --vm web-1 --state failed"),
			command.Example("List all jobs that need attention", "job list --state needs_attention --limit 0"),
			command.Example("List jobs that failed since December 1, oldest first",
				"job list --filter 'state = failed AND finished_at >= 2026-12-01' --sort created_at")),
	}
	search := a.AddSearchFlags(cmd, "created_at")
	var vm, state, kind, target, targetKind string
	cmd.Flags().StringVar(&vm, "vm", "", "filter by VM")
	cmd.Flags().StringVar(&state, "state", "", "filter by state")
	cmd.Flags().StringVar(&kind, "kind", "", "filter by job kind, for example vm.create")
	cmd.Flags().StringVar(&target, "target", "", "filter by the ID or LRN of the resource that the jobs change")
	cmd.Flags().StringVar(&targetKind, "target-kind", "", "list the jobs of this kind of resource instead of VMs, or of all kinds with \"all\"")
	limit := cmd.Flags().Int("limit", 100, "maximum number of results (0 for no limit)")
	isWatched := command.WatchFlag(cmd)
	a.CompleteFlag(cmd, "vm", a.VMNames)
	a.CompleteFlag(cmd, "state", command.JobStateWords)
	a.CompleteFlag(cmd, "kind", a.JobKindWords)
	a.CompleteFlag(cmd, "target-kind", a.TargetKindWords)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if state != "" && !slices.Contains(hcp.JobStates(), hcp.JobState(state)) {
			return failure.Usage("unknown_state", "unknown job state %q; valid states are %s", state, display.JoinWords(hcp.JobStates()))
		}
		if kind != "" && !slices.Contains(a.JobKinds(), hcp.JobKind(kind)) {
			return failure.Usage("unknown_kind", "unknown job kind %q; valid kinds are %s", kind, display.JoinWords(a.JobKinds()))
		}
		if *limit < 0 {
			return failure.Usage("invalid_flag", "--limit must be 0 (no limit) or greater")
		}
		order, err := search.Order(a, *limit)
		if err != nil {
			return err
		}
		l := client.ListJobs{State: hcp.JobState(state), Kind: hcp.JobKind(kind), Target: target, TargetKind: targetKind,
			Filter: search.Filter, OrderBy: order, PageSize: command.PageSize(*limit)}
		if l.VM, err = a.VMFilter(cmd.Context(), vm); err != nil {
			return err
		}
		if *isWatched {
			return a.WatchJobs(cmd.Context(), l)
		}
		return listJobs(cmd.Context(), a, l, *limit)
	}
	return cmd
}

func listJobs(ctx context.Context, a *command.App, l client.ListJobs, limit int) error {
	isOps, err := a.IsOps()
	if err != nil {
		return err
	}
	noun, name := "job", ""
	if l.VM != "" {
		noun, name = "vm", l.VM
	}
	if isOps {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(command.OpsJobKinds, func(k hcp.JobKind) bool { return l.Kind == k || l.TargetKind == k.TargetKind() }) {
			l.Project = a.Known.Project
		}
		items, err := command.Collect(o.AllJobs(ctx, l), limit)
		if err != nil {
			return a.About(noun, name, "list").Failed(err)
		}
		return command.ShowMany(a, command.OpsJobListing, items)
	}
	p, err := a.ProjectFor(l.VM)
	if err != nil {
		return err
	}
	items, err := command.Collect(p.AllJobs(ctx, l), limit)
	if err != nil {
		return a.About(noun, name, "list").Failed(err)
	}
	return command.ShowMany(a, command.JobListing, items)
}

func jobGet(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "get JOB...", Short: "Show jobs, one line each", Args: a.WantArgs(1, -1, "job"),
		Example: command.Examples(command.Example("Show one job", "job get job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Print the full record as JSON", "job get job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json")),
		ValidArgsFunction: a.CompleteMany(a.JobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			isOps, err := a.IsOps()
			switch {
			case err != nil:
				return err
			case isOps:
				items, err := command.ForEach(cmd.Context(), a, command.Unique(args), getOpsJob(a))
				return command.ShowPartial(a, command.OpsJobListing, items, len(args), err)
			}
			if _, err := a.ProjectFor(args[0]); err != nil {
				return err
			}
			items, err := command.ForEach(cmd.Context(), a, command.Unique(args), getJob(a))
			return command.ShowPartial(a, command.JobListing, items, len(args), err)
		},
	}
}

func getJob(a *command.App) func(ctx context.Context, id string) (hcp.JobView, error) {
	return func(ctx context.Context, id string) (hcp.JobView, error) {
		p, err := a.ProjectFor(id)
		if err != nil {
			return hcp.JobView{}, err
		}
		j, err := p.GetJob(ctx, id)
		if err != nil {
			return j, a.About("job", id, "get").Failed(err)
		}
		return j, nil
	}
}

func getOpsJob(a *command.App) func(ctx context.Context, id string) (v1.OpsJob, error) {
	return func(ctx context.Context, id string) (v1.OpsJob, error) {
		o, err := a.Ops()
		if err != nil {
			return v1.OpsJob{}, err
		}
		j, err := o.GetJob(ctx, id)
		if err != nil {
			return j, a.About("job", id, "get").Failed(err)
		}
		return j, nil
	}
}

func jobDescribe(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "describe JOB", Aliases: []string{"show"}, Short: "Show a job with every step, attempt and error", Args: a.WantArgs(1, 1, "job"),
		Example: command.Examples(command.Example("Find out why a job failed", "job describe job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Print the result as YAML", "job describe job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o yaml")),
		ValidArgsFunction: a.CompleteOne(a.JobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			isOps, err := a.IsOps()
			switch {
			case err != nil:
				return err
			case isOps:
				j, err := getOpsJob(a)(cmd.Context(), args[0])
				if err != nil {
					return err
				}
				details := append(command.JobDetails(j.JobView), [2]string{"Cause", j.Cause}, [2]string{"Cluster", a.NameAndID(string(j.Cluster))})
				for _, t := range j.Tasks {
					details = append(details, [2]string{"Task", command.TaskText(a, t)})
				}
				for _, t := range j.Trail {
					details = append(details, [2]string{"History", display.RFC3339(t.At) + " " + t.Text})
				}
				return command.ShowDetails(a, command.OpsJobListing, j, details)
			}
			j, err := getJob(a)(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return command.ShowDetails(a, command.JobListing, j, command.JobDetails(j))
		},
	}
}

func jobWait(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait JOB...", Short: "Wait for jobs to finish and exit with their result", Args: a.WantArgs(1, -1, "job"),
		Example: command.Examples(command.Example("Resume waiting after Ctrl-C", "job wait job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Wait for a job started with --no-wait", "job wait $(hcpctl vm start web-1 --no-wait -o name) --wait-timeout 5m")),
		ValidArgsFunction: a.CompleteMany(a.JobIDs),
	}
	w := &command.WaitFlags{}
	a.AddWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		isOps, err := a.IsOps()
		if err == nil && !isOps {
			_, err = a.ProjectFor(args[0])
		}
		if err != nil {
			return err
		}
		show := a.NewProgress(w.Progress)
		items, err := command.ForEach(cmd.Context(), a, command.Unique(args), func(ctx context.Context, id string) (hcp.JobView, error) {
			return waitJob(ctx, a, w, show, id)
		})
		show.Close()
		return command.ShowPartial(a, command.JobListing, items, len(args), err)
	}
	return cmd
}

func waitJob(ctx context.Context, a *command.App, w *command.WaitFlags, show command.Progress, id string) (hcp.JobView, error) {
	j, err := followJob(ctx, a, w, show, id)
	if err != nil {
		return j, a.About("job", id, "wait").Failed(err)
	}
	if f := a.JobFailure(j); f != nil {
		return j, f
	}
	return j, nil
}

func followJob(ctx context.Context, a *command.App, w *command.WaitFlags, show command.Progress, id string) (hcp.JobView, error) {
	if isOps, _ := a.IsOps(); isOps { // Either path reports the error.
		o, err := a.Ops()
		if err != nil {
			return hcp.JobView{}, err
		}
		return a.FollowOps(ctx, o, w, show, hcp.JobID(id))
	}
	p, err := a.ProjectFor(id)
	if err != nil {
		return hcp.JobView{}, err
	}
	return a.Follow(ctx, w, show, hcp.JobID(id), func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		return p.WaitJobOnce(ctx, id, d)
	})
}

func jobCancel(a *command.App) *cobra.Command {
	return jobVerb(a, "cancel", "Cancel jobs at the next safe point and roll them back", (*client.Project).CancelJob,
		command.Example("Cancel a job and wait for it to finish", "job cancel job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
		command.Example("Send the request without waiting", "job cancel job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --no-wait"))
}

func jobRetry(a *command.App) *cobra.Command {
	return jobVerb(a, "retry", "Retry a failed create job on the same VM", (*client.Project).RetryJob,
		command.Example("Retry a job and wait for it to finish", "job retry job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
		command.Example("Print the result as JSON", "job retry job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json"))
}

func jobVerb(
	a *command.App, verb, short string, call func(*client.Project, context.Context, string, ...client.CallOption) (client.Accepted, error),
	list ...command.ExampleLine,
) *cobra.Command {
	cmd := &cobra.Command{Use: verb + " JOB...", Short: short, Args: a.WantArgs(1, -1, "job"), Example: command.Examples(list...),
		ValidArgsFunction: a.CompleteMany(a.JobIDs)}
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if isOps, _ := a.IsOps(); isOps && verb == "cancel" { // Either path reports the error.
			return repairAll(cmd.Context(), a, verb, w, args,
				func(ctx context.Context, o *client.Ops, id string, opts ...client.CallOption) (hcp.AcceptedView, error) {
					return o.CancelJob(ctx, id, opts...)
				})
		}
		return a.MutateAll(cmd.Context(), "job", verb, w, args,
			func(ctx context.Context, p *client.Project, id string, opts ...client.CallOption) (client.Accepted, error) {
				return call(p, ctx, id, opts...)
			})
	}
	return cmd
}

func jobExplain(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "explain JOB", Short: "Explain why a job is waiting or how it ended, and suggest next steps", Args: a.WantArgs(1, 1, "job"),
		Example: command.Examples(command.Example("Find out what it is waiting for", "job explain job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Print the result as JSON", "job explain job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o json")),
		ValidArgsFunction: a.CompleteOne(a.JobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := a.ExplanationOf(cmd.Context(), "job", args[0])
			if err != nil {
				return err
			}
			return command.ShowExplanation(a, e)
		},
	}
}

func jobTimeline(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "timeline JOB", Short: "Show a job's timeline with the duration of each step", Args: a.WantArgs(1, 1, "job"),
		Example: command.Examples(command.Example("Find out which step was slow", "job timeline job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Print the timeline as JSON Lines", "job timeline job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o jsonl")),
		ValidArgsFunction: a.CompleteOne(a.JobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			e, err := a.ExplanationOf(cmd.Context(), "job", args[0])
			if err != nil {
				return err
			}
			return command.ShowMany(a, timelineListing, e.Told())
		},
	}
}

var timelineListing = command.Listing[hcp.TimelineRow]{
	Noun: "rows", Name: func(r hcp.TimelineRow) string { return display.RFC3339(r.At) },
	Columns: []command.Column[hcp.TimelineRow]{
		{Head: "TIME", Keep: true, Cell: func(_ *command.App, r hcp.TimelineRow) string { return r.At.UTC().Format(timelineTime) }},
		{Head: "STEP", Cell: func(_ *command.App, r hcp.TimelineRow) string { return r.Step }},
		{Head: "TOOK", Right: true, Cell: func(_ *command.App, r hcp.TimelineRow) string {
			if r.Took == 0 {
				return ""
			}
			return r.Took.Round(time.Millisecond).String()
		}},
		{Head: "WHAT", Keep: true, Cell: func(_ *command.App, r hcp.TimelineRow) string { return r.Text }},
	},
}

// timelineTime has milliseconds: steps are short.
const timelineTime = "2006-01-02T15:04:05.000Z07:00"
