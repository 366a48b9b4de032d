package commands

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

const allocationRangeHelp = "IP addresses that HCP hands out for NETWORK=auto, as FIRST-LAST"

func networkUpdate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update NETWORK", Short: "Change a network's clusters or allocation range (operators)", Args: a.WantArgs(1, 1, "network"),
		Long: "Map a network on another cluster, or change its allocation range. A mapping that a VM uses cannot be changed or removed. " +
			"VMs keep their IP addresses, even if the new range does not contain them.",
		Example: command.Examples(command.Example("Make the network available on another cluster", "network update back --cluster pve-b=vmbr1"),
			command.Example("Set the range", "network update back --allocation-range 10.7.0.100-10.7.0.200"),
			command.Example("Stop allocating addresses", "network update back --no-allocation-range")),
		ValidArgsFunction: a.CompleteOne(networkIDs(a)),
	}
	var addresses hcp.AddressRange
	cmd.Flags().StringVar((*string)(&addresses), "allocation-range", "", allocationRangeHelp)
	remove := cmd.Flags().Bool("no-allocation-range", false, "remove the allocation range")
	clusters := cmd.Flags().StringArray("cluster", nil, "add or change the provider network of a cluster, as cluster=NAME (repeatable)")
	dropped := cmd.Flags().StringArray("remove-cluster", nil, "remove the mapping of this cluster (repeatable)")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		patch, err := clustersPatch(*clusters, *dropped)
		switch {
		case err != nil:
			return err
		case *remove && addresses != "":
			return failure.Usage("missing_flag", "specify either --allocation-range or --no-allocation-range")
		case *remove || addresses != "":
			patch["allocation_range"] = addresses
		case len(patch) == 0:
			return failure.Usage("missing_flag", "specify --cluster, --remove-cluster, --allocation-range or --no-allocation-range")
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		for _, cluster := range *dropped { // The server ignores a misspelled name. A deleted cluster has only its ID left.
			if _, err := o.GetCluster(cmd.Context(), cluster); hcp.IsCode(err, hcp.CodeNotFound) && !hcp.IsID(hcp.KindCluster, cluster) {
				return a.About("cluster", cluster, "get").Failed(err)
			}
		}
		key := a.Key(flag)
		n, err := o.PatchNetwork(cmd.Context(), args[0], patch, client.WithKey(key))
		warnUnchecked(a, n)
		return command.Changed(a, "network", args[0], "update", key, opsNetworkListing, n, err)
	}
	return cmd
}

// clustersPatch returns the merge patch for the flags --cluster and --remove-cluster.
func clustersPatch(pairs, dropped []string) (map[string]any, error) {
	mapped, err := command.ParsePairs("cluster", pairs)
	if err != nil || len(mapped)+len(dropped) == 0 {
		return map[string]any{}, err
	}
	clusters := map[string]any{}
	for cluster, on := range mapped {
		clusters[cluster] = on
	}
	for _, cluster := range dropped {
		if clusters[cluster] != nil {
			return nil, failure.Usage("conflicting_flags", "--cluster and --remove-cluster both name cluster %s", cluster)
		}
		clusters[cluster] = nil
	}
	return map[string]any{"clusters": clusters}, nil
}

func warnUnchecked(a *command.App, n v1.OpsNetwork) {
	if len(n.Unchecked) > 0 {
		a.Warn("could not verify that the network exists on these clusters: " + strings.Join(n.Unchecked, ", "))
	}
	warnMissing(a, n.MissingOn)
}

func warnMissing(a *command.App, hosts []string) {
	if len(hosts) > 0 {
		a.Warn("these hosts lack the provider network, and get none of its VMs until you add it: " + strings.Join(hosts, ", "))
	}
}
