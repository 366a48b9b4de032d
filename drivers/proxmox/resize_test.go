package proxmox_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestASizeThatARunningMachineDidNotTakeIsTakenBack(t *testing.T) {
	// Proxmox says 200 to a change of a running machine and keeps it for the next
	// start: a refused resize came true weeks later.
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	ok(t, l.ctl.Hang(t.Context(), simapi.OpConfigure, 1))
	before, err := l.ctl.Count(t.Context(), simapi.OpConfigure)
	ok(t, err)
	done := make(chan error, 1)
	go func() {
		_, err := l.Resize(t.Context(), tok(spec.VM), ref, 4, 4096)
		done <- err
	}()
	l.until(func() bool {
		now, err := l.ctl.Count(t.Context(), simapi.OpConfigure)
		return err == nil && now.Calls > before.Calls
	})
	oob := func(verb string) {
		_, err := l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: verb, VM: ref.ID})
		ok(t, err)
	}
	oob("start") // past the driver, which saw the machine off
	_, err = l.ctl.Release(t.Context(), simapi.OpConfigure)
	ok(t, err)
	l.refuse(<-done, hcp.CodeConflict, "not_stopped")
	oob("stop")
	if o, err := l.Get(t.Context(), ref); err != nil || o.VCPUs != spec.VCPUs || o.MemoryMiB != spec.MemoryMiB {
		t.Errorf("after a stop the machine has %d vCPUs and %d MiB (%v), want %d and %d", o.VCPUs, o.MemoryMiB, err, spec.VCPUs, spec.MemoryMiB)
	}
}

func TestEveryOptionalVerbIsClaimed(t *testing.T) {
	// The suite skips the rules of what a cluster does not claim.
	l := newLab(t, proxmoxtest.Options{}, nil)
	info, err := l.Probe(t.Context())
	ok(t, err)
	for _, c := range []hcp.Capability{hcp.CapSnapshot, hcp.CapResize, hcp.CapDisks, hcp.CapPause, hcp.CapSuspend, hcp.CapConsole, hcp.CapAdopt} {
		if !info.Capabilities.Has(c) {
			t.Errorf("%s is not claimed: %s", c, info.Capabilities[c].Reason)
		}
	}
}
