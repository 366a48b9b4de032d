package network_test

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

type body = map[string]any

// tenant uses hcpd with the lab as its provider. Its hypervisor is simulated, so a namespace stands in for each guest.
type tenant struct {
	*cloud
	*harness.World
}

func startTenant(t *testing.T) tenant {
	n := tenant{startCloud(t), harness.Start(t, harness.Options{})}
	for _, r := range []harness.Response{
		n.Ops.Delete("/v1/ops/providers/sim-network"),
		n.Ops.Post("/v1/ops/providers", "", body{"name": "ovn", "driver": "ovn", "endpoint": n.Endpoint, "options": n.Options}),
	} {
		if r.Status/100 != 2 {
			t.Fatalf("register the provider: %s", r)
		}
	}
	return n
}

func (n tenant) create(t *testing.T, collection string, spec body) {
	t.Helper()
	n.P.Succeeds(t, harness.Accepted(t, n.P.Post("/"+collection, rand.Text(), spec)).JobID, patience)
}

// guest creates a VM in the security group "all" on the subnet net1 or net2.
func (n tenant) guest(t *testing.T, name string, subnet, number int, chassis string) *vm {
	t.Helper()
	s := network.Subnet{ID: fmt.Sprint("net", subnet),
		CIDRs: prefixes(fmt.Sprintf("10.0.%d.0/24", subnet), fmt.Sprintf("fd00:0:0:%d::/64", subnet))}
	ip := addressesIn(s, number)
	accepted := n.P.Create(t, name, harness.With("networks", []string{s.ID}), harness.With("security_groups", []string{"all"}),
		harness.With("addresses", map[string]string{s.ID: ip[v4].String()}))
	n.P.Succeeds(t, accepted.JobID, patience)
	var created hcp.VMView
	must(t, n.P.Get("/vms/"+name).Into(&created))
	mac := created.NICs[0].MAC
	v := &vm{host: &host{Machine: n.Plug(t, name, chassis, hcp.PortID(created.ID, mac), mac), ip: ip}}
	n.Exec(t, chassis, "ovs-vsctl", "--timeout=60", "wait-until", "interface", "ns-"+name, "external_ids:ovn-installed=true")
	n.configure(t, v.host, s)
	return v
}

const keepalivedConfig = `global_defs {
	vrrp_version 3
	vrrp_garp_master_delay 1
}
vrrp_instance main {
	interface eth0
	virtual_router_id 7
	priority %d
	advert_int 0.5
	virtual_ipaddress {
		%s/24
	}
}
`

// keepalived starts the daemon on a VM, and returns a function that ends it.
func (c *cloud) keepalived(t *testing.T, on *vm, priority int, address netip.Addr) (stop func()) {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "conf"), fmt.Appendf(nil, keepalivedConfig, priority, address), 0o600))
	c.Exec(t, on.Name, "sh", "-c", fmt.Sprintf("cd %s; keepalived --vrrp -f $PWD/conf -p $PWD/pid -r $PWD/vrrp.pid >log 2>&1", dir))
	stop = func() {
		c.Exec(t, on.Name, "sh", "-c", fmt.Sprintf("cd %s; test ! -f pid || kill $(cat pid); while test -f pid; do sleep 0.1; done", dir))
	}
	t.Cleanup(stop)
	return stop
}

func TestKeepalivedMovesAVirtualIPWhileHCPDIsDown(t *testing.T) {
	testenv.NeedTools(t, "keepalived")
	n := startTenant(t)
	n.create(t, "vpcs", body{"name": "prod", "cidr": "10.0.0.0/16", "ipv6_cidr": "fd00::/48"})
	for _, i := range []string{"1", "2"} {
		n.create(t, "subnets", body{"name": "net" + i, "vpc": "prod", "zone": "local",
			"cidr": "10.0." + i + ".0/24", "ipv6_cidr": "fd00:0:0:" + i + "::/64"})
	}
	n.create(t, "security-groups", body{"name": "all", "vpc": "prod"})
	n.create(t, "security-group-rules", body{"name": "web", "security_group": "all", "protocol": "tcp",
		"ports": "80", "cidr": "0.0.0.0/0,::/0"})
	n.create(t, "security-group-rules", body{"name": "vrrp", "security_group": "all", "protocol": "vrrp", "remote_group": "all"})
	first, second := n.guest(t, "first", 1, 10, "chassis1"), n.guest(t, "second", 1, 11, "chassis2")
	neighbor, routed := n.guest(t, "neighbor", 1, 12, "chassis1"), n.guest(t, "routed", 2, 10, "chassis2")
	address, public := netip.MustParseAddr("10.0.1.50"), netip.MustParseAddr("203.0.113.77")
	n.create(t, "virtual-ips", body{"name": "db", "subnet": "net1", "address": address, "vms": []string{"first", "second"}})
	n.create(t, "floating-ips", body{"name": "db", "address": public, "virtual_ip": "db"})
	n.create(t, "routes", body{"name": "office", "vpc": "prod", "destination": "10.9.0.0/16", "next_hop": address})
	n.create(t, "routes", body{"name": "lab", "vpc": "prod", "destination": "fd00:9::/48", "next_hop": first.ip[v6]})
	n.create(t, "private-zones", body{"name": "prod", "vpc": "prod", "domain": "prod.internal"})
	n.Kill()
	t.Cleanup(n.Restart) // The harness checks the store for consistency at the end.

	at, offices := netip.AddrPortFrom(address, webPort), map[*vm]*host{}
	for _, member := range []*vm{first, second} {
		n.Exec(t, member.Name, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind")
		must(t, member.In(func() error { return member.listen(at) }))
		offices[member] = n.behind(t, member, "10.9.0.5", "fd00:9::5")
	}
	isServedBy := func(member *vm) {
		t.Helper()
		neighbor.reachesBy(t, "tcp", member.host, at)
		routed.reachesBy(t, "tcp", member.host, at)
		routed.reachesBy(t, "tcp", offices[member], offices[member].at(v4, webPort))
		n.outside.reachesBy(t, "tcp", member.host, netip.AddrPortFrom(public, webPort))
	}
	stopFirst := n.keepalived(t, first, 200, address)
	isServedBy(first)
	n.keepalived(t, second, 100, address)
	stopFirst()
	isServedBy(second)
	n.keepalived(t, first, 200, address)
	isServedBy(first)
	harness.Eventually(t, patience, "the second VM hears the first and gives the address up", func() string {
		return n.Exec(t, second.Name, "ip", "-o", "address", "show", "to", address.String())
	})
	routed.reachesBy(t, "tcp", offices[first], offices[first].at(v6, webPort))
	routed.awaitName(t, netip.MustParseAddr("192.0.2.53"), v4, address)

	// A VM that is not a member cannot use the address.
	n.Exec(t, neighbor.Name, "sh", "-ec", "ip address add 10.0.1.50/32 dev eth0; ip route replace default via 10.0.1.1 src 10.0.1.50")
	if leak := neighbor.leak(routed.host, routed.at(v4, webPort), "tcp"); leak != "" {
		t.Error(leak)
	}
	routed.reachesBy(t, "tcp", first.host, at)
}
