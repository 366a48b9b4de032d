package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) clusterAdopt() *cobra.Command {
	cmd := &cobra.Command{
		Use: "adopt CLUSTER PROVIDER-ID", Short: "Adopt an unmanaged VM into a project", Args: a.wantArgs(2, 2, "cluster and the provider ID"),
		Long: "Adopt a VM that HCP did not create into the project given by --project. HCP inspects the VM and asks for confirmation, because the project can then start, " +
			"stop and delete it. HCP writes only its ownership marker to the VM, which can keep running. The VM counts against the quota. A VM that is already managed by this or another " +
			"HCP installation is rejected, unless you use --take-over because the other installation is lost. The adopted VM has deletion protection enabled. " +
			"With --rebind, HCP adds no VM, but points the missing VM given by --name at a VM that has its marker under a new provider ID.",
		Example: examples(
			example{"Inspect a VM and adopt it after confirmation", "cluster adopt lab 104 --project demo --name web-1 --zone local"},
			example{"Preview the adoption without applying it", "cluster adopt lab 104 --project demo --name web-1 --zone local --dry-run"},
			example{"Rebind a missing VM whose backup was restored under a new ID", "cluster adopt lab 117 --project demo --name web-1 --zone local --rebind"}),
		ValidArgsFunction: a.completeOne(a.clusterNames),
	}
	in := v1.AdoptMachine{}
	cmd.Flags().StringVar(&in.Name, "name", "", "name for the VM in the project (required)")
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone that contains the cluster (required)")
	cmd.Flags().StringVar(&in.Owner, "owner", "", "user whose quota the VM counts against (default: you)")
	cmd.Flags().StringVar(&in.Description, "description", "", "description of the VM")
	cmd.Flags().BoolVar(&in.Rebind, "rebind", false, "point the missing VM given by --name at this provider ID instead of adding a VM")
	cmd.Flags().StringVar(&in.TakeOver, "take-over", "", "replace this ownership `marker` of a lost HCP installation, as shown by cluster orphans")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	a.completeFlag(cmd, "zone", a.zoneNames)
	w := a.addWaitFlags(cmd)
	yes := confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		in.ProviderRef, in.Project = args[1], a.known.project
		for _, need := range []struct{ flag, value string }{{"project", in.Project}, {"name", in.Name}, {"zone", in.Zone}} {
			if need.value == "" {
				return usage("missing_flag", "hcpctl cluster adopt requires --%s", need.flag)
			}
		}
		if in.Labels, err = parseLabels("label", *labels); err != nil {
			return err
		}
		plan, err := o.PlanAdoption(cmd.Context(), args[0], in)
		if err != nil {
			return a.about("cluster", args[0], "adopt").failed(err)
		}
		if a.isDryRun {
			return a.showAdoption(in, plan)
		}
		consequence := fmt.Sprintf("It is %s.\nProject %s will be able to start, stop and delete it. HCP writes only its ownership marker to the VM.",
			printable(machineText(plan.Machine)), printable(in.Project))
		if in.TakeOver != "" {
			consequence += "\nThis replaces the existing marker. If the installation that wrote it is still running, it loses control of the VM."
		}
		if in.Rebind {
			consequence = fmt.Sprintf("It is %s.\nVM %s of project %s will refer to it from now on, and deleting that VM will delete it.",
				printable(machineText(plan.Machine)), printable(in.Name), printable(in.Project))
		}
		if err := a.confirm(*yes, "cluster adopt", args, "unmanaged VM", consequence); err != nil {
			return err
		}
		in.Consent = true
		return a.opsMutate(cmd.Context(), o, "cluster", args[0], "adopt", w, func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
			return o.AdoptMachine(ctx, args[0], in, opts...)
		})
	}
	return cmd
}

// machineText is a machine in one line.
func machineText(m hcp.Machine) string {
	disks := strconv.Itoa(len(m.Disks)) + " disks"
	if len(m.Disks) == 1 {
		disks = "1 disk"
	}
	return strings.Join([]string{m.Name, string(m.Power), sizeText(m.VCPUs, m.MemoryMiB, m.DiskGiB) + " on " + disks, string(m.Firmware)}, ", ")
}

