package cluster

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
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var drainListing = command.Listing[v1.DrainVM]{
	Noun: "VMs", Name: func(vm v1.DrainVM) string { return cmp.Or(string(vm.ID), vm.Name) },
	Columns: []command.Column[v1.DrainVM]{
		{Head: "VM", Keep: true, Cell: func(_ *command.App, vm v1.DrainVM) string { return vm.Name }},
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, vm v1.DrainVM) string { return vm.ProjectName }},
		{Head: "STATE", State: true, Cell: func(_ *command.App, vm v1.DrainVM) string { return string(vm.State) }},
		{Head: "TARGET", Keep: true, Cell: func(_ *command.App, vm v1.DrainVM) string { return vm.Target }},
		{Head: "REASON", Keep: true, Cell: func(_ *command.App, vm v1.DrainVM) string { return vm.Reason }},
		{Head: "MESSAGE", Cell: func(_ *command.App, vm v1.DrainVM) string { return vm.Message }},
		{Head: "JOB", IsWide: true, Cell: func(_ *command.App, vm v1.DrainVM) string { return string(vm.Job) }},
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
	return display.Printable(line)
}

func hostDrain(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "drain HOST", Short: "Cordon a host and migrate its VMs to other hosts", Args: a.WantArgs(1, 1, "host"),
		Long: "Cordon a host and migrate its VMs to the other hosts of its cluster. A VM that cannot migrate does not stop the others. " +
			"The command fails if a VM that HCP manages is left, and lists each with the reason. The host stays cordoned in any case.",
		Example: command.Examples(command.Example("Show where each VM would go", "host drain kvm1 --dry-run"),
			command.Example("Migrate four VMs at a time, without confirmation", "host drain kvm1 --parallel 4 --yes")),
		ValidArgsFunction: a.CompleteOne(HostNames(a)),
	}
	cluster, yes, w := hostClusterFlag(a, cmd), command.ConfirmFlag(cmd), a.AddWaitFlags(cmd)
	parallel := cmd.Flags().Int("parallel", 2, "number of VMs to migrate at a time (1 to 32)")
	w.Timeout = 24 * time.Hour // A large host takes many hours.
	cmd.Flags().Lookup("wait-timeout").DefValue = w.Timeout.String()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *parallel < 1 || *parallel > 32 {
			return failure.Usage("invalid_flag", "--parallel must be between 1 and 32")
		}
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		ctx, about := cmd.Context(), a.About("host", args[0], "drain")
		h, err := FindHost(ctx, a, o, *cluster, args[0])
		var plan v1.Drain
		if err == nil && (a.IsDryRun || !*yes && a.Term.In) {
			plan, err = o.PlanDrain(ctx, string(h.Cluster), h.Name)
		}
		if err != nil {
			return about.Failed(err)
		}
		if a.IsDryRun {
			return command.ShowMany(a, drainListing, plan.VMs)
		}
		consequence := "The host is cordoned, and its VMs are migrated to other hosts."
		for _, vm := range plan.VMs {
			consequence += "\n  " + drainLine(vm)
		}
		if err := a.Confirm(*yes, "host drain", args, "host", consequence); err != nil {
			return err
		}
		key := cmp.Or(w.Key, uuid.NewString())
		accepted, err := o.DrainHost(ctx, string(h.Cluster), h.Name, v1.DrainHost{Parallel: *parallel}, client.WithKey(key))
		switch {
		case err != nil:
			return about.WithKey(key).Failed(err)
		case w.NoWait:
			return command.ShowOne(a, command.JobListing, accepted.Job)
		}
		return followDrain(ctx, a, o, w, h.Name, accepted.JobID)
	}
	return cmd
}

// followDrain reports each VM's result as it becomes known, and prints all of them at the end.
func followDrain(ctx context.Context, a *command.App, o *client.Ops, w *command.WaitFlags, host string, id hcp.JobID) error {
	var last v1.Drain
	mode := w.Progress
	if mode == command.ProgressAuto && a.IsForPeople() { // The live display keeps only its last notice.
		mode = command.ProgressPlain
	}
	show, reported := a.NewProgress(mode), map[string]bool{}
	job, err := a.Follow(ctx, w, show, id, func(ctx context.Context, _ time.Duration) (_ hcp.JobView, err error) {
		if last, err = o.GetDrain(ctx, string(id)); err != nil {
			return hcp.JobView{}, err
		}
		for _, vm := range last.VMs {
			if key := fmt.Sprint(vm.ID, vm.State); vm.State != v1.DrainPlanned && vm.State != v1.DrainIgnored && !reported[key] {
				reported[key] = true
				show.Notice(drainLine(vm))
			}
		}
		if !last.Job.State.Final() {
			a.Pause(ctx, command.LookEvery/2)
		}
		last.Job.Target.Name, last.Job.Steps = host, nil // A step that is "undone" would suggest that VMs migrate back.
		return *last.Job, nil
	})
	show.Close()
	if err != nil {
		return a.About("job", string(id), "").Failed(err)
	}
	if err := command.ShowMany(a, drainListing, last.VMs); err != nil {
		return err
	}
	if f := a.JobFailure(job); f != nil {
		return f
	}
	return nil
}

func hostDrainStatus(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "drain-status JOB", Short: "Show the result of each VM in a running or finished drain", Args: a.WantArgs(1, 1, "job"),
		Example: command.Examples(
			command.Example("Find out which VMs a drain has left", "host drain-status job_0193a5b2c4d87e0f9a1b2c3d4e5f6071"),
			command.Example("Show the job of each migration", "host drain-status job_0193a5b2c4d87e0f9a1b2c3d4e5f6071 -o wide")),
		ValidArgsFunction: a.CompleteOne(a.JobIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			d, err := o.GetDrain(cmd.Context(), args[0])
			if err != nil {
				f := a.About("job", args[0], "get").Failed(err)
				if f.Code == hcp.CodeNotFound { // Without the flag, the list has no drains.
					f.Try = a.CommandLine("job", "list", "--target-kind", v1.JobDrain.TargetKind())
				}
				return f
			}
			return command.ShowMany(a, drainListing, d.VMs)
		},
	}
}
