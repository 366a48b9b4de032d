package network_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

// Each scenario has its own VPC in one lab.
func TestForwarding(t *testing.T) {
	c := startCloud(t, "chassis1", "chassis2", "chassis3")
	t.Run("Healthy", func(t *testing.T) {
		for name, scenario := range map[string]func(*testing.T){
			"RemovedMember":   c.removedMember,
			"MovedFloatingIP": c.movedFloatingIP,
			"BootingMember":   c.bootingMember,
			"OwnBalancer":     c.ownBalancer,
		} {
			t.Run(name, func(t *testing.T) { t.Parallel(); scenario(t) })
		}
	})
	t.Run("StalledGateway", c.stalledGateway)
	t.Run("StalledChassis", c.stalledMember)
}

// flow is one connection that sends without a pause, as a VPN does.
type flow struct {
	server    atomic.Pointer[string] // that has replied last
	repliedAt atomic.Pointer[time.Time]
	isOver    atomic.Bool
}

func (h *host) startFlow(t *testing.T, protocol string, to netip.AddrPort) *flow {
	t.Helper()
	conn, err := h.Dial(t.Context(), protocol, to.String())
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	f := &flow{}
	f.server.Store(new(""))
	f.repliedAt.Store(new(time.Now()))
	go func() {
		for tick := time.Tick(2 * time.Millisecond); t.Context().Err() == nil; <-tick {
			_, _ = fmt.Fprintln(conn, "hello")
		}
	}()
	go func() {
		for replies := bufio.NewReader(conn); t.Context().Err() == nil; {
			line, err := replies.ReadString('\n')
			if server, _, _ := strings.Cut(line, " "); err == nil {
				f.server.Store(&server)
				f.repliedAt.Store(new(time.Now()))
			} else if protocol == "tcp" {
				f.isOver.Store(true)
				return
			}
		}
	}()
	return f
}

func (f *flow) reaches(t *testing.T, server *vm) {
	t.Helper()
	harness.Eventually(t, patience, "the flow reaches "+server.Name, func() string {
		if got := *f.server.Load(); got != server.Name {
			return fmt.Sprintf("its last reply is from %q", got)
		}
		return ""
	})
}

func (f *flow) isReset(t *testing.T) {
	t.Helper()
	harness.Eventually(t, patience, "the connection is reset", func() string {
		if f.isOver.Load() {
			return ""
		}
		if silent := time.Since(*f.repliedAt.Load()); silent > patience/2 {
			return fmt.Sprintf("it has stalled, with no reply for %v", silent.Round(time.Second))
		}
		return "it still gets replies from " + *f.server.Load()
	})
}

