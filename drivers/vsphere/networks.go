package vsphere

import (
	"context"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// distributedSwitch is what a NIC and an operator call a switch.
type distributedSwitch struct{ uuid, name string }

func (s *site) switchOf(portGroup types.ManagedObjectReference) distributedSwitch {
	if ref := s.groups[portGroup].Config.DistributedVirtualSwitch; ref != nil {
		return s.switches[*ref]
	}
	return distributedSwitch{}
}

// qualifiedName is "switch/port group" for a distributed port group, and the name for others.
func (s *site) qualifiedName(n mo.Network) string {
	if name := s.switchOf(n.Self).name; name != "" {
		return plain(name) + "/" + plain(n.Name)
	}
	return plain(n.Name)
}

// networksNamed returns the cluster's port groups that a name may mean. Names are unique only
// within a switch.
func (s *site) networksNamed(at home, name string) (found []mo.Network) {
	for _, n := range s.networks {
		if (plain(n.Name) == name || s.qualifiedName(n) == name) && slices.Contains(at.compute.Network, n.Self) {
			found = append(found, n)
		}
	}
	return found
}

// networksIn returns a name for each port group of the cluster.
func (s *site) networksIn(at home) (names []string) {
	var own []mo.Network
	count := map[string]int{}
	for _, n := range s.networks {
		if slices.Contains(at.compute.Network, n.Self) {
			own = append(own, n)
			count[n.Name]++
		}
	}
	for _, n := range own {
		if count[n.Name] > 1 {
			names = append(names, s.qualifiedName(n))
		} else {
			names = append(names, plain(n.Name))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// backing returns the port group of a name in the form that a NIC takes.
func (d *Driver) backing(ctx context.Context, name string) (types.BaseVirtualDeviceBackingInfo, error) {
	if err := drivers.RefuseOVN(name); err != nil {
		return nil, err
	}
	s, at, err := d.placeOf(ctx, drivers.Spec{})
	if err != nil {
		return nil, err
	}
	found := s.networksNamed(at, name)
	if len(found) == 0 {
		return nil, badSite("network", "there is no port group "+name+" in the cluster; visible port groups: "+listed(s.networksIn(at)))
	}
	if len(found) > 1 {
		return nil, badSite("network", "the cluster has more than one port group named "+name+
			"; rename one, or specify a distributed port group as switch/name")
	}
	n := found[0]
	if n.Self.Type == "DistributedVirtualPortgroup" {
		uuid := s.switchOf(n.Self).uuid
		if uuid == "" {
			return nil, forbidden.WithCause(errText("the account cannot see the distributed switch of port group " + n.Name))
		}
		return &types.VirtualEthernetCardDistributedVirtualPortBackingInfo{
			Port: types.DistributedVirtualSwitchPortConnection{PortgroupKey: s.groups[n.Self].Key, SwitchUuid: uuid}}, nil
	}
	if o, isOpaque := n.Summary.(*types.OpaqueNetworkSummary); isOpaque {
		return &types.VirtualEthernetCardOpaqueNetworkBackingInfo{OpaqueNetworkId: o.OpaqueNetworkId, OpaqueNetworkType: o.OpaqueNetworkType}, nil
	}
	return &types.VirtualEthernetCardNetworkBackingInfo{
		VirtualDeviceDeviceBackingInfo: types.VirtualDeviceDeviceBackingInfo{DeviceName: n.Name}, Network: &n.Self}, nil
}

// newNIC returns a NIC of the same type as the template's first, for which the guest has a driver.
func newNIC(have []types.BaseVirtualEthernetCard) types.BaseVirtualEthernetCard {
	if len(have) > 0 {
		switch have[0].(type) {
		case *types.VirtualE1000:
			return &types.VirtualE1000{}
		case *types.VirtualE1000e:
			return &types.VirtualE1000e{}
		}
	}
	return &types.VirtualVmxnet3{}
}

// assignMACs gives a template's NICs the addresses that a rebuilt VM had. It regenerates any other manual address,
// which all clones of the template would share.
func assignMACs(nics []types.BaseVirtualEthernetCard, want []hcp.NIC) []types.BaseVirtualDeviceConfigSpec {
	var c types.VirtualMachineConfigSpec
	for i, nic := range nics {
		switch card := nic.GetVirtualEthernetCard(); {
		case i < len(want) && want[i].MAC != "":
			if strings.EqualFold(card.MacAddress, want[i].MAC) {
				continue
			}
			card.AddressType, card.MacAddress = string(types.VirtualEthernetCardMacTypeManual), want[i].MAC
		case card.AddressType == string(types.VirtualEthernetCardMacTypeManual):
			card.AddressType, card.MacAddress = string(types.VirtualEthernetCardMacTypeGenerated), ""
		default:
			continue
		}
		changeDevices(&c, editDevice, nic.(types.BaseVirtualDevice))
	}
	return c.DeviceChange
}
