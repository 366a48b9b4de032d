package vm

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	// panicWindow is how long a guest must run without a kernel panic to count as recovered.
	panicWindow = 10 * time.Minute
	// panicStep limits the commits of a guest that keeps panicking, because a tenant decides how often it does.
	panicStep = time.Minute
)

// notePanic keeps the condition of a guest that the hypervisor has rebooted after a kernel panic. The time is stored,
// because a driver forgets it when hcpd restarts.
func (t *turn) notePanic(o drivers.Observation) {
	vm := &t.vm
	isLooping := slices.ContainsFunc(vm.Conditions, func(c hcp.Condition) bool {
		return c.Type == hcp.ConditionGuestPanicked && c.Reason == hcp.ReasonPanicsRepeatedly
	})
	isOver := func() bool { return o.Power == hcp.PowerStopped || t.Now.Sub(vm.PanickedAt) >= panicWindow }
	if gap := o.PanickedAt.Sub(vm.PanickedAt); gap > 0 && (!isLooping || isOver() || gap >= panicStep) {
		vm.PanickedAt = o.PanickedAt
		vm.SetCondition(panicCondition(vm.HasCondition(hcp.ConditionGuestPanicked) && gap < panicWindow, t.Now))
	}
	if isOver() {
		vm.ClearCondition(hcp.ConditionGuestPanicked)
	}
}

func panicCondition(isRepeated bool, now time.Time) hcp.Condition {
	const remedy = "; run hcpctl vm logs to see the cause"
	if isRepeated {
		return hcp.Condition{Type: hcp.ConditionGuestPanicked, Reason: hcp.ReasonPanicsRepeatedly, Since: now,
			Message: "the guest's kernel has panicked again after a reboot" + remedy}
	}
	return hcp.Condition{Type: hcp.ConditionGuestPanicked, Reason: "rebooted", Since: now,
		Message: "the guest was rebooted because its kernel panicked" + remedy}
}
