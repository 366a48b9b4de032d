package vm

import (
	"context"

	"github.com/spf13/cobra"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func vmMetrics(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "metrics VM", Short: "Show a VM's recent CPU, memory, disk and network usage", Args: a.WantArgs(1, 1, "VM"),
		Example: command.Examples(command.Example("List the recent samples, oldest first", "vm metrics web-1"),
			command.Example("Export them as CSV", "vm metrics web-1 -o csv")),
		ValidArgsFunction: a.CompleteOne(a.VMNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			m, err := getVMMetrics(cmd.Context(), a, args[0])
			if err != nil {
				return a.About("vm", args[0], "get").Failed(err)
			}
			if a.IsDocument() {
				return a.PrintDocument(m)
			}
			if m.Status != v1.MetricsCurrent {
				a.Note("The VM has no current sample (%s).", m.Status)
			}
			return command.ShowMany(a, sampleListing(), m.History)
		},
	}
}

func getVMMetrics(ctx context.Context, a *command.App, name string) (none v1.VMMetrics, err error) {
	isOps, err := a.IsOps()
	if err != nil {
		return none, err
	}
	if !isOps {
		p, err := a.ProjectFor(name)
		if err != nil {
			return none, err
		}
		return p.VMMetrics(ctx, name)
	}
	o, err := a.Ops()
	if err != nil {
		return none, err
	}
	id, err := a.OpsVM(ctx, o, name)
	if err != nil {
		return none, err
	}
	return o.VMMetrics(ctx, id)
}
