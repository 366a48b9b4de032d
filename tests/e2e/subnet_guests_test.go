package e2e

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// tenantNetworks has the guests web1 and web2 in one project. In another project, twin has the address of web1 and no
// port security.
type tenantNetworks struct {
	*subnetLab
	web1, web2, twin subnetGuest
	public1          string // The floating IP of web1.
}

const (
	web1IP, web2IP = "10.0.1.11", "10.0.1.12"
	spoofedIP      = "10.0.1.99"
)

// The steps share three guests, and each builds on the ones before it.
func TestRealGuestsOnOVN(t *testing.T) {
	n := &tenantNetworks{subnetLab: newSubnetLab(t)}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"Create", n.create},
		{"AGuestIsClosedFromItsFirstMoment", n.closedFromTheStart},
		{"ProjectsWithTheSameAddressesAreIsolated", n.isolation},
		{"ARuleOpensAndClosesAPort", n.rule},
		{"ASpoofedSourceIsDropped", n.spoofing},
		{"ALiveMigrationKeepsAConnection", n.migration},
		{"ANICIsAddedOnASecondSubnet", n.secondNIC},
		{"TrafficContinuesWithoutTheServer", n.withoutServer},
		{"AStoppedMemberLeavesTheBalancer", n.balancer},
		{"OVNIsEmptyAfterTheDelete", n.deleteAll},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

func (n *tenantNetworks) allow(t *testing.T, port string) (path string) {
	path, _ = provision(t, n.w.P, "security-group-rules", "port-"+port,
		map[string]any{"security_group": "web", "protocol": "tcp", "ports": port, "cidr": "0.0.0.0/0"})
	return path
}

func (n *tenantNetworks) create(t *testing.T) {
	for _, c := range []*harness.Client{n.w.P, n.w.Q} {
		provision(t, c, "vpcs", "prod", map[string]any{"cidr": "10.0.0.0/16"})
		provision(t, c, "subnets", "front", map[string]any{"vpc": "prod", "cidr": "10.0.1.0/24", "zone": "libvirt"})
	}
	provision(t, n.w.P, "security-groups", "web", map[string]any{"vpc": "prod"})
	n.allow(t, "80")
	n.allow(t, "7")
	n.web1 = n.boot(t, n.w.P, "web1", web1IP, harness.With("security_groups", []string{"web"}))
	_, n.public1 = provision(t, n.w.P, "floating-ips", "web1", map[string]any{"vm": "web1"})
	awaitAnswer(t, n.fetch, n.public1+":80", "web1")
	if mtu := n.web1.sh(t, "cat /sys/class/net/eth0/mtu"); mtu == "1500" {
		t.Error("the guest's MTU leaves no space for the tunnel")
	}
	harness.Eventually(t, guestWithin, "the VM shows its address", func() string {
		if addresses := n.w.P.VM(t, "web1").Addresses; len(addresses) == 0 || addresses[0].IP != web1IP {
			return fmt.Sprint(addresses)
		}
		return ""
	})
}

func (n *tenantNetworks) closedFromTheStart(t *testing.T) {
	n.web1.sh(t, "touch /run/probing; (while [ -e /run/probing ]; do nc -w 1 "+web2IP+" 81 || usleep 100000; done) </dev/null >/run/probed 2>/dev/null &")
	host, other := n.web1.hosts(t)
	n.operator(t, "host", "cordon", host.Name)
	n.web2 = n.boot(t, n.w.P, "web2", web2IP, harness.With("security_groups", []string{"web"}))
	n.operator(t, "host", "uncordon", host.Name)
	if own, _ := n.web2.hosts(t); own != other {
		t.Fatal("both guests are on one host")
	}
	awaitAnswer(t, n.web1.fetch, web2IP+":80", "web2")
	awaitAnswer(t, n.web2.fetch, "127.0.0.1:81", "web2")
	if got := n.web1.sh(t, "sleep 2; cat /run/probed"); got != "" {
		t.Errorf("a port without a rule has answered %q", got)
	}
	rule := n.allow(t, "81") // The same loop now gets through.
	awaitAnswer(t, n.web1.sh, "head -n1 /run/probed", "web2")
	n.web1.sh(t, "rm /run/probing")
	deprovision(t, n.w.P, rule)
}

