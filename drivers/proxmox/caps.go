package proxmox

import (
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/internal/capabilities"
)

// capabilities are what the driver has an interface for, but for what this cluster
// lacks; absent says what and why. Live resize is never among them: it depends on how each
// machine is made, and Proxmox says nothing when it keeps a change for the next start.
func (d *Driver) capabilities(absent map[hcp.Capability]string) hcp.Capabilities {
	return capabilities.Of(d, "Proxmox", hcp.Capabilities{
		hcp.CapSerialConsole: {Supported: true},
		hcp.CapSecureBoot:    {Supported: true},
		hcp.CapTPM:           {Supported: true},
		hcp.CapBootLog:       {Reason: "Proxmox VE does not record the output of a serial port; use the serial console"},
		hcp.CapSPICEConsole:  {Reason: "the Proxmox driver supports only VNC for the graphical console"},
	}, absent)
}

// lackedVerbs are the capabilities that the account's privileges or the options rule out. Unlike the
// privileges of needs, a cluster works without them.
func (d *Driver) lackedVerbs(r rights) map[hcp.Capability]string {
	machines, storage := "/vms", "/storage"
	if d.opts.pool != "" {
		machines = "/pool/" + d.opts.pool
	}
	if d.opts.storage != "" {
		storage += "/" + d.opts.storage
	}
	lacked := map[hcp.Capability]string{}
	for name, need := range map[hcp.Capability]struct{ path, privilege string }{
		hcp.CapSnapshot: {machines, "VM.Snapshot"}, hcp.CapConsole: {machines, "VM.Console"}, hcp.CapDisks: {storage, "Datastore.Allocate"},
		hcp.CapMigrate: {machines, "VM.Migrate"},
	} {
		// A machine has the rights of /vms beside those of its pool.
		if !r.may(need.path, need.privilege) && (need.path != machines || !r.may("/vms", need.privilege)) {
			lacked[name] = "the account lacks " + need.privilege + " on " + need.path
		}
	}
	if why, isLacked := lacked[hcp.CapDisks]; isLacked { // It is needed to remove the copy of a killed task.
		lacked[hcp.CapMigrateDisk] = why
	}
	if !r.may("/", "Sys.Console") || !r.may("/", "Sys.Audit") {
		lacked[hcp.CapHA] = "the account needs Sys.Audit and Sys.Console on / to change HA resources"
	}
	switch path := "/storage/" + d.opts.isoStorage; {
	case d.opts.isoStorage == noSeedStorage:
		lacked[hcp.CapISO] = "the cluster has no storage for ISO images; set the cluster option iso_storage"
	case !r.may(path, "Datastore.AllocateTemplate") || !r.may(path, "Datastore.Allocate"):
		lacked[hcp.CapISO] = "the account needs Datastore.Allocate and Datastore.AllocateTemplate on " + path
	}
	mayUseMapping := r.may("/mapping/pci", "Mapping.Use")
	for path := range r {
		mayUseMapping = mayUseMapping || strings.HasPrefix(path, "/mapping/pci/") && r.may(path, "Mapping.Use")
	}
	if !mayUseMapping || !r.may("/", "Sys.Audit") {
		lacked[hcp.CapGPU] = "the account needs Mapping.Use on the GPUs' resource mappings under /mapping/pci, and Sys.Audit on /"
	}
	if !d.opts.hotplug {
		lacked[hcp.CapGrowLive] = "VMs are not defined for CPU and memory hotplug; set the cluster option hotplug=true"
	}
	return lacked
}