func (h *host) dialUDP(t *testing.T, to netip.AddrPort) net.Conn {
	t.Helper()
	conn, err := h.Dial(t.Context(), "udp", to.String())
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func repliesFrom(t *testing.T, conn net.Conn, server *vm) {
	t.Helper()
	harness.Eventually(t, patience/2, server.Name+" replies", func() string { // An idle flow ends by itself after 30 seconds.
		if r, err := exchange(conn, "hello", silence); err != nil || r.server != server.Name {
			return fmt.Sprintf("the reply is %v, %v", r, err)
		}
		return ""
	})
}

// NW4: a flow stayed with a member that had been removed.
func (c *cloud) removedMember(t *testing.T) {
	vpc, open := c.publicVPC(t), c.openGroup(t)
	s := c.subnet(t, vpc, 1)
	old, next, client := c.boot(t, s, 30, "chassis3", open), c.boot(t, s, 31, "chassis2", open), c.boot(t, s, 32, "chassis3")
	eachVersion(t, func(t *testing.T, v int) {
		private, public := addressesIn(s, 100)[v], c.publicAddresses()[v]
		lb := c.newBalancer(vpc, v, []netip.Addr{private, public}, old)
		c.sync(t, lb)
		inside, outside := netip.AddrPortFrom(private, balancedPort), netip.AddrPortFrom(public, balancedPort)
		client.reaches(t, old.host, inside)
		c.outside.reaches(t, old.host, outside)
		datagrams := []*flow{client.startFlow(t, "udp", inside), c.outside.startFlow(t, "udp", outside)}
		stream, kept := c.outside.startFlow(t, "tcp", outside), client.connect(t, inside)
		for _, f := range append(datagrams, stream) {
			f.reaches(t, old)
		}
		both := c.newBalancer(vpc, v, nil, old, next).Members
		for _, lb.Members = range [][]network.Member{both, both[1:]} {
			c.sync(t, lb)
		}
		for _, f := range datagrams {
			f.reaches(t, next)
		}
		stream.isReset(t)
		if r, err := exchange(kept, "hello", patience); err != nil || r.server != old.Name {
			t.Errorf("a TCP connection to the private address did not last: %v, %v", r, err)
		}
	})
}

// NW4: flows stayed with the former target of a floating IP.
func (c *cloud) movedFloatingIP(t *testing.T) {
	vpc, open := c.publicVPC(t), c.openGroup(t)
	s := c.subnet(t, vpc, 1)
	old, next := c.boot(t, s, 10, "chassis3", open), c.boot(t, s, 11, "chassis2", open)
	eachVersion(t, func(t *testing.T, v int) {
		ip := network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: c.publicAddresses()[v], Target: old.ip[v]}
		public := netip.AddrPortFrom(ip.Address, webPort)
		c.sync(t, ip)
		c.outside.reaches(t, old.host, public)
		datagrams, stream := c.outside.startFlow(t, "udp", public), c.outside.startFlow(t, "tcp", public)
		datagrams.reaches(t, old)
		stream.reaches(t, old)
		idle := make([]net.Conn, 64)
		for i := range idle {
			idle[i] = c.outside.dialUDP(t, public)
			repliesFrom(t, idle[i], old)
		}
		ip.Target = next.ip[v]
		c.sync(t, ip)
		datagrams.reaches(t, next)
		stream.isReset(t)
		for _, conn := range idle {
			repliesFrom(t, conn, next)
		}

		c.remove(t, ip)
		lb := c.newBalancer(vpc, v, []netip.Addr{addressesIn(s, 100)[v], ip.Address}, old)
		lb.Listeners = []network.Listener{{Protocol: "udp", Port: webPort, MemberPort: webPort}}
		c.sync(t, lb)
		datagrams.reaches(t, old)
	})
}

// NW4: a slow gateway got the new translation and the flush at once, and its cached flows brought the old one back.
func (c *cloud) stalledGateway(t *testing.T) {
	vpc, open := c.publicVPC(t), c.openGroup(t)
	s := c.subnet(t, vpc, 1)
	old, next := c.boot(t, s, 10, "chassis3", open), c.boot(t, s, 11, "chassis3", open)
	ip := network.FloatingIP{ID: c.newID("fip"), VPC: vpc.ID, Address: c.publicAddresses()[v4], Target: old.ip[v4]}
	public := netip.AddrPortFrom(ip.Address, webPort)
	c.sync(t, ip)
	c.outside.reaches(t, old.host, public)
	datagrams, stream := c.outside.startFlow(t, "udp", public), c.outside.startFlow(t, "tcp", public)
	datagrams.reaches(t, old)
	stream.reaches(t, old)

	gateway := strings.TrimSpace(c.Exec(t, "outside", "sh", "-ec", `ovn-sbctl --bare --columns=name list Chassis \
		"$(ovn-sbctl get Port_Binding cr-hcp_`+vpc.ID+`_lrp chassis)"`))
	signal := func(chassis, name string) {
		c.Exec(t, chassis, "sh", "-ec", `kill -`+name+` "$(cat "$OVN_RUNDIR/ovn-controller.pid")"`)
	}
	ip.Target = next.ip[v4]
	move := func() string {
		if _, err := c.driver.Sync(t.Context(), ip.ID, backendtest.Want(ip)); err != nil {
			return err.Error()
		}
		return ""
	}
	signal("chassis3", "STOP") // A failover must not wait for the former VM's host.
	defer signal("chassis3", "CONT")
	signal(gateway, "STOP")
	if failure := move(); !strings.Contains(failure, "gateway") {
		t.Errorf("the move returned %q while the gateway was stalled", failure)
	}
	signal(gateway, "CONT")
	harness.Eventually(t, patience, "the move succeeds", move)
	datagrams.reaches(t, next)
	stream.isReset(t)
}

// settle repeats a sync as the follower of events does.
func (c *cloud) settle(t *testing.T, o backend.Object) {
	t.Helper()
	harness.Eventually(t, patience, o.ObjectID()+" has settled", func() string {
		if isSettled, err := c.driver.(backend.Settler).IsSettled(t.Context(), o.ObjectID()); !isSettled {
			c.syncID(t, o.ObjectID(), o)
			return fmt.Sprint("a member is held: ", err)
		}
		return ""
	})
}

