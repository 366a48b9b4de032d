package libvirt

import "libvirt.org/go/libvirtxml"

// rebootOnPanic has libvirt reset a guest whose kernel reports a panic, which would otherwise hang and count as running.
// libvirt does not stop it, because a guest that is set to reboot after a panic must not depend on HCP for that.
// Linux starts kdump before it reports. Windows needs no device, because it reboots by default.
func rebootOnPanic(dom *libvirtxml.Domain) {
	dom.Devices.Panics = []libvirtxml.DomainPanic{{Model: "isa"}}
	dom.OnCrash = "restart"
}
