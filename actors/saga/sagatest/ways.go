package sagatest

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Way brings a VM to where a kind of job can be asked for, and asks.
type Way struct {
	Kind hcp.JobKind
	Name string
	// Arrange makes the VM; it runs to its rest before Ask.
	Arrange func(w *World) hcp.VMID
	// Ask makes the job. It is called again until it was heard.
	Ask func(w *World, id hcp.VMID)
	// IsBrief: another way of the kind is told with every twist; this one is not.
	IsBrief bool
}

// Ways has at least one way for each kind of job that is declared; Prove fails for
// a kind that has none.
func Ways() []Way {
	running := func(w *World) hcp.VMID { return made(w, true) }
	verb := func(v hcp.Verb, mode hcp.StopMode) func(*World, hcp.VMID) {
		return func(w *World, id hcp.VMID) {
			w.expect(w.Command(hcp.Command{Verb: v, VM: id, Stop: &hcp.StopVM{Mode: mode}}))
		}
	}
	return slices.Concat(moveWays(), cloneWays(), backupWays(), isoWays(), storageWays(), []Way{
		captureWay(), securityGroupWay(),
		{hcp.JobCreate, "create", func(w *World) hcp.VMID { return w.NewVM("web").ID }, func(w *World, id hcp.VMID) {
			w.expect(w.Command(CreateOf(w.asked[id], true)))
		}, false},
		{hcp.JobCreate, "create off", func(w *World) hcp.VMID { return w.NewVM("web").ID }, func(w *World, id hcp.VMID) {
			w.expect(w.Command(CreateOf(w.asked[id], false)))
		}, true},
		{hcp.JobStart, "start", func(w *World) hcp.VMID { return made(w, false) }, verb(hcp.VerbStart, ""), false},
		{hcp.JobStop, "stop", running, verb(hcp.VerbStop, hcp.StopGraceful), true},
		{hcp.JobStop, "stop by force", running, verb(hcp.VerbStop, hcp.StopForce), false},
		{hcp.JobReboot, "reboot", running, verb(hcp.VerbReboot, hcp.StopGraceful), false},
		{hcp.JobDelete, "delete", running, verb(hcp.VerbDelete, ""), false},
		{hcp.JobDelete, "delete of what an undo left", residue, verb(hcp.VerbDelete, ""), true},
		{hcp.JobRefresh, "refresh", running, verb(hcp.VerbRefresh, ""), false},
		{hcp.JobCleanup, "cleanup", lateMachine, func(w *World, _ hcp.VMID) { w.sweepUntilHeard() }, false},
		{hcp.JobCleanup, "cleanup of a late marker", lateMarker, func(w *World, _ hcp.VMID) { w.sweepUntilHeard() }, true},
		{hcp.JobAdopt, "adopt", stranger, func(w *World, id hcp.VMID) {
			w.expect(w.Command(AdoptOf(w.asked[id])))
		}, false},
		{hcp.JobUnmanage, "unmanage", adopted, verb(hcp.VerbUnmanage, ""), false},
		{hcp.JobUnmanage, "unmanage of what an adoption left", residueOfMark, verb(hcp.VerbUnmanage, ""), true},
		{hcp.JobResize, "resize", running, resizeTo(2, 512, 2), false},
		{hcp.JobResize, "resize of one that is off", func(w *World) hcp.VMID { return made(w, false) }, resizeTo(1, 128, 1), true},
		{hcp.JobSnapshot, "snapshot", running, snapshotOf(hcp.VerbSnapshot, false), false},
		{hcp.JobSnapshot, "snapshot with memory", running, snapshotOf(hcp.VerbSnapshot, true), true},
		{hcp.JobRevert, "revert", snapshotted(false), snapshotOf(hcp.VerbRevert, false), false},
		{hcp.JobRevert, "revert to memory", snapshotted(true), snapshotOf(hcp.VerbRevert, false), true},
		{hcp.JobDeleteSnapshot, "delete of a snapshot", snapshotted(false), snapshotOf(hcp.VerbDeleteSnapshot, false), false},
		{hcp.JobMigrate, "migrate", grouped, migrateAway(false), false},
		{hcp.JobMigrate, "migrate a stopped VM that has left its source", func(w *World) hcp.VMID { return made(w, false) }, migrateAway(true), true},
		{hcp.JobPause, "pause", running, verb(hcp.VerbPause, ""), false},
		{hcp.JobSuspend, "suspend", running, verb(hcp.VerbSuspend, ""), false},
		{hcp.JobResume, "resume", held(hcp.VerbSuspend), verb(hcp.VerbResume, ""), false},
		{hcp.JobResume, "resume of a paused one", held(hcp.VerbPause), verb(hcp.VerbResume, ""), true},
		{hcp.JobCreateVolume, "volume", running, volumeOf(hcp.VerbCreateVolume, 3), false},
		{hcp.JobAttachVolume, "attach", withVolume(false), volumeOf(hcp.VerbAttachVolume, 0), false},
		{hcp.JobDetachVolume, "detach", withVolume(true), volumeOf(hcp.VerbDetachVolume, 0), false},
		{hcp.JobGrowVolume, "grow", withVolume(true), volumeOf(hcp.VerbGrowVolume, 5), false},
		{hcp.JobDeleteVolume, "delete of a volume", withVolume(false), volumeOf(hcp.VerbDeleteVolume, 0), false},
		{hcp.JobDeleteVolume, "delete of a volume that outlived its VM", outlived, volumeOf(hcp.VerbDeleteVolume, 0), true},
		{hcp.JobDelete, "delete that leaves a volume", withVolume(true), verb(hcp.VerbDelete, ""), true},
		{hcp.JobDelete, "delete with a volume", withVolume(true), func(w *World, id hcp.VMID) {
			w.expect(w.Command(hcp.Command{Verb: hcp.VerbDelete, VM: id, Delete: &hcp.DeleteVM{DropVolumes: true}}))
		}, true},
		{hcp.JobAddNIC, "add a NIC", withNetwork, addNIC, false},
		{hcp.JobRemoveNIC, "remove a NIC", withSecondNIC, removeNIC, false},
		{hcp.JobBin, "bin", running, toBin, false},
		// One that was suspended could not be put off: it hears no request to shut down.
		{hcp.JobBin, "bin of a suspended one", held(hcp.VerbSuspend), toBin, true},
		{hcp.JobBin, "bin of a paused one", held(hcp.VerbPause), toBin, true},
	})
}

