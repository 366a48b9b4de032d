package network_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

// NW1: a deleted rule stays in force where ovn-controller was killed or stopped, and the driver says so.
func TestAChangeThatAChassisLacksIsNotConfirmed(t *testing.T) {
	c := startCloud(t, "chassis1", "chassis2", "chassis3")
	s := c.subnet(t, c.isolatedVPC(t), 1)
	web := c.group(t, allow(webPort, network.Rule{CIDR: s.CIDRs[v4]})...)
	client, server, other := c.boot(t, s, 10, "chassis3"), c.boot(t, s, 11, "chassis3", web), c.boot(t, s, 12, "chassis1")
	state := func(v *vm) (isConfirmed bool, warnings string) {
		t.Helper()
		_, all, err := c.driver.Check(t.Context())
		must(t, err)
		isConfirmed, err = c.driver.(backend.Confirmer).Confirm(t.Context(), func(id string) bool { return id == v.object.ID })
		must(t, err)
		return isConfirmed, strings.Join(all, "; ")
	}
	awaitConfirmed := func(v *vm) {
		t.Helper()
		harness.Eventually(t, patience, "the change is confirmed for "+v.Name, func() string {
			if isConfirmed, warnings := state(v); !isConfirmed {
				return fmt.Sprintf("the warnings are %q", warnings)
			}
			return ""
		})
	}
	for _, fault := range []struct{ command, warning string }{
		{`kill -9 "$(cat "$OVN_RUNDIR/ovn-controller.pid")"`, "not applied on the chassis chassis3"},
		{`ovn-appctl -t "$OVN_RUNDIR"/ovn-controller."$(cat "$OVN_RUNDIR/ovn-controller.pid")".ctl exit
			ovn-sbctl --timeout=30 wait-until Port_Binding ` + server.port().ID + ` 'chassis=[]'`, server.object.ID},
	} {
		c.sync(t, web)
		awaitConfirmed(server)
		client.reaches(t, server.host, server.at(v4, webPort))

		c.Exec(t, "chassis3", "sh", "-ec", fault.command)
		c.sync(t, network.SecurityGroup{ID: web.ID})
		if isConfirmed, warnings := state(server); isConfirmed || !strings.Contains(warnings, fault.warning) {
			t.Errorf("after %s: confirmed is %t, and the warnings are %q", fault.command, isConfirmed, warnings)
		}
		client.reaches(t, server.host, server.at(v4, webPort))
		awaitConfirmed(other)

		c.Exec(t, "chassis3", "sh", "-ec", "ovn-controller -vsyslog:off --detach --no-chdir --pidfile --log-file </dev/null >/dev/null 2>&1")
		awaitConfirmed(server)
		client.stopsReaching(t, server.host, server.at(v4, webPort))
	}
}
