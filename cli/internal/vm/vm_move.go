package vm

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func vmMove(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "move VM", Short: "Move a VM to another cluster, on any hypervisor (operators)", Args: a.WantArgs(1, 1, "VM"),
		Long: "Move a VM to another cluster of its zone. The VM is stopped while its disks are copied. It keeps its ID, name, volumes, " +
			"MAC addresses and static IP addresses. The command shows the plan and asks for confirmation.\n\n" +
			"The original stays on the former cluster, retired, until you delete it with --confirm or return to it with --roll-back. " +
			"List such VMs with: hcpctl vm list --filter 'move = unconfirmed'",
		Example: command.Examples(
			command.Example("List the steps, blockers and warnings", "vm move web-1 --project demo --to-cluster kvm --dry-run"),
			command.Example("Move the VM", "vm move web-1 --project demo --to-cluster kvm"),
			command.Example("Delete the original once the guest works", "vm move web-1 --project demo --confirm"),
			command.Example("Return to the original", "vm move web-1 --project demo --roll-back")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	var in v1.MoveRequest
	cmd.Flags().StringVar(&in.ToCluster, "to-cluster", "", "cluster to move the VM to")
	cmd.Flags().BoolVar(&in.DriversInstalled, "drivers-installed", false, "the guest already has the drivers for the target's disk controller")
	cmd.Flags().BoolVar(&in.NoConvert, "no-convert", false, "do not convert the guest with virt-v2v")
	timeout := cmd.Flags().Duration("stop-timeout", 0, "time to allow for guest shutdown, 1s to 1h (default: set by the server, 60s)")
	confirm := cmd.Flags().Bool("confirm", false, "finish an earlier move by deleting the original and its disks")
	rollBack := cmd.Flags().Bool("roll-back", false, "undo an earlier move, and discard what the guest has written since")
	a.CompleteFlag(cmd, "to-cluster", a.ClusterNames)
	w, yes := a.AddWaitFlags(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if a.Given("stop-timeout") {
			if in.StopTimeoutS, err = command.Seconds("stop-timeout", *timeout); err != nil {
				return err
			}
		}
		switch isEnd := *confirm || *rollBack; {
		case *confirm && *rollBack, isEnd && in != (v1.MoveRequest{}):
			return failure.Usage("invalid_flag", "--confirm and --roll-back cannot be combined with each other or with the flags of a new move")
		case !isEnd && in.ToCluster == "":
			return failure.Usage("missing_flag", "hcpctl vm move requires --to-cluster, --confirm or --roll-back")
		}
		if err := w.Check(); err != nil {
			return err
		}
		m := mover{App: a, name: args[0], wait: w, yes: *yes}
		if m.ops, err = a.Ops(); err != nil {
			return err
		}
		if m.vm, m.identity, err = a.OpsVMToChange(cmd.Context(), m.ops, m.name); err != nil {
			return err
		}
		switch {
		case *confirm:
			return m.send(cmd.Context(), "vm move --confirm", "Its retired copy is deleted with all its disks, and the move can no longer be rolled back.",
				m.ops.ConfirmMove)
		case *rollBack:
			return m.rollBack(cmd.Context())
		}
		return m.move(cmd.Context(), in)
	}
	return cmd
}

// mover is one run of vm move.
type mover struct {
	*command.App
	ops      *client.Ops
	name     string // as it was typed
	vm       string // ID or LRN
	identity string // see OpsVMToChange
	wait     *command.WaitFlags
	yes      bool
}

func (m mover) move(ctx context.Context, in v1.MoveRequest) error {
	plan, err := m.ops.PlanMove(ctx, m.vm, in)
	if err != nil {
		return m.About("vm", m.name, "move").Failed(err)
	}
	switch {
	case m.IsDryRun:
		l := command.Listing[v1.MovePlan]{Noun: "plans", Name: func(p v1.MovePlan) string { return string(p.VM) }}
		if err := command.ShowDetails(m.App, l, plan, m.planDetails(plan)); err != nil {
			return err
		}
		return m.blocked(plan)
	case len(plan.Blockers) > 0 && !m.yes: // With --yes the server decides, because it may know the idempotency key.
		return m.blocked(plan)
	case len(plan.Blockers) == 0 && (m.IsForPeople() || !m.yes && m.Term.In):
		if err := m.Describe(m.IO.Err, m.planDetails(plan)); err != nil {
			return err
		}
	}
	return m.send(ctx, "vm move", "It is unavailable while its disks are copied.",
		func(ctx context.Context, vm string, opts ...client.CallOption) (client.Accepted, error) {
			return m.ops.MoveVM(ctx, vm, in, opts...)
		})
}

func (m mover) rollBack(ctx context.Context) error {
	consequence := "It is powered off and returns to its former cluster. Everything that the guest has written since the move is lost."
	if willPrompt(m.App, m.yes) {
		plan, err := m.ops.RollBackMove(ctx, m.vm, client.DryRun())
		if err != nil {
			return m.About("vm", m.name, "move").Failed(err)
		}
		for _, sentence := range command.VolumeEffects(plan.Job) {
			consequence += "\n" + sentence
		}
	}
	return m.send(ctx, "vm move --roll-back", consequence, m.ops.RollBackMove)
}

func (m mover) blocked(plan v1.MovePlan) error {
	if len(plan.Blockers) == 0 {
		return nil
	}
	e := plan.Refusal()
	return &failure.Error{Code: e.Code, Reason: e.Reason, Message: e.Message, Hint: e.Hint, Details: e.Details}
}

func (m mover) send(ctx context.Context, command, consequence string, call func(context.Context, string, ...client.CallOption) (client.Accepted, error)) error {
	if err := m.Confirm(m.yes, command, []string{m.name}, "VM", m.identity+consequence); err != nil {
		return err
	}
	return m.OpsMutate(ctx, m.ops, "vm", m.name, "move", m.wait,
		func(ctx context.Context, opts ...client.CallOption) (client.Accepted, error) {
			return call(ctx, m.vm, opts...)
		})
}

func (m mover) planDetails(plan v1.MovePlan) [][2]string {
	details := [][2]string{{"VM", string(plan.VM)}, {"From cluster", m.NameOf(string(plan.From))}, {"To cluster", m.NameOf(string(plan.To))},
		{"To copy", fmt.Sprintf("up to %d GiB", plan.BytesToCopy>>30)}}
	for i, step := range plan.Steps {
		details = append(details, [2]string{fmt.Sprintf("Step %d", i+1), step})
	}
	for _, w := range plan.Warnings {
		details = append(details, [2]string{"Warning", w.Message})
	}
	for _, b := range plan.Blockers {
		details = append(details, [2]string{"Blocker", b.Message})
	}
	return details
}

// opsVMListingFor adds the column MOVE if one of the VMs has a pending move, and SERVICE if one is part of a managed resource.
func opsVMListingFor(vms []v1.OpsVM) command.Listing[v1.OpsVM] {
	l := opsVMListing
	if slices.ContainsFunc(vms, func(v v1.OpsVM) bool { return v.Move != nil }) {
		l.Columns = append(slices.Clone(l.Columns),
			command.Column[v1.OpsVM]{Head: "MOVE", Keep: true, Cell: func(_ *command.App, v v1.OpsVM) string {
				if v.Move == nil {
					return ""
				}
				return string(v.Move.State)
			}})
	}
	if slices.ContainsFunc(vms, func(v v1.OpsVM) bool { return v.Service != nil }) {
		l.Columns = append(slices.Clone(l.Columns),
			command.Column[v1.OpsVM]{Head: "SERVICE", Keep: true, Cell: func(_ *command.App, v v1.OpsVM) string { return serviceText(v.Service) }})
	}
	return l
}

// moveDetails describes the pending move of a VM.
func moveDetails(a *command.App, move *v1.PendingMove) [][2]string {
	if move == nil {
		return nil
	}
	other := "cluster " + a.NameOf(string(move.Cluster))
	if move.ProviderRef != nil {
		other += ", provider ID " + move.ProviderRef.ID
	}
	return [][2]string{{"Move", fmt.Sprintf("%s (%s, started %s)", move.State, move.Job, a.When(move.Since))}, {"Retired copy", other}}
}