// hasHealth waits for the states of the members on the first listener.
func (c *cloud) hasHealth(t *testing.T, lb network.LoadBalancer, want ...network.HealthState) {
	t.Helper()
	harness.Eventually(t, patience, fmt.Sprint("the members are ", want), func() string {
		health, err := c.driver.(network.HealthReader).Health(context.Background(), lb)
		var got []network.HealthState
		for _, m := range lb.Members {
			got = append(got, health[lb.Listeners[0].Target(m.Address)].State)
		}
		if !slices.Equal(got, want) {
			return fmt.Sprint(health, err)
		}
		return ""
	})
}

// NW5: a member got connections until it had failed its first checks. With 100 allowed failures, that outlasts the test.
func (c *cloud) bootingMember(t *testing.T) {
	vpc, open := c.isolatedVPC(t), c.openGroup(t)
	s := c.subnet(t, vpc, 1)
	serving, booting, client := c.boot(t, s, 10, "chassis1", open), c.plug(t, s, 11, "chassis2", open), c.boot(t, s, 12, "chassis3")
	var balancers [2]network.LoadBalancer
	eachVersion(t, func(t *testing.T, v int) {
		lb := c.newBalancer(vpc, v, []netip.Addr{addressesIn(s, 100)[v]}, serving, booting)
		lb.Listeners, lb.HealthFailures = lb.Listeners[:1], 100
		first, to := lb, netip.AddrPortFrom(lb.Addresses[0], balancedPort)
		first.Members = lb.Members[:1]
		c.sync(t, first)
		client.reachesBy(t, "tcp", serving.host, to)
		c.sync(t, lb)
		for range 30 {
			_ = client.connect(t, to).Close()
		}
		c.hasHealth(t, lb, network.Healthy, network.Unhealthy)
		balancers[v] = lb
	})
	if t.Failed() {
		return
	}
	c.configure(t, booting.host, s) // No sync follows, so this also works while hcpd is down.
	eachVersion(t, func(t *testing.T, v int) {
		client.reachesBy(t, "tcp", booting.host, netip.AddrPortFrom(balancers[v].Addresses[0], balancedPort))
		c.hasHealth(t, balancers[v], network.Healthy, network.Healthy)
	})
}

// NW6: a member's connection was dropped if the load balancer chose that member, because its source was then the
// load balancer's address.
func (c *cloud) ownBalancer(t *testing.T) {
	vpc, app := c.publicVPC(t), c.group(t)
	app.Rules = allow(webPort, network.Rule{Group: app.ID})
	c.sync(t, app)
	s := c.subnet(t, vpc, 1)
	a, b, stranger := c.boot(t, s, 10, "chassis1", app), c.boot(t, s, 11, "chassis2", app), c.boot(t, s, 12, "chassis1")
	// Without port security, this VM can have the load balancer's address as its own.
	twin := c.plug(t, s, 100, "chassis1")
	twin.port().Secured, twin.port().Addresses = false, nil
	c.sync(t, twin.object)
	eachVersion(t, func(t *testing.T, v int) {
		lb := c.newBalancer(vpc, v, []netip.Addr{addressesIn(s, 100)[v], c.publicAddresses()[v]}, a, b)
		c.sync(t, lb)
		for _, address := range lb.Addresses {
			a.isSpreadOver(t, address, a, b)
			for _, member := range []*vm{a, b} {
				stranger.cannotReach(t, member.host, netip.AddrPortFrom(address, balancedPort))
			}
		}
	})
	c.configure(t, twin.host, s)
	twin.cannotReach(t, a.host, a.at(v4, webPort))
}

// The last result of a check stays in the southbound database when its chassis dies.
func (c *cloud) stalledMember(t *testing.T) {
	vpc, open := c.isolatedVPC(t), c.openGroup(t)
	s := c.subnet(t, vpc, 1)
	lb := c.newBalancer(vpc, v4, []netip.Addr{addressesIn(s, 100)[v4]}, c.boot(t, s, 10, "chassis1", open), c.boot(t, s, 11, "chassis3", open))
	c.sync(t, lb)
	c.hasHealth(t, lb, network.Healthy, network.Healthy)
	c.StopChassis(t, "chassis3")
	c.hasHealth(t, lb, network.Healthy, network.HealthUnknown)
}
