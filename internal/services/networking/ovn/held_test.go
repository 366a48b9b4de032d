package ovn

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// NW5: a member whose chassis is slow to check it stays held after Sync has returned, until a later one finds a result.
func TestAMemberIsHeldUntilItHasAResult(t *testing.T) {
	c := startCloud(t)
	c.SBCtl("chassis-add", "one", "geneve", "127.0.0.1")
	lb := c.object("lb_t").(network.LoadBalancer)
	port := c.object("vm_t").(network.VM).Ports[1]
	lb.Listeners = lb.Listeners[:1]
	lb.Members = append(lb.Members, network.Member{Address: port.Addresses[0], Port: port.ID, Prober: ip("10.0.2.254")})
	expect := func(wantSettled bool, wantMembers string, wantState network.HealthState) {
		t.Helper()
		c.put(lb)
		isSettled, err := c.IsSettled(t.Context(), lb.ID)
		vips := c.NBCtl("--bare", "--columns=vips", "list", tableBalancer, "hcp_lb_t_10_0_1_100_tcp")
		if err != nil || isSettled != wantSettled || !strings.HasSuffix(vips, "="+wantMembers) {
			t.Errorf("IsSettled = %t, %v with %s; want %t with %s", isSettled, err, vips, wantSettled, wantMembers)
		}
		health, err := c.Health(t.Context(), lb)
		if got := health[lb.Listeners[0].Target(port.Addresses[0])]; err != nil || got.State != wantState {
			t.Errorf("the health is %v (%v), want %s", got, err, wantState)
		}
	}
	expect(false, "10.0.1.5:8080", network.Pending)
	c.expectDrift("holding a member", "lb_t") // A new leader finds it this way.
	c.SBCtl("set", tableMonitor, c.SBCtl("--bare", "--columns=_uuid", "find", tableMonitor, "ip=10.0.2.5"), "status=offline")
	expect(true, "10.0.1.5:8080,10.0.2.5:8080", network.Unhealthy)
	c.expectDrift("adding it", "")
}

func TestHealthIsUnknownWithoutTheSouthboundDatabase(t *testing.T) {
	c := startCloud(t)
	lb := c.object("lb_t").(network.LoadBalancer)
	unset, unreachable := configOf(c.Central), configOf(c.Central)
	delete(unset.Options, "southbound")
	unreachable.Options["southbound"] = c.Endpoint("absent")
	for reason, p := range map[string]*provider{"option southbound": openProvider(t, unset), "cannot be read": openProvider(t, unreachable)} {
		health, err := p.Health(t.Context(), lb)
		got := health[lb.Listeners[0].Target(lb.Members[0].Address)]
		if err != nil || got.State != network.HealthUnknown || !strings.Contains(got.Reason, reason) {
			t.Errorf("the health is %v (%v), want it to be unknown with %q", got, err, reason)
		}
	}
}