func toBin(w *World, id hcp.VMID) {
	w.expect(w.Command(hcp.Command{Verb: hcp.VerbDelete, VM: id, Delete: &hcp.DeleteVM{Retention: 24 * time.Hour}}))
}

func (w *World) expect(_ hcp.Answer, err error) {
	w.t.Helper()
	if err != nil {
		w.fatalf("%v", err)
	}
}

// made is a VM that was created.
func made(w *World, running bool) hcp.VMID {
	v := w.NewVM("web")
	w.expect(w.Command(CreateOf(v, running)))
	w.Settle()
	return v.ID
}

// residue is a VM whose create failed, and whose undo could not delete.
func residue(w *World) hcp.VMID {
	w.OnCall = func(c Call) Strike {
		if c.Op == "Start" && !c.Undo || c.Op == "Delete" {
			return Refused
		}
		return Pass
	}
	id := made(w, true)
	w.OnCall = nil
	if e := w.EndOf(id); e.Machines != 1 || e.Conditions != "create_failed,residue" {
		w.fatalf("no residue was left: %+v", e)
	}
	return id
}

// lateMachine is a VM whose create was given up, and whose machine came later.
func lateMachine(w *World) hcp.VMID {
	return late(w, "Create", func() hcp.Command { return CreateOf(w.NewVM("web"), true) }, hcp.LifecycleError)
}

// late is a VM whose beginning was given up, and where the call op arrived later.
func late(w *World, op string, begin func() hcp.Command, as hcp.Lifecycle) hcp.VMID {
	w.OnCall = func(c Call) Strike {
		if c.Op == op {
			return Late
		}
		return Pass
	}
	usual := w.Policy
	w.Policy.StepTimeout = time.Second
	w.Restart()
	c := begin()
	w.expect(w.Command(c))
	w.Settle()
	w.OnCall, w.Policy = nil, usual
	w.Restart()
	w.Deliver()
	if e := w.EndOf(c.VM); e.Machines != 1 || e.Lifecycle != as || e.Holding {
		w.fatalf("%s did not come late: %+v", op, e)
	}
	w.Clock.pass(time.Minute)
	return c.VM
}

// sweepUntilHeard looks at the inventory as it is done again and again, until the
// VM has taken notice.
func (w *World) sweepUntilHeard() {
	for range 10 {
		if w.IsDead() {
			w.Restart()
		}
		w.Sweep()
		if len(w.OpenJobs()) > 0 {
			return
		}
	}
	w.fatalf("no sweep was heard")
}
