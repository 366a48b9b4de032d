package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestInvalidNetworkResourcesAreRefused(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc a cidr=10.0.0.0/16 ipv6_cidr=fd00:1::/48", "vpc b cidr=10.0.0.0/16", "subnet a vpc=a zone=local cidr=10.0.1.0/24",
		"security-group a vpc=a", "security-group b vpc=b")
	theirs := n.as(n.OtherToken, n.OtherProject).do("create", "vpc theirs cidr=10.0.0.0/16")
	const subnet, rule, balancer = "subnet x vpc=a zone=local ", "security-group-rule x security_group=a ", "load-balancer x subnet=a "
	before := n.ok("search -o name") + n.ok("quota get -o json")
	for line, want := range map[string]string{
		"vpc x cidr=10.0.0.0":                                    "invalid_cidr /cidr: .*cidr must be a CIDR",
		"vpc x cidr=10.0.0.5/16":                                 "invalid_cidr /cidr: .*host bits.*use 10.0.0.0/16",
		"vpc x cidr=0.0.0.0/0":                                   "invalid_cidr /cidr: .*/8 to /29",
		"vpc x cidr=169.254.0.0/16":                              "invalid_cidr /cidr: .*link-local",
		"vpc x cidr=::ffff:10.0.0.0/112":                         "invalid_cidr /cidr",
		"vpc x cidr=10.0.0.0/16 ipv6_cidr=10.1.0.0/16":           "invalid_cidr /ipv6_cidr",
		"vpc x cidr=203.0.0.0/16":                                "cidr_overlaps /cidr: .*public network",
		"vpc x cidr=10.0.0.0/16 ipv6_cidr=2001:db8::/48":         "invalid_cidr /ipv6_cidr: .*fc00::/7",
		"vpc x cidr=2001:db8::/48":                               "invalid_cidr /cidr: .*fc00::/7",
		subnet + "cidr=10.0.1.128/25":                            `CONFLICT cidr_overlaps /cidr: 10.0.1.128/25 overlaps subnet a, which has \[10.0.1.0/24\]`,
		subnet + "cidr=10.0.0.0/20":                              "cidr_overlaps",
		subnet + "cidr=10.1.0.0/24":                              "outside_vpc /cidr",
		subnet + "cidr=10.0.0.0/15":                              "outside_vpc /cidr",
		subnet + "cidr=10.0.2.0/30":                              "invalid_cidr /cidr",
		subnet + "cidr=fd00:1::/56":                              "invalid_cidr /cidr: .*/64",
		subnet + "cidr=10.0.2.0/24 ipv6_cidr=fd00:2::/64":        "outside_vpc /ipv6_cidr",
		subnet + "cidr=10.0.2.0/24 dns_servers=dns.example":      "invalid_address /dns_servers",
		subnet + "cidr=10.0.2.0/24 dns_servers=224.0.0.1":        "invalid_address /dns_servers",
		subnet + "cidr=10.0.2.0/24 dns_servers=2001:db8::53":     "invalid_address /dns_servers: .*IP version",
		subnet + "cidr=10.0.2.0/24 zone=nowhere":                 "NOT_FOUND not_found /zone",
		subnet + "cidr=10.0.2.0/24 vpc=" + theirs.ID:             "NOT_FOUND not_found /vpc",
		subnet + "cidr=10.0.2.1/24 vpc=later":                    "invalid_cidr /cidr",
		rule + "protocol=tcp cidr=0.0.0.0/0":                     "invalid_ports /ports: .*use 1-65535",
		rule + "protocol=tcp cidr=0.0.0.0/0 ports=0":             "invalid_ports",
		rule + "protocol=tcp cidr=0.0.0.0/0 ports=1-65536":       "invalid_ports",
		rule + "protocol=udp cidr=0.0.0.0/0 ports=90-80":         "invalid_ports",
		rule + "protocol=icmp cidr=0.0.0.0/0 ports=8":            "invalid_ports",
		rule + "protocol=any":                                    "one_of",
		rule + "protocol=any cidr=::/0 remote_group=a":           "one_of.*clear the old field",
		rule + "protocol=any cidr=10.0.0.1/8":                    "invalid_cidr",
		rule + "protocol=any remote_group=b":                     "other_vpc /remote_group",
		balancer + "listeners=http/80":                           "invalid_listener",
		balancer + "listeners=tcp/80:0":                          "invalid_listener",
		balancer + "listeners=tcp/80,TCP/80:81":                  "repeated",
		balancer + "listeners=tcp/80 address=10.0.1.1":           "invalid_address /address: .*10.0.1.2-10.0.1.253",
		balancer + "listeners=tcp/80 vms=nobody":                 "not_found /vms",
		balancer + `listeners=tcp/80 selector={"-not-a-key":""}`: "invalid_selector",
		"floating-ip x address=203.0.113.1":                      "invalid_address /address",
		"floating-ip x pool=nowhere":                             "not_found /pool",
	} {
		n.fails("create", line, want)
	}
	n.fails("update", "subnet a cidr=10.0.2.0/24", "immutable /cidr")
	if after := n.ok("search -o name") + n.ok("quota get -o json"); after != before {
		t.Errorf("the project has changed from\n%s\nto\n%s", before, after)
	}
}

