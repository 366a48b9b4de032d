package ovn

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
	"github.com/lotuscloud/hcp/internal/services/networking/trace"
)

// randomCloud has three dual-stack VPCs, of which the last is isolated, with random groups, rules, routes and peerings.
type randomCloud struct {
	*cloud
	*rand.Rand
	vpcs    []network.VPC
	subnets []network.Subnet
	vms     []network.VM
	targets []netip.Addr
}

func oneOf[T any](r *randomCloud, all ...T) T { return all[r.IntN(len(all))] }

func (r *randomCloud) isOneIn(n int) bool { return r.IntN(n) == 0 }

func (r *randomCloud) rule(groups []string) network.Rule {
	rule := network.Rule{Egress: r.isOneIn(2), Protocol: oneOf(r, "tcp", "tcp", "udp", "icmp", "any", "esp", "icmpv4")}
	if rule.HasPorts() {
		ports := oneOf(r, [2]uint16{80, 80}, [2]uint16{443, 443}, [2]uint16{80, 443}, [2]uint16{81, 65535}, [2]uint16{1, 65535})
		rule.FirstPort, rule.LastPort = ports[0], ports[1]
	} else if rule.Protocol == "icmpv4" {
		rule.ICMP = network.ICMP{HasType: true, Type: oneOf[uint8](r, 8, 13)}
	}
	if r.isOneIn(3) {
		rule.Group = oneOf(r, groups...)
		return rule
	}
	rule.CIDR = cidr(oneOf(r, "0.0.0.0/0", "0.0.0.0/0", "10.0.0.0/16", "10.1.1.0/24", "10.0.0.0/8", "192.0.2.0/24", "192.168.0.0/16"))
	if rule.Protocol != "icmpv4" && r.isOneIn(3) {
		rule.CIDR = cidr(oneOf(r, "::/0", "::/0", "fd00:1::/48", "fd00:0:0:1::/64"))
	}
	return rule
}

func (r *randomCloud) addVPC(n int) {
	vpc := network.VPC{ID: fmt.Sprint("vpc_", n),
		CIDRs: []netip.Prefix{cidr(fmt.Sprintf("10.%d.0.0/16", n)), cidr(fmt.Sprintf("fd00:%d::/48", n))}}
	if n < 2 {
		vpc.Uplinks = []network.Uplink{{Address: cidr(fmt.Sprintf("192.0.2.%d/24", 10+n)), Gateway: ip("192.0.2.1")},
			{Address: cidr(fmt.Sprintf("2001:db8::%d/64", 10+n)), Gateway: ip("2001:db8::1")}}
	}
	r.put(vpc)
	r.vpcs = append(r.vpcs, vpc)
	groups := []string{vpc.ID + "_a", vpc.ID + "_b", vpc.ID + "_c", vpc.ID + "_d"}
	for _, id := range groups {
		group := network.SecurityGroup{ID: id, RestrictEgress: r.isOneIn(2)}
		for range 2 + r.IntN(8) {
			group.Rules = append(group.Rules, r.rule(groups))
		}
		r.put(group)
	}
	first := len(r.vms)
	for s := 1; s <= 2; s++ {
		subnet := network.Subnet{ID: fmt.Sprintf("subnet_%d_%d", n, s), VPC: vpc.ID,
			CIDRs: []netip.Prefix{cidr(fmt.Sprintf("10.%d.%d.0/24", n, s)), cidr(fmt.Sprintf("fd00:%d:0:%d::/64", n, s))}}
		r.put(subnet)
		r.subnets = append(r.subnets, subnet)
		for host := 10; host < 13; host++ {
			r.addVM(subnet, host, groups)
		}
	}
	r.addRoutes(vpc, r.vms[first:])
}

func (r *randomCloud) addVM(subnet network.Subnet, host int, groups []string) {
	address := subnet.CIDRs[0].Addr().As4()
	address[3] = byte(host)
	own := netip.PrefixFrom(netip.AddrFrom4(address), 24)
	port := network.Port{ID: fmt.Sprint("port", len(r.vms)), Subnet: subnet.ID, MAC: fmt.Sprintf("52:54:00:00:00:%02x", len(r.vms)),
		Addresses: []netip.Addr{own.Addr(), network.Paired(own, subnet.CIDRs[1]).Addr()}, Secured: !r.isOneIn(8)}
	for _, group := range groups {
		if port.Secured && r.isOneIn(2) {
			port.Groups = append(port.Groups, group)
		}
	}
	r.vms = append(r.vms, network.VM{ID: fmt.Sprint("vm_", len(r.vms)), Ports: []network.Port{port}})
	r.targets = append(r.targets, port.Addresses...)
}

func (r *randomCloud) addRoutes(vpc network.VPC, vms []network.VM) {
	for i, text := range []string{"0.0.0.0/0", "10.0.0.0/8", "192.168.0.0/16", "192.168.1.0/24", "10.1.2.0/24", "fd00::/8", "fd00:9::/48"} {
		destination, v := cidr(text), strings.Count(text, "::")
		if r.isOneIn(2) || i == 0 && r.isOneIn(2) || text == "10.1.2.0/24" && vpc.ID == "vpc_1" {
			continue
		}
		route := network.Route{ID: fmt.Sprint("route_", vpc.ID, i), VPC: vpc.ID,
			Destination: network.FurtherRange{CIDR: destination, Except: vpc.CIDRs[v]}}
		if hop := &oneOf(r, vms...).Ports[0]; !r.isOneIn(5) {
			route.NextHop, route.Subnet = hop.Addresses[v], hop.Subnet
			if hop.Secured && !r.isOneIn(6) {
				hop.Further = append(hop.Further, route.Destination)
			}
		}
		r.put(route)
	}
}

