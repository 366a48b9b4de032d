package vm

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func vmRestoreInPlace(a *command.App) *cobra.Command {
	const verb = "restore-in-place"
	cmd := &cobra.Command{
		Use: verb + " VM --backup BACKUP", Short: "Overwrite a VM's disks with those of a backup", Args: a.WantArgs(1, 1, "VM"),
		Long: "Stop a VM, overwrite its boot disk and its attached volumes with those of one of its backups, and start it again if it\n" +
			"was running. It keeps its ID, addresses and volumes. If the restore fails or is cancelled, the disks are put back.",
		Example: command.Examples(
			command.Example("List the disks that would be overwritten", "vm restore-in-place web-1 --backup nightly --dry-run"),
			command.Example("Restore only the boot disk, without a prompt", "vm restore-in-place web-1 --backup nightly --disk boot --yes")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
	}
	var in v1.RestoreInPlace
	cmd.Flags().StringVar(&in.Backup, "backup", "", "name, ID or LRN of a backup of the VM, or of one of its volumes (required)")
	cmd.Flags().StringArrayVar(&in.Disks, "disk", nil, "disk of the backup to restore (repeatable; default: all that are attached)")
	w, yes := a.AddWaitFlags(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if in.Backup == "" {
			return failure.Usage("missing_flag", "--backup is required; hcpctl backup list shows the project's backups")
		}
		p, err := a.ProjectFor(args[0])
		if err = cmp.Or(w.Check(), err); err != nil {
			return err
		}
		var consequence string
		if a.IsDryRun || willPrompt(a, *yes) {
			plan, err := p.PlanRestoreInPlace(cmd.Context(), args[0], in)
			if err != nil {
				return a.About("vm", args[0], verb).Failed(err)
			}
			if a.IsDryRun {
				return command.ShowOne(a, restorePlanListing, plan)
			}
			in, consequence = confirmedRestore(plan), describeRestore(plan)
		}
		if err := a.Confirm(*yes, "vm "+verb, args, "VM", consequence); err != nil {
			return err
		}
		send := func(ctx context.Context, p *client.Project, name string, opts ...client.CallOption) (client.Accepted, error) {
			return p.RestoreInPlace(ctx, name, in, opts...)
		}
		return a.MutateAll(cmd.Context(), "vm", verb, w, args, send)
	}
	return cmd
}

// confirmedRestore names exactly what the prompt showed, so that a volume that is attached meanwhile stays as it is.
func confirmedRestore(plan v1.RestorePlan) v1.RestoreInPlace {
	in := v1.RestoreInPlace{Backup: plan.Backup}
	for _, d := range plan.Disks {
		if d.Action == v1.DiskOverwritten {
			in.Disks = append(in.Disks, d.Disk)
		}
	}
	return in
}

func describeRestore(plan v1.RestorePlan) string {
	text := "Everything that was written after " + plan.TakenAt.UTC().Format(time.RFC3339) + " is lost on: " + plannedDisks(plan, true) + "."
	if others := plannedDisks(plan, false); others != "" {
		text += "\nLeft as it is: " + others + "."
	}
	return printableLines(text + "\nA running VM is stopped meanwhile. This cannot be undone.")
}

func printableLines(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = display.Printable(line)
	}
	return strings.Join(lines, "\n")
}

// plannedDisks lists the disks that are overwritten, or the others with the reason.
func plannedDisks(plan v1.RestorePlan, isOverwritten bool) string {
	var names []string
	for _, d := range plan.Disks {
		name := "volume " + cmp.Or(d.VolumeName, d.Disk)
		if d.Volume == "" {
			name = "boot disk"
		}
		switch {
		case isOverwritten != (d.Action == v1.DiskOverwritten):
		case isOverwritten:
			names = append(names, name)
		default:
			names = append(names, fmt.Sprintf("%s (%s)", name, strings.ReplaceAll(string(d.Action), "_", " ")))
		}
	}
	return strings.Join(names, ", ")
}

var restorePlanListing = command.Listing[v1.RestorePlan]{
	Noun: "plans", Name: func(p v1.RestorePlan) string { return string(p.VM) },
	Columns: []command.Column[v1.RestorePlan]{
		{Head: "WOULD OVERWRITE", Keep: true, Cell: func(_ *command.App, p v1.RestorePlan) string { return plannedDisks(p, true) }},
		{Head: "WOULD LEAVE", Keep: true, Cell: func(_ *command.App, p v1.RestorePlan) string { return plannedDisks(p, false) }},
		{Head: "TAKEN AT", Cell: func(_ *command.App, p v1.RestorePlan) string { return p.TakenAt.UTC().Format(time.RFC3339) }},
	},
}