func (a *app) showAdoption(in v1.AdoptMachine, plan v1.AdoptPlan) error {
	l := listing[v1.AdoptPlan]{noun: "plans", name: func(p v1.AdoptPlan) string { return p.Machine.Ref.ID }}
	m := plan.Machine
	details := [][2]string{{"Name", in.Name}, {"Project", a.nameAndID(string(plan.Project))}, {"Zone", plan.Zone}, {"Region", plan.Region},
		{"Provider name", m.Name}, {"Provider ID", m.Ref.ID}, {"Host", m.Ref.Host}, {"Power", string(m.Power)}, {"Firmware", string(m.Firmware)},
		{"Size", sizeText(m.VCPUs, m.MemoryMiB, m.DiskGiB)}}
	for _, d := range m.Disks {
		size := "size unknown"
		if d.SizeGiB > 0 {
			size = strconv.Itoa(d.SizeGiB) + " GiB"
		}
		details = append(details, [2]string{"Disk", d.Name + ", " + size})
	}
	details = append(details, quotaDetails(plan.Quota)...)
	return showDetails(a, l, plan, details)
}

func (a *app) vmUnmanage() *cobra.Command {
	cmd := &cobra.Command{
		Use: "unmanage VM", Short: "Stop managing a VM without deleting it (operators)", Args: a.wantArgs(1, 1, "VM"),
		Long: "Stop managing a VM. HCP removes its ownership marker and its record of the VM. The VM stays on the hypervisor in its current power state, with all " +
			"its disks, and is listed by cluster orphans. Its quota is released, and its ports on subnets are removed. To manage it again, use cluster adopt.",
		Example: examples(example{"Release a VM after a confirmation prompt", "vm unmanage web-1 --project demo --reason moved"},
			example{"Skip the confirmation prompt", "vm unmanage vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071 --reason moves --yes"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	reason := reasonFlag(cmd)
	w := a.addWaitFlags(cmd)
	yes := confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		if err := wantReason(*reason); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		vm, where, err := a.opsVMToChange(cmd.Context(), o, args[0])
		if err != nil {
			return err
		}
		if err := a.confirm(*yes, "vm unmanage", args, "VM", where+"The VM stays on the hypervisor, but HCP no longer manages it. If it has ports on subnets, it loses them."); err != nil {
			return err
		}
		return a.opsMutate(cmd.Context(), o, "vm", args[0], "unmanage", w, func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
			return o.UnmanageVM(ctx, vm, *reason, opts...)
		})
	}
	return cmd
}

// opsMutate is mutateOne for a command of the operators' scope.
func (a *app) opsMutate(ctx context.Context, o *client.Ops, noun, name, verb string, w *waitFlags,
	send func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error)) error {
	show := a.newProgress(w.progress)
	m, err := a.opsMutateOne(ctx, o, a.about(noun, name, verb), w, show, send)
	show.close()
	if err != nil {
		return err
	}
	return showOne(a, a.mutationListing(w), m)
}

// mutationListing shows the VM after its job, or the job if the command does not wait for it.
func (a *app) mutationListing(w *waitFlags) listing[mutation] {
	switch {
	case a.isDryRun:
		return triedListing
	case w.noWait:
		return startedListing
	}
	return waitedListing
}

func (a *app) opsMutateOne(ctx context.Context, o *client.Ops, subject about, w *waitFlags, show progress,
	send func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error)) (mutation, error) {
	key := w.key
	if key == "" {
		key = uuid.NewString()
	}
	accepted, err := send(ctx, client.WithKey(key))
	if err != nil {
		return mutation{}, subject.withKey(key).failed(err)
	}
	m := mutation{accepted.AcceptedView, accepted.Meta.Replayed, a.isDryRun, accepted.Resource, nil, nil}
	a.noteVolumeEffects(m.Job)
	if a.isDryRun || w.noWait {
		return m, nil
	}
	show.update(m.Job)
	if m.Job, err = a.followOps(ctx, o, w, show, m.JobID); err != nil {
		return m, a.about("job", string(m.JobID), "").failed(err)
	}
	if f := a.jobFailure(m.Job); f != nil {
		return m, f
	}
	if !hcp.IsID(hcp.KindVM, string(m.ResourceID)) {
		return m, nil
	}
	if v, err := o.GetVM(ctx, string(m.ResourceID)); err == nil {
		m.Resource = v.VMView
	} else {
		a.warn("the job finished, but the VM could not be fetched afterwards: " + a.about("vm", "", "").failed(err).Message)
	}
	return m, nil
}

// followOps is follow with an operator's token: the job is read again and again, for
// operators have no call that waits.
func (a *app) followOps(ctx context.Context, o *client.Ops, w *waitFlags, show progress, job hcp.JobID) (hcp.JobView, error) {
	return a.follow(ctx, w, show, job, func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		j, err := o.GetJob(ctx, string(job))
		if err == nil && !j.State.Final() {
			a.pause(ctx, min(d, opsLookPause))
		}
		return j.JobView, err
	})
}

// opsLookPause is between two looks at a job.
const opsLookPause = 250 * time.Millisecond
