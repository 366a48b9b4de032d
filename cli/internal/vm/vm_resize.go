package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) vmResize() *cobra.Command {
	cmd := &cobra.Command{
		Use: "resize VM...", Short: "Change the flavor or grow the boot disk of VMs", Args: a.wantArgs(1, -1, "VM"),
		Long: "Resize VMs. Some clusters can add vCPUs and memory to a running VM; for other changes, stop the VM first. Disks cannot be shrunk:\n" +
			"if the new flavor has a smaller disk, pass the current size with --disk-gib.",
		Example: examples(
			example{"Change the flavor", "vm resize web-1 --flavor large"},
			example{"Grow only the disk; the VM can keep running", "vm resize web-1 --disk-gib 40"}),
		ValidArgsFunction: a.completeMany(a.vmNames),
	}
	w := a.addWaitFlags(cmd)
	in := v1.ResizeVM{}
	cmd.Flags().StringVar(&in.Flavor, "flavor", "", "new flavor")
	cmd.Flags().IntVar(&in.DiskGiB, "disk-gib", 0, "boot disk size in GiB (default: the flavor's disk size)")
	a.completeFlag(cmd, "flavor", a.flavorNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Flavor == "" && !a.given("disk-gib") {
			return usage("missing_flag", "resize requires --flavor, --disk-gib, or both")
		}
		if a.given("disk-gib") && in.DiskGiB < 1 {
			return usage("invalid_flag", "--disk-gib must be at least 1")
		}
		return a.mutateAll(cmd.Context(), "vm", "resize", w, args, func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.ResizeVM(ctx, name, in, opts...)
		})
	}
	return cmd
}

func (a *app) vmPause() *cobra.Command {
	return a.powerVerb("pause", "Pause VMs, keeping their state in memory", (*client.Project).PauseVM, nil,
		example{"Pause a VM", "vm pause web-1"}, example{"Pause several VMs", "vm pause web-1 web-2"})
}

func (a *app) vmSuspend() *cobra.Command {
	return a.powerVerb("suspend", "Suspend VMs to disk and free their host resources", (*client.Project).SuspendVM, nil,
		example{"Suspend a VM", "vm suspend web-1"}, example{"Print the job ID and return without waiting", "vm suspend web-1 --no-wait -o name"})
}

func (a *app) vmResume() *cobra.Command {
	return a.powerVerb("resume", "Resume paused or suspended VMs", (*client.Project).ResumeVM, nil,
		example{"Resume a VM", "vm resume web-1"}, example{"Resume several VMs", "vm resume web-1 web-2"})
}

func (a *app) vmRecover() *cobra.Command {
	return a.powerVerb("recover", "Recover VMs that are stuck in a job past its deadline", (*client.Project).RecoverVM, nil,
		example{"Recover a VM from a stuck snapshot job", "vm recover web-1"}, example{"Return without waiting", "vm recover web-1 --no-wait"})
}
