package chaos

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns/powerdnstest"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
	"github.com/lotuscloud/hcp/tests/harness"
)

const networkBound = 2 * time.Minute

type body = map[string]any

// cloud is hcpd with OVN's databases and ovn-northd, PowerDNS and the simulated hypervisor.
type cloud struct {
	*harness.World
	t   *testing.T
	ovn *ovntest.Central
	dns *powerdnstest.Server
}

func startCloud(t *testing.T, driftInterval string) *cloud {
	t.Helper()
	if testing.Short() {
		t.Skip("OVN and PowerDNS are not started with -short")
	}
	c := &cloud{t: t, ovn: ovntest.Start(t), dns: powerdnstest.Start(t, "cache-ttl=0", "query-cache-ttl=0", "negquery-cache-ttl=0")}
	c.World = harness.Start(t, harness.Options{Env: map[string]string{"HCP_PROVIDER__DRIFT_INTERVAL": driftInterval}})
	for _, r := range []harness.Response{
		c.Ops.Delete("/v1/ops/providers/sim-network"),
		c.Ops.Delete("/v1/ops/providers/sim-dns"),
		c.Ops.Post("/v1/ops/providers", "", body{"name": "ovn", "driver": "ovn", "endpoint": c.ovn.Northbound,
			"options": body{"southbound": c.ovn.Southbound, "public_network": "public", "gateway_chassis": "gateway"}}),
		c.Ops.Post("/v1/ops/providers", "", body{"name": "powerdns", "driver": "powerdns", "endpoint": c.dns.URL,
			"credentials": body{"api_key": c.dns.APIKey}, "options": body{"nameservers": powerdnstest.Nameservers}}),
	} {
		if r.Status/100 != 2 {
			t.Fatalf("register the providers: %s", r)
		}
	}
	return c
}

// northbound returns all rows of the northbound database except its sequence numbers.
func (c *cloud) northbound() string {
	c.ovn.NBCtl("--wait=sb", "sync")
	dump := c.ovn.Run("ovsdb-client", "--format=csv", "dump", c.ovn.Northbound)
	return regexp.MustCompile(`(?m)^NB_Global table\n.*\n.*\n`).ReplaceAllString(dump, "")
}

func (c *cloud) await(what string, read func() string, want string) {
	c.t.Helper()
	harness.Eventually(c.t, networkBound, what, func() string {
		if got := read(); got != want {
			return fmt.Sprintf("got\n%s\nwant\n%s", got, want)
		}
		return ""
	})
}

// rowCounts returns how many rows each table of the northbound database has, which does not depend on any ID.
func (c *cloud) rowCounts() (counts string) {
	for table := range strings.SplitSeq(c.northbound(), "\n\n") {
		name, _, _ := strings.Cut(strings.TrimSpace(table), "\n")
		counts += fmt.Sprintf("%s: %d\n", name, strings.Count(strings.TrimSpace(table), "\n")-1)
	}
	return counts
}

func (c *cloud) awaitAnswer(name, want string) {
	c.t.Helper()
	c.await(name+" resolves", func() string { return c.dns.Query(name, "A") }, want)
}

func (c *cloud) metric(name, service string) int {
	c.t.Helper()
	response, err := http.Get(c.Ready.AdminURL + "/metrics")
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	text, _ := io.ReadAll(response.Body)
	_, rest, _ := strings.Cut(string(text), fmt.Sprintf("\n%s{service=%q} ", name, service))
	value, _, _ := strings.Cut(rest, "\n")
	n, err := strconv.Atoi(value)
	if err != nil {
		c.t.Fatalf("the metric %s: %v", name, err)
	}
	return n
}

// awaitNoDrift waits for a comparison that began after this call and found no difference.
func (c *cloud) awaitNoDrift() {
	c.t.Helper()
	const scans = "hcp_provider_drift_scans_total"
	for service, before := range map[string]int{"network": c.metric(scans, "network"), "dns": c.metric(scans, "dns")} {
		harness.Eventually(c.t, networkBound, "the "+service+" provider has no drift", func() string {
			if n, drifted := c.metric(scans, service)-before, c.metric("hcp_provider_drifted_objects", service); n < 2 || drifted > 0 {
				return fmt.Sprintf("%d objects differ after %d comparisons", drifted, n)
			}
			return ""
		})
	}
}

// stack is a project's resources of all network and DNS kinds, and its VMs. All stacks use the same addresses.
type stack struct {
	client *harness.Client
	domain string
	// sending is called before the first attempt at each request. It is optional.
	sending func()
}

type request struct {
	method, path string
	body         body
}

func (q request) withNewKey() harness.Request {
	call := harness.Request{Method: q.method, Path: q.path, Header: map[string]string{"Idempotency-Key": rand.Text()}}
	if q.body != nil {
		call.Body = q.body
	}
	if q.method == http.MethodPatch {
		call.Header["If-Match"] = "*"
	}
	return call
}

func post(path string, b body) request  { return request{http.MethodPost, path, b} }
func patch(path string, b body) request { return request{http.MethodPatch, path, b} }

