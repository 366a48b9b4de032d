package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) vmStart() *cobra.Command {
	return a.powerVerb("start", "Start VMs", (*client.Project).StartVM, (*client.Project).StartVMs,
		example{"Start a VM and wait until it is running", "vm start web-1"}, example{"Start several VMs and show the result for each", "vm start web-1 web-2"},
		example{"Start all VMs with a label, unless more than 20 match", "vm start -l tier=web --max 20"})
}

func (a *app) vmReboot() *cobra.Command {
	return a.powerVerb("reboot", "Reboot VMs", (*client.Project).RebootVM, (*client.Project).RebootVMs,
		example{"Reboot a VM and wait until it is running again", "vm reboot web-1"}, example{"Print the job ID and return without waiting", "vm reboot web-1 --no-wait -o name"})
}

func (a *app) vmRefresh() *cobra.Command {
	return a.powerVerb("refresh", "Refresh the state of VMs from the hypervisor", (*client.Project).RefreshVM, nil,
		example{"Refresh a VM after an operation with an unknown outcome", "vm refresh web-1"}, example{"Print the result as JSON", "vm refresh web-1 -o json"})
}

// powerVerb is a verb that takes nothing but the VM. many is nil where it has no bulk.
func (a *app) powerVerb(verb, short string, call func(*client.Project, context.Context, string, ...client.CallOption) (client.Accepted, error),
	many func(*client.Project, context.Context, v1.PickVMs, ...client.CallOption) (v1.Bulk, error), list ...example) *cobra.Command {
	cmd := &cobra.Command{
		Use: verb + " VM...", Short: short, Args: a.wantArgs(1, -1, "VM"), Example: examples(list...),
		ValidArgsFunction: a.completeMany(a.vmNames),
	}
	w, picked := a.addWaitFlags(cmd), &pickFlags{}
	if many != nil {
		picked = a.addPickFlags(cmd)
	}
	var yes *bool // nil: the verb interrupts no guest
	if verb == "reboot" {
		yes = confirmFlag(cmd)
	}
	var reason *string // nil: operators do not have the verb
	if verb == "start" {
		reason = operatorReasonFlag(cmd)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if reason != nil && a.isOperatorPower(picked) {
			return a.opsStart(cmd.Context(), w, args, *reason)
		}
		if yes != nil {
			names, err := a.meant(cmd.Context(), picked, args)
			if err != nil {
				return err
			}
			if err := a.guard(*yes, "vm "+verb, names, "VM", "The guest is unavailable until it has restarted."); err != nil {
				return err
			}
		}
		if picked.isGiven() {
			in, err := picked.pick()
			if err != nil {
				return err
			}
			return a.mutateBulk(cmd.Context(), verb, w, func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error) {
				return many(p, ctx, in, key)
			})
		}
		return a.mutateAll(cmd.Context(), "vm", verb, w, args, func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return call(p, ctx, name, opts...)
		})
	}
	return cmd
}

func (a *app) vmStop() *cobra.Command {
	cmd := &cobra.Command{
		Use: "stop VM...", Short: "Stop VMs", Args: a.wantArgs(1, -1, "VM"),
		Long: "Shut down the guest gracefully and wait until the VM is stopped. If Proxmox VE high availability manages the VM, it is powered off at the timeout. --force powers the VM off immediately; data not yet written to disk is lost, so it asks for confirmation. In a protected context, every stop asks for confirmation.",
		Example: examples(
			example{"Give the guest two minutes to shut down", "vm stop web-1 --timeout 2m"},
			example{"Power off immediately without a confirmation prompt", "vm stop web-1 --force --yes"},
			example{"Stop all VMs with a label", "vm stop -l tier=web"},
			example{"Stop a tenant's VM with an operator token", "vm stop web-1 --project demo --reason 'memory replacement'"}),
		ValidArgsFunction: a.completeMany(a.vmNames),
	}
	w, picked := a.addWaitFlags(cmd), a.addPickFlags(cmd)
	force := cmd.Flags().Bool("force", false, "power off immediately instead of shutting down the guest")
	timeout := cmd.Flags().Duration("timeout", 0, "time to allow for guest shutdown, 1s to 1h (default: set by the server, 60s)")
	yes, reason := confirmFlag(cmd), operatorReasonFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := v1.StopVM{Mode: hcp.StopGraceful}
		if a.given("timeout") {
			n, err := seconds("timeout", *timeout)
			if err != nil {
				return err
			}
			in.TimeoutS = n
		}
		ask, verb, consequence := a.guard, "vm stop", "The guest shuts down."
		if *force {
			if in.TimeoutS != 0 {
				return usage("invalid_flag", "--force does not wait for the guest and cannot be combined with --timeout")
			}
			in.Mode = hcp.StopForce
			ask, verb, consequence = a.confirm, "vm stop --force", "The VM is powered off immediately. Data not yet written to disk is lost."
		}
		if a.isOperatorPower(picked) {
			confirm := func(identity string) error { return ask(*yes, verb, args, "VM", identity+consequence) }
			return a.opsStop(cmd.Context(), w, args, v1.OpsStopVM{StopVM: in, Reason: *reason}, confirm)
		}
		names, err := a.meant(cmd.Context(), picked, args)
		if err != nil {
			return err
		}
		if err := ask(*yes, verb, names, "VM", consequence); err != nil {
			return err
		}
		if picked.isGiven() {
			pick, err := picked.pick()
			if err != nil {
				return err
			}
			return a.mutateBulk(cmd.Context(), "stop", w, func(ctx context.Context, p *client.Project, key client.CallOption) (v1.Bulk, error) {
				return p.StopVMs(ctx, v1.StopVMs{PickVMs: pick, StopVM: in}, key)
			})
		}
		return a.mutateAll(cmd.Context(), "vm", "stop", w, args, func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.StopVM(ctx, name, in, opts...)
		})
	}
	return cmd
}

func (a *app) vmWait() *cobra.Command {
	cmd := &cobra.Command{
		Use: "wait VM", Short: "Wait for a VM to reach a state, get an IP address or be deleted", Args: a.wantArgs(1, 1, "VM"),
		Long: "Wait until one of the conditions is met. The command fails early if none can be met, for example because the VM is deleted or in the error state.",
		Example: examples(
			example{"Wait until the VM is running or stopped", "vm wait web-1 --for state=running,stopped"},
			example{"Wait until the guest has an IP address", "vm wait web-1 --for address --wait-timeout 2m"},
			example{"Wait for a VM that has not been created yet", "vm wait web-1 --for state=running --allow-missing"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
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
	a.completeFlag(cmd, "for", waitWords)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		want, err := parseCondition(*condition)
		if err != nil {
			return err
		}
		if *timeout <= 0 {
			return usage("invalid_flag", "--wait-timeout must be greater than 0")
		}
		v, err := a.waitVM(cmd.Context(), args[0], want, *timeout, *allowMissing)
		if err != nil {
			return err
		}
		return showOne(a, vmListing, v)
	}
	return cmd
}
