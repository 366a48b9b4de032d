package sim_test

import (
	"testing"

	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestInventorySinceListsOnlyAfterAChangeOrOnAnotherSimulator(t *testing.T) {
	var version string
	for range 2 {
		url, ctl := peer(t, sim.ServerConfig{})
		d := open(t, url, nil).(*sim.Driver)
		t.Cleanup(func() { ok(t, d.Close()) })
		_, err := ctl.OOB(t.Context(), simapi.OOBRequest{Verb: "create", N: 1001})
		ok(t, err)
		list := func(since string, want int) string {
			t.Helper()
			got := 0
			next, _, err := d.InventorySince(t.Context(), since, func(drivers.Observation) error { got++; return nil })
			if err != nil || got != want {
				t.Fatalf("listed %d VMs (%v), want %d", got, err, want)
			}
			return next
		}
		version = list(list(version, 1001), 0)
		ok(t, ctl.Host(t.Context(), simapi.HostRequest{Name: "host-1", Reboot: true}))
		list(version, 1001)
	}
}
