package vm

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func snapshotRevert(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "revert VM SNAPSHOT", Short: "Revert a VM to a snapshot", Args: a.WantArgs(2, 2, "VM and the snapshot name"),
		Long: "Revert a VM's disk, attached volumes and size settings to a snapshot. The current state is lost. Afterwards the VM is " +
			"stopped, unless the snapshot includes memory. A volume that was detached after the snapshot is left alone, and where " +
			"that is impossible, the revert is refused. The prompt and --dry-run name every volume that changes.",
		Example: command.Examples(
			command.Example("Revert after a confirmation prompt", "vm snapshot revert web-1 before-upgrade"),
			command.Example("Skip the confirmation prompt", "vm snapshot revert web-1 before-upgrade --yes")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	var in v1.RevertSnapshot
	cmd.Flags().BoolVar(&in.OverwriteDetachedVolumes, "overwrite-detached-volumes", false,
		"also revert and attach the volumes that were detached after the snapshot; their newer data is lost")
	w := a.AddWaitFlags(cmd)
	yes := command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.ProjectFor(args[0])
		if err != nil {
			return err
		}
		send := func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			accepted, err := p.RevertSnapshotWith(ctx, name, args[1], in, opts...)
			if err == nil && a.IsDryRun {
				for _, sentence := range revertEffects(accepted.Resource, args[1]) {
					a.Note("%s", sentence)
				}
			}
			return accepted, err
		}
		plan := func() (hcp.AcceptedView, error) {
			planned, err := send(cmd.Context(), p, args[0], client.DryRun())
			if err != nil {
				err = a.About("vm", args[0], "revert").Failed(err)
			}
			return planned.AcceptedView, err
		}
		if in.ConfirmedVolumes, err = confirmRevert(a, *yes, args, plan); err != nil {
			return err
		}
		return a.MutateAndShow(cmd.Context(), "vm", "revert", w, args[:1], command.WaitedListing, send)
	}
	return cmd
}

// confirmRevert plans again after its prompt, because volumes may have been attached or detached while that was open. It
// returns the volumes that the prompt has named, or nil if there was none.
func confirmRevert(a *command.App, yes bool, args []string, plan func() (hcp.AcceptedView, error)) (*[]hcp.VolumeID, error) {
	confirm := func(effects ...string) error {
		sentences := append([]string{"The VM's current state, including changes to its disk, is lost."}, effects...)
		return a.Confirm(yes, "vm snapshot revert", args, "VM", strings.Join(sentences, "\n"))
	}
	if !willPrompt(a, yes) {
		return nil, confirm()
	}
	shown, err := plan()
	if err != nil {
		return nil, err
	}
	if err := confirm(append(revertEffects(shown.Resource, args[1]), command.VolumeEffects(shown.Job)...)...); err != nil {
		return nil, err
	}
	current, err := plan()
	if err != nil {
		return nil, err
	}
	if !slices.Equal(current.Job.Volumes, shown.Job.Volumes) {
		return nil, &failure.Error{Code: hcp.CodeConflict, Reason: "volumes_changed", Hint: "run the command again to see what it changes now",
			Message: "the VM's volumes changed while the prompt was open; nothing was done"}
	}
	named := []hcp.VolumeID{}
	for _, v := range shown.Job.Volumes {
		named = append(named, v.ID)
	}
	return &named, nil
}

// revertEffects says in which power state and with which sizes a revert leaves a VM.
func revertEffects(vm hcp.VMView, snapshot string) []string {
	i := slices.IndexFunc(vm.Snapshots, func(s hcp.SnapshotView) bool { return s.Name == snapshot || string(s.ID) == snapshot })
	if i < 0 {
		return nil
	}
	sentences := []string{"The VM is stopped afterwards, because the snapshot has no memory."}
	if vm.Snapshots[i].HasMemory {
		sentences[0] = "The VM is running afterwards, from the memory in the snapshot."
	}
	if former := vm.Snapshots[i].Flavor; former != vm.Flavor {
		sentences = append(sentences, fmt.Sprintf("It returns to the flavor %s, with %d vCPU, %d MiB of memory and a boot disk of %d GiB.",
			display.Printable(former.Name), former.VCPUs, former.MemoryMiB, former.DiskGiB))
	}
	return sentences
}

// willPrompt reports whether confirm is going to ask at the terminal.
func willPrompt(a *command.App, yes bool) bool {
	t, err := a.Target()
	return err == nil && a.Term.In && !a.IsDryRun && !t.IsReadOnly && (!yes || t.IsProtected && !a.Given("context"))
}
