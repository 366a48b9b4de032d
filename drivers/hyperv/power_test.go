package hyperv_test

import (
	"context"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// beforeChange returns a context in which f edits the VM after the driver has read it, right
// before the driver sends a change.
func (l *lab) beforeChange(v labVM, f func(*hypervtest.World, *hypervtest.VM)) context.Context {
	return drivers.WithPermit(l.t.Context(), func() error {
		l.editVM(v, f)
		return nil
	})
}

func (l *lab) wantPower(v labVM, want hcp.Power) drivers.Observation {
	l.t.Helper()
	o := l.get(v)
	if o.Power != want {
		l.t.Fatalf("the VM is %s, want %s: %+v", o.Power, want, o)
	}
	return o
}

// packer 4573: a VM of the same name was deleted. Cmdlets also expand wildcards in names.
func TestPowerChangesOnlyTheVMWithThatID(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.adopted(simapi.OOBRequest{Name: "a*", Power: simapi.Running})
	others := []labVM{l.unmanaged(simapi.OOBRequest{Name: "a*", Power: simapi.Running}), l.unmanaged(simapi.OOBRequest{Name: "ab", Power: simapi.Running})}
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.Name = "[a]*" })
	l.done(l.d.Stop(t.Context(), v.tok, v.ref, hcp.StopForce))
	l.wantPower(v, hcp.PowerStopped)
	l.done(l.d.Delete(t.Context(), v.tok, v.ref))
	for _, other := range others {
		l.wantPower(other, hcp.PowerRunning)
	}
}

// minikube 2914, vagrant 12637: the guest ignored the shutdown, or the VM was stuck in Stopping.
func TestGuestsThatDoNotShutDown(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.adopted(simapi.OOBRequest{Power: simapi.Running})
	stop := func(mode hcp.StopMode) error { return l.wait(l.d.Stop(t.Context(), v.tok, v.ref, mode)) }

	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.HasNoServices = true })
	wantError(t, stop(hcp.StopGraceful), hcp.CodeUnavailable, "tools_silent")
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.HasNoServices, m.IgnoresShutdown = false, true })
	ok(t, stop(hcp.StopGraceful))
	l.wantPower(v, hcp.PowerRunning)

	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.State, m.IsStuck = hypervtest.Stopping, true })
	ok(t, stop(hcp.StopGraceful))
	err := stop(hcp.StopForce)
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")
	if o := l.wantPower(v, hcp.PowerRunning); !o.Locked || !strings.Contains(o.LockedBy, "process ID 4242") || !strings.Contains(err.Error(), o.LockedBy) {
		t.Errorf("a stuck VM is %+v, and its stop fails with %v", o, err)
	}
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.IsStuck = false })
	ok(t, stop(hcp.StopForce))
	l.wantPower(v, hcp.PowerStopped)
}

func TestAGracefulStopKeepsTheMemoryOfAHaltedVM(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.adopted(simapi.OOBRequest{Power: simapi.Running})
	for state, reason := range map[int]string{hypervtest.Paused: "invalid_state", hypervtest.Saved: "suspended"} {
		l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.State = state })
		_, err := l.d.Stop(t.Context(), v.tok, v.ref, hcp.StopGraceful)
		wantError(t, err, hcp.CodeConflict, reason)
		l.done(l.d.Start(t.Context(), v.tok, v.ref))
		l.wantPower(v, hcp.PowerRunning)
	}
}

func TestAStateThatChangesBeforeTheRequest(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.adopted(simapi.OOBRequest{Power: simapi.Running})
	turnOff := l.beforeChange(v, func(w *hypervtest.World, m *hypervtest.VM) { w.SetState(m, hypervtest.Off) })
	l.done(l.d.Stop(turnOff, v.tok, v.ref, hcp.StopGraceful))

	// The request that resumes a paused VM would start one that is off.
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.State = hypervtest.Paused })
	_, err := l.d.Resume(turnOff, v.tok, v.ref)
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")
	l.wantPower(v, hcp.PowerStopped)
}

func TestASaveContinuesAfterARestartOfHCP(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.adopted(simapi.OOBRequest{Power: simapi.Running})
	ok(t, l.Control.HangTask(t.Context(), simapi.OpSuspend, 1))
	task, err := l.d.Suspend(t.Context(), v.tok, v.ref)
	ok(t, err)
	ok(t, l.d.Close())
	l.d = openDriver(t, l.Cluster)
	if o := l.wantPower(v, hcp.PowerUnknown); !o.Locked {
		t.Errorf("a VM that is being saved is not locked: %+v", o)
	}
	_, err = l.d.Suspend(t.Context(), v.tok, v.ref)
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")
	_, err = l.Control.Release(t.Context(), simapi.OpSuspend)
	l.done(task, err)
	l.wantPower(v, hcp.PowerSuspended)
}

// MSLab 300, multipass 1524, minikube 16665: a start that failed for lack of memory went unnoticed
// because of its localized message.
func TestAStartWithoutMemoryInEveryLanguage(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.adopted(simapi.OOBRequest{MemoryMiB: 1 << 20})
	for _, locale := range []string{"en-US", "de-DE", "pl-PL", "ja-JP"} {
		l.Edit(func(w *hypervtest.World) { w.Hosts[0].Locale = locale })
		wantError(t, l.wait(l.d.Start(t.Context(), v.tok, v.ref)), hcp.CodeNoCapacity, "no_room")
	}
	l.wantPower(v, hcp.PowerStopped)
}

// azure_arc 3143, HyperVDsc 147: saved VMs could not be started again, and nothing else could be done with them.
func TestASavedVMThatCannotResumeCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.running()
	l.done(l.d.Suspend(t.Context(), v.tok, v.ref))
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { w.RemoveFile(w.File(m.Host, m.Disks[0].Path)) })
	if err := l.wait(l.d.Start(t.Context(), v.tok, v.ref)); err == nil || hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("a start without the boot disk returned %v", err)
	}
	l.wantPower(v, hcp.PowerSuspended)
	l.done(l.d.Stop(t.Context(), v.tok, v.ref, hcp.StopForce))
	l.deleteKeeping(v)
	l.wantVMs(0)
}
