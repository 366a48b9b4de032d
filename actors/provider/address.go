package provider

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// addressDue asks the actor to read a VM that was started, unless its address is known by now.
type addressDue struct{ vm hcp.VMID }

// awaitAddress looks for the address of a booting guest before the next scan does.
func (a *Actor) awaitAddress(vm hcp.VMID) {
	for _, after := range []time.Duration{2 * time.Second, 5 * time.Second} {
		a.deps.Clock.AfterFunc(after, func() { a.self.Tell(addressDue{vm}) })
	}
}

func (a *Actor) onAddressDue(m addressDue) {
	if last, _ := a.lastObserved(m.vm); last.addresses == 0 {
		a.look(m.vm)
	}
}
