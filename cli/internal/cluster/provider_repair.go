package cluster

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func providerRepair(a *command.App, names command.WordsFunc) *cobra.Command {
	var noWait bool
	const short = "Compare providers with the database now, and repair what differs"
	cmd := command.ChangeCommand(a, "provider", "repair", short, providerListing, names,
		func(ctx context.Context, o *client.Ops, name string, key client.CallOption) (v1.Provider, error) {
			p, err := o.RepairProvider(ctx, name, key)
			if err != nil || noWait || a.IsDryRun {
				return p, err
			}
			return awaitRepair(ctx, a, o, p)
		},
		command.Example("Restore the objects of an emptied OVN database", "provider repair ovn"),
		command.Example("Start a repair without waiting for it", "provider repair pdns --no-wait"))
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "return without waiting for the result")
	return cmd
}

// repairPatience is longer than the server lets a comparison take.
const repairPatience = 30 * time.Minute

func awaitRepair(ctx context.Context, a *command.App, o *client.Ops, p v1.Provider) (_ v1.Provider, err error) {
	for began := a.Clock.Now(); p.Repair != nil && p.Repair.FinishedAt == nil; {
		if p.Health.State == "failing" || a.Clock.Now().Sub(began) > repairPatience {
			warnAboutProvider(a, p)
			return p, hcp.Errorf(hcp.CodeConflict, "repair_unfinished", "the repair of provider %s has not finished", p.Name).
				WithHint("HCP keeps trying; hcpctl system status shows what holds it up")
		}
		a.Pause(ctx, a.RetryPause())
		if p, err = o.GetProvider(ctx, p.ID); err != nil {
			return p, err
		}
	}
	if p.Repair == nil {
		return p, hcp.Errorf(hcp.CodeConflict, "repair_unfinished", "the result of the repair of provider %s is unknown", p.Name).
			WithHint("a node of an earlier release has dropped the request; finish the upgrade, and run the command again")
	}
	a.Note("Objects repaired at provider %s: %d.", p.Name, p.Repair.Repaired)
	warnAboutProvider(a, p)
	return p, nil
}
