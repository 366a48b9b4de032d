package libvirt

import (
	"context"
	"fmt"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var shrink = hcp.Errorf(hcp.CodeConflict, "shrink", "a disk cannot be shrunk").WithHint("create a smaller disk and copy the data to it")

// Resize changes the definition of a machine that is off, or grows a running one. Any other
// change libvirt would keep for the next start, which may be weeks away.
func (d *Driver) Resize(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, vcpus, memoryMiB int) (drivers.Task, error) {
	if vcpus < 1 || memoryMiB < 16 {
		return drivers.Task{}, hcp.Errorf(hcp.CodeInvalidRequest, "invalid_size", "a VM requires at least 1 vCPU and 16 MiB of memory")
	}
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	switch {
	case m.power == hcp.PowerSuspended:
		return drivers.Task{}, suspended
	case m.vcpus == vcpus && m.memoryMiB == memoryMiB:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	case m.isOn():
		return drivers.Finished(""), d.growLive(ctx, m, vcpus, memoryMiB)
	}
	dom, err := m.definition(ctx, definedXML)
	if err != nil {
		return drivers.Task{}, err
	}
	// The calls below refuse a domain whose NUMA node or CPU topology would have to change too.
	hotplug := hasDIMMSlots(dom) && m.mark.Adopted == "" // An adopted VM keeps the limits and DIMMs that its owner chose.
	if hotplug || hasOneSocket(dom) && dom.CPU.Numa == nil && m.maxVCPUs == m.vcpus {
		setSizes(dom, vcpus, memoryMiB, hotplug)
		return drivers.Finished(""), m.redefine(ctx, dom)
	}
	defer m.host.facts.drop(m.dom.UUID)
	if m.memoryMiB != memoryMiB {
		if err := m.setMemory(ctx, memoryMiB); err != nil {
			return drivers.Task{}, fail(err, opChange)
		}
	}
	if m.vcpus != vcpus {
		if err := m.setVCPUs(ctx, vcpus); err != nil {
			if libvirtCode(err) != 0 && m.memoryMiB != memoryMiB { // refused: half of it is not wanted
				if back := m.setMemory(ctx, m.memoryMiB); back != nil {
					d.log.WarnContext(ctx, "failed to restore a VM's memory size after a rejected resize", "host", m.host.name, "machine", m.dom.Name, "error", back)
				}
			}
			return drivers.Task{}, fail(err, opChange)
		}
	}
	return drivers.Finished(""), nil
}

// setMemory sets what the machine has and may have at once; libvirt lowers the one
// with the other, and does not raise it.
func (m *machine) setMemory(ctx context.Context, mib int) error {
	for _, what := range []golibvirt.DomainMemoryModFlags{golibvirt.DomainMemMaximum, golibvirt.DomainMemCurrent} {
		err := run(ctx, m.host, func(lv *golibvirt.Libvirt) error {
			return lv.DomainSetMemoryFlags(m.dom, uint64(mib)<<10, uint32(what|golibvirt.DomainMemConfig))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// setVCPUs keeps the room that a definition has for more processors.
func (m *machine) setVCPUs(ctx context.Context, n int) error {
	set := func(what golibvirt.DomainVCPUFlags) error {
		return run(ctx, m.host, func(lv *golibvirt.Libvirt) error {
			return lv.DomainSetVcpusFlags(m.dom, uint32(n), uint32(what|golibvirt.DomainVCPUConfig))
		})
	}
	if n > m.maxVCPUs {
		if err := set(golibvirt.DomainVCPUMaximum); err != nil {
			return err
		}
	}
	if err := set(golibvirt.DomainVCPUCurrent); err != nil || n > m.maxVCPUs || m.maxVCPUs > m.vcpus {
		return err
	}
	return set(golibvirt.DomainVCPUMaximum)
}

// GrowDisk makes the boot disk larger.
func (d *Driver) GrowDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, gib int) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	boot, has := m.bootDisk()
	if !has {
		return drivers.Task{}, noDisk
	}
	if m.isBootDiskReplaced() {
		return drivers.Task{}, errBootDiskReplaced
	}
	return d.grow(ctx, m, boot, gib)
}

// grow never asks for less than there is: of a running machine libvirt would cut
// the disk off without a word.
func (d *Driver) grow(ctx context.Context, m *machine, disk block, gib int) (drivers.Task, error) {
	if err := m.mustRest(); err != nil {
		return drivers.Task{}, err
	}
	if err := m.mustBeUnlocked(ctx); err != nil {
		return drivers.Task{}, err
	}
	want := uint64(max(gib, 0)) << 30
	if isRBD(disk.file) {
		return d.growRBD(ctx, m, disk, want)
	}
	have, err := capacityOf(ctx, m.host, m.dom, disk)
	switch {
	case err != nil:
		return drivers.Task{}, surelyNot(fail(err, opRead))
	case have == 0:
		return drivers.Task{}, hcp.Errorf(hcp.CodeConflict, "no_size", "the hypervisor does not report the size of the disk")
	case want < have:
		return drivers.Task{}, shrink
	case want == have:
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	if err := d.stopTracking(ctx, m, disk); err != nil {
		return drivers.Task{}, err
	}
	defer m.host.facts.drop(m.dom.UUID)
	if m.isOn() {
		err = run(ctx, m.host, func(lv *golibvirt.Libvirt) error {
			return lv.DomainBlockResize(m.dom, disk.target, want, golibvirt.DomainBlockResizeBytes)
		})
	} else {
		err = growOffline(ctx, m.host, disk, want)
	}
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	if now, err := capacityOf(ctx, m.host, m.dom, disk); err == nil && now < want {
		return drivers.Task{}, hcp.Errorf(hcp.CodeVerificationFailed, "unchanged", "the hypervisor reported success, but the disk size is unchanged")
	}
	return drivers.Finished(""), nil
}

// growOffline grows the disk of a stopped machine, which libvirt can do only through a storage pool.
func growOffline(ctx context.Context, h *host, disk block, bytes uint64) error {
	vol, exists, err := volumeAt(ctx, h, disk.file)
	if err != nil {
		return surelyNot(fail(err, opRead))
	}
	if exists && isEncrypted(disk.file) {
		return growEncrypted(ctx, h, vol, bytes)
	}
	if exists {
		return run(ctx, h, func(lv *golibvirt.Libvirt) error { return lv.StorageVolResize(vol, bytes, 0) })
	}
	pool, isActive, err := poolOfFile(ctx, h, disk.file)
	switch {
	case err != nil:
		return surelyNot(fail(err, opRead))
	case pool.Name != "" && !isActive:
		return drivers.StorageOffline(pool.Name, h.name, nil)
	}
	return hcp.Errorf(hcp.CodeConflict, "not_running", "this disk can be grown only while the VM is running").
		WithHint("start the VM first").WithCause(fmt.Errorf("%s is not a file in a storage pool", disk.name))
}
