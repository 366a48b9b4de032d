package hcp

import (
	"crypto/sha256"
	"fmt"
)

// The prefixes of the IDs of providers and IP pools.
const (
	KindProvider IDKind = "prov"
	KindIPPool   IDKind = "ippool"
)

// OnOVN is the provider network of a NIC that is a port of OVN. The driver plugs it into the integration bridge under
// its PortID. Only a cluster with CapSubnets gets such NICs.
const OnOVN = "hcp:ovn"

// IsOnSubnet reports whether the NIC is on a subnet of a VPC, as a port of OVN or through a VLAN.
func (n NIC) IsOnSubnet() bool { return IsID(IDKindOf("subnet"), string(n.Network)) }

// PortID names the logical port of a NIC. It has the form of a UUID, because libvirt takes no other.
func PortID(vm VMID, mac string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "port/%s/%s", vm, mac))
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}