func TestSubnetsOverlapOnlyAcrossVPCs(t *testing.T) {
	n := newVPCTenant(t)
	n.has(n.do("create", "vpc a cidr=10.0.0.0/16 ipv6_cidr=FD00:1:0::/48"), "ipv6_cidr=fd00:1::/48 nat_addresses=[203.0.113.10]")
	n.has(n.do("create", "vpc b cidr=10.0.0.0/16 isolated=true"), "nat_addresses=<nil>")
	n.has(n.do("create", "subnet a vpc=a zone=local cidr=10.0.1.0/24 ipv6_cidr=fd00:1:0:1::/64"), "gateway=10.0.1.1")
	n.do("create", "subnet b vpc=b zone=local cidr=10.0.1.0/24", "subnet next vpc=a zone=local cidr=10.0.2.0/24")
	n.fails("create", "subnet x vpc=a zone=local cidr=10.0.3.0/24 ipv6_cidr=fd00:1:0:1::/64", "cidr_overlaps /ipv6_cidr")
	n.has(n.do("create", "subnet six vpc=a zone=local cidr=fd00:1:0:2::/64"), "gateway=fd00:1:0:2::1")
	n.has(n.do("create", "load-balancer six subnet=six listeners=udp/53"), "ip_address=fd00:1:0:2::2")

	created, reasons := n.race(8, func(i int) string { return fmt.Sprintf("subnet s%d vpc=a zone=local cidr=10.0.64.0/%d", i, 20+i) })
	if len(created) != 1 || !slices.Equal(reasons, slices.Repeat([]string{"cidr_overlaps"}, 7)) {
		t.Fatalf("%d subnets were created, and the others refused with %v", len(created), reasons)
	}
	n.do("delete", "subnet "+created[0].Name)
	_, err := n.send("create", "subnet tried vpc=a zone=local cidr=10.0.64.0/18", client.DryRun())
	n.must(err)
	n.do("create", "subnet again vpc=a zone=local cidr=10.0.64.0/18")

	// A /29 has four addresses besides those of the network, the gateway, the health checks and the broadcast.
	n.do("create", "subnet small vpc=b zone=local cidr=10.0.9.0/29", "load-balancer fixed subnet=small listeners=tcp/80 address=10.0.9.3")
	n.fails("create", "load-balancer x subnet=small listeners=tcp/80 address=10.0.9.3", "address_in_use /address")
	if created, reasons = n.race(4, func(i int) string { return fmt.Sprintf("load-balancer l%d subnet=small listeners=tcp/80", i) }); len(created) != 3 {
		t.Errorf("%d load balancers were created, and the others refused with %v", len(created), reasons)
	}
	n.fails("create", "load-balancer x subnet=small listeners=tcp/80", "NO_CAPACITY .*subnet small has no free IP address")
}

