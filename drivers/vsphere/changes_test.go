package vsphere_test

import (
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

func TestInventorySinceListsOnlyAfterAChangeOrALostSubscription(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, _ := l.made()
	var version string
	wantListed := func(when string, want ...bool) {
		t.Helper()
		for i := range want {
			isListed := false
			next, _, err := l.InventorySince(t.Context(), version, func(drivers.Observation) error { isListed = true; return nil })
			if version = next; err != nil || isListed != want[i] {
				t.Fatalf("%s, call %d: listed is %t (%v)", when, i+1, isListed, err)
			}
		}
	}
	wantListed("at first", true, false, false)
	_, err := l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "set_cpu", VM: string(spec.VM), VCPUs: 3})
	ok(t, err)
	wantListed("after a resize", true, false)
	ok(t, l.ctl.Host(t.Context(), simapi.HostRequest{Name: l.peer.Hosts[0], Reboot: true}))
	wantListed("after a host reboot", true, false)
	ok(t, l.ctl.Fail(t.Context(), simapi.OpList, "500", 1))
	wantListed("after a failed poll", true, true, false)
	ok(t, l.ctl.ExpireSessions(t.Context()))
	wantListed("in a new session", true, true, false)
}

func TestAListingIsNotConfirmedAfterAChangeDuringItWasUndone(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, _ := l.made()
	for _, verb := range []string{"start", "stop"} { // The first boot changes the guest properties for good.
		l.oob(simapi.OOBRequest{Verb: verb, VM: string(spec.VM)})
	}
	start := sync.OnceFunc(func() { l.oob(simapi.OOBRequest{Verb: "start", VM: string(spec.VM)}) })
	version, _, err := l.InventorySince(t.Context(), "", func(drivers.Observation) error { start(); return nil })
	ok(t, err)
	l.oob(simapi.OOBRequest{Verb: "stop", VM: string(spec.VM)})
	isListed := false
	_, _, err = l.InventorySince(t.Context(), version, func(drivers.Observation) error { isListed = true; return nil })
	if err != nil || !isListed {
		t.Errorf("a listing that may show the VM as running was confirmed (%v)", err)
	}
}
