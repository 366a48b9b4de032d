package catalog

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

var placementGroupListing = command.Listing[v1.PlacementGroup]{
	Noun: "placement groups", Name: func(g v1.PlacementGroup) string { return g.Name },
	Columns: []command.Column[v1.PlacementGroup]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, g v1.PlacementGroup) string { return g.Name }},
		{Head: "RULE", Cell: func(_ *command.App, g v1.PlacementGroup) string { return ruleText(g) }},
		{Head: "SOFT", Cell: func(_ *command.App, g v1.PlacementGroup) string { return display.YesNo(g.Soft) }},
		{Head: "VMS", Right: true, Cell: func(_ *command.App, g v1.PlacementGroup) string { return strconv.Itoa(len(g.Members)) }},
		{Head: "COMPLIANT", Cell: func(_ *command.App, g v1.PlacementGroup) string { return display.YesNo(g.Compliant) }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, g v1.PlacementGroup) string { return string(g.ID) }},
	},
}

func ruleText(g v1.PlacementGroup) string {
	if g.MaxPerZone > 1 {
		return fmt.Sprintf("%s (%d per zone)", g.Rule, g.MaxPerZone)
	}
	return string(g.Rule)
}

func PlacementGroupCommands(a *command.App) *cobra.Command {
	group := PlacementGroups(a)
	return a.Group("placement-group", "Manage placement groups (affinity and anti-affinity)",
		a.ListCommand("List placement groups", group, nil, command.Example("List all placement groups", "placement-group list"),
			command.Example("Print the result as JSON", "placement-group list -o json")),
		a.GetCommand("placement-group", "Show placement groups and whether their rules are satisfied", group, nil,
			command.Example("Look up by name", "placement-group get db"),
			command.Example("Show which VMs violate the rule", "placement-group get db -o json")),
		placementGroupCreate(a), placementGroupDelete(a))
}

func PlacementGroups(a *command.App) command.Reads[v1.PlacementGroup] {
	return command.Reads[v1.PlacementGroup]{App: a, Noun: "placement-group", Listing: placementGroupListing,
		List: command.OfProject(a, (*client.Project).ListPlacementGroups), Get: command.OneOfProject(a, (*client.Project).GetPlacementGroup)}
}

func placementGroupCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a placement group", Args: a.WantArgs(1, 1, "group name"),
		Long: "Create a placement group. A VM joins the group when it is created with --placement-group, " +
			"and is rejected if no host or zone satisfies the rule. With --soft, the rule is best-effort.",
		Example: command.Examples(command.Example("Place each VM on a different host", "placement-group create db"),
			command.Example("Place all VMs on the same host if possible", "placement-group create cache --rule affinity --soft"),
			command.Example("Spread VMs over zones, with at most two in each",
				"placement-group create web --rule zone_anti_affinity --max-per-zone 2")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	rule := cmd.Flags().String("rule", string(hcp.RuleAntiAffinity),
		"anti_affinity (each VM on a different host), affinity (all VMs on the same host) or zone_anti_affinity (VMs spread over zones)")
	maxPerZone := cmd.Flags().Int("max-per-zone", 1, "with zone_anti_affinity, the maximum number of VMs in one zone")
	soft := cmd.Flags().Bool("soft", false, "make the rule best-effort, so that it never causes a VM to be rejected")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.Project()
		if err != nil {
			return err
		}
		in := v1.CreatePlacementGroup{Name: args[0], Rule: hcp.GroupRule(*rule), Soft: *soft}
		if cmd.Flags().Changed("max-per-zone") {
			if *maxPerZone < 1 {
				return failure.Usage("invalid_flag", "--max-per-zone must be at least 1")
			}
			in.MaxPerZone = *maxPerZone
		}
		key := a.Key(flag)
		g, err := p.CreatePlacementGroup(cmd.Context(), in, client.WithKey(key))
		return command.Changed(a, "placement-group", args[0], "create", key, placementGroupListing, g, err)
	}
	return cmd
}