func TestAnIPPoolGivesEachAddressOnce(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc old cidr=fd00:1::/48", "subnet six vpc=old zone=local cidr=fd00:1::/64", "load-balancer six subnet=six listeners=tcp/80")
	n = n.withPools("small 198.51.100.0/24 198.51.100.10-198.51.100.17", "six 2001:db8::/64 2001:db8::10-2001:db8::11")

	tried, err := n.send("create", "floating-ip first pool=small", client.DryRun())
	n.must(err)
	n.has(tried.Resource, "ip_address=198.51.100.10")
	for range 2 { // The second request is a replay.
		result, err := n.try("create", "floating-ip first pool=small", client.WithKey("k"))
		n.must(err)
		n.has(result.Resource, "ip_address=198.51.100.10")
	}
	created, reasons := n.race(10, func(i int) string { return fmt.Sprintf("floating-ip f%d pool=small", i) })
	addresses := map[any]bool{"198.51.100.10": true}
	for _, r := range created {
		addresses[r.Fields["ip_address"]] = true
	}
	if len(addresses) != 8 || !slices.Equal(reasons, slices.Repeat([]string{hcp.ReasonAddressesExhausted}, 3)) {
		t.Errorf("the addresses are %v, and the refusals %v", addresses, reasons)
	}
	other := n.as(n.OtherToken, n.OtherProject)
	other.fails("create", "floating-ip x pool=small", "NO_CAPACITY .*no free public address; delete unused")
	other.fails("create", "floating-ip x address=198.51.100.10", `address_in_use /address: [^_]*$`)
	n.do("delete", "floating-ip first")
	n.has(other.do("create", "floating-ip reused pool=small"), "ip_address=198.51.100.10")

	// An update connects a VPC that is older than the pool.
	n.fails("create", "floating-ip x load_balancer=six", "not_on_subnet")
	n.fails("create", "floating-ip x load_balancer=six pool=six", "vpc_isolated")
	n.ok("vpc update old --description connected", "2001:db8::10")
	n.has(n.do("create", "floating-ip six load_balancer=six pool=six"), "ip_address=2001:db8::11")
	n.fails("create", "vpc x cidr=10.0.0.0/16 ipv6_cidr=fd00:2::/48", "NO_CAPACITY .*create an isolated VPC")
	n.has(n.do("create", "vpc four cidr=10.0.0.0/16"), "nat_addresses=[203.0.113.10]")
}

func TestAFloatingIPAvoidsANewPoolThatItsVPCOverlaps(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc a cidr=10.0.0.0/16", "subnet a vpc=a zone=local cidr=10.0.1.0/24", "load-balancer a subnet=a listeners=tcp/80")
	n.ok("ops ip-pool create newer --cidr 10.0.200.0/24 --gateway 10.0.200.1 --range 10.0.200.10-10.0.200.20")
	n.fails("create", "floating-ip x load_balancer=a pool=newer", "cidr_overlaps /load_balancer")
	n.has(n.do("create", "floating-ip a load_balancer=a"), "ip_address=203.0.113.11")
}

