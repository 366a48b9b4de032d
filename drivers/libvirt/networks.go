package libvirt

import (
	"context"
	"encoding/xml"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// bridgeVLANsSince is the first libvirt version that sets VLAN tags on a Linux bridge.
const bridgeVLANsSince = 11_000_000

// attachment is what a NIC is connected to: a libvirt network, a host bridge or OVN's integration bridge.
type attachment struct {
	network, portgroup string
	bridge             string
	vlan               uint // 0: untagged
	takesVLAN          bool
	isOVN              bool
}

// hostNetworks are the attachments of one host, by the names that operators use for them.
type hostNetworks map[string]attachment

// newHostNetworks names libvirt networks, their portgroups (NETWORK:PORTGROUP) and Linux bridges.
// A libvirt network wins over anything else of the same name.
func newHostNetworks(version uint64, networks []libvirtxml.Network, bridges []string) hostNetworks {
	all := hostNetworks{}
	for _, name := range bridges {
		// Attaching to the bridge of a virtual network would bypass its DHCP reservations.
		if !slices.ContainsFunc(networks, func(n libvirtxml.Network) bool {
			return n.Bridge != nil && n.Bridge.Name == name && forwardMode(n) != "bridge"
		}) {
			all[name] = attachment{bridge: name, takesVLAN: version >= bridgeVLANsSince}
		}
	}
	for _, n := range networks {
		for _, g := range n.PortGroups {
			all[n.Name+":"+g.Name] = attachment{network: n.Name, portgroup: g.Name}
		}
	}
	for _, n := range networks {
		all[n.Name] = attachment{network: n.Name, takesVLAN: takesVLAN(version, n)}
	}
	return all
}

func forwardMode(n libvirtxml.Network) string {
	if n.Forward == nil {
		return ""
	}
	return n.Forward.Mode
}

// takesVLAN follows the check that libvirt makes only when a domain starts.
func takesVLAN(version uint64, n libvirtxml.Network) bool {
	switch forwardMode(n) {
	case "hostdev", "passthrough":
		return true
	case "bridge": // Without a bridge name, this mode means macvtap.
		isOVS := n.VirtualPort != nil && n.VirtualPort.Params != nil && n.VirtualPort.Params.OpenVSwitch != nil
		return n.Bridge != nil && n.Bridge.Name != "" && (isOVS || version >= bridgeVLANsSince)
	}
	return false
}

// resolve finds the attachment for a name, which may end in a colon and a VLAN tag.
func (all hostNetworks) resolve(name string) (attachment, error) {
	if a, ok := all[name]; ok {
		return a, nil
	}
	base, tag, _ := strings.Cut(name, ":")
	vlan, err := strconv.ParseUint(tag, 10, 12)
	a := all[base]
	if !a.takesVLAN || err != nil || vlan < 1 || vlan > 4094 {
		return attachment{}, networkMissing.WithCause(fmt.Errorf("%q is not a network, portgroup, bridge or supported VLAN on the host", name))
	}
	a.vlan = uint(vlan)
	return a, nil
}

var networkMissing = hcp.Errorf(hcp.CodeConflict, "network_missing", "one of the VM's networks does not exist on the hypervisor")

// networkNames returns the names that any host has, and those on which no host can set a VLAN tag.
func networkNames(hosts []hostNetworks) (names, untagged []string) {
	tagged := map[string]bool{}
	for _, all := range hosts {
		for name, a := range all {
			tagged[name] = tagged[name] || a.takesVLAN
		}
	}
	names = slices.Sorted(maps.Keys(tagged))
	return names, slices.DeleteFunc(slices.Clone(names), func(name string) bool { return tagged[name] })
}

func (a attachment) device(vm hcp.VMID, of hcp.NIC, model string) libvirtxml.DomainInterface {
	nic := libvirtxml.DomainInterface{
		MAC:    &libvirtxml.DomainInterfaceMAC{Address: of.MAC},
		Source: &libvirtxml.DomainInterfaceSource{Network: &libvirtxml.DomainInterfaceSourceNetwork{Network: a.network, PortGroup: a.portgroup}},
		Model:  &libvirtxml.DomainInterfaceModel{Type: model},
	}
	if a.bridge != "" {
		nic.Source = &libvirtxml.DomainInterfaceSource{Bridge: &libvirtxml.DomainInterfaceSourceBridge{Bridge: a.bridge}}
	}
	if a.isOVN {
		plugIntoOVN(&nic, vm, of)
	}
	if a.vlan != 0 {
		nic.VLan = &libvirtxml.DomainInterfaceVLan{Tags: []libvirtxml.DomainInterfaceVLanTag{{ID: a.vlan}}}
	}
	return nic
}

// attachments resolves the networks of a VM on a host.
func (d *Driver) attachments(ctx context.Context, h *host, names []string) ([]attachment, error) {
	if len(names) == 0 {
		names = []string{d.opts.network}
	}
	attached := make([]attachment, len(names))
	for i, name := range names {
		var err error
		if attached[i], err = d.attachment(ctx, h, name); err != nil {
			return nil, err
		}
	}
	return attached, nil
}

func (d *Driver) attachment(ctx context.Context, h *host, name string) (attachment, error) {
	if name == hcp.OnOVN {
		return d.ovnAttachment(ctx, h)
	}
	// Most VMs use plain libvirt networks, which take one call each to confirm.
	_, err := call(ctx, h, func(lv *golibvirt.Libvirt) (golibvirt.Network, error) { return lv.NetworkLookupByName(name) })
	if !isCode(err, codeNoNetwork) {
		return attachment{network: name}, err
	}
	all, err := networksOf(ctx, h)
	if err != nil {
		return attachment{}, err
	}
	return all.resolve(name)
}

// startedAttachments also starts the networks that are inactive.
func (d *Driver) startedAttachments(ctx context.Context, h *host, names []string) ([]attachment, error) {
	attached, err := d.attachments(ctx, h, names)
	for _, a := range attached {
		if err == nil && a.network != "" {
			_, err = ensureNetwork(ctx, h, a.network)
		}
	}
	return attached, err
}

func networksOf(ctx context.Context, h *host) (hostNetworks, error) {
	return call(ctx, h, func(lv *golibvirt.Libvirt) (hostNetworks, error) {
		version, err := lv.ConnectGetLibVersion()
		if err != nil {
			return nil, err
		}
		list, _, err := lv.ConnectListAllNetworks(1, 0)
		if err != nil {
			return nil, err
		}
		var networks []libvirtxml.Network
		for _, net := range list {
			if net.Name == bootNetwork {
				continue
			}
			raw, err := lv.NetworkGetXMLDesc(net, 0)
			if isCode(err, codeNoNetwork) {
				continue
			}
			var n libvirtxml.Network
			if err == nil {
				err = n.Unmarshal(raw)
			}
			if err != nil {
				return nil, err
			}
			networks = append(networks, n)
		}
		bridges, err := bridgesOf(lv)
		return newHostNetworks(version, networks, bridges), err
	})
}

// bridgesOf lists the host's Linux bridges. libvirt's interface driver is optional, and it cannot
// describe every kind of interface, so only a lost connection is an error.
func bridgesOf(lv *golibvirt.Libvirt) (bridges []string, err error) {
	list, _, err := lv.ConnectListAllInterfaces(1, 0)
	if err != nil && !isAnswer(err) {
		return nil, err
	}
	for _, iface := range list {
		raw, err := lv.InterfaceGetXMLDesc(iface, 0)
		if err != nil && !isAnswer(err) {
			return nil, err
		}
		var described struct {
			Type string `xml:"type,attr"`
		}
		if xml.Unmarshal([]byte(raw), &described) == nil && described.Type == "bridge" {
			bridges = append(bridges, iface.Name)
		}
	}
	return bridges, nil
}
