package chaos

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// Two projects create, change and delete their stacks while hcpd is killed at least 100 times. No periodic drift
// repair runs, which would hide what jobs and restarts leave behind.
func TestKillsLeaveNothingInOVNAndPowerDNS(t *testing.T) {
	c := startCloud(t, "24h")
	c.ovn.NBCtl("ls-add", "foreign", "--", "lsp-add", "foreign", "guest", "--", "acl-add", "foreign", "to-lport", "1", "ip4", "drop")
	c.dns.Call(http.MethodPost, "/zones", `{"name": "foreign.example.", "kind": "Native", "nameservers": ["ns.foreign.example."]}`)
	zones := func() string {
		return c.dns.Call(http.MethodGet, "/zones", "") + c.dns.Call(http.MethodGet, "/zones/foreign.example.", "")
	}
	foreignRows, foreignZones := c.northbound(), zones()

	random := rand.New(rand.NewPCG(seed(t), 1))
	stacks := []stack{{client: c.P, domain: "p.example.com"}, {client: c.Q, domain: "q.example.com"}}
	// A round without kills shows how many rows each phase must leave.
	all := func(requests func(stack) []request) {
		for _, s := range stacks {
			s.must(t, requests(s)...)
		}
	}
	all(stack.creates)
	created := c.rowCounts()
	all(stack.changes)
	c.awaitChanges(stacks...)
	changed := c.rowCounts()
	all(stack.deletes)

	var kills []time.Time
	for len(kills) < 100 {
		kills = append(kills, c.underKills(random, stacks, stack.creates)...)
		c.await("OVN has the rows of the creates", c.rowCounts, created)
		for _, s := range stacks {
			c.awaitAnswer("two."+s.domain, "10.0.1.12")
		}
		kills = append(kills, c.underKills(random, stacks, stack.changes)...)
		c.awaitChanges(stacks...)
		c.await("OVN has the rows of the changes", c.rowCounts, changed)
		kills = append(kills, c.underKills(random, stacks, stack.deletes)...)
		c.await("OVN has only the foreign switch", c.northbound, foreignRows)
		c.await("PowerDNS has only the foreign zone", zones, foreignZones)
	}
	var page v1.Page[v1.OpsJob]
	if err := c.Ops.Get("/v1/ops/jobs?target_kind=all&page_size=1000").Into(&page); err != nil {
		t.Fatal(err)
	}
	jobs, interrupted := page.Items, 0
	for _, j := range jobs {
		if j.State != hcp.JobSucceeded {
			t.Fatal(harness.DescribeJob(j.JobView))
		}
		for _, at := range kills {
			if j.CreatedAt.Before(at) && j.FinishedAt.After(at) {
				interrupted++
				break
			}
		}
	}
	if t.Logf("%d kills interrupted %d of %d jobs", len(kills), interrupted, len(jobs)); interrupted == 0 {
		t.Error("no kill interrupted a job")
	}
}

// underKills applies requests to all stacks at once, and kills hcpd shortly after new requests. It returns when it did.
func (c *cloud) underKills(random *rand.Rand, stacks []stack, requests func(stack) []request) (kills []time.Time) {
	c.t.Helper()
	sending, done, errs := make(chan struct{}), make(chan struct{}), make([]error, len(stacks))
	var clients sync.WaitGroup
	for i, s := range stacks {
		s.sending = func() {
			select {
			case sending <- struct{}{}:
			default:
			}
		}
		clients.Go(func() { errs[i] = s.apply(c.t, requests(s)...) })
	}
	go func() { clients.Wait(); close(done) }()
	for {
		select {
		case <-sending:
			harness.Pause(time.Duration(random.Int64N(int64(50 * time.Millisecond))))
			c.Kill()
			kills = append(kills, time.Now())
			c.Restart()
		case <-done:
			if err := errors.Join(errs...); err != nil {
				c.t.Fatal(err)
			}
			return kills
		}
	}
}

func TestDriftInOVNAndPowerDNSIsRepaired(t *testing.T) {
	c := startCloud(t, "300ms")
	s := stack{client: c.P, domain: "p.example.com"}
	s.must(t, s.creates()...)
	c.awaitNoDrift()
	want := c.northbound()
	first := func(table string, conditions ...string) string {
		return strings.Fields(c.ovn.NBCtl(append([]string{"--bare", "--columns=_uuid", "find", table}, conditions...)...))[0]
	}
	c.ovn.NBCtl("lsp-del", first("Logical_Switch_Port", `type=""`), "--", "set", "ACL", first("ACL", "action=drop"), "action=allow",
		"--", "clear", "Load_Balancer", first("Load_Balancer"), "vips", "--", "lr-nat-del", first("Logical_Router"))
	c.await("the changes of ovn-nbctl are reverted", c.northbound, want)

	c.dns.Call(http.MethodPatch, "/zones/p.example.com.", `{"rrsets": [{"name": "two.p.example.com.", "type": "A", "ttl": 300,
		"changetype": "REPLACE", "records": [{"content": "192.0.2.66"}]}]}`)
	c.awaitAnswer("two.p.example.com", "10.0.1.12")
	c.dns.Call(http.MethodDelete, "/zones/p.example.com.", "")
	c.awaitAnswer("two.p.example.com", "10.0.1.12")

	c.awaitNoDrift()
	for _, service := range []string{"network", "dns"} {
		if c.metric("hcp_provider_drift_repairs_total", service) == 0 {
			t.Errorf("no repair of the %s provider was counted", service)
		}
	}
	if !strings.Contains(c.Log(), "repaired drift at the provider") {
		t.Error("no repair was logged")
	}
}