func (n *tenantNetworks) isolation(t *testing.T) {
	n.twin = n.boot(t, n.w.Q, "twin", web1IP, harness.With("port_security", false))
	_, public := provision(t, n.w.Q, "floating-ips", "twin", map[string]any{"vm": "twin"})
	awaitAnswer(t, n.fetch, public+":80", "twin")
	awaitAnswer(t, n.twin.fetch, n.public1+":80", "web1")
	if got := n.twin.fetch(t, web2IP+":80"); got != "" {
		t.Errorf("the other project reaches %s", got)
	}
	// Only twin has port 81 open.
	if open, closed := n.web2.fetch(t, web1IP+":80"), n.web2.fetch(t, web1IP+":81"); open != "web1" || closed != "" {
		t.Errorf("at the shared address, port 80 answers %q and port 81 answers %q", open, closed)
	}
	awaitAnswer(t, n.fetch, public+":81", "twin")
}

func (n *tenantNetworks) rule(t *testing.T) {
	if got := n.fetch(t, n.public1+":81"); got != "" {
		t.Fatalf("without a rule, %s answers", got)
	}
	rule := n.allow(t, "81")
	awaitAnswer(t, n.fetch, n.public1+":81", "web1")
	deprovision(t, n.w.P, rule)
	awaitAnswer(t, n.fetch, n.public1+":81", "")
	awaitAnswer(t, n.fetch, n.public1+":80", "web1")
}

func (n *tenantNetworks) spoofing(t *testing.T) {
	for g, isSecured := range map[subnetGuest]bool{n.web2: true, n.twin: false} {
		g.sh(t, "ip address add "+spoofedIP+"/32 dev eth0")
		if !g.reachesInternet(t, "via 10.0.1.1") {
			t.Errorf("with port security %t, the guest's own address is dropped", isSecured)
		}
		if arrived := g.reachesInternet(t, "via 10.0.1.1 src "+spoofedIP); arrived == isSecured {
			t.Errorf("with port security %t, a spoofed packet arrives: %t", isSecured, arrived)
		}
		g.sh(t, "ip address del "+spoofedIP+"/32 dev eth0")
	}
}

func (n *tenantNetworks) migration(t *testing.T) {
	var err error
	n.conn, err = n.ovn.Outside.Dial(t.Context(), "tcp", n.public1+":7")
	ok(t, err)
	ok(t, n.echo())
	n.vm = n.web1.id
	source, target := n.web1.hosts(t)
	n.source, n.target = source, target
	// bindings lists the chassis that have the port: the main one, and then the additional ones.
	port := n.ovn.Exec(t, "outside", "ovn-nbctl", "--bare", "--columns=name", "find", "Logical_Switch_Port", `external_ids:"hcp:object"=`+string(n.vm))
	bindings := func(t *testing.T, port string) string {
		var names []string
		for id := range strings.FieldsSeq(n.ovn.Exec(t, "outside", "ovn-sbctl", "--bare", "--columns=chassis,additional_chassis", "find", "Port_Binding", "logical_port="+port)) {
			names = append(names, n.ovn.Exec(t, "outside", "ovn-sbctl", "--bare", "--columns=name", "list", "Chassis", id))
		}
		return strings.Join(names, " ")
	}
	n.echoDuring(t, func() {
		job := n.start(t)
		// The two chassis once took the port from each other for as long as the migration ran.
		awaitAnswer(t, bindings, port, source.Name+" "+target.Name)
		awaitAnswer(t, n.web2.fetch, web1IP+":80", "web1")
		// The target takes over without the server's help.
		n.w.Kill()
		n.speedUp()
		n.awaitState(t, source, "")
		awaitAnswer(t, n.fetch, n.public1+":80", "web1")
		awaitAnswer(t, n.web2.fetch, web1IP+":80", "web1")
		n.w.Restart()
		n.w.P.Succeeds(t, job, migrationWithin)
		awaitAnswer(t, bindings, port, target.Name)
	})
	if own, _ := n.web1.hosts(t); own != target {
		t.Errorf("the guest is on %s", own.Name)
	}
	if got := n.fetch(t, n.public1+":81"); got != "" {
		t.Errorf("on the new host, %s answers on a port without a rule", got)
	}
}

