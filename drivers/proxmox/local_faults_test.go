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

func (l *lab) oob(verb string, ref hcp.ProviderRef) {
	l.Helper()
	l.control("oob", simapi.OOBRequest{Verb: verb, VM: ref.ID})
}

func (l *lab) expectHostFault(err error, host string) {
	l.Helper()
	if f, is := errors.AsType[*drivers.LocalFault](err); !is || f.Host != host || f.Storage != "" {
		l.Fatalf("got %v, want a fault of host %s", err, host)
	}
}

// P3: errors of one dead node counted against the whole cluster.
func TestADeadNodeIsALocalFault(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	for _, status := range []int{595, 596, 599} {
		l.deaden(ref.Host, status)
		_, err := l.Start(t.Context(), tok(spec.VM), ref)
		l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")
		l.expectHostFault(err, ref.Host)
		l.deaden(ref.Host, 0)
		l.until(func() bool { _, err := l.Get(t.Context(), ref); return err == nil })
	}

	l.control("lose_answer", map[string]any{"op": simapi.OpPowerOn, "answer": 596})
	_, err := l.Start(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeOutcomeUnknown, "connection_lost")
	l.expectHostFault(err, ref.Host)

	for _, mode := range []string{"refuse", "cut"} {
		ok(t, l.ctl.Down(t.Context(), mode))
		if _, err := l.open(nil).Start(t.Context(), tok(spec.VM), ref); err == nil || drivers.IsLocal(err) {
			t.Errorf("with the endpoint down (%s), got %v, want a fault of the cluster", mode, err)
		}
	}
}

// P3: a node that hung used up the whole timeout of every call and every inventory scan.
func TestAHungNodeIsALocalFaultAndLaterCallsAreNotSent(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	d := l.open(func(c *drivers.Config) { c.CallTimeout = 4 * time.Second })
	l.control("node", map[string]any{"name": ref.Host, "hangs": true})
	unreached, err := d.Inventory(t.Context(), func(drivers.Observation) error { return nil })
	if err != nil || len(unreached) != 1 || unreached[0] != ref.Host {
		t.Fatalf("the inventory did not reach %v (%v), want only %s", unreached, err, ref.Host)
	}
	_, err = d.Start(t.Context(), tok(spec.VM), ref)
	l.refuse(err, hcp.CodeProviderUnavailable, "unreachable")
	l.expectHostFault(err, ref.Host)
	if cause := hcp.AsError(err).Err.Error(); !strings.Contains(cause, "not sent") {
		t.Errorf("the request went to the hung node: %s", cause)
	}
	l.deaden(ref.Host, 0)
	l.until(func() bool { _, err := d.Get(t.Context(), ref); return err == nil })
}

// P4: a timeout on the cluster-wide lock of a shared storage failed the create for good.
func TestALockTimeoutOnSharedStorageIsRetried(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{Timings: proxmoxtest.Timings{Lock: 20 * time.Millisecond}}, nil)
	spec := l.spec()
	ref := l.prepared(spec)
	l.control("storage_lock", map[string]any{"name": l.peer.Storage, "held": true})
	l.refuse(l.create(l, spec, ref), hcp.CodeProviderUnavailable, "busy")
	l.control("storage_lock", map[string]any{"name": l.peer.Storage})
	ok(t, l.create(l, spec, ref))
}
