package vsphere

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/internal/capabilities"
)

// capabilities are what the driver has an interface for, but for what this vCenter lacks;
// absent says what and why.
func (d *Driver) capabilities(absent map[hcp.Capability]string) hcp.Capabilities {
	return capabilities.Of(d, "vSphere", hcp.Capabilities{
		hcp.CapRevertSparesVolumes: {Supported: true},

		hcp.CapSecureBoot:    {Supported: true},
		hcp.CapTPM:           {Supported: true},
		hcp.CapSerialConsole: {Reason: "the vSphere driver supports only the graphical console"},
		hcp.CapHA:            {Reason: "vSphere HA is a setting of the whole cluster; turn it on in vCenter"},
		hcp.CapSPICEConsole:  {Reason: "vSphere does not support SPICE"},
	}, absent)
}
