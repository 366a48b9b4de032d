package catalog

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func ZoneCommands(a *command.App) *cobra.Command {
	tenant := command.Reads[v1.Zone]{
		App:     a,
		Noun:    "zone",
		Listing: zoneListing,
		List:    command.OfProject(a, (*client.Project).ListZones),
		Get:     command.OneOfProject(a, (*client.Project).GetZone),
	}
	ops := command.Reads[v1.OpsZone]{
		App:     a,
		Noun:    "zone",
		Listing: opsZoneListing,
		List:    command.OfOps(a, (*client.Ops).ListZones),
		Get:     command.OneOfOps(a, (*client.Ops).GetZone),
	}
	return a.Group("zone", "Manage zones",
		a.ListCommand("List zones", tenant, ops, command.Example("List the zones available for VMs", "zone list"),
			command.Example("Include capabilities", "zone list -o wide")),
		a.GetCommand("zone", "Show zones", tenant, ops, command.Example("Look up by name", "zone get local"),
			command.Example("Show capabilities and why any are unavailable", "zone get local -o json")),
		zoneCreate(a), zoneUpdate(a), zoneCapacity(a), zoneCapabilities(a),
		a.DeleteCommand("zone", "Delete zones (operators)", "A zone that has VMs, networks or reservations cannot be deleted.", a.ZoneNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteZone(ctx, name, key)
			},
			command.Example("Delete after a confirmation prompt", "zone delete lab"),
			command.Example("Skip the confirmation prompt", "zone delete lab --yes")))
}

func zoneCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a zone from clusters or cluster pools (operators)", Args: a.WantArgs(1, 1, "zone name"),
		Example: command.Examples(
			command.Example("Create a zone with four vCPUs per physical CPU", "zone create lab --region home --cluster lab --cpu-ratio 4"),
			command.Example("Combine one cluster's pool with a second cluster of weight 2",
				"zone create prod --region west --cluster pve-a:fast --cluster pve-b=2")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	region := cmd.Flags().String("region", "", "region name (required)")
	clusters := cmd.Flags().StringArray("cluster", nil, "member cluster, as name[:pool][=weight] (repeatable)")
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	ratios := ratioFlags(cmd)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := v1.PutZone{Name: args[0], Region: *region}
		if in.Region == "" {
			return failure.Usage("missing_flag", "hcpctl zone create requires --region")
		}
		var err error
		if in.Members, err = parseMembers(*clusters); err != nil {
			return err
		}
		if err := ratios.applyTo(in.Members); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.CreateZone(cmd.Context(), in, client.WithKey(key))
		return command.Changed(a, "zone", in.Name, "create", key, opsZoneListing, v, err)
	}
	return cmd
}

// zoneRatios are the overcommit flags of a zone command.
type zoneRatios struct {
	flags       *pflag.FlagSet
	cpu, memory *float64
}

func ratioFlags(cmd *cobra.Command) zoneRatios {
	f := cmd.Flags()
	return zoneRatios{f, f.Float64("cpu-ratio", 0, "vCPUs per physical CPU, for every member (new members: 1)"),
		f.Float64("memory-ratio", 0, "VM memory per unit of physical memory, for every member (new members: 1)")}
}

func (r zoneRatios) isSet() bool {
	return r.flags.Changed("cpu-ratio") || r.flags.Changed("memory-ratio")
}

// applyTo sets the ratios that were given on every member.
func (r zoneRatios) applyTo(members []v1.ZoneMember) error {
	const most = 64
	for _, name := range []string{"cpu-ratio", "memory-ratio"} {
		ratio, _ := r.flags.GetFloat64(name)
		if isValid := ratio > 0 && ratio <= most; r.flags.Changed(name) && !isValid {
			return failure.Usage("invalid_flag", "--%s must be greater than 0 and at most %d", name, most)
		}
	}
	for i := range members {
		m := &members[i]
		m.CPURatio, m.MemoryRatio = cmp.Or(*r.cpu, m.CPURatio), cmp.Or(*r.memory, m.MemoryRatio)
	}
	return nil
}

