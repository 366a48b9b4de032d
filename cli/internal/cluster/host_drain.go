package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var drainListing = listing[v1.DrainVM]{
	noun: "VMs", name: func(vm v1.DrainVM) string { return cmp.Or(string(vm.ID), vm.Name) },
	columns: []column[v1.DrainVM]{
		{head: "VM", keep: true, cell: func(_ *app, vm v1.DrainVM) string { return vm.Name }},
		{head: "PROJECT", keep: true, cell: func(_ *app, vm v1.DrainVM) string { return vm.ProjectName }},
		{head: "STATE", state: true, cell: func(_ *app, vm v1.DrainVM) string { return string(vm.State) }},
		{head: "TARGET", keep: true, cell: func(_ *app, vm v1.DrainVM) string { return vm.Target }},
		{head: "REASON", keep: true, cell: func(_ *app, vm v1.DrainVM) string { return vm.Reason }},
		{head: "MESSAGE", cell: func(_ *app, vm v1.DrainVM) string { return vm.Message }},
		{head: "JOB", isWide: true, cell: func(_ *app, vm v1.DrainVM) string { return string(vm.Job) }},
	},
}

// drainLine says what happens to a VM, such as "shop/web-1: migrated to kvm2".
func drainLine(vm v1.DrainVM) string {
	line := strings.TrimPrefix(vm.ProjectName+"/", "/") + vm.Name + ": " + string(vm.State)
	if vm.Target != "" {
		line += " to " + vm.Target
	}
	if vm.Reason != "" {
		line += " (" + vm.Reason + ")"
	}
	if vm.Message != "" {
		line += ": " + vm.Message
	}
	return printable(line)
}

func (a *app) hostDrain() *cobra.Command {
	cmd := &cobra.Command{
		Use: "drain HOST", Short: "Cordon a host and migrate its VMs to other hosts", Args: a.wantArgs(1, 1, "host"),
		Long: "Cordon a host and migrate its VMs to the other hosts of its cluster. A VM that cannot migrate does not stop the others. " +
			"The command fails if a VM that HCP manages is left, and lists each with the reason. The host stays cordoned in any case.",
		Example: examples(example{"Show where each VM would go", "host drain kvm1 --dry-run"},
			example{"Migrate four VMs at a time, without confirmation", "host drain kvm1 --parallel 4 --yes"}),
		ValidArgsFunction: a.completeOne(a.hostNames),
	}
	cluster, yes, w := a.hostClusterFlag(cmd), confirmFlag(cmd), a.addWaitFlags(cmd)
	parallel := cmd.Flags().Int("parallel", 2, "number of VMs to migrate at a time (1 to 32)")
	w.timeout = 24 * time.Hour // A large host takes many hours.
	cmd.Flags().Lookup("wait-timeout").DefValue = w.timeout.String()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *parallel < 1 || *parallel > 32 {
			return usage("invalid_flag", "--parallel must be between 1 and 32")
		}
		if err := w.check(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		ctx, about := cmd.Context(), a.about("host", args[0], "drain")
		h, err := a.findHost(ctx, o, *cluster, args[0])
		var plan v1.Drain
		if err == nil && (a.isDryRun || !*yes && a.term.in) {
			plan, err = o.PlanDrain(ctx, string(h.Cluster), h.Name)
		}
		if err != nil {
			return about.failed(err)
		}
		if a.isDryRun {
			return showMany(a, drainListing, plan.VMs)
		}
		consequence := "The host is cordoned, and its VMs are migrated to other hosts."
		for _, vm := range plan.VMs {
			consequence += "\n  " + drainLine(vm)
		}
		if err := a.confirm(*yes, "host drain", args, "host", consequence); err != nil {
			return err
		}
		key := cmp.Or(w.key, uuid.NewString())
		accepted, err := o.DrainHost(ctx, string(h.Cluster), h.Name, v1.DrainHost{Parallel: *parallel}, client.WithKey(key))
		switch {
		case err != nil:
			return about.withKey(key).failed(err)
		case w.noWait:
			return showOne(a, jobListing, accepted.Job)
		}
		return a.followDrain(ctx, o, w, h.Name, accepted.JobID)
	}
	return cmd
}

// followDrain reports each VM's result as it becomes known, and prints all of them at the end.
func (a *app) followDrain(ctx context.Context, o *client.Ops, w *waitFlags, host string, id hcp.JobID) error {
	var last v1.Drain
	mode := w.progress
	if mode == progressAuto && a.isForPeople() { // The live display keeps only its last notice.
		mode = progressPlain
	}
	show, reported := a.newProgress(mode), map[string]bool{}
	job, err := a.follow(ctx, w, show, id, func(ctx context.Context, _ time.Duration) (_ hcp.JobView, err error) {
		if last, err = o.GetDrain(ctx, string(id)); err != nil {
			return hcp.JobView{}, err
		}
		for _, vm := range last.VMs {
			if key := fmt.Sprint(vm.ID, vm.State); vm.State != v1.DrainPlanned && vm.State != v1.DrainIgnored && !reported[key] {
				reported[key] = true
				show.notice(drainLine(vm))
			}
		}
		if !last.Job.State.Final() {
			a.pause(ctx, lookEvery/2)
		}
		last.Job.Target.Name, last.Job.Steps = host, nil // A step that is "undone" would suggest that VMs migrate back.
		return *last.Job, nil
	})
	show.close()
	if err != nil {
		return a.about("job", string(id), "").failed(err)
	}
	if err := showMany(a, drainListing, last.VMs); err != nil {
		return err
	}
	if f := a.jobFailure(job); f != nil {
		return f
	}
	return nil
}

func (a *app) hostDrainStatus() *cobra.Command {
	return &cobra.Command{
		Use: "drain-status JOB", Short: "Show the result of each VM in a running or finished drain", Args: a.wantArgs(1, 1, "job"),
		Example: examples(example{"Find out which VMs a drain has left", "host drain-status job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"},
			example{"Show the job of each migration", "host drain-status job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o wide"}),
		ValidArgsFunction: a.completeOne(a.jobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			d, err := o.GetDrain(cmd.Context(), args[0])
			if err != nil {
				f := a.about("job", args[0], "get").failed(err)
				if f.Code == hcp.CodeNotFound { // Without the flag, the list has no drains.
					f.Try = a.commandLine("job", "list", "--target-kind", v1.JobDrain.TargetKind())
				}
				return f
			}
			return showMany(a, drainListing, d.VMs)
		},
	}
}