func TestNetworkResourcesInUseAndTheirGraph(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc prod cidr=10.0.0.0/16", "vpc test cidr=10.1.0.0/16", "subnet web vpc=prod zone=local cidr=10.0.1.0/24",
		"subnet test vpc=test zone=local cidr=10.1.1.0/24", "security-group web vpc=prod", "security-group db vpc=prod",
		"security-group-rule to-db security_group=db protocol=tcp ports=5432 remote_group=web",
		"security-group-rule to-web security_group=web protocol=icmp remote_group=db",
		"security-group-rule peers security_group=web protocol=any remote_group=web")
	n.ok("vm create a --image tiny --flavor tiny --network web --network test --security-group web")
	n.ok("vm create b --image tiny --flavor tiny --network web")
	n.ok("vm create plain --image tiny --flavor tiny")
	n.has(n.do("create", "load-balancer web subnet=web listeners=tcp/80 vms=a,b"), "ip_address=10.0.1.4")
	n.do("create", "floating-ip www load_balancer=web", "floating-ip ssh vm=a")
	n.fails("create", "floating-ip x vm=a", "already_attached /vm: the VM already has the floating IP ssh")
	n.fails("create", "floating-ip x vm=plain", "not_on_subnet /vm")
	n.fails("create", "floating-ip x vm=b load_balancer=web", "not_both")
	n.fails("update", "load-balancer web vms=a,plain", "not_in_vpc /vms")
	n.ok("floating-ip list", `ssh +active +a +`, `www +active +.*web +`)

	const rules = "security-group-rule/peers security-group-rule/to-db security-group-rule/to-web "
	const inVPC = "floating-ip/ssh floating-ip/www load-balancer/web " + rules + "security-group/db security-group/web subnet/web vm/a vm/b"
	for _, size := range []int{0, 2} {
		n.graphIs(client.GraphQuery{From: "vpc/prod", Direction: "in", Depth: 10, PageSize: size}, inVPC)
	}
	n.graphIs(client.GraphQuery{From: "subnet/web", Direction: "in"}, "load-balancer/web vm/a vm/b")
	n.graphIs(client.GraphQuery{From: "subnet/web", Direction: "out"}, "project/demo vpc/prod zone/local")
	n.graphIs(client.GraphQuery{From: "security-group/web", Types: []hcp.EdgeType{hcp.EdgeMemberOf}}, "vm/a")
	n.graphIs(client.GraphQuery{From: "vm/a"}, "floating-ip/ssh load-balancer/web project/demo security-group/web subnet/test subnet/web")
	n.graphIs(client.GraphQuery{From: "zone/local"}, "subnet/test subnet/web")
	n.as(n.OtherToken, n.OtherProject).graphIs(client.GraphQuery{From: "zone/local"}, "")

	n.fails("delete", "subnet web", "CONFLICT in_use: .*by 2 VMs, 1 resource; .*recycle bin", "kind:vm [^]]*name:b", "kind:load-balancer")
	n.fails("delete", "security-group web", "in use by 1 VM, 3 resources", "name:to-db")
	n.fails("delete", "vpc prod", "in use by 3 resources", "kind:subnet")
	n.fails("delete", "load-balancer web", "in use by 1 resource", "name:www")
	n.refused("ops zone delete local --yes", "3 VMs, 2 subnets", "used by subnet/web")
	n.refused("ops project delete demo --yes", "3 VMs, 12 other resources", "subnet: 2, vpc: ")
	n.graphIs(client.GraphQuery{From: "vpc/prod", Direction: "in", Depth: 10}, inVPC)

	// A reference does not keep its VM, and a new VM of that name does not inherit it.
	n.ok("vm delete a plain --yes --now")
	n.ok("vm create a --image tiny --flavor tiny --network web")
	n.graphIs(client.GraphQuery{From: "floating-ip/ssh"}, "project/demo")
	n.graphIs(client.GraphQuery{From: "load-balancer/web", Kinds: []string{"vm"}}, "vm/b")
	members := n.do("update", "load-balancer web listeners=tcp/443").Fields["vms"].([]any)
	n.do("update", fmt.Sprintf("load-balancer web vms=%s,a", members[0]))
	n.has(n.do("update", "floating-ip ssh load_balancer=web"), "vm=<nil>")
	n.has(n.do("update", "floating-ip www vm=a"), "load_balancer=<nil>")

	n.ok("vm delete a b --yes --now")
	n.refused("ops zone delete local --yes", "in use by 2 subnets")
	n.do("delete", "floating-ip ssh", "floating-ip www", "load-balancer web", "security-group-rule peers", "security-group-rule to-db",
		"security-group-rule to-web", "security-group web", "security-group db", "subnet web", "subnet test", "vpc prod", "vpc test")
	n.ok("ops project delete demo --yes")
	n.has(n.as(n.OtherToken, n.OtherProject).do("create", "floating-ip next"), "ip_address=203.0.113.10")
}

