package proxmox_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// expectCause checks that the operator learns the parts from the error, and the tenant does not.
func (l *lab) expectCause(err error, parts ...string) {
	l.Helper()
	e := hcp.AsError(err)
	for _, part := range parts {
		if e.Err == nil || !strings.Contains(e.Err.Error(), part) || strings.Contains(e.Message, part) {
			l.Errorf("want %q in the cause only; the message is %q, the cause %v", part, e.Message, e.Err)
		}
	}
}

// P7: Proxmox lists a task as RUNNING and a pause as qmpause, so a repeated request began a second task.
func TestARepeatedRequestFollowsTheRunningTask(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	for op, request := range map[simapi.Op]func(drivers.Token, hcp.ProviderRef) (drivers.Task, error){
		simapi.OpShutdown: func(k drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
			return l.Stop(t.Context(), k, ref, hcp.StopGraceful)
		},
		simapi.OpPowerOff: func(k drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) { return l.Pause(t.Context(), k, ref) },
	} {
		spec, ref := l.running()
		ok(t, l.ctl.Delay(t.Context(), op, time.Hour))
		first, err := request(tok(spec.VM), ref)
		ok(t, err)
		if second, err := request(tok(spec.VM), ref); err != nil || second != first {
			t.Errorf("%s: got %+v (%v), want the running task %+v", op, second, err, first)
		}
	}
}

// A job that waited for another task said only that the hypervisor is busy.
func TestALockErrorNamesTheBlockingTask(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{Timings: proxmoxtest.Timings{Lock: 20 * time.Millisecond}}, nil)
	spec, ref := l.running()
	ok(t, l.ctl.Delay(t.Context(), simapi.OpShutdown, time.Hour))
	blocker, err := l.Stop(t.Context(), tok(spec.VM), ref, hcp.StopGraceful)
	ok(t, err)
	task, err := l.Pause(t.Context(), tok(spec.VM), ref)
	err = l.over(l, task, err)
	l.refuse(err, hcp.CodeProviderUnavailable, "busy")
	l.expectCause(err, "task qmshutdown of user hcp@pve!hcp", blocker.Ref.ID)

	l.oob("lock", ref)
	_, err = l.Pause(t.Context(), tok(spec.VM), ref)
	l.expectCause(err, `"backup"`, "qm unlock "+ref.ID, blocker.Ref.ID)
	if by := l.observed(ref).LockedBy; !strings.Contains(by, blocker.Ref.ID) {
		t.Errorf("Get says that the VM is locked by %q", by)
	}
	if by := l.swept(ref).LockedBy; !strings.Contains(by, "qm unlock "+ref.ID) {
		t.Errorf("Inventory says that the VM is locked by %q", by)
	}
}

// P18: after a clone was killed, nothing named the VMID to unlock, and its stub stayed unreported.
func TestTheStubOfAKilledCloneIsNamed(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec := l.spec()
	ref := l.prepared(spec)
	l.control("oob", simapi.OOBRequest{Verb: "create", ID: ref.ID, Host: ref.Host})
	l.oob("crash_clone", ref)
	err := l.create(l, spec, ref)
	l.refuse(err, hcp.CodeOutcomeUnknown, "still_making")
	l.expectCause(err, "qm unlock "+ref.ID, "qm destroy "+ref.ID, ref.Host)

	l.oob("unlock", ref)
	err = l.create(l, spec, ref)
	l.refuse(err, hcp.CodeConflict, "ref_taken")
	if !errors.Is(err, drivers.ErrIncompleteVM) {
		t.Errorf("the stub is taken for somebody else's VM: %v", err)
	}
}
