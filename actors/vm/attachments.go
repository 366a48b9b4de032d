package vm

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// recordAttachments corrects the VM's records of its volumes. It needs no job, because it changes nothing on the
// hypervisor. A read that a job may have overtaken is dropped, and a later inventory scan asks for another.
func (c *Core) recordAttachments(st State, found volumes.Attachments, now time.Time) Decision {
	if len(st.Jobs) > 0 || !volumes.IsAtRest(st.VM) || predatesLastJob(&st.VM, Notice{At: found.At}, now) {
		return Decision{State: st}
	}
	t := c.begin(st, now)
	vm, isChanged := &t.vm, false
	for id, state := range found.States {
		if i := vm.VolumeAt(id); i >= 0 && vm.Volumes[i].State != state {
			vm.Volumes[i].State, isChanged = state, true
		}
	}
	for _, v := range found.Unlisted {
		if vm.VolumeAt(v.ID) < 0 && t.borrow(hcp.JobAttachVolume, &v) == nil {
			vm.Volumes[vm.VolumeAt(v.ID)].State, isChanged = hcp.VolumeAttached, true
		}
	}
	if !isChanged {
		return Decision{State: st}
	}
	vm.Generation++
	t.event(hcp.EventResourceUpdated, nil, hcp.EventData{OldState: t.old.State(), NewState: vm.State(), Reason: "volumes_observed"})
	return t.decision()
}
