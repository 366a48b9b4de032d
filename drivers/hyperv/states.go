package hyperv

import (
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// state is the EnabledState of Msvm_ComputerSystem.
type state int

const (
	stateOther      state = 1 // Saving, pausing or resuming.
	stateRunning    state = 2
	stateOff        state = 3
	stateStopping   state = 4
	stateSaved      state = 6
	statePaused     state = 9
	stateStarting   state = 10
	stateResetting  state = 11
	stateFastSaved  state = 32779 // Saved for a quick migration.
	stateHibernated state = 32783
)

// transitions names the states between two power states.
var transitions = map[state]string{
	stateOther: "saving, pausing or resuming", stateStopping: "stopping", stateStarting: "starting", stateResetting: "resetting",
	32773: "saving", 32776: "pausing", 32777: "resuming", 32780: "saving", 32781: "shutting down", 32782: "rebooting", 32784: "being serviced",
}

// operations names the second values of OperationalStatus that stand for a job on the VM.
var operations = map[int]string{
	32768: "creating a checkpoint", 32769: "applying a checkpoint", 32770: "deleting a checkpoint",
	32772: "merging disks", 32773: "being exported", 32774: "being migrated",
}

// isCritical reports whether the VM's storage is full or lost, or its worker process does not respond.
func (v *vm) isCritical() bool {
	const majorFailure = 20
	return v.Health >= majorFailure
}

func (v *vm) power() hcp.Power {
	switch {
	case v.State == statePaused:
		return hcp.PowerPaused
	case v.isCritical():
	case v.State == stateRunning, v.State == stateStopping, v.State == stateResetting:
		return hcp.PowerRunning
	case v.State == stateOff:
		return hcp.PowerStopped
	case v.State == stateSaved, v.State == stateFastSaved, v.State == stateHibernated:
		return hcp.PowerSuspended
	}
	return hcp.PowerUnknown
}

// isInService reports whether Hyper-V rejects new requests for the VM at the moment.
func (v *vm) isInService() bool {
	const inService = 11
	return transitions[v.State] != "" || len(v.Status) > 0 && v.Status[0] == inService
}

// lockedBy tells operators what Hyper-V is doing with the VM. It is empty if the VM is idle.
func (v *vm) lockedBy() string {
	switch {
	case v.State == stateStopping:
		return fmt.Sprintf("the VM is stopping; if it is stuck, end its worker process vmwp.exe (process ID %d) on %s", v.Process, v.host.name)
	case transitions[v.State] != "":
		return "the VM is " + transitions[v.State]
	case len(v.Status) > 1 && operations[v.Status[1]] != "":
		return "the VM is " + operations[v.Status[1]]
	case v.isInService():
		return "Hyper-V is processing a request for the VM, such as a backup or a storage migration"
	}
	return ""
}
