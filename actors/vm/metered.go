package vm

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
)

// meteredEvent lets the meter follow the VM from its events alone.
func (t *turn) meteredEvent() {
	t.RecordMetered(metered(&t.old), metered(&t.vm), func() {
		t.effect(hcp.EventResourceUpdated, t.causingJob(), hcp.EventData{OldState: t.old.State(), NewState: t.vm.State()})
	})
}

func metered(vm *hcp.VM) journal.Metered {
	return journal.Metered{Metered: vm.Metered(), Name: vm.Name, Labels: vm.Labels}
}
