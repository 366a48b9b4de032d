package libvirt

import (
	"sync"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"
)

// rebootOnPanic has libvirt reset a guest whose kernel reports a panic, which would otherwise hang and count as running.
// libvirt does not stop it, because a guest that is set to reboot after a panic must not depend on HCP for that.
// Linux starts kdump before it reports. Windows needs no device, because it reboots by default.
func rebootOnPanic(dom *libvirtxml.Domain) {
	dom.Devices.Panics = []libvirtxml.DomainPanic{{Model: "isa"}}
	dom.OnCrash = "restart"
}

// panicLog has the time of each running domain's last panic. Only events tell it, because libvirt keeps no time or count.
type panicLog struct {
	times sync.Map // from golibvirt.UUID to time.Time
}

func (l *panicLog) note(e golibvirt.DomainEventLifecycleMsg, now time.Time) {
	switch golibvirt.DomainEventType(e.Event) {
	case golibvirt.DomainEventCrashed: // It also comes for a guest that starts kdump.
		l.times.Store(e.Dom.UUID, now.Round(0))
	case golibvirt.DomainEventStopped:
		l.times.Delete(e.Dom.UUID)
	}
}

func (l *panicLog) last(id golibvirt.UUID) time.Time {
	stored, _ := l.times.Load(id)
	at, _ := stored.(time.Time)
	return at
}
