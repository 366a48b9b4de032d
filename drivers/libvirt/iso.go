package libvirt

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

var _ drivers.ISOManager = (*Driver)(nil)

// isoSerial identifies the drive for ISO images. The first insert adds it, and it stays when it is empty.
const isoSerial = "hcp-iso"

// ImportISO implements drivers.ISOManager.
func (d *Driver) ImportISO(ctx context.Context, name, sha string, size int64, content io.Reader) (string, error) {
	return d.importFile(ctx, name, sha, size, content, true)
}

// SetISO implements drivers.ISOManager. A running domain can change its medium, but not its drives or its boot order.
func (d *Driver) SetISO(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, artefact string, bootsFirst bool) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	defined, live, err := m.changeableDevices(ctx)
	if err != nil {
		return drivers.Task{}, err
	}
	var medium *libvirtxml.DomainDiskSource
	file := ""
	if artefact != "" {
		release, err := d.imageUsers.hold(tok.VM, artefact)
		if err != nil {
			return drivers.Task{}, err
		}
		defer release()
		iso, err := d.findImage(ctx, m.host, drivers.Spec{Image: artefact})
		if err != nil {
			return drivers.Task{}, surelyNot(fail(err, opRead))
		}
		if file, medium = iso.path, fileSource(iso.path); iso.rbd != nil {
			medium = iso.rbd.source(artefact)
		}
		switch {
		case hasISODrive(defined, bootsFirst) && (!m.isOn() || hasISODrive(live, bootsFirst)):
		case m.isOn():
			return drivers.Task{}, notStopped()
		default:
			return drivers.Finished(""), m.defineISODrive(ctx, medium, bootsFirst)
		}
	}
	note := drivers.NoteAlreadyThere
	for _, view := range []struct {
		drive *libvirtxml.DomainDisk
		where golibvirt.DomainDeviceModifyFlags
	}{{isoDrive(live), golibvirt.DomainDeviceModifyLive}, {isoDrive(defined), golibvirt.DomainDeviceModifyConfig}} {
		if view.drive == nil || blockOf(*view.drive).file == file {
			continue
		}
		note = ""
		if err := m.changeMedium(ctx, view.drive, medium, view.where); err != nil {
			return drivers.Task{}, err
		}
	}
	return drivers.Finished(note), nil
}

func isoDrive(devices *libvirtxml.DomainDeviceList) *libvirtxml.DomainDisk {
	return first(devices.Disks, func(disk libvirtxml.DomainDisk) bool { return disk.Device == "cdrom" && disk.Serial == isoSerial })
}

func hasISODrive(devices *libvirtxml.DomainDeviceList, bootsFirst bool) bool {
	drive := isoDrive(devices)
	return drive != nil && drive.Boot != nil && (drive.Boot.Order == 1) == bootsFirst
}

// changeMedium inserts a file in the drive, or ejects its medium, even if the guest has locked the tray.
func (m *machine) changeMedium(ctx context.Context, drive *libvirtxml.DomainDisk, medium *libvirtxml.DomainDiskSource, where golibvirt.DomainDeviceModifyFlags) error {
	drive.Source, drive.BackingStore, drive.Driver = medium, nil, &libvirtxml.DomainDiskDriver{Name: "qemu", Type: "raw"}
	drive.Target.Tray, drive.Auth = "", nil
	return m.changeDevice(ctx, drive, where|golibvirt.DomainDeviceModifyForce, func(lv *golibvirt.Libvirt, dom golibvirt.Domain, xml string, flags uint32) error {
		// libvirt opens the tray and removes the medium in two steps, and a booting guest may close the tray in between.
		// Its firmware keeps doing so while it probes the drive, so the attempts must outlast that.
		for attempt := 1; ; attempt++ {
			err := lv.DomainUpdateDeviceFlags(dom, xml, golibvirt.DomainDeviceModifyFlags(flags))
			if err == nil || attempt == 6 || !strings.Contains(err.Error(), "is not open") {
				return err
			}
			if pause(ctx, time.Duration(attempt)*250*time.Millisecond) != nil || drivers.MaySend(ctx) != nil {
				return err
			}
			if err := reopenTray(lv, dom); err != nil {
				return err
			}
		}
	})
}

