package libvirt

import (
	"context"
	"errors"
	"slices"

	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// The reasons for operators why a host lacks a feature.
const (
	noSecureBoot = "a host has no UEFI firmware with Secure Boot for the machine type; install the ovmf package on it and use a q35 machine type"
	noTPM        = "a host cannot emulate a TPM 2.0; install the swtpm and swtpm-tools packages on it"
	noVFIO       = "no host supports PCI passthrough; enable the IOMMU and load the vfio-pci module"
	noHotplug    = "VMs are not defined for hot-plug; set the cluster option hotplug to true, which applies to new VMs"
)

// readFeatures takes from a host's domain capabilities what it can offer.
func (k *hostKind) readFeatures(caps libvirtxml.DomainCaps) {
	has := func(enums []libvirtxml.DomainCapsEnum, name, value string) bool {
		return slices.ContainsFunc(enums, func(e libvirtxml.DomainCapsEnum) bool { return e.Name == name && slices.Contains(e.Values, value) })
	}
	offers := func(device *libvirtxml.DomainCapsDevice, name, value string) bool {
		return device != nil && has(device.Enums, name, value)
	}
	k.cpus = usableCPUs(caps.CPU)
	k.uefi = has(caps.OS.Enums, "firmware", "efi")
	k.secureBoot = k.uefi && caps.OS.Loader != nil && has(caps.OS.Loader.Enums, "secure", "yes")
	devices := caps.Devices
	k.vnc, k.spice = offers(devices.Graphics, "type", "vnc"), offers(devices.Graphics, "type", "spice")
	k.tpm = offers(devices.TPM, "model", "tpm-crb") && offers(devices.TPM, "backendModel", "emulator") && offers(devices.TPM, "backendVersion", "2.0")
	k.vfio = offers(devices.HostDev, "pciBackend", "vfio")
}

// checkFeatures fails if the host lacks what the VM asks for. It makes no call for a plain VM.
func (d *Driver) checkFeatures(ctx context.Context, h *host, spec drivers.Spec) error {
	if !spec.SecureBoot && !spec.TPM {
		return nil
	}
	kind, err := d.kindOf(ctx, h)
	switch {
	case err != nil:
		return err
	case spec.SecureBoot && !kind.secureBoot:
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "unsupported", "the host does not support Secure Boot").WithCause(errors.New(noSecureBoot))
	case spec.TPM && !kind.tpm:
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "unsupported", "the host does not support virtual TPMs").WithCause(errors.New(noTPM))
	}
	return nil
}

// addDeviceCapabilities requires a feature of every host, because a VM may be placed on any. A GPU determines its host.
func (d *Driver) addDeviceCapabilities(c hcp.Capabilities, reached []survey) {
	set := func(name hcp.Capability, isLacking bool, reason string) {
		if c[name] = (hcp.CapabilityState{Supported: true}); isLacking {
			c[name] = hcp.CapabilityState{Reason: reason}
		}
	}
	set(hcp.CapSecureBoot, slices.ContainsFunc(reached, func(s survey) bool { return !s.kind.secureBoot }), noSecureBoot)
	set(hcp.CapTPM, slices.ContainsFunc(reached, func(s survey) bool { return !s.kind.tpm }), noTPM)
	set(hcp.CapGPU, !slices.ContainsFunc(reached, func(s survey) bool { return s.kind.vfio }), noVFIO)
	set(hcp.CapLiveExport, slices.ContainsFunc(reached, func(s survey) bool { return !s.kind.backupJobs }), noBackupJobs)
	set(hcp.CapChangeTracking, !d.opts.tracksChanges, "the cluster option track_changes is false")
	if !c.Has(hcp.CapLiveExport) {
		c[hcp.CapChangeTracking] = c[hcp.CapLiveExport]
	}
	set(hcp.CapGrowLive, !d.opts.hotplug, noHotplug)
}
