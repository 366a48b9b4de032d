package vsphere

import (
	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// capabilities are what the driver has an interface for, but for what this vCenter lacks;
// absent says what and why.
func (d *Driver) capabilities(absent map[hcp.Capability]string) hcp.Capabilities {
	yes := hcp.CapabilityState{Supported: true}
	c := hcp.Capabilities{hcp.CapUEFI: yes, hcp.CapGuestAddresses: yes,
		hcp.CapPinHost: yes, hcp.CapAntiAffinity: yes,
		hcp.CapResizeLive:    {Reason: "vCPUs and memory can be changed only while the VM is stopped"},
		hcp.CapSerialConsole: {Reason: "the vSphere driver supports only the graphical console"},
		hcp.CapSPICEConsole:  {Reason: "vSphere does not support SPICE"},
	}
	for name, implemented := range drivers.Optional() {
		c[name] = yes
		if !implemented(d) {
			c[name] = hcp.CapabilityState{Reason: "not supported by the vSphere driver"}
		}
	}
	c[hcp.CapReboot] = hcp.CapabilityState{Reason: "a reboot is performed as a stop followed by a start, so that it can be verified"}
	for name, why := range absent {
		if c.Has(name) {
			c[name] = hcp.CapabilityState{Reason: why}
		}
	}
	return c
}
