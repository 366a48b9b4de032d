package libvirt

import (
	"context"
	"fmt"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// ovsFailed is the error of a start or a hot-plug whose ovs-vsctl failed.
var ovsFailed = hcp.Errorf(hcp.CodeConflict, networkMissing.Reason, "Open vSwitch on the host did not accept the VM's NIC").
	WithHint("ask the operator to check that Open vSwitch is running on the host and has the bridge")

// hasDevice reports whether the host has a network device, which is all that libvirt knows of an Open vSwitch bridge.
// A host without libvirt's optional interface driver is assumed to have it; starting the VM then decides.
func hasDevice(ctx context.Context, h *host, name string) (bool, error) {
	_, err := call(ctx, h, func(lv *golibvirt.Libvirt) (golibvirt.Interface, error) { return lv.InterfaceLookupByName(name) })
	if err != nil && !isAnswer(err) {
		return false, err
	}
	return !isCode(err, codeNoInterface), nil
}

func noOVNBridge(host, bridge string) error {
	return fmt.Errorf("host %s has no Open vSwitch bridge %s; start Open vSwitch and ovn-controller on it", host, bridge)
}

// ovnAttachment returns the host's integration bridge.
func (d *Driver) ovnAttachment(ctx context.Context, h *host) (attachment, error) {
	if d.opts.ovnBridge == "" {
		return attachment{}, drivers.NoSubnets()
	}
	has, err := hasDevice(ctx, h, d.opts.ovnBridge)
	if err == nil && !has {
		err = hcp.Errorf(hcp.CodeConflict, networkMissing.Reason, "the host is not connected to OVN, so the VM cannot be attached to a subnet").
			WithHint("ask the operator to start Open vSwitch and ovn-controller on the host").WithCause(noOVNBridge(h.name, d.opts.ovnBridge))
	}
	return attachment{bridge: d.opts.ovnBridge, isOVN: true}, err
}

// plugIntoOVN makes the device the logical port of the NIC. libvirt writes the interface ID to the iface-id of the Open
// vSwitch interface, by which ovn-controller binds the port.
func plugIntoOVN(device *libvirtxml.DomainInterface, vm hcp.VMID, nic hcp.NIC) {
	device.VirtualPort = &libvirtxml.DomainInterfaceVirtualPort{Params: &libvirtxml.DomainInterfaceVirtualPortParams{
		OpenVSwitch: &libvirtxml.DomainInterfaceVirtualPortParamsOpenVSwitch{InterfaceID: hcp.PortID(vm, nic.MAC)}}}
	if nic.MTU > 0 {
		device.MTU = &libvirtxml.DomainInterfaceMTU{Size: uint(nic.MTU)}
	}
}

// subnetsCapability requires the bridge of only one host, because Prepare passes over the others.
func (d *Driver) subnetsCapability(reached []survey) hcp.CapabilityState {
	if d.opts.ovnBridge == "" {
		return hcp.CapabilityState{Reason: "the cluster option ovn_bridge is not set"}
	}
	var lacking []string
	for _, s := range reached {
		if !s.hasOVN {
			lacking = append(lacking, s.host)
		}
	}
	state := hcp.CapabilityState{Supported: len(lacking) < len(reached)}
	if len(lacking) > 0 {
		state.Reason = fmt.Sprintf("the Open vSwitch bridge %s is missing on %s", d.opts.ovnBridge, strings.Join(lacking, ", "))
	}
	return state
}