func stackVM(name, address string) request {
	return post("/vms", harness.VMSpec(name, harness.With("networks", []string{"front"}), harness.With("addresses", body{"front": address}),
		harness.With("security_groups", []string{"web"}), harness.With("labels", body{"role": "web"})))
}

func (s stack) creates() []request {
	return []request{
		post("/vpcs", body{"name": "prod", "cidr": "10.0.0.0/16"}),
		post("/subnets", body{"name": "front", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"}),
		post("/security-groups", body{"name": "web", "vpc": "prod"}),
		post("/security-groups", body{"name": "admin", "vpc": "prod"}),
		post("/security-group-rules", body{"name": "http", "security_group": "web", "protocol": "tcp", "ports": "80", "cidr": "0.0.0.0/0"}),
		stackVM("one", "10.0.1.11"), stackVM("two", "10.0.1.12"), stackVM("three", "10.0.1.13"),
		post("/load-balancers", body{"name": "web", "subnet": "front", "address": "10.0.1.100", "listeners": []string{"tcp/80"}, "selector": body{"role": "web"}}),
		post("/floating-ips", body{"name": "public", "vm": "one"}),
		post("/dns-zones", body{"name": "shop", "domain": s.domain}),
		post("/dns-records", body{"name": "one", "zone": "shop", "host": "one", "type": "A", "vm": "one"}),
		post("/dns-records", body{"name": "two", "zone": "shop", "host": "two", "type": "A", "vm": "two"}),
	}
}

// changes leave the VM one as the only member of the load balancer, and without its floating IP.
func (stack) changes() []request {
	return []request{
		patch("/vpcs/prod", body{"labels": body{"stage": "live"}}),
		patch("/dns-zones/shop", body{"labels": body{"stage": "live"}}),
		patch("/dns-records/one", body{"host": "www"}),
		patch("/load-balancers/web", body{"listeners": []string{"tcp/80:8080"}}),
		patch("/security-group-rules/http", body{"ports": "8080"}),
		patch("/security-groups/web", body{"egress_mbps": 100}),
		{http.MethodPut, "/vms/one/security-groups", body{"security_groups": []string{"web", "admin"}}},
		patch("/floating-ips/public", body{"vm": "", "load_balancer": "web"}),
		patch("/subnets/front", body{"dns_servers": []string{"192.0.2.53"}}),
		{http.MethodDelete, "/vms/two", nil},
		stackVM("heir", "10.0.1.12"),
		post("/vms/heir/stop", body{"mode": "force"}),
		patch("/vms/three", body{"labels": body{"role": "spare"}}),
	}
}

func (stack) deletes() (all []request) {
	for path := range strings.FieldsSeq(`/dns-records/one /dns-records/two /dns-zones/shop /floating-ips/public /load-balancers/web
		/vms/one /vms/heir /vms/three /security-group-rules/http /security-groups/web /security-groups/admin /subnets/front /vpcs/prod`) {
		all = append(all, request{http.MethodDelete, path, nil})
	}
	return all
}

// apply sends each request with its key until hcpd responds, and waits for its job. It may run in any goroutine.
func (s stack) apply(t *testing.T, requests ...request) error {
	for _, q := range requests {
		call := q.withNewKey()
		if s.sending != nil {
			s.sending()
		}
		var r harness.Response
		harness.Poll(networkBound, func() string {
			if r = s.client.Do(t.Context(), call); r.Err != nil || r.Status == http.StatusServiceUnavailable {
				return r.String()
			}
			return ""
		})
		var accepted struct {
			JobID hcp.JobID `json:"job_id"`
		}
		if err := r.Into(&accepted); err != nil || r.Status/100 != 2 {
			return fmt.Errorf("%s %s: %s", q.method, q.path, r)
		}
		if r.Status != http.StatusAccepted {
			continue
		}
		if job, why := s.client.TryEnds(accepted.JobID, networkBound); job.State != hcp.JobSucceeded {
			return fmt.Errorf("%s %s: %s", q.method, q.path, cmp.Or(why, harness.DescribeJob(job)))
		}
	}
	return nil
}

func (s stack) must(t *testing.T, requests ...request) {
	t.Helper()
	if err := s.apply(t, requests...); err != nil {
		t.Fatal(err)
	}
}

// awaitChanges checks what only the follower of events does after the changes of the stacks.
func (c *cloud) awaitChanges(stacks ...stack) {
	c.t.Helper()
	for _, s := range stacks {
		c.awaitAnswer("www."+s.domain, "10.0.1.11")
		c.awaitAnswer("one."+s.domain, "NXDOMAIN")
		c.awaitAnswer("two."+s.domain, "NXDOMAIN")
	}
	harness.Eventually(c.t, networkBound, "each address has one port, and each load balancer one member", func() string {
		ports := c.ovn.NBCtl("--bare", "--columns=addresses", "list", "Logical_Switch_Port")
		vips := c.ovn.NBCtl("--bare", "--columns=vips", "find", "Load_Balancer", "options:reject=true")
		if strings.Count(ports, " 10.0.1.12") != len(stacks) || strings.Count(vips, "=10.0.1.11:8080") != 2*len(stacks) || strings.Contains(vips, ",") {
			return ports + "\n" + vips
		}
		return ""
	})
}
