package libvirt

import (
	"context"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/nocloud"
)

var _ drivers.NICManager = (*Driver)(nil)

// NICs implements drivers.NICManager.
func (d *Driver) NICs(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef) ([]string, error) {
	m, _, end, err := d.existing(ctx, drivers.Token{VM: vm}, ref)
	if err != nil {
		return nil, err
	}
	defer end()
	return m.macs, nil
}

// AddNIC implements drivers.NICManager.
func (d *Driver) AddNIC(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, nic hcp.NIC, spec drivers.Spec) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	defined, live, err := m.changeableDevices(ctx)
	if err != nil {
		return drivers.Task{}, err
	}
	var where golibvirt.DomainDeviceModifyFlags
	if nicWith(defined, nic.MAC) == nil {
		where |= golibvirt.DomainDeviceModifyConfig
	}
	if m.isOn() && nicWith(live, nic.MAC) == nil {
		where |= golibvirt.DomainDeviceModifyLive
	}
	note := drivers.NoteAlreadyThere
	if where != 0 {
		note = ""
		if err := d.attachNIC(ctx, m, nic, nicModelOf(defined, m.facts), where); err != nil {
			return drivers.Task{}, err
		}
	}
	return drivers.Finished(note), d.rewriteSeed(ctx, m, defined, live, spec)
}

// attachNIC reserves the address first, because the guest may ask for one as soon as it sees the NIC.
func (d *Driver) attachNIC(ctx context.Context, m *machine, nic hcp.NIC, model string, where golibvirt.DomainDeviceModifyFlags) error {
	alone := drivers.Spec{Networks: []string{orDefault(nic.On, d.opts.network)}, NICs: []hcp.NIC{nic}}
	attached, err := d.startedAttachments(ctx, m.host, alone.Networks)
	if err != nil {
		return surelyNot(fail(err, opSetup))
	}
	if m.mark.Adopted == "" { // The reservations of an adopted VM are its owner's, and Delete would leave them.
		if err := d.reserveAddresses(ctx, m.host, alone); err != nil {
			return err
		}
	}
	device := attached[0].device(m.mark.ID, nic, model)
	err = m.changeDevice(ctx, &device, where, (*golibvirt.Libvirt).DomainAttachDeviceFlags)
	if libvirtCode(err) != 0 {
		if err := d.freeNIC(ctx, m, nic); err != nil {
			return err
		}
	}
	return err
}

// RemoveNIC implements drivers.NICManager.
func (d *Driver) RemoveNIC(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, nic hcp.NIC, spec drivers.Spec) (drivers.Task, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	defined, live, err := m.changeableDevices(ctx)
	if err != nil {
		return drivers.Task{}, err
	}
	note, detach := drivers.NoteAlreadyAbsent, (*golibvirt.Libvirt).DomainDetachDeviceFlags
	if device := nicWith(live, nic.MAC); device != nil {
		note = ""
		if err := m.changeDevice(ctx, device, golibvirt.DomainDeviceModifyLive, detach); err != nil {
			return drivers.Task{}, err
		}
		err := d.awaitRelease(ctx, func() (bool, error) {
			now, err := m.definition(ctx, liveXML)
			return err == nil && nicWith(now.Devices, nic.MAC) != nil, err
		})
		if err != nil {
			return drivers.Task{}, err
		}
	}
	if err := d.freeNIC(ctx, m, nic); err != nil {
		return drivers.Task{}, err
	}
	if device := nicWith(defined, nic.MAC); device != nil {
		note = ""
		if err := m.changeDevice(ctx, device, golibvirt.DomainDeviceModifyConfig, detach); err != nil {
			return drivers.Task{}, err
		}
	}
	return drivers.Finished(note), d.rewriteSeed(ctx, m, defined, live, spec)
}

// freeNIC ends the DHCP reservation and lease of a NIC, which the definition may no longer or not yet have.
func (d *Driver) freeNIC(ctx context.Context, m *machine, nic hcp.NIC) error {
	if nic.On == hcp.OnOVN { // OVN answers its DHCP requests.
		return nil
	}
	network, _, _ := strings.Cut(orDefault(nic.On, d.opts.network), ":")
	f := facts{macs: []string{strings.ToLower(nic.MAC)}, networks: slices.Concat(m.networks, []string{network})}
	return d.freeAddressesOf(ctx, m.host, f, m.mark.Adopted != "")
}

// changeableDevices returns the devices of the definition, and those of the running domain, which are none if it is off.
func (m *machine) changeableDevices(ctx context.Context) (defined, live *libvirtxml.DomainDeviceList, err error) {
	if err := m.mustRest(); err != nil {
		return nil, nil, err
	}
	dom, err := m.definition(ctx, definedXML)
	if err != nil {
		return nil, nil, err
	}
	if !m.isOn() {
		return dom.Devices, &libvirtxml.DomainDeviceList{}, nil
	}
	running, err := m.definition(ctx, liveXML)
	if err != nil {
		return nil, nil, err
	}
	return dom.Devices, running.Devices, nil
}

func nicWith(devices *libvirtxml.DomainDeviceList, mac string) *libvirtxml.DomainInterface {
	return first(devices.Interfaces, func(nic libvirtxml.DomainInterface) bool {
		return nic.MAC != nil && strings.EqualFold(nic.MAC.Address, mac)
	})
}

// first returns a pointer to the first element that matches, or nil.
func first[T any](list []T, matches func(T) bool) *T {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return &list[i]
	}
	return nil
}

// nicModelOf returns a model for which the guest has a driver.
func nicModelOf(devices *libvirtxml.DomainDeviceList, f facts) string {
	if nic := first(devices.Interfaces, func(nic libvirtxml.DomainInterface) bool { return nic.Model != nil }); nic != nil {
		return nic.Model.Type
	}
	if boot, has := f.bootDisk(); has && (boot.bus == "sata" || boot.bus == "ide") {
		return emulatedNIC
	}
	return "virtio"
}

// rewriteSeed overwrites the seed, if the VM has one from HCP. QEMU reads the size of a medium only when it is inserted,
// so a seed that grows is ejected from the running VM meanwhile.
func (d *Driver) rewriteSeed(ctx context.Context, m *machine, defined, live *libvirtxml.DomainDeviceList, spec drivers.Spec) error {
	seed := seedDrive(defined, m.mark.ID)
	if seed == nil {
		return nil
	}
	file := blockOf(*seed).file
	iso, err := nocloud.ISO(spec)
	if err != nil {
		return fail(err, opVolume)
	}
	drive := first(live.Disks, func(disk libvirtxml.DomainDisk) bool { return blockOf(disk).target == seed.Target.Dev })
	if isRBD(file) {
		return d.rewriteRBDSeed(ctx, m, blockOf(*seed), drive, iso)
	}
	vol, exists, err := volumeAt(ctx, m.host, file)
	if err == nil && !exists {
		err = orOfflinePool(ctx, m.host, file, hcp.NotFound("volume"))
	}
	if err != nil {
		return fail(err, opRead)
	}
	size, err := fileSize(ctx, m.host, vol)
	if err != nil {
		return fail(err, opRead)
	}
	if drive != nil && int64(len(iso)) > size {
		if err := m.changeMedium(ctx, drive, nil, golibvirt.DomainDeviceModifyLive); err != nil {
			return err
		}
	}
	if err := upload(ctx, m.host, vol.Pool, vol, iso); err != nil {
		return fail(err, opVolume)
	}
	if drive != nil && blockOf(*drive).file == "" {
		return m.changeMedium(ctx, drive, fileSource(file), golibvirt.DomainDeviceModifyLive)
	}
	return nil
}
