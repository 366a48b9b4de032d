package vm

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func vmStart(a *command.App) *cobra.Command {
	return powerVerb(a, "start", "Start VMs", (*client.Project).StartVM, (*client.Project).StartVMs,
		command.Example("Start a VM and wait until it is running", "vm start web-1"),
		command.Example("Start several VMs and show the result for each", "vm start web-1 web-2"),
		command.Example("Start all VMs with a label, unless more than 20 match", "vm start -l tier=web --max 20"))
}

func vmReboot(a *command.App) *cobra.Command {
	return powerVerb(a, "reboot", "Reboot VMs", (*client.Project).RebootVM, (*client.Project).RebootVMs,
		command.Example("Reboot a VM and wait until it is running again", "vm reboot web-1"),
		command.Example("Print the job ID and return without waiting", "vm reboot web-1 --no-wait -o name"))
}

func vmRefresh(a *command.App) *cobra.Command {
	return powerVerb(a, "refresh", "Refresh the state of VMs from the hypervisor", (*client.Project).RefreshVM, nil,
		command.Example("Refresh a VM after an operation with an unknown outcome", "vm refresh web-1"),
		command.Example("Print the result as JSON", "vm refresh web-1 -o json"))
}

// powerVerb is a verb that takes nothing but the VM. many is nil where it has no bulk.
func powerVerb(a *command.App, verb, short string,
	call func(*client.Project, context.Context, string, ...client.CallOption) (client.Accepted, error),
	many func(*client.Project, context.Context, v1.PickVMs, ...client.CallOption) (v1.Bulk, error),
	list ...command.ExampleLine) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " VM...", Short: short, Args: a.WantArgs(1, -1, "VM"), Example: command.Examples(list...),
		ValidArgsFunction: a.CompleteMany(a.VMNames),
	}
	w, picked := a.AddWaitFlags(cmd), &command.PickFlags{}
	if many != nil {
		picked = a.AddPickFlags(cmd)
	}
	var yes *bool // nil: the verb interrupts no guest
	if verb == "reboot" {
		yes = command.ConfirmFlag(cmd)
	}
	var reason *string // nil: operators do not have the verb
	if verb == "start" {
		reason = operatorReasonFlag(cmd)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if reason != nil && isOperatorPower(a, picked) {
			return opsStart(cmd.Context(), a, w, args, *reason)
		}
		if yes != nil {
			names, err := a.Meant(cmd.Context(), picked, args)
			if err != nil {
				return err
			}
			if err := a.Guard(*yes, "vm "+verb, names, "VM", "The guest is unavailable until it has restarted."); err != nil {
				return err
			}
		}
		if picked.IsGiven() {
			in, err := picked.Pick()
			if err != nil {
				return err
			}
			return mutateBulk(cmd.Context(), a, verb, w, func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error) {
				return many(p, ctx, in, key)
			})
		}
		return a.MutateAll(cmd.Context(), "vm", verb, w, args,
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return call(p, ctx, name, opts...)
			})
	}
	return cmd
}

func vmStop(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "stop VM...", Short: "Stop VMs", Args: a.WantArgs(1, -1, "VM"),
		Long: "Shut down the guest gracefully and wait until the VM is stopped. If Proxmox VE high availability manages the VM, it is powered off at the timeout. --force powers the VM off immediately; data not yet written to disk is lost, so it asks for confirmation. In a protected context, every stop asks for confirmation.",
		Example: command.Examples(
			command.Example("Give the guest two minutes to shut down", "vm stop web-1 --timeout 2m"),
			command.Example("Power off immediately without a confirmation prompt", "vm stop web-1 --force --yes"),
			command.Example("Stop all VMs with a label", "vm stop -l tier=web"),
			command.Example("Stop a tenant's VM with an operator token", "vm stop web-1 --project demo --reason 'memory replacement'")),
		ValidArgsFunction: a.CompleteMany(a.VMNames),
	}
	w, picked := a.AddWaitFlags(cmd), a.AddPickFlags(cmd)
	force := cmd.Flags().Bool("force", false, "power off immediately instead of shutting down the guest")
	timeout := cmd.Flags().Duration("timeout", 0, "time to allow for guest shutdown, 1s to 1h (default: set by the server, 60s)")
	yes, reason := command.ConfirmFlag(cmd), operatorReasonFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := v1.StopVM{Mode: hcp.StopGraceful}
		if a.Given("timeout") {
			n, err := command.Seconds("timeout", *timeout)
			if err != nil {
				return err
			}
			in.TimeoutS = n
		}
		ask, verb, consequence := a.Guard, "vm stop", "The guest shuts down."
		if *force {
			if in.TimeoutS != 0 {
				return failure.Usage("invalid_flag", "--force does not wait for the guest and cannot be combined with --timeout")
			}
			in.Mode = hcp.StopForce
			ask, verb, consequence = a.Confirm, "vm stop --force", "The VM is powered off immediately. Data not yet written to disk is lost."
		}
		if isOperatorPower(a, picked) {
			confirm := func(identity string) error { return ask(*yes, verb, args, "VM", identity+consequence) }
			return opsStop(cmd.Context(), a, w, args, v1.OpsStopVM{StopVM: in, Reason: *reason}, confirm)
		}
		names, err := a.Meant(cmd.Context(), picked, args)
		if err != nil {
			return err
		}
		if err := ask(*yes, verb, names, "VM", consequence); err != nil {
			return err
		}
		if picked.IsGiven() {
			pick, err := picked.Pick()
			if err != nil {
				return err
			}
			return mutateBulk(cmd.Context(), a, "stop", w, func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error) {
				return p.StopVMs(ctx, v1.StopVMs{PickVMs: pick, StopVM: in}, key)
			})
		}
		return a.MutateAll(cmd.Context(), "vm", "stop", w, args,
			func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
				return p.StopVM(ctx, name, in, opts...)
			})
	}
	return cmd
}

func vmWait(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait VM", Short: "Wait for a VM to reach a state, get an IP address or be deleted", Args: a.WantArgs(1, 1, "VM"),
		Long: "Wait until one of the conditions is met. The command fails early if none can be met, for example because the VM is deleted or in the error state.",
		Example: command.Examples(
			command.Example("Wait until the VM is running or stopped", "vm wait web-1 --for state=running,stopped"),
			command.Example("Wait until the guest has an IP address", "vm wait web-1 --for address --wait-timeout 2m"),
			command.Example("Wait for a VM that has not been created yet", "vm wait web-1 --for state=running --allow-missing")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	condition := cmd.Flags().String("for", "state=running", "condition: state=STATE[,STATE], address or deleted")
	timeout := cmd.Flags().Duration("wait-timeout", 10*time.Minute, "maximum time to wait")
	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "timeout" { // its name of old
			name = "wait-timeout"
		}
		return pflag.NormalizedName(name)
	})
	allowMissing := cmd.Flags().Bool("allow-missing", false, "wait for a VM that does not exist yet")
	a.CompleteFlag(cmd, "for", command.WaitWords)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		want, err := ParseCondition(*condition)
		if err != nil {
			return err
		}
		if *timeout <= 0 {
			return failure.Usage("invalid_flag", "--wait-timeout must be greater than 0")
		}
		v, err := Wait(cmd.Context(), a, args[0], want, *timeout, *allowMissing)
		if err != nil {
			return err
		}
		return command.ShowOne(a, command.VMListing, v)
	}
	return cmd
}