func startRandomCloud(t *testing.T, seed, stream uint64) *randomCloud {
	central := ovntest.Start(t)
	config := configOf(central)
	config.Options[network.OptionDenied] = "198.51.100.128/25"
	r := &randomCloud{cloud: &cloud{Central: central, provider: openProvider(t, config), t: t}, Rand: rand.New(rand.NewPCG(seed, stream))}
	for n := range 3 {
		r.addVPC(n)
	}
	for _, own := range r.vpcs {
		for _, peer := range r.vpcs {
			if own.ID != peer.ID && !r.isOneIn(4) {
				r.put(network.Peering{ID: "peering_" + own.ID + peer.ID, VPC: own.ID, Peer: peer.ID, CIDRs: own.CIDRs, PeerCIDRs: peer.CIDRs,
					IsClosed: r.isOneIn(10)})
			}
		}
	}
	for range 2 {
		for _, text := range []string{"192.168.1.5", "192.168.2.5", "10.7.0.1", "198.51.100.1", "198.51.100.200", "fd00:9::5", "2001:db8:1::1"} {
			r.targets = append(r.targets, ip(text))
		}
	}
	for _, vm := range r.vms {
		r.spellOut(&vm.Ports[0])
		r.put(vm)
	}
	return r
}

// spellOut adds each target in a port's ranges as an address of its own. Unlike ovn-controller, ovn-trace ignores the
// prefix lengths in port security. tests/network covers those.
func (r *randomCloud) spellOut(port *network.Port) {
	ranges := port.Further
	for _, target := range r.targets {
		if slices.ContainsFunc(ranges, func(f network.FurtherRange) bool { return f.Contains(target) }) {
			port.Further = append(port.Further, network.FurtherRange{CIDR: netip.PrefixFrom(target, target.BitLen())})
		}
	}
}

var tracedOutput = regexp.MustCompile(`output\("(port\d+)"\)`)

// receiverInOVN returns the port that gets a packet, "public", or nothing.
func (r *randomCloud) receiverInOVN(from network.Port, to netip.Addr, p network.Packet) (receiver, output string) {
	source, mac := ofFamily(from.Addresses, to)[0], r.routerMAC(from.Subnet)
	for _, vm := range r.vms {
		if port := vm.Ports[0]; port.Subnet == from.Subnet && slices.Contains(port.Addresses, to) {
			mac = port.MAC
		}
	}
	flow := fmt.Sprintf("inport == %q && eth.src == %s && eth.dst == %s && %s", from.ID, from.MAC, mac, microflow(p, source, to))
	args := []string{"--db=" + r.Southbound, "--minimal", "--no-friendly-names"}
	output = r.Run("ovn-trace", slices.Concat(args, slices.Repeat([]string{"--ct=new"}, 8), []string{flow})...)
	switch match := tracedOutput.FindStringSubmatch(output); {
	case strings.Contains(output, "parsing"):
		r.t.Fatalf("%s: %s", flow, output)
	case strings.Contains(output, "arp.tpa = 0xc0000201"), strings.Contains(output, "nd.target = 2001:db8::1;"):
		return "public", output // The router asks for its gateway.
	case match != nil:
		return match[1], output
	}
	return "", output
}

func TestNetworkTraceAgreesWithOVN(t *testing.T) {
	testenv.NeedTools(t, "ovn-trace")
	const clouds, packets = 4, 150
	seed, reasons := testenv.Seed(t), map[string]int{}
	for stream := range uint64(clouds) {
		r := startRandomCloud(t, seed, stream)
		world := trace.World{Objects: r.all, Settings: r.Settings}
		for sent := 0; sent < packets; {
			vm, to := oneOf(r, r.vms...), oneOf(r, r.targets...)
			if slices.Contains(vm.Ports[0].Addresses, to) {
				continue
			}
			sent++
			packet, err := trace.ParsePacket(oneOf(r, "tcp/80", "tcp/81", "tcp/443", "tcp/8080", "udp/80", "udp/444", "icmp", "esp"), to)
			if err != nil {
				t.Fatal(err)
			}
			result := world.Trace(vm.ID, to, packet)
			receiver := result.Receiver
			if result.Verdict == v1.TraceAllowed && receiver == "" {
				receiver = "public"
			}
			if want, output := r.receiverInOVN(vm.Ports[0], to, packet); receiver != want || result.Verdict == v1.TraceUnknown {
				t.Errorf("cloud %d: the trace is %+v, but the receiver is %q:\n%s", stream, result, want, output)
			}
			reasons[string(result.Verdict)+" "+result.Reason]++
		}
	}
	if t.Logf("the traces ended with %v", reasons); reasons["allowed "] < packets/10 || len(reasons) < 4 {
		t.Errorf("the packets are too alike to prove anything: %v", reasons)
	}
}