func parseMembers(values []string) (members []v1.ZoneMember, err error) {
	for _, v := range values {
		m, err := parseMember(v)
		if err != nil {
			return nil, err
		}
		members = append(members, m)
	}
	return members, nil
}

// parseMember reads name[:pool][=weight]; an LRN, which holds colons, has no pool.
func parseMember(s string) (m v1.ZoneMember, err error) {
	rest, weight, hasWeight := strings.Cut(s, "=")
	if hasWeight {
		if m.Weight, err = strconv.Atoi(weight); err != nil || m.Weight < 1 {
			return m, failure.Usage("invalid_flag", "the weight in --cluster %q must be a positive integer", s)
		}
	}
	m.Cluster = rest
	if !strings.HasPrefix(rest, "lrn:") {
		m.Cluster, m.Pool, _ = strings.Cut(rest, ":")
	}
	if m.Cluster == "" || strings.HasSuffix(strings.TrimSpace(rest), ":") { // An empty pool would mean the whole cluster.
		return m, failure.Usage("invalid_flag", "--cluster must be name[:pool][=weight], not %q", s)
	}
	return m, nil
}

func zoneUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update ZONE", Short: "Update a zone's name, region, members or overcommit (operators)", Args: a.WantArgs(1, 1, "zone"),
		Long: "Update a zone's name, region, members or overcommit ratios. --cluster replaces the whole member list; members that remain keep their ratios and labels. " +
			"To set labels, or different ratios for each member, use hcpctl apply.",
		Example: command.Examples(command.Example("Replace the members", "zone update prod --cluster pve-a --cluster pve-c=2"),
			command.Example("Rename a zone", "zone update prod --name production")),
		ValidArgsFunction: a.CompleteOne(a.ZoneNames),
	}
	name := cmd.Flags().String("name", "", "new name")
	region := cmd.Flags().String("region", "", "new region")
	clusters := cmd.Flags().StringArray("cluster", nil, "member cluster, as name[:pool][=weight] (repeatable)")
	a.CompleteFlag(cmd, "cluster", a.ClusterNames)
	ratios := ratioFlags(cmd)
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *name == "" && *region == "" && len(*clusters) == 0 && !ratios.isSet() {
			return failure.Usage("nothing_to_change", "nothing to change: specify --name, --region, --cluster, --cpu-ratio or --memory-ratio")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		now, err := o.GetZone(cmd.Context(), args[0])
		if err != nil {
			return a.About("zone", args[0], "update").Failed(err)
		}
		in := v1.PutZone{Name: now.Name, Region: now.Region}
		for _, m := range now.Members {
			in.Members = append(in.Members, v1.ZoneMember{Cluster: string(m.Cluster), Pool: m.Pool, Weight: m.Weight, CPURatio: m.CPURatio, MemoryRatio: m.MemoryRatio, Labels: m.Labels})
		}
		if *name != "" {
			in.Name = *name
		}
		if *region != "" {
			in.Region = *region
		}
		if len(*clusters) > 0 {
			if in.Members, err = parseMembers(*clusters); err != nil {
				return err
			}
			for i := range in.Members {
				m := &in.Members[i]
				cl, err := o.GetCluster(cmd.Context(), m.Cluster)
				if err != nil {
					return a.About("cluster", m.Cluster, "get").Failed(err)
				}
				for _, old := range now.Members {
					if old.Cluster == cl.ID && old.Pool == m.Pool {
						m.CPURatio, m.MemoryRatio, m.Labels = old.CPURatio, old.MemoryRatio, old.Labels
					}
				}
			}
		}
		if err := ratios.applyTo(in.Members); err != nil {
			return err
		}
		key := a.Key(flag)
		v, err := o.PutZone(cmd.Context(), string(now.ID), in, client.WithKey(key))
		return command.Changed(a, "zone", args[0], "update", key, opsZoneListing, v, err)
	}
	return cmd
}