func (n *tenantNetworks) secondNIC(t *testing.T) {
	provision(t, n.w.P, "subnets", "back", map[string]any{"vpc": "prod", "cidr": "10.0.2.0/24", "zone": "libvirt"})
	added := harness.Accepted(t, n.w.P.Post("/vms/web1/nics", "add-nic", map[string]any{"network": "back", "address": "10.0.2.11"}))
	n.w.P.Succeeds(t, added.JobID, guestWithin)
	awaitAnswer(t, n.web1.sh, "ip link set eth1 up && udhcpc -i eth1 -nq -s /etc/udhcpc.script >/dev/null; ip -4 -o address show eth1 | grep -o '10[0-9./]*/24'", "10.0.2.11/24")
	// The new NIC is routed to the first subnet, and has the VM's rules.
	n.web1.sh(t, "ip route add "+web2IP+" via 10.0.2.1")
	awaitAnswer(t, n.web2.fetch, "10.0.2.11:80", "web1")
	if got := n.web2.fetch(t, "10.0.2.11:81"); got != "" {
		t.Errorf("on the new NIC, %s answers on a port without a rule", got)
	}
	n.web1.sh(t, "ip route del "+web2IP)
}

func (n *tenantNetworks) withoutServer(t *testing.T) {
	n.w.Kill()
	defer n.w.Restart()
	ok(t, n.echo())
	ok(t, n.conn.Close())
	awaitAnswer(t, n.web2.sh, "udhcpc -i eth0 -nq -s /bin/true >/dev/null && echo leased", "leased")
	awaitAnswer(t, n.web2.fetch, web1IP+":80", "web1")
	awaitAnswer(t, n.fetch, n.public1+":80", "web1")
	if got := n.fetch(t, n.public1+":81"); got != "" {
		t.Errorf("%s answers on a port without a rule", got)
	}
}

func (n *tenantNetworks) balancer(t *testing.T) {
	provision(t, n.w.P, "load-balancers", "web",
		map[string]any{"subnet": "front", "listeners": []string{"tcp/80"}, "vms": []string{"web1", "web2"}, "health_interval_s": 1})
	_, public := provision(t, n.w.P, "floating-ips", "web", map[string]any{"load_balancer": "web"})
	// answers names who answers 20 connections. A member that is still chosen is missed once in a million times.
	answers := func(t *testing.T, address string) string {
		names := map[string]bool{}
		for range 20 {
			name := n.fetch(t, address)
			if name == "" {
				return "nothing to one connection"
			}
			names[name] = true
		}
		return strings.Join(slices.Sorted(maps.Keys(names)), " ")
	}
	awaitAnswer(t, answers, public+":80", "web1 web2")
	n.web2.sh(t, "kill $(cat /run/server)")
	awaitAnswer(t, answers, public+":80", "web1")
	n.web2.sh(t, "sh /run/serve")
	awaitAnswer(t, answers, public+":80", "web1 web2")
	n.w.P.Succeeds(t, harness.Accepted(t, n.w.P.Post("/vms/web2/stop", "stop", map[string]any{})).JobID, guestWithin)
	awaitAnswer(t, answers, public+":80", "web1")
}

func (n *tenantNetworks) deleteAll(t *testing.T) {
	rows := func(*testing.T, string) string {
		var found []string
		for table := range strings.FieldsSeq(n.ovn.Exec(t, "outside", "ovsdb-client", "-f", "csv", "--no-headings", "list-tables", n.ovn.Endpoint)) {
			if table != "NB_Global" && n.ovn.Exec(t, "outside", "ovn-nbctl", "list", table) != "" {
				found = append(found, table)
			}
		}
		return strings.Join(found, " ")
	}
	if before := rows(t, ""); !strings.Contains(before, "Logical_Switch_Port") {
		t.Fatalf("before the delete, OVN has rows in %q", before)
	}
	deprovision(t, n.w.P, "/floating-ips/web", "/floating-ips/web1", "/load-balancers/web", "/vms/web1", "/vms/web2",
		"/security-group-rules/port-80", "/security-group-rules/port-7", "/security-groups/web", "/subnets/back", "/subnets/front", "/vpcs/prod")
	deprovision(t, n.w.Q, "/floating-ips/twin", "/vms/twin", "/subnets/front", "/vpcs/prod")
	awaitAnswer(t, rows, "the northbound database", "")
	for _, h := range []*harness.Host{n.source, n.target} {
		if ports := n.ovn.Exec(t, h.Name, "ovs-vsctl", "list-ports", "br-int"); strings.Contains(ports, "vnet") {
			t.Errorf("%s still has the ports %s", h.Name, ports)
		}
	}
}