func placementGroupDelete(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME...", Aliases: []string{"rm"}, Short: "Delete empty placement groups", Args: a.WantArgs(1, -1, "placement group"),
		Example: command.Examples(command.Example("Delete after a confirmation prompt", "placement-group delete db"),
			command.Example("Skip the confirmation prompt", "placement-group delete db --yes")),
		ValidArgsFunction: a.CompleteMany(PlacementGroups(a).Words),
	}
	flag, yes := command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.Project()
		if err != nil {
			return err
		}
		if err := a.Confirm(*yes, "placement-group delete", args, "placement group", "New VMs can no longer join it."); err != nil {
			return err
		}
		key := a.Key(flag)
		items, err := command.ForEach(cmd.Context(), a, command.Unique(args), func(ctx context.Context, name string) (command.Removed, error) {
			if err := p.DeletePlacementGroup(ctx, name, client.WithKey(key)); err != nil {
				return command.Removed{}, a.About("placement-group", name, "delete").WithKey(key).Failed(err)
			}
			return a.Gone(name), nil
		})
		return command.ShowPartial(a, command.RemovedListing, items, len(args), err)
	}
	return cmd
}

var capacityListing = command.Listing[v1.ClusterRoom]{
	Noun: "clusters", Name: func(c v1.ClusterRoom) string { return c.Name },
	Columns: []command.Column[v1.ClusterRoom]{
		{Head: "CLUSTER", Keep: true, Cell: func(_ *command.App, c v1.ClusterRoom) string { return c.Name }},
		{Head: "FITS", Keep: true, Right: true, Cell: func(_ *command.App, c v1.ClusterRoom) string { return strconv.Itoa(c.Fits) }},
		{Head: "CLAIMED", Cell: func(_ *command.App, c v1.ClusterRoom) string { return sizesText(c.Claimed) }},
		{Head: "LIMIT", Cell: func(_ *command.App, c v1.ClusterRoom) string { return sizesText(c.Limit) }},
		{Head: "REASON", Cell: func(_ *command.App, c v1.ClusterRoom) string { return c.Reason }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, c v1.ClusterRoom) string { return string(c.ID) }},
	},
}

func sizesText(s hcp.Sizes) string {
	return fmt.Sprintf("%d vCPU, %d MiB, %d GiB", s.VCPUs, s.MemoryMiB, s.DiskGiB)
}

func zoneCapacity(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "capacity ZONE", Short: "Show how many more VMs of a flavor fit in a zone (operators)", Args: a.WantArgs(1, 1, "zone"),
		Example: command.Examples(command.Example("Check the capacity for one flavor", "zone capacity local --flavor small"),
			command.Example("Check whether 1000 VMs fit on the clusters that have an image",
				"zone capacity local --flavor small --image debian --count 1000")),
		ValidArgsFunction: a.CompleteMany(a.ZoneNames),
	}
	flavor := cmd.Flags().String("flavor", "", "flavor name (required)")
	image := cmd.Flags().String("image", "", "count only clusters that have this image")
	count := cmd.Flags().Int("count", 1000, "number of VMs to check for, up to 10000")
	a.CompleteFlag(cmd, "flavor", a.FlavorNames)
	a.CompleteFlag(cmd, "image", a.ImageNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *flavor == "" {
			return failure.Usage("missing_flag", "hcpctl zone capacity requires --flavor")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		c, err := o.ZoneCapacity(cmd.Context(), args[0], *flavor, *image, *count)
		if err != nil {
			return a.About("zone", args[0], "capacity").Failed(err)
		}
		if err := command.ShowMany(a, capacityListing, c.Clusters); err != nil {
			return err
		}
		a.Note("%d of %d VMs of flavor %s fit in zone %s.", c.Fits, *count, c.Flavor, c.Zone)
		return nil
	}
	return cmd
}
