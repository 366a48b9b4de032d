package cli

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

var placementGroupListing = listing[v1.PlacementGroup]{
	noun: "placement groups", name: func(g v1.PlacementGroup) string { return g.Name },
	columns: []column[v1.PlacementGroup]{
		{head: "NAME", keep: true, cell: func(_ *app, g v1.PlacementGroup) string { return g.Name }},
		{head: "RULE", cell: func(_ *app, g v1.PlacementGroup) string { return string(g.Rule) }},
		{head: "SOFT", cell: func(_ *app, g v1.PlacementGroup) string { return yesNo(g.Soft) }},
		{head: "VMS", right: true, cell: func(_ *app, g v1.PlacementGroup) string { return strconv.Itoa(len(g.Members)) }},
		{head: "COMPLIANT", cell: func(_ *app, g v1.PlacementGroup) string { return yesNo(g.Compliant) }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, g v1.PlacementGroup) string { return string(g.ID) }},
	},
}

func (a *app) placementGroupCommands() *cobra.Command {
	group := a.placementGroups()
	return a.group("placement-group", "Manage placement groups (affinity and anti-affinity)",
		a.listCommand("List placement groups", group, nil, example{"List all placement groups", "placement-group list"}, example{"Print the result as JSON", "placement-group list -o json"}),
		a.getCommand("placement-group", "Show placement groups and whether their rules are satisfied", group, nil,
			example{"Look up by name", "placement-group get db"}, example{"Show which VMs violate the rule", "placement-group get db -o json"}),
		a.placementGroupCreate(), a.placementGroupDelete())
}

func (a *app) placementGroups() reads[v1.PlacementGroup] {
	return reads[v1.PlacementGroup]{a, "placement-group", placementGroupListing,
		ofProject(a, (*client.Project).ListPlacementGroups), oneOfProject(a, (*client.Project).GetPlacementGroup)}
}

func (a *app) placementGroupCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a placement group", Args: a.wantArgs(1, 1, "group name"),
		Long: "Create a placement group. A VM joins the group when it is created with --placement-group, and is rejected if no host satisfies the rule. " +
			"With --soft, the rule is best-effort.",
		Example: examples(example{"Place each VM on a different host", "placement-group create db"},
			example{"Place all VMs on the same host if possible", "placement-group create cache --rule affinity --soft"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	rule := cmd.Flags().String("rule", string(hcp.RuleAntiAffinity), "anti_affinity (each VM on a different host) or affinity (all VMs on the same host)")
	soft := cmd.Flags().Bool("soft", false, "make the rule best-effort, so that it never causes a VM to be rejected")
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.project()
		if err != nil {
			return err
		}
		key := a.key(flag)
		g, err := p.CreatePlacementGroup(cmd.Context(), v1.CreatePlacementGroup{Name: args[0], Rule: hcp.GroupRule(*rule), Soft: *soft}, client.WithKey(key))
		return changed(a, "placement-group", args[0], "create", key, placementGroupListing, g, err)
	}
	return cmd
}

func (a *app) placementGroupDelete() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete NAME...", Aliases: []string{"rm"}, Short: "Delete empty placement groups", Args: a.wantArgs(1, -1, "placement group"),
		Example:           examples(example{"Delete after a confirmation prompt", "placement-group delete db"}, example{"Skip the confirmation prompt", "placement-group delete db --yes"}),
		ValidArgsFunction: a.completeMany(a.placementGroups().words),
	}
	flag, yes := keyFlag(cmd), confirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		p, err := a.project()
		if err != nil {
			return err
		}
		if err := a.confirm(*yes, "placement-group delete", args, "placement group", "New VMs can no longer join it."); err != nil {
			return err
		}
		key := a.key(flag)
		items, err := forEach(cmd.Context(), a, unique(args), func(ctx context.Context, name string) (removed, error) {
			if err := p.DeletePlacementGroup(ctx, name, client.WithKey(key)); err != nil {
				return removed{}, a.about("placement-group", name, "delete").withKey(key).failed(err)
			}
			return a.gone(name), nil
		})
		return showPartial(a, removedListing, items, len(args), err)
	}
	return cmd
}

var capacityListing = listing[v1.ClusterRoom]{
	noun: "clusters", name: func(c v1.ClusterRoom) string { return c.Name },
	columns: []column[v1.ClusterRoom]{
		{head: "CLUSTER", keep: true, cell: func(_ *app, c v1.ClusterRoom) string { return c.Name }},
		{head: "FITS", keep: true, right: true, cell: func(_ *app, c v1.ClusterRoom) string { return strconv.Itoa(c.Fits) }},
		{head: "CLAIMED", cell: func(_ *app, c v1.ClusterRoom) string { return sizesText(c.Claimed) }},
		{head: "LIMIT", cell: func(_ *app, c v1.ClusterRoom) string { return sizesText(c.Limit) }},
		{head: "REASON", cell: func(_ *app, c v1.ClusterRoom) string { return c.Reason }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, c v1.ClusterRoom) string { return string(c.ID) }},
	},
}

func sizesText(s hcp.Sizes) string {
	return fmt.Sprintf("%d vCPU, %d MiB, %d GiB", s.VCPUs, s.MemoryMiB, s.DiskGiB)
}

func (a *app) zoneCapacity() *cobra.Command {
	cmd := &cobra.Command{
		Use: "capacity ZONE", Short: "Show how many more VMs of a flavor fit in a zone (operators)", Args: a.wantArgs(1, 1, "zone"),
		Example: examples(example{"Check the capacity for one flavor", "zone capacity local --flavor small"},
			example{"Check whether 1000 VMs fit on the clusters that have an image", "zone capacity local --flavor small --image debian --count 1000"}),
		ValidArgsFunction: a.completeMany(a.zoneNames),
	}
	flavor := cmd.Flags().String("flavor", "", "flavor name (required)")
	image := cmd.Flags().String("image", "", "count only clusters that have this image")
	count := cmd.Flags().Int("count", 1000, "number of VMs to check for, up to 10000")
	a.completeFlag(cmd, "flavor", a.flavorNames)
	a.completeFlag(cmd, "image", a.imageNames)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *flavor == "" {
			return usage("missing_flag", "hcpctl zone capacity requires --flavor")
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		c, err := o.ZoneCapacity(cmd.Context(), args[0], *flavor, *image, *count)
		if err != nil {
			return a.about("zone", args[0], "capacity").failed(err)
		}
		if err := showMany(a, capacityListing, c.Clusters); err != nil {
			return err
		}
		a.note("%d of %d VMs of flavor %s fit in zone %s.", c.Fits, *count, c.Flavor, c.Zone)
		return nil
	}
	return cmd
}
