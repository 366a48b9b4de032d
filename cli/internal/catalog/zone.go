package cli

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func (a *app) zoneCommands() *cobra.Command {
	tenant := reads[v1.Zone]{a, "zone", zoneListing, ofProject(a, (*client.Project).ListZones), oneOfProject(a, (*client.Project).GetZone)}
	ops := reads[v1.OpsZone]{a, "zone", opsZoneListing, ofOps(a, (*client.Ops).ListZones), oneOfOps(a, (*client.Ops).GetZone)}
	return a.group("zone", "Manage zones",
		a.listCommand("List zones", tenant, ops, example{"List the zones available for VMs", "zone list"}, example{"Include capabilities", "zone list -o wide"}),
		a.getCommand("zone", "Show zones", tenant, ops, example{"Look up by name", "zone get local"}, example{"Show capabilities and why any are unavailable", "zone get local -o json"}),
		a.zoneCreate(), a.zoneUpdate(), a.zoneCapacity(), a.zoneCapabilities(),
		a.deleteCommand("zone", "Delete zones (operators)", "A zone that has VMs, networks or reservations cannot be deleted.", a.zoneNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteZone(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "zone delete lab"}, example{"Skip the confirmation prompt", "zone delete lab --yes"}))
}

func (a *app) zoneCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a zone from clusters or cluster pools (operators)", Args: a.wantArgs(1, 1, "zone name"),
		Example: examples(example{"Create a zone with four vCPUs per physical CPU", "zone create lab --region home --cluster lab --cpu-ratio 4"},
			example{"Combine one cluster's pool with a second cluster of weight 2", "zone create prod --region west --cluster pve-a:fast --cluster pve-b=2"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	region := cmd.Flags().String("region", "", "region name (required)")
	clusters := cmd.Flags().StringArray("cluster", nil, "member cluster, as name[:pool][=weight] (repeatable)")
	a.completeFlag(cmd, "cluster", a.clusterNames)
	ratios := ratioFlags(cmd)
	flag := keyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := v1.PutZone{Name: args[0], Region: *region}
		if in.Region == "" {
			return usage("missing_flag", "hcpctl zone create requires --region")
		}
		var err error
		if in.Members, err = parseMembers(*clusters); err != nil {
			return err
		}
		if err := ratios.applyTo(in.Members); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(flag)
		v, err := o.CreateZone(cmd.Context(), in, client.WithKey(key))
		return changed(a, "zone", in.Name, "create", key, opsZoneListing, v, err)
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
			return usage("invalid_flag", "--%s must be greater than 0 and at most %d", name, most)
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
			return m, usage("invalid_flag", "the weight in --cluster %q must be a positive integer", s)
		}
	}
	m.Cluster = rest
	if !strings.HasPrefix(rest, "lrn:") {
		m.Cluster, m.Pool, _ = strings.Cut(rest, ":")
	}
	if m.Cluster == "" || strings.HasSuffix(strings.TrimSpace(rest), ":") { // An empty pool would mean the whole cluster.
		return m, usage("invalid_flag", "--cluster must be name[:pool][=weight], not %q", s)
	}
	return m, nil
}
