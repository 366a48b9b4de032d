package vm

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func vmResize(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "resize VM...", Short: "Change the flavor or grow the boot disk of VMs", Args: a.WantArgs(1, -1, "VM"),
		Long: "Resize VMs. Some clusters can add vCPUs and memory to a running VM; for other changes, stop the VM first. Disks cannot be shrunk:\n" +
			"if the new flavor has a smaller disk, pass the current size with --disk-gib.",
		Example: command.Examples(
			command.Example("Change the flavor", "vm resize web-1 --flavor large"),
			command.Example("Grow only the disk; the VM can keep running", "vm resize web-1 --disk-gib 40")),
		ValidArgsFunction: a.CompleteMany(a.VMNames),
	}
	w := a.AddWaitFlags(cmd)
	in := v1.ResizeVM{}
	cmd.Flags().StringVar(&in.Flavor, "flavor", "", "new flavor")
	cmd.Flags().IntVar(&in.DiskGiB, "disk-gib", 0, "boot disk size in GiB (default: the flavor's disk size)")
	a.CompleteFlag(cmd, "flavor", a.FlavorNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Flavor == "" && !a.Given("disk-gib") {
			return failure.Usage("missing_flag", "resize requires --flavor, --disk-gib, or both")
		}
		if a.Given("disk-gib") && in.DiskGiB < 1 {
			return failure.Usage("invalid_flag", "--disk-gib must be at least 1")
		}
		return a.MutateAll(cmd.Context(), "vm", "resize", w, args,
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.ResizeVM(ctx, name, in, opts...)
			})
	}
	return cmd
}

func vmPause(a *command.App) *cobra.Command {
	return powerVerb(a, "pause", "Pause VMs, keeping their state in memory", (*client.Project).PauseVM, nil,
		command.Example("Pause a VM", "vm pause web-1"), command.Example("Pause several VMs", "vm pause web-1 web-2"))
}

func vmSuspend(a *command.App) *cobra.Command {
	return powerVerb(a, "suspend", "Suspend VMs to disk and free their host resources", (*client.Project).SuspendVM, nil,
		command.Example("Suspend a VM", "vm suspend web-1"),
		command.Example("Print the job ID and return without waiting", "vm suspend web-1 --no-wait -o name"))
}

func vmResume(a *command.App) *cobra.Command {
	return powerVerb(a, "resume", "Resume paused or suspended VMs", (*client.Project).ResumeVM, nil,
		command.Example("Resume a VM", "vm resume web-1"), command.Example("Resume several VMs", "vm resume web-1 web-2"))
}

func vmRecover(a *command.App) *cobra.Command {
	return powerVerb(a, "recover", "Recover VMs that are stuck in a job past its deadline", (*client.Project).RecoverVM, nil,
		command.Example("Recover a VM from a stuck snapshot job", "vm recover web-1"),
		command.Example("Return without waiting", "vm recover web-1 --no-wait"))
}
