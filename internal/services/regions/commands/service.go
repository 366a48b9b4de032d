// Package commands has the hcpctl commands for regions.
package commands

import (
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Commands: func(a *command.App) []*cobra.Command {
			return []*cobra.Command{a.Group("region", "List regions, and join installations into one cloud",
				listCommand(a), getCommand(a), initCommand(a), inviteCommand(a), joinCommand(a), updateCommand(a),
				promoteCommand(a), discardedCommand(a), deleteCommand(a), leaveCommand(a))}
		},
		FirstLook: map[string][]string{
			"region_unreachable":       {"region", "list"},
			"region_degraded":          {"region", "list"},
			"region_changes_discarded": {"region", "discarded"},
		},
	}
}

var regionListing = command.Listing[v1.Region]{
	Noun: "regions",
	Name: func(r v1.Region) string { return r.Name },
	Columns: []command.Column[v1.Region]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, r v1.Region) string { return r.Name }},
		{Head: "HOME", Cell: func(_ *command.App, r v1.Region) string { return display.YesNo(r.Home) }},
		{Head: "LOCAL", Cell: func(_ *command.App, r v1.Region) string { return display.YesNo(r.Local) }},
		{Head: "HEALTH", Keep: true, Cell: func(_ *command.App, r v1.Region) string { return string(r.Health) }},
		{Head: "LAG", Cell: func(_ *command.App, r v1.Region) string { return lag(r) }},
		{Head: "ENDPOINT", Cell: func(_ *command.App, r v1.Region) string { return r.Endpoint }},
		{Head: "PEER URL", IsWide: true, Cell: func(_ *command.App, r v1.Region) string { return r.PeerURL }},
		{Head: "PROBLEM", IsWide: true, Cell: func(_ *command.App, r v1.Region) string { return r.Problem }},
	},
}

func lag(r v1.Region) string {
	if r.ReplicationLagSeconds == nil {
		return ""
	}
	return strconv.FormatInt(*r.ReplicationLagSeconds, 10) + "s"
}

func reads(a *command.App) command.Reads[v1.Region] {
	list := func(ctx context.Context) (v1.Page[v1.Region], error) {
		regions, err := a.Regions(ctx)
		return v1.Page[v1.Region]{Items: regions}, err
	}
	get := func(ctx context.Context, name string) (r v1.Region, _ error) {
		t, err := a.SignedIn()
		if err != nil {
			return r, err
		}
		c, err := a.Connect(t)
		if err != nil {
			return r, err
		}
		return c.GetRegion(ctx, name)
	}
	return command.Reads[v1.Region]{App: a, Noun: "region", Listing: regionListing, List: list, Get: get}
}

func listCommand(a *command.App) *cobra.Command {
	return a.ListCommand("List the regions with their health and replication lag", reads(a), nil,
		command.Example("List all regions", "region list"), command.Example("See why a region is not healthy", "region list -o wide"))
}

func getCommand(a *command.App) *cobra.Command {
	return a.GetCommand("region", "Show regions", reads(a), nil,
		command.Example("Show a region", "region get us"), command.Example("Print its endpoint", "region get us --jq .endpoint"))
}

// change gives a command the flag for its idempotency key, and makes it run with an operator's client.
func change(a *command.App, cmd *cobra.Command, run func(ctx context.Context, o *client.Ops, args []string, key string) error) {
	flag := command.KeyFlag(cmd)
	if cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		return run(cmd.Context(), o, args, a.Key(flag))
	}
}

func addressFlags(cmd *cobra.Command, into *v1.RegionAddresses, byDefault string) {
	cmd.Flags().StringVar(&into.Endpoint, "endpoint", "", "URL at which users reach the region's API"+byDefault)
	cmd.Flags().StringVar(&into.PeerURL, "peer-url", "", "URL at which other regions reach it (default: the endpoint)")
}
