package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func clusterAdopt(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "adopt CLUSTER PROVIDER-ID", Short: "Adopt an unmanaged VM into a project", Args: a.WantArgs(2, 2, "cluster and the provider ID"),
		Long: "Adopt a VM that HCP did not create into the project given by --project. HCP inspects the VM and asks for confirmation, because the project can then start, " +
			"stop and delete it. HCP writes only its ownership marker to the VM, which can keep running. The VM counts against the quota. A VM that is already managed by this or another " +
			"HCP installation is rejected, unless you use --take-over because the other installation is lost. The adopted VM has deletion protection enabled. " +
			"With --rebind, HCP adds no VM, but points the missing VM given by --name at a VM that has its marker under a new provider ID.",
		Example: command.Examples(
			command.Example("Inspect a VM and adopt it after confirmation", "cluster adopt lab 104 --project demo --name web-1 --zone local"),
			command.Example("Preview the adoption without applying it", "cluster adopt lab 104 --project demo --name web-1 --zone local --dry-run"),
			command.Example("Rebind a missing VM whose backup was restored under a new ID",
				"cluster adopt lab 117 --project demo --name web-1 --zone local --rebind")),
		ValidArgsFunction: a.CompleteOne(a.ClusterNames),
	}
	in := v1.AdoptMachine{}
	cmd.Flags().StringVar(&in.Name, "name", "", "name for the VM in the project (required)")
	cmd.Flags().StringVar(&in.Zone, "zone", "", "zone that contains the cluster (required)")
	cmd.Flags().StringVar(&in.Owner, "owner", "", "user whose quota the VM counts against (default: you)")
	cmd.Flags().StringVar(&in.Description, "description", "", "description of the VM")
	cmd.Flags().BoolVar(&in.Rebind, "rebind", false, "point the missing VM given by --name at this provider ID instead of adding a VM")
	cmd.Flags().StringVar(&in.TakeOver, "take-over", "", "replace this ownership `marker` of a lost HCP installation, as shown by cluster orphans")
	labels := cmd.Flags().StringArrayP("label", "l", nil, "label to set, as key=value (repeatable)")
	a.CompleteFlag(cmd, "zone", a.ZoneNames)
	w := a.AddWaitFlags(cmd)
	yes := command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		in.ProviderRef, in.Project = args[1], a.Known.Project
		for _, need := range []struct{ flag, value string }{{"project", in.Project}, {"name", in.Name}, {"zone", in.Zone}} {
			if need.value == "" {
				return failure.Usage("missing_flag", "hcpctl cluster adopt requires --%s", need.flag)
			}
		}
		if in.Labels, err = command.ParseLabels("label", *labels); err != nil {
			return err
		}
		plan, err := o.PlanAdoption(cmd.Context(), args[0], in)
		if err != nil {
			return a.About("cluster", args[0], "adopt").Failed(err)
		}
		if a.IsDryRun {
			return showAdoption(a, in, plan)
		}
		consequence := fmt.Sprintf("It is %s.\nProject %s will be able to start, stop and delete it. HCP writes only its ownership marker to the VM.",
			display.Printable(machineText(plan.Machine)), display.Printable(in.Project))
		if in.TakeOver != "" {
			consequence += "\nThis replaces the existing marker. If the installation that wrote it is still running, it loses control of the VM."
		}
		if in.Rebind {
			consequence = fmt.Sprintf("It is %s.\nVM %s of project %s will refer to it from now on, and deleting that VM will delete it.",
				display.Printable(machineText(plan.Machine)), display.Printable(in.Name), display.Printable(in.Project))
		}
		if err := a.Confirm(*yes, "cluster adopt", args, "unmanaged VM", consequence); err != nil {
			return err
		}
		in.Consent = true
		return a.OpsMutate(cmd.Context(), o, "cluster", args[0], "adopt", w,
			func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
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
	return strings.Join([]string{m.Name, string(m.Power), command.SizeText(m.VCPUs, m.MemoryMiB, m.DiskGiB) + " on " + disks,
		string(m.Firmware)}, ", ")
}

func showAdoption(a *command.App, in v1.AdoptMachine, plan v1.AdoptPlan) error {
	l := command.Listing[v1.AdoptPlan]{Noun: "plans", Name: func(p v1.AdoptPlan) string { return p.Machine.Ref.ID }}
	m := plan.Machine
	details := [][2]string{{"Name", in.Name}, {"Project", a.NameAndID(string(plan.Project))}, {"Zone", plan.Zone}, {"Region", plan.Region},
		{"Provider name", m.Name}, {"Provider ID", m.Ref.ID}, {"Host", m.Ref.Host}, {"Power", string(m.Power)}, {"Firmware", string(m.Firmware)},
		{"Size", command.SizeText(m.VCPUs, m.MemoryMiB, m.DiskGiB)}}
	for _, d := range m.Disks {
		size := "size unknown"
		if d.SizeGiB > 0 {
			size = strconv.Itoa(d.SizeGiB) + " GiB"
		}
		details = append(details, [2]string{"Disk", d.Name + ", " + size})
	}
	details = append(details, command.QuotaDetails(plan.Quota)...)
	return command.ShowDetails(a, l, plan, details)
}
