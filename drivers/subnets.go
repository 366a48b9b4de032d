package drivers

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// NoSubnets is the error for a NIC on hcp.OnOVN in a cluster without hcp.CapSubnets.
func NoSubnets() *hcp.Error {
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "unknown_network", "the cluster cannot plug NICs into OVN").
		WithHint("use a zone with the capability subnets, or ask an operator to map the subnet to a VLAN").
		WithDetail("capability", hcp.CapSubnets)
}

// RefuseOVN returns NoSubnets if one of the provider networks is hcp.OnOVN.
func RefuseOVN(networks ...string) error {
	if slices.Contains(networks, hcp.OnOVN) {
		return NoSubnets()
	}
	return nil
}
