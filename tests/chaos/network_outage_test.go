package chaos

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// No periodic drift repair runs in the tests of this file, so events and the end of the outage must do it all.
func TestJobsWaitForOVNAndAnEmptyDatabaseIsRebuilt(t *testing.T) {
	c := startCloud(t, "24h")
	empty := c.northbound()
	s := stack{client: c.P, domain: "p.example.com"}
	s.must(t, s.creates()...)
	s.must(t, s.changes()...)
	c.awaitChanges(s)
	want := c.northbound()

	c.stopOVN()
	if err := os.Remove(filepath.Join(c.ovn.Dir, "nb.db")); err != nil {
		t.Fatal(err)
	}
	c.ovn.Run("ovsdb-tool", "create", "nb.db", filepath.Join(ovntest.SchemaDir, "ovn-nb.ovsschema"))
	c.ovn.Serve("nb")
	c.ovn.Await("ovn-northd to initialize the database", func() bool { return c.ovn.NBCtl("list", "NB_Global") != "" })
	c.await("the database is rebuilt", c.northbound, want)

	// Stops, deletes, DNS and VMs on other networks do not need OVN.
	c.stopOVN()
	s.must(t, request{http.MethodDelete, "/vms/heir", nil}, post("/vms/three/stop", body{"mode": "force"}),
		post("/dns-records", body{"name": "txt", "zone": "shop", "host": "@", "type": "TXT", "values": []string{"hello"}}),
		request{http.MethodDelete, "/dns-records/txt", nil})
	create := c.waits(stackVM("heir", "10.0.1.12"), "network provider")
	rule := c.waits(patch("/security-group-rules/http", body{"ports": "443"}), "network provider")
	c.Q.Made(t, "elsewhere")
	if got := c.runningMachines(); got != 2 {
		t.Fatalf("the hypervisor runs %d VMs, want only one and elsewhere; heir has no port yet", got)
	}

	c.ovn.Serve("nb")
	c.P.Succeeds(t, create, networkBound)
	c.P.Succeeds(t, rule, networkBound)
	if got := c.runningMachines(); got != 3 {
		t.Errorf("the hypervisor runs %d VMs, want 3", got)
	}
	if acls := c.ovn.NBCtl("--bare", "--columns=match", "list", "ACL"); !strings.Contains(acls, "tcp.dst == 443") {
		t.Errorf("no ACL has the changed rule:\n%s", acls)
	}
	s.must(t, post("/vms/heir/stop", body{"mode": "force"}))
	c.awaitChanges(s)
	s.must(t, s.deletes()...)
	c.await("OVN is empty", c.northbound, empty)
}

func TestDNSJobsWaitForPowerDNSAndOthersDoNot(t *testing.T) {
	c := startCloud(t, "24h")
	s := stack{client: c.P, domain: "p.example.com"}
	s.must(t, s.creates()...)

	c.dns.Stop()
	s.must(t, request{http.MethodDelete, "/vms/two", nil}, stackVM("heir", "10.0.1.14"))
	record := c.waits(post("/dns-records", body{"name": "heir", "zone": "shop", "host": "heir", "type": "A", "vm": "heir"}), "DNS")

	c.dns.Restart()
	c.P.Succeeds(t, record, networkBound)
	c.awaitAnswer("heir.p.example.com", "10.0.1.14")
	c.awaitAnswer("two.p.example.com", "NXDOMAIN")
}

// stopOVN stops the northbound database, and waits until hcpd has noticed.
func (c *cloud) stopOVN() {
	c.t.Helper()
	const message = `"msg":"failed to sync the network provider"`
	before := strings.Count(c.Log(), message)
	c.ovn.Stop("nb")
	c.ovn.Await("hcpd to notice the outage", func() bool { return strings.Count(c.Log(), message) > before })
}

// waits sends a request, and returns its job once that waits with an error that names the service.
func (c *cloud) waits(q request, service string) hcp.JobID {
	c.t.Helper()
	id := harness.Accepted(c.t, c.P.Do(c.t.Context(), q.withNewKey())).JobID
	harness.Eventually(c.t, networkBound, q.path+" waits for the "+service, func() string {
		job := c.P.Job(c.t, id)
		if job.State == hcp.JobWaiting && slices.ContainsFunc(job.Steps, func(s hcp.StepView) bool {
			return s.Error != nil && s.Error.Code == hcp.CodeProviderUnavailable && strings.Contains(s.Error.Message, service)
		}) {
			return ""
		}
		return harness.DescribeJob(job)
	})
	return id
}

// runningMachines asks the hypervisor how many VMs run.
func (c *cloud) runningMachines() (n int) {
	c.t.Helper()
	list, err := c.Sim.List(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	for _, vm := range list.Machines {
		if vm.Power == "running" {
			n++
		}
	}
	return n
}
