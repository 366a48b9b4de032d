package vm

import (
	"context"
	"maps"
	"slices"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

type updateFlags struct {
	name, description  string
	labels, dropLabels []string
	protect, noProtect bool
	ifMatch, key       string
	onPowerDrift       string
	expires            string

	autoRestart, noAutoRestart bool
}

func vmUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update VM", Short: "Update a VM's name, description, labels, protection, expiry or drift policy", Args: a.WantArgs(1, 1, "VM"),
		Long: "Update a VM's name, description, labels, deletion protection, automatic restart, expiry or drift policy. The update applies only to the version that hcpctl has just read, so concurrent " +
			"changes are not overwritten. Use --if-match to require a specific generation.",
		Example: command.Examples(
			command.Example("Add one label and remove another", "vm update web-1 --label tier=web --remove-label old"),
			command.Example("Enable deletion protection", "vm update web-1 --protect"),
			command.Example("Restart the VM whenever it is stopped outside HCP", "vm update web-1 --on-power-drift revert"),
			command.Example("Rename the VM only if it is still at generation 7", "vm update web-1 --name www-1 --if-match 7")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	f := &updateFlags{}
	cmd.Flags().StringVar(&f.name, "name", "", "new name")
	cmd.Flags().StringVar(&f.description, "description", "", "new description; an empty value removes it")
	cmd.Flags().StringArrayVarP(&f.labels, "label", "l", nil, "set a label, as key=value (repeatable)")
	cmd.Flags().StringArrayVar(&f.dropLabels, "remove-label", nil, "remove the label with this key (repeatable)")
	cmd.Flags().BoolVar(&f.protect, "protect", false, "enable deletion protection")
	cmd.Flags().BoolVar(&f.noProtect, "no-protect", false, "disable deletion protection")
	cmd.Flags().BoolVar(&f.autoRestart, "auto-restart", false, "restart the VM after a crash or a host reboot")
	cmd.Flags().BoolVar(&f.noAutoRestart, "no-auto-restart", false, "do not restart the VM after a crash or a host reboot")
	cmd.Flags().StringVar(&f.onPowerDrift, "on-power-drift", "", "what to do when the power state changes outside HCP: report, revert or accept")
	a.CompleteFlag(cmd, "on-power-drift", command.DriftPolicyWords)
	cmd.Flags().StringVar(&f.expires, "expires", "", "expiry, as a duration from now, a timestamp, or never")
	cmd.Flags().StringVar(&f.ifMatch, "if-match", "", "update only if the VM is at this generation (default: the generation just read)")
	cmd.Flags().StringVar(&f.key, "idempotency-key", "", "key that makes it safe to repeat this request (default: random)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return updateVM(cmd.Context(), a, args[0], f) }
	return cmd
}

func updateVM(ctx context.Context, a *command.App, name string, f *updateFlags) error {
	changesLabels := len(f.labels) > 0 || len(f.dropLabels) > 0
	switch {
	case f.protect && f.noProtect:
		return failure.Usage("invalid_flag", "--protect and --no-protect are mutually exclusive")
	case f.autoRestart && f.noAutoRestart:
		return failure.Usage("invalid_flag", "--auto-restart and --no-auto-restart are mutually exclusive")
	case !f.autoRestart && !f.noAutoRestart &&
		!a.Given("name") && !a.Given("description") && !changesLabels && !f.protect && !f.noProtect && !a.Given("on-power-drift") &&
		!a.Given("expires"):
		return failure.Usage("nothing_to_change",
			"nothing to change: specify --name, --description, --label, --remove-label, --protect, --no-protect, "+
				"--auto-restart, --no-auto-restart, --expires or --on-power-drift").
			WithTry(a.CommandLine("vm", "update", "--help"))
	}
	if a.Given("on-power-drift") && !slices.Contains(hcp.DriftPolicies(), hcp.DriftPolicy(f.onPowerDrift)) {
		return failure.Usage("invalid_flag", "--on-power-drift must be one of %s, not %q", display.JoinWords(hcp.DriftPolicies()), f.onPowerDrift)
	}
	labels, err := command.ParseLabels("label", f.labels)
	if err != nil {
		return err
	}
	if f.expires, err = a.ExpiryText(f.expires); err != nil {
		return err
	}
	p, err := a.ProjectFor(name)
	if err != nil {
		return err
	}
	// The read gives the generation, and the labels that the change keeps.
	now, err := p.GetVM(ctx, name)
	if err != nil {
		return a.About("vm", name, "update").Failed(err)
	}
	condition := client.IfGeneration(now.Generation)
	if f.ifMatch != "" {
		if condition, err = command.ParseGeneration("vm", f.ifMatch); err != nil {
			return err
		}
	}
	key := f.key
	if key == "" {
		key = uuid.NewString()
	}
	changed, _, err := p.UpdateVM(ctx, string(now.ID), f.change(a, now, labels, changesLabels), condition, client.WithKey(key))
	if err != nil {
		return a.About("vm", name, "update").WithKey(key).Failed(err)
	}
	if a.IsForPeople() { // The response lacks what the inventory scan observed, and an update does not change that.
		changed.State, changed.Addresses, changed.LastSeen = now.State, now.Addresses, now.LastSeen
	}
	return command.ShowOne(a, command.VMListing, changed)
}

func (f *updateFlags) change(a *command.App, now hcp.VMView, labels map[string]string, changesLabels bool) v1.UpdateVM {
	var in v1.UpdateVM
	if a.Given("name") {
		in.Name = &f.name
	}
	if a.Given("description") {
		in.Description = &f.description
	}
	if a.Given("expires") {
		in.ExpiresAt = &f.expires
	}
	if a.Given("on-power-drift") {
		in.Reconcile = &hcp.Reconcile{Power: hcp.DriftPolicy(f.onPowerDrift)}
	}
	if f.protect || f.noProtect {
		in.DeletionProtection = &f.protect
	}
	if f.autoRestart || f.noAutoRestart {
		in.AutoRestart = &f.autoRestart
	}
	if changesLabels {
		merged := maps.Clone(now.Labels)
		if merged == nil {
			merged = map[string]string{}
		}
		maps.Copy(merged, labels)
		for _, k := range f.dropLabels {
			delete(merged, k)
		}
		in.Labels = &merged
	}
	return in
}