// reopenTray opens the tray of the ISO drive if libvirt takes it for open, and therefore no longer opens it. QEMU sends
// no event when the guest closes a tray by resetting its drive, and libvirt has no call that corrects its state.
func reopenTray(lv *golibvirt.Libvirt, dom golibvirt.Domain) error {
	raw, err := lv.DomainGetXMLDesc(dom, 0)
	var live libvirtxml.Domain
	if err := cmp.Or(err, live.Unmarshal(raw)); err != nil {
		return err
	}
	drive := isoDrive(live.Devices)
	if drive == nil || drive.Alias == nil || drive.Target.Tray != "open" {
		return nil
	}
	command := fmt.Sprintf(`{"execute": "blockdev-open-tray", "arguments": {"id": %q, "force": true}}`, drive.Alias.Name)
	_, err = lv.QEMUDomainMonitorCommand(dom, command, 0)
	return err
}

func (m *machine) defineISODrive(ctx context.Context, medium *libvirtxml.DomainDiskSource, bootsFirst bool) error {
	dom, err := m.definition(ctx, definedXML)
	if err != nil {
		return err
	}
	if isoDrive(dom.Devices) == nil {
		bus := driveBus(dom, m.mark.ID)
		target, err := m.freeTarget(m.blocks, bus)
		if err != nil {
			return err
		}
		drive := cdrom(medium, target, bus)
		drive.Serial = isoSerial
		dom.Devices.Disks = append(dom.Devices.Disks, drive)
	}
	isoDrive(dom.Devices).Source = medium
	boot, _ := m.bootDisk()
	orderBootDevices(dom, boot.target, bootsFirst)
	return m.redefine(ctx, dom)
}

// driveBus is that of the seed, for which the guest has a driver, or else the machine type's own.
func driveBus(dom *libvirtxml.Domain, vm hcp.VMID) string {
	if seed := seedDrive(dom.Devices, vm); seed != nil {
		return seed.Target.Bus
	}
	if strings.Contains(dom.OS.Type.Machine, "q35") {
		return "sata"
	}
	return "ide"
}

func seedDrive(devices *libvirtxml.DomainDeviceList, vm hcp.VMID) *libvirtxml.DomainDisk {
	return first(devices.Disks, func(disk libvirtxml.DomainDisk) bool { return isSeedOf(vm, blockOf(disk).file) })
}

// orderBootDevices puts the ISO drive before or after the other boot devices. It numbers the devices, because
// <boot dev='cdrom'/> would mean the seed.
func orderBootDevices(dom *libvirtxml.Domain, bootDisk string, bootsFirst bool) {
	drive, devices := isoDrive(dom.Devices), dom.Devices
	dom.OS.BootDevices, drive.Boot = nil, &libvirtxml.DomainDeviceBoot{}
	var order []*libvirtxml.DomainDeviceBoot
	for i, disk := range devices.Disks {
		if disk.Boot == nil && blockOf(disk).target == bootDisk {
			devices.Disks[i].Boot = &libvirtxml.DomainDeviceBoot{}
		}
		order = append(order, devices.Disks[i].Boot)
	}
	for _, nic := range devices.Interfaces {
		order = append(order, nic.Boot)
	}
	for _, hostdev := range devices.Hostdevs {
		order = append(order, hostdev.Boot)
	}
	order = slices.DeleteFunc(order, func(b *libvirtxml.DomainDeviceBoot) bool { return b == nil || b == drive.Boot })
	slices.SortStableFunc(order, func(a, b *libvirtxml.DomainDeviceBoot) int { return int(a.Order) - int(b.Order) })
	position := len(order)
	if bootsFirst {
		position = 0
	}
	for i, b := range slices.Insert(order, position, drive.Boot) {
		b.Order = uint(i + 1)
	}
	if len(order) == 0 && !bootsFirst { // Order 1 would read as bootsFirst.
		drive.Boot.Order = 2
	}
}
