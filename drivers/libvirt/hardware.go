package libvirt

import (
	"context"
	"fmt"
	"slices"

	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Hardware implements drivers.DiskReader.
func (d *Driver) Hardware(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) (drivers.Hardware, error) {
	m, ctx, end, err := d.existing(ctx, drivers.Token{VM: vm}, ref)
	if err != nil {
		return drivers.Hardware{}, err
	}
	defer end()
	dom, err := m.definition(ctx, definedXML)
	if err != nil {
		return drivers.Hardware{}, err
	}
	h := hardwareOf(*dom, m.facts)
	pool, err := d.volumePool(ctx, m)
	if err != nil {
		return drivers.Hardware{}, fail(err, opRead)
	}
	h.Storage = m.host.name + "/" + pool
	if d.isRBDPool(pool) {
		h.Storage = rbdPrefix + pool
	}
	if boot, hasBoot := m.bootDisk(); !hasBoot || !m.owns(boot.file) {
		h.BlockOverwrite(drivers.BootDisk, errBootDiskReplaced.Message)
	}
	for _, b := range m.blocks {
		if _, err := d.layersOf(ctx, m.host, b); hcp.IsCode(err, hcp.CodeConflict) {
			h.Blockers = append(h.Blockers, hcp.AsError(err).Err.Error())
			m.blockOverwrite(&h, b, "it cannot be read through the hypervisor")
		} else if err != nil {
			return drivers.Hardware{}, fail(err, opRead)
		}
	}
	return h, nil
}

func hardwareOf(dom libvirtxml.Domain, f facts) drivers.Hardware {
	h := drivers.Hardware{Firmware: f.firmware, MACs: f.macs, Bus: drivers.BusEmulated}
	boot, hasBoot := f.bootDisk()
	if !hasBoot || dom.OS == nil {
		h.Blockers = []string{"the domain has no boot disk"}
		return h
	}
	devices := dom.Devices
	h.Format = hcp.ImageFormat(boot.format)
	h.TPM, h.SecureBoot = len(devices.TPMs) > 0, dom.OS.Loader != nil && dom.OS.Loader.Secure == "yes"
	if info := dom.OS.FirmwareInfo; info != nil {
		h.SecureBoot = h.SecureBoot || slices.Contains(info.Features, libvirtxml.DomainOSFirmwareFeature{Enabled: "yes", Name: "secure-boot"})
	}
	switch isVirtioSCSI := func(c libvirtxml.DomainController) bool { return c.Type == "scsi" && c.Model == "virtio-scsi" }; {
	case boot.bus == "virtio":
		h.Bus = drivers.BusVirtio
	case boot.bus == "scsi" && slices.ContainsFunc(devices.Controllers, isVirtioSCSI):
		h.Bus = drivers.BusVirtioSCSI
	case boot.bus == "scsi":
		h.Bus = drivers.BusLSI
	}
	blockIf := func(is bool, why string, args ...any) {
		if is {
			h.Blockers = append(h.Blockers, fmt.Sprintf(why, args...))
		}
	}
	blockIf(dom.OS.Kernel != "", "the domain boots a kernel that is stored on its host")
	blockIf(dom.OS.Type != nil && dom.OS.Type.Arch != "x86_64", "the domain's architecture is not x86_64")
	isPassedThrough := func(nic libvirtxml.DomainInterface) bool { return nic.Source != nil && nic.Source.Hostdev != nil }
	blockIf(len(devices.Hostdevs) > 0 || slices.ContainsFunc(devices.Interfaces, isPassedThrough),
		"the domain has a device that is passed through from its host")
	blockIf(len(devices.Filesystems) > 0, "the domain shares a directory with its host")
	for _, disk := range devices.Disks {
		b := blockOf(disk)
		blockDiskIf := func(is bool, why string) {
			if is {
				h.Blockers = append(h.Blockers, "disk "+b.target+" "+why)
				f.blockOverwrite(&h, b, "it "+why)
			}
		}
		hasEncryption := disk.Encryption != nil || disk.Source != nil && disk.Source.Encryption != nil
		_, volume := ourVolume(b.file)
		blockDiskIf(hasEncryption && (volume == "" || !b.isEncrypted()), "is encrypted by libvirt")
		blockDiskIf(disk.Device == "lun" || disk.Shareable != nil, "is shared or passed through")
		blockIf(disk.BlockIO != nil && disk.BlockIO.LogicalBlockSize > 512, "disk %s has logical sectors of more than 512 bytes", b.target)
		blockDiskIf(disk.Source != nil && disk.Source.Slices != nil, "is only part of a file")
	}
	return h
}

// blockOverwrite ignores a disk that is neither the boot disk nor a data volume.
func (f facts) blockOverwrite(h *drivers.Hardware, b block, why string) {
	if _, name := ourVolume(b.file); name != "" {
		h.BlockOverwrite(name, why)
	} else if boot, hasBoot := f.bootDisk(); hasBoot && boot.target == b.target {
		h.BlockOverwrite(drivers.BootDisk, why)
	}
}

// CheckTarget implements drivers.DiskWriter.
func (d *Driver) CheckTarget(ctx context.Context, spec drivers.Spec) (drivers.DiskTarget, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	target := drivers.DiskTarget{Format: hcp.FormatQCOW2, Bus: drivers.BusVirtio}
	if d.isRBDPool(d.poolName(spec)) {
		target.Format = hcp.FormatRaw
	}
	if lacksVirtio(spec) {
		target.Bus = drivers.BusEmulated
	}
	errs := each(d.hosts, func(_ int, h *host) error {
		if _, err := d.attachments(ctx, h, spec.Networks); err != nil {
			return err
		}
		return d.checkFeatures(ctx, h, spec)
	})
	if slices.Contains(errs, nil) {
		return target, nil
	}
	err := hcp.AsError(worst(errs))
	if err.Code.Entry().Retryable {
		return drivers.DiskTarget{}, err
	}
	target.Blockers = []string{err.Message}
	return target, nil
}
