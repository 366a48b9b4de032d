package hyperv

import (
	"cmp"
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// sectorBytes is the only logical sector size that qemu-img supports in a VHDX.
const sectorBytes = 512

// hardware is the output of the script read-hardware.
type hardware struct {
	SecureBoot, TPM, Shielded          bool
	PCIDevices, GPUPartitions, FCPorts int
	// Folders hold the configuration, the checkpoints and the smart paging file.
	Folders []string
}

// Hardware describes the VM for a move.
func (d *Driver) Hardware(ctx context.Context, id hcp.VMID, ref hcp.ProviderRef) (drivers.Hardware, error) {
	v, err := d.find(ctx, id, ref)
	if err != nil {
		return drivers.Hardware{}, err
	}
	var h hardware
	if err := d.read(ctx, v.host, "read-hardware", v.target(nil), &h); err != nil {
		return drivers.Hardware{}, err
	}
	out := drivers.Hardware{Firmware: hcp.FirmwareBIOS, SecureBoot: h.SecureBoot, TPM: h.TPM, MACs: v.macs()}
	if v.Generation > 1 {
		out.Firmware = hcp.FirmwareUEFI
	}
	out.Bus = busOf(out.Firmware)
	var disk diskFile
	boot, hasBoot := d.bootDisk(v)
	if hasBoot && !boot.IsShared {
		if disk, err = d.readDisk(ctx, v.host, boot.Path); err != nil {
			return drivers.Hardware{}, err
		}
	}
	block := func(applies bool, why string) {
		if applies {
			out.Blockers = append(out.Blockers, why)
		}
	}
	block(!hasBoot, "the VM has no virtual boot disk")
	block(boot.IsShared, "the boot disk is shared with other VMs")
	block(disk.SectorBytes > sectorBytes, "the boot disk has 4 KiB logical sectors, which qemu-img cannot read")
	block(h.Shielded, "the VM is shielded")
	block(h.PCIDevices > 0, "the VM has a PCI device of its host (Discrete Device Assignment)")
	block(h.GPUPartitions > 0, "the VM has a GPU partition")
	block(h.FCPorts > 0, "the VM has a virtual Fibre Channel adapter")
	block(v.Replication != 0, "Hyper-V Replica replicates the VM; remove the replication first")
	if hasBoot {
		out.BlockOverwrite(drivers.BootDisk, overwriteBlocker(boot, disk))
	} else {
		out.BlockOverwrite(drivers.BootDisk, "the VM has no virtual boot disk")
	}
	d.findVolumeBlockers(ctx, &out, v)
	return out, nil
}

// findVolumeBlockers adds the overwrite blockers of the data volumes. A damaged one must not fail the other callers of Hardware.
func (d *Driver) findVolumeBlockers(ctx context.Context, out *drivers.Hardware, v *vm) {
	for _, one := range v.Disks {
		_, f, isVolume := d.anyVolumeFile(one.Path)
		if !isVolume {
			continue
		}
		if disk, err := d.readDisk(ctx, v.host, one.Path); err != nil {
			out.BlockOverwrite(f.volume, "its file cannot be read: "+hcp.AsError(err).Message)
		} else {
			out.BlockOverwrite(f.volume, overwriteBlocker(one, disk))
		}
	}
}

// overwriteBlocker says what would make ReadDisk or WriteDisk fail.
func overwriteBlocker(at drive, disk diskFile) string {
	switch {
	case at.IsShared:
		return "it is shared with other VMs"
	case disk.Parent != "" || !hasSuffixFold(at.Path, ".vhdx"):
		return "it is a differencing disk or not a VHDX"
	case disk.SectorBytes > sectorBytes:
		return "it has 4 KiB logical sectors"
	case disk.SizeBytes%(1<<30) != 0:
		return "its size is not a whole number of GiB"
	}
	return ""
}

// busOf returns the boot disk's bus. Generation 1 boots only from IDE, and generation 2 has only SCSI.
func busOf(firmware hcp.Firmware) drivers.DiskBus {
	if firmware == hcp.FirmwareUEFI {
		return drivers.BusHyperV
	}
	return drivers.BusEmulated
}

// CheckTarget reports as a blocker whatever would make Prepare refuse the VM.
func (d *Driver) CheckTarget(ctx context.Context, spec drivers.Spec) (drivers.DiskTarget, error) {
	target := drivers.DiskTarget{Format: hcp.FormatVHDX, Bus: busOf(spec.Firmware)}
	_, err := d.suitableHosts(ctx, spec)
	if !hcp.IsCode(err, hcp.CodeInvalidRequest) && !hcp.IsCode(err, hcp.CodeNoCapacity) && !hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return target, err
	}
	e := hcp.AsError(err)
	target.Blockers = []string{fmt.Sprint(cmp.Or[any](e.Err, e.Message))}
	return target, nil
}
