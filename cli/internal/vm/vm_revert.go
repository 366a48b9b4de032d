package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) snapshotRevert() *cobra.Command {
	cmd := &cobra.Command{
		Use: "revert VM SNAPSHOT", Short: "Revert a VM to a snapshot", Args: a.wantArgs(2, 2, "VM and the snapshot name"),
		Long: "Revert a VM's disk, attached volumes and size settings to a snapshot. The current state is lost. Afterwards the VM is " +
			"stopped, unless the snapshot includes memory. A volume that was detached after the snapshot is left alone, and where " +
			"that is impossible, the revert is refused. The prompt and --dry-run name every volume that changes.",
		Example: examples(
			example{"Revert after a confirmation prompt", "vm snapshot revert web-1 before-upgrade"},
			example{"Skip the confirmation prompt", "vm snapshot revert web-1 before-upgrade --yes"}),
		ValidArgsFunction: a.completeOne(a.vmNames),
	}
	var in v1.RevertSnapshot
	cmd.Flags().BoolVar(&in.OverwriteDetachedVolumes, "overwrite-detached-volumes", false,
		"also revert and attach the volumes that were detached after the snapshot; their newer data is lost")
	w := a.addWaitFlags(cmd)
	yes := confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.projectFor(args[0])
		if err != nil {
			return err
		}
		send := func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.RevertSnapshotWith(ctx, name, args[1], in, opts...)
		}
		plan := func() (hcp.JobView, error) {
			planned, err := send(cmd.Context(), p, args[0], client.DryRun())
			if err != nil {
				err = a.about("vm", args[0], "revert").failed(err)
			}
			return planned.Job, err
		}
		if err := a.confirmRevert(*yes, args, plan); err != nil {
			return err
		}
		return a.mutateAndShow(cmd.Context(), "vm", "revert", w, args[:1], waitedListing, send)
	}
	return cmd
}

// confirmRevert plans again after the prompt, because volumes may have been attached while it was open.
func (a *app) confirmRevert(yes bool, args []string, plan func() (hcp.JobView, error)) error {
	confirm := func(effects ...string) error {
		sentences := append([]string{"The VM's current state, including changes to its disk, is lost."}, effects...)
		return a.confirm(yes, "vm snapshot revert", args, "VM", strings.Join(sentences, "\n"))
	}
	if !a.willPrompt(yes) {
		return confirm()
	}
	shown, err := plan()
	if err != nil {
		return err
	}
	if err := confirm(volumeEffects(shown)...); err != nil {
		return err
	}
	current, err := plan()
	if err != nil || slices.Equal(current.Volumes, shown.Volumes) {
		return err
	}
	return &failure{Code: hcp.CodeConflict, Reason: "volumes_changed", Hint: "run the command again to see what it changes now",
		Message: "the VM's volumes changed while the prompt was open; nothing was done"}
}

// willPrompt reports whether confirm is going to ask at the terminal.
func (a *app) willPrompt(yes bool) bool {
	t, err := a.target()
	return err == nil && a.term.in && !a.isDryRun && !t.isReadOnly && (!yes || t.isProtected && !a.given("context"))
}

// volumeEffects has a sentence for each volume that a job changes.
func volumeEffects(job hcp.JobView) (sentences []string) {
	loss := "loses its newer data."
	if job.Kind == hcp.JobRevert { // On vSphere, a volume is an independent disk, whose data no snapshot includes.
		loss = "loses its newer data (except on vSphere)."
	}
	for _, v := range job.Volumes {
		effect := "is reverted, and " + loss
		switch v.Effect {
		case hcp.VolumeEffectOverwrite:
			effect = "is detached now. It is attached again and reverted, and " + loss
		case hcp.VolumeEffectDetach:
			effect = "is detached, and keeps its data."
		}
		sentences = append(sentences, "Volume "+printable(v.Name)+" "+effect)
	}
	return sentences
}

// noteVolumeEffects adds to the result of a dry run what its table has no column for.
func (a *app) noteVolumeEffects(job hcp.JobView) {
	if a.isDryRun {
		for _, sentence := range volumeEffects(job) {
			a.note("%s", sentence)
		}
	}
}