func TestNetworkResourcesHaveQuotaMetersAndEvents(t *testing.T) {
	n := newVPCTenant(t)
	n.do("create", "vpc a cidr=10.0.0.0/16", "subnet a vpc=a zone=local cidr=10.0.1.0/24", "security-group a vpc=a",
		"load-balancer a subnet=a listeners=tcp/80", "floating-ip a")
	n.do("update", "floating-ip a load_balancer=a")
	n.ok("floating-ip history a", `resource\.created`, `resource\.updated`, `job\.succeeded`)

	n.ok("ops quota set project demo --floating-ips 1")
	n.fails("create", "floating-ip b", "QUOTA_EXCEEDED .*floating_ips")
	n.do("delete", "floating-ip a")
	n.do("create", "floating-ip b")

	if _, reasons := n.race(19, func(i int) string { return fmt.Sprintf("vpc v%d cidr=10.0.0.0/16", i) }); len(reasons) > 0 {
		t.Errorf("VPCs within the default limit were refused with %v", reasons)
	}
	n.fails("create", "vpc more cidr=10.0.0.0/16", "QUOTA_EXCEEDED .*vpcs.*while the project's quota is unlimited")
	n.ok("ops quota set project demo --vpcs 21")
	n.do("create", "vpc more cidr=10.0.0.0/16")
	n.ok("quota verify")

	harness.Eventually(t, time.Minute, "the usage report has the floating IP", func() string {
		if report := n.ok("usage -o json"); !strings.Contains(report, `"floating_ips"`) {
			return report
		}
		return ""
	})
	n.ok("usage -o json", `"vpcs"`, `"subnets"`, `"security_groups"`, `"load_balancers"`)
}

// withRefusals makes the steps of the kinds fail after their effect while isRefusing is true.
func withRefusals(isRefusing *atomic.Bool) (all kind.Registry) {
	for _, k := range services.All() {
		all = append(all, k.WithSteps(func(_ hcp.JobKind, step kind.JobStep) kind.JobStep {
			if do := step.Do; do != nil {
				step.Do = func(ctx context.Context, r resource.Resource, job *kind.Job) (json.RawMessage, error) {
					status, err := do(ctx, r, job)
					if isRefusing.Load() {
						err = hcp.Errorf(hcp.CodeInvalidRequest, "refused", "the provider refuses the change")
					}
					return status, err
				}
			}
			return step
		}))
	}
	return all
}

func TestFailedNetworkJobsCanBeRetried(t *testing.T) {
	var isRefusing atomic.Bool
	n := startVPCTenant(t, withRefusals(&isRefusing))
	n.do("create", "vpc a cidr=10.0.0.0/16")
	failAndRetry := func(verb, line string, meanwhile func()) {
		isRefusing.Store(true)
		result, err := n.try(verb, line)
		if isRefusing.Store(false); err == nil || result.Job == nil {
			t.Fatalf("%s %s: %v", verb, line, err)
		}
		n.ok(strings.Fields(line)[0]+" explain a", "state error", "the provider refuses the change")
		meanwhile()
		n.ok("job retry " + string(result.Job.ID))
	}
	failAndRetry("create", "subnet a vpc=a zone=local cidr=10.0.1.0/24", func() {
		n.fails("create", "subnet b vpc=a zone=local cidr=10.0.1.0/24", "cidr_overlaps")
		n.fails("update", "subnet a dns_servers=192.0.2.53", "error state; retry its last job")
	})
	failAndRetry("create", "load-balancer a subnet=a listeners=tcp/80", func() {})
	failAndRetry("update", "load-balancer a listeners=tcp/443", func() {})
	n.ok("load-balancer get a", "active", "tcp/443", `10\.0\.1\.2`)
	failAndRetry("delete", "load-balancer a", func() { n.fails("delete", "subnet a", "in_use") })
	n.do("delete", "subnet a", "vpc a")
}
