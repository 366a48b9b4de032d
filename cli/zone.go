package cli

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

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
		a.deleteCommand("zone", "Delete zones (operators)", "New VMs can no longer use it. Existing VMs are not affected.", a.zoneNames,
			func(ctx context.Context, o *client.Ops, name string, key client.CallOption) error {
				return o.DeleteZone(ctx, name, key)
			},
			example{"Delete after a confirmation prompt", "zone delete lab"}, example{"Skip the confirmation prompt", "zone delete lab --yes"}))
}

func (a *app) zoneCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create a zone from clusters or cluster pools (operators)", Args: a.wantArgs(1, 1, "zone name"),
		Example: examples(example{"Create a zone with one cluster", "zone create lab --region home --cluster lab"},
			example{"Combine one cluster's pool with a second cluster of weight 2", "zone create prod --region west --cluster pve-a:fast --cluster pve-b=2"}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	region := cmd.Flags().String("region", "", "region name (required)")
	clusters := cmd.Flags().StringArray("cluster", nil, "member cluster, as name[:pool][=weight] (repeatable)")
	a.completeFlag(cmd, "cluster", a.clusterNames)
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
