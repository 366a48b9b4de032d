package sagatest

import (
	"fmt"
	"maps"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/persistence"
)

// followed is what a meter knows about a VM from its events alone.
type followed struct {
	journal.Metered
	isCreated bool // Its create or adoption has succeeded.
}

// followMetered checks each applied commit: the events must tell what the row says, and a VM must be metered exactly
// from the success of its create until it is removed.
func (w *World) followMetered(c persistence.Commit) {
	w.mu.Lock()
	defer w.mu.Unlock()
	vm := c.VM
	if vm == nil {
		return
	}
	f := w.followed[vm.ID]
	for _, e := range c.Events {
		if e.Type == hcp.EventJobSucceeded && (e.Data.JobKind.Creates() || e.Data.JobKind == hcp.JobAdopt) {
			f.isCreated = true
		}
		if e.Data.Metered != nil {
			f.Metered = journal.Metered{Metered: *e.Data.Metered, Name: e.Data.Name}
			if e.Data.Labels != nil {
				f.Labels = *e.Data.Labels
			}
		}
	}
	w.followed[vm.ID] = f
	runs := f.isCreated && (vm.Ref != nil || vm.Rebuilding != nil) && vm.Lifecycle != hcp.LifecycleBinned && vm.Lifecycle != hcp.LifecycleDeleted
	isStale := !f.Equal(vm.Metered()) || f.IsMetered() && (f.Name != vm.Name || !maps.Equal(f.Labels, vm.Labels))
	if isStale || f.IsMetered() && !f.isCreated || runs != (f.Amounts[hcp.MeterVCPUs] > 0) {
		w.mismetered = append(w.mismetered, fmt.Sprintf("%s is %s and holds %+v, but its events say %+v", vm.ID.Short(), vm.Lifecycle, vm.Metered(), f))
	}
}

func (w *World) checkMetered() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mismetered
}
