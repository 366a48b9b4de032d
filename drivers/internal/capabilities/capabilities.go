// Package capabilities derives what a cluster can do from the interfaces of its driver.
package capabilities

import (
	"maps"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Of returns the capabilities of a driver for the named product. own has those that no interface
// stands for, and lacked has the reasons for those that this one cluster does not have.
func Of(d drivers.Driver, product string, own hcp.Capabilities, lacked map[hcp.Capability]string) hcp.Capabilities {
	yes := hcp.CapabilityState{Supported: true}
	c := hcp.Capabilities{hcp.CapUEFI: yes, hcp.CapGuestAddresses: yes, hcp.CapPinHost: yes, hcp.CapAntiAffinity: yes, hcp.CapCloneVolumes: yes,
		hcp.CapResizeLive: {Reason: "vCPUs and memory can be changed only while the VM is stopped"},
		hcp.CapSubnets:    {Reason: "the " + product + " driver cannot plug NICs into OVN; map the subnet to a VLAN instead"}}
	for name, implemented := range drivers.Optional() {
		c[name] = yes
		if !implemented(d) {
			c[name] = hcp.CapabilityState{Reason: "not supported by the " + product + " driver"}
		}
	}
	if !c.Has(hcp.CapReboot) {
		c[hcp.CapReboot] = hcp.CapabilityState{Reason: "a reboot is performed as a stop followed by a start, so that it can be verified"}
	}
	c[hcp.CapCopyAttachedVolumes] = hcp.CapabilityState{Reason: "the " + product + " driver copies only detached volumes"}
	c[hcp.CapRevertSparesVolumes] = hcp.CapabilityState{Reason: product + " reverts every disk that a snapshot includes"}
	c[hcp.CapEncryptedVolumes] = hcp.CapabilityState{Reason: "not supported by the " + product + " driver"}
	c[hcp.CapChangeTracking] = hcp.CapabilityState{Reason: "not supported by the " + product + " driver"}
	maps.Copy(c, own)
	for name, why := range lacked {
		if c.Has(name) {
			c[name] = hcp.CapabilityState{Reason: why}
		}
	}
	if !c.Has(hcp.CapClone) {
		c[hcp.CapCloneVolumes] = c[hcp.CapClone]
	}
	LimitVolumes(c)
	return c
}

// LimitVolumes removes each volume capability whose prerequisite the cluster lacks, and gives it the same reason.
func LimitVolumes(c hcp.Capabilities) {
	chain := []hcp.Capability{hcp.CapDisks, hcp.CapIndependentVolumes, hcp.CapCopyVolumes, hcp.CapCopyAttachedVolumes}
	for i, name := range chain[1:] {
		if !c.Has(chain[i]) {
			c[name] = c[chain[i]]
		}
	}
	if !c.Has(hcp.CapIndependentVolumes) {
		c[hcp.CapVolumeTransfer] = c[hcp.CapIndependentVolumes]
		c[hcp.CapMigrateVolumes] = c[hcp.CapIndependentVolumes]
		c[hcp.CapEncryptedVolumes] = c[hcp.CapIndependentVolumes]
	}
}
