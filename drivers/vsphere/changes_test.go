package vsphere_test

import (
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
