package vsphere_test

import (
	"strings"
	"testing"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

// VS6: the driver never read config.managedBy, so a Site Recovery placeholder could be adopted.
func TestAVMOfAnotherProductIsNotAdoptable(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.spec(), hcp.ProviderRef{ID: l.oob(simapi.OOBRequest{Verb: "create"})[0]}
	l.asAdmin(spec, ref).reconfigure(types.VirtualMachineConfigSpec{ManagedBy: &types.ManagedByInfo{ExtensionKey: "com.vmware.vcDr", Type: "placeholderVm"}})
	if d, err := l.Describe(t.Context(), ref); err != nil || !strings.Contains(d.Obstacle, "com.vmware.vcDr") {
		t.Errorf("the obstacle is %q: %v", d.Obstacle, err)
	}
	_, err := l.Mark(t.Context(), tok(spec.VM), ref, spec, "")
	l.refuse(err, hcp.CodeConflict, "not_adoptable")
	spec.RestoresMarker = true // A release of a VM that was adopted earlier can still be rolled back.
	l.done(l.Mark(t.Context(), tok(spec.VM), ref, spec, ""))
}

// VS13: a power operation that somebody else completed first failed with wrong_state.
func TestAPowerChangeThatSomebodyElseMadeFirstSucceeds(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	overtake := func(op simapi.Op, verb string, call func() (drivers.Task, error)) {
		t.Helper()
		ok(t, l.ctl.HangTask(t.Context(), op, 1))
		task, err := call()
		l.oob(simapi.OOBRequest{Verb: verb, VM: ref.ID})
		_, released := l.ctl.Release(t.Context(), op)
		ok(t, released)
		l.done(task, err)
	}
	overtake(simapi.OpPowerOn, "start", func() (drivers.Task, error) { return l.Start(t.Context(), tok(spec.VM), ref) })
	overtake(simapi.OpPowerOff, "stop", func() (drivers.Task, error) { return l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce) })
}

// A job waited for somebody else's task or question without saying which.
func TestForeignTasksAndQuestionsAreNamedToOperators(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.oob(simapi.OOBRequest{Verb: "enable_ha", VM: ref.ID})
	if o := l.get(ref); !o.HAManaged || o.Locked || o.LockedBy != "" {
		t.Errorf("an idle VM under vSphere HA is %+v", o)
	}
	l.oob(simapi.OOBRequest{Verb: "begin_task", VM: ref.ID})
	_, err := l.Start(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeProviderUnavailable, "busy")
	o, e := l.get(ref), hcp.AsError(err)
	for _, want := range []string{"VirtualMachine.createSnapshot", `VSPHERE.LOCAL\backup`} {
		if !o.Locked || !strings.Contains(o.LockedBy, want) || !strings.Contains(e.Err.Error(), want) || strings.Contains(e.Message, want) {
			t.Errorf("the VM is locked by %q and the start gives %v; want %s for operators only", o.LockedBy, err, want)
		}
	}
	l.oob(simapi.OOBRequest{Verb: "ask", VM: ref.ID})
	if o := l.get(ref); !o.Locked || o.IOError || !strings.Contains(o.LockedBy, "moved or copied") {
		t.Errorf("a VM with a pending question is %+v", o)
	}
}

// A VM that ESXi held for a full datastore was shown as running and could not be stopped.
func TestAVMHeldByAFullDatastoreIsCutOffOnlyByAForcedStop(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.start(spec, ref)
	l.oob(simapi.OOBRequest{Verb: "io_error", VM: ref.ID})
	_, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopGraceful)
	l.refuse(err, hcp.CodeConflict, "needs_answer")
	l.control("lack", map[string]any{"privilege": "VirtualMachine.Interact.AnswerQuestion"})
	_, err = l.Resume(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeConflict, "needs_answer")
	if o := l.get(ref); o.Power != hcp.PowerPaused || !o.IOError {
		t.Errorf("the VM is %+v", o)
	}
	l.control("lack", map[string]any{"privilege": "VirtualMachine.Interact.AnswerQuestion", "given": true})
	l.done(l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopForce))
	if o := l.get(ref); o.Power != hcp.PowerStopped || o.IOError {
		t.Errorf("after a forced stop the VM is %+v", o)
	}
}

// Disk-only snapshots of running VMs were never quiesced.
func TestGuestToolsGiveAddressesAndQuiesceSnapshots(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec := l.spec()
	spec.Networks = []string{l.peer.Network, l.peer.Back}
	ref := l.prepared(spec)
	ok(t, l.create(l.Driver, spec, ref))
	admin := l.asAdmin(spec, ref)
	snapshot := func(name string, withMemory, wantQuiesced bool) {
		t.Helper()
		l.done(l.TakeSnapshot(t.Context(), tok(spec.VM), ref, name, withMemory))
		if got := admin.properties().Snapshot.RootSnapshotList[0]; got.Quiesced != wantQuiesced {
			t.Errorf("snapshot %s: quiesced is %t", name, got.Quiesced)
		}
		l.done(l.DeleteSnapshot(t.Context(), tok(spec.VM), ref, name))
	}
	snapshot("stopped", false, false)
	l.start(spec, ref)
	l.until(func() bool { return len(l.get(ref).Addresses) == 2 })
	snapshot("disks", false, true)
	snapshot("memory", true, false)

	l.oob(simapi.OOBRequest{Verb: "refuse_quiesce", VM: ref.ID})
	task, err := l.TakeSnapshot(t.Context(), tok(spec.VM), ref, "fallback", false)
	l.refuse(l.over(l.Driver, task, err), hcp.CodeProviderUnavailable, "busy") // The job retries this.
	snapshot("fallback", false, false)
}

// An earlier release removes and writes the marker without touching the installation ID.
func TestAnInstallationCountsOnlyWithItsMarker(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec := l.spec()
	spec.Installation = "first"
	ref := l.prepared(spec)
	ok(t, l.create(l.Driver, spec, ref))
	if o := l.get(ref); o.Installation != "first" {
		t.Errorf("the installation is %q", o.Installation)
	}
	other := l.spec().VM
	l.asAdmin(spec, ref).reconfigure(types.VirtualMachineConfigSpec{ExtraConfig: keys("hcp.vm_id", string(other))})
	if o := l.get(ref); o.VM != other || o.Installation != "" {
		t.Errorf("under another marker the VM is %+v", o)
	}
}
