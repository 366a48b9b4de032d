package services_test

import (
	"crypto/rand"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// Each chassis has a bridge for the service network, on which relays lead to hcpd and the gateway.
const (
	serviceBridge  = "services"
	serviceHost    = "192.0.2.1"
	agentsEndpoint = serviceHost + ":7443"
	s3Endpoint     = serviceHost + ":7480"
)

// Both images of the simulator stand for the service's root.
const firstImage, nextImage = "debian-12", "ubuntu-24.04"

const patience = 10 * time.Minute

type object = map[string]any

// cloud is an installation with one managed service, whose tenant has a client on the subnet "db".
type cloud struct {
	*harness.World
	ovn        *harness.Lab
	hypervisor *hypervisor
	client     *harness.Machine
}

func startCloud(t *testing.T, service string) *cloud {
	return startCloudWith(t, service, map[string]string{})
}

// startCloudWith adds to the environment of hcpd.
func startCloudWith(t *testing.T, service string, env map[string]string) *cloud {
	c := startEmptyCloud(t, service, env)
	c.plugClient(t, !slices.Contains([]string{"postgres", "mysql", "mongodb"}, service)) // It is also a server.
	return c
}

// startEmptyCloud leaves out the client and its subnet.
func startEmptyCloud(t *testing.T, service string, env map[string]string) *cloud {
	c, agents := &cloud{ovn: harness.OVNLab(t)}, harness.FreePort(t)
	chassis := []*harness.Machine{c.ovn.Namespace(t, "chassis1"), c.ovn.Namespace(t, "chassis2")}
	for _, host := range chassis {
		c.ovn.Exec(t, host.Name, "ip", "link", "add", "name", serviceBridge, "address", "02:00:00:00:02:01", "up", "type", "bridge")
		c.ovn.Exec(t, host.Name, "ip", "address", "add", serviceHost+"/24", "dev", serviceBridge)
		host.Relay(t, agentsEndpoint, agents)
	}
	c.hypervisor = startHypervisor(t, c.ovn, chassis, service)
	env["HCP_AGENTS__LISTEN"], env["HCP_LOG__LEVEL"] = agents, "warn"
	c.World = harness.Start(t, harness.Options{SimURL: c.hypervisor.url, Env: env})
	c.enableService(t, service)
	return c
}

// enableService gives the service a network and images that the tenant cannot use.
func (c *cloud) enableService(t *testing.T, service string) {
	c.operate(t, "DELETE", "/providers/sim-network", nil)
	c.operate(t, "POST", "/providers", object{"name": "ovn", "driver": "ovn", "endpoint": c.ovn.Endpoint, "options": c.ovn.Options})
	c.operate(t, "POST", "/networks", object{"name": "services", "zone": "local", "services_only": true,
		"cidr": "192.0.2.0/24", "allocation_range": "192.0.2.10-192.0.2.99", "clusters": object{"local-sim": "private"}})
	c.operate(t, "POST", "/orgs", object{"name": "operators"})
	for _, image := range []string{firstImage, nextImage} {
		c.operate(t, "PATCH", "/images/"+image, object{"orgs": []string{"operators"}})
	}
	c.operate(t, "POST", "/managed-services",
		object{"name": service, "engine": service, "image": firstImage, "network": "services", "endpoints": []string{agentsEndpoint}})
}

// enable adds a service whose groups have a kind.
func (c *cloud) enable(t *testing.T, service, kindName string) {
	root, err := run(nil, scripts+"image.sh", "--root", service)
	must(t, err)
	c.hypervisor.mu.Lock()
	c.hypervisor.otherRoots[kindName] = root
	c.hypervisor.mu.Unlock()
	c.operate(t, "POST", "/managed-services",
		object{"name": service, "engine": service, "image": firstImage, "network": "services", "endpoints": []string{agentsEndpoint}})
}

// plugClient puts a network namespace on the port of one of the tenant's VMs.
func (c *cloud) plugClient(t *testing.T, isOpen bool) {
	c.change(t, "POST", "/vpcs", object{"name": "prod", "cidr": "10.0.0.0/16"})
	c.change(t, "POST", "/subnets", object{"name": "db", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	c.client = c.plug(t, "client", "10.0.1.200", isOpen)
}

func (c *cloud) plug(t *testing.T, name, address string, isOpen bool) *harness.Machine {
	vm := c.P.Made(t, name, harness.With("networks", []string{"db"}), harness.With("addresses", object{"db": address}),
		harness.With("port_security", !isOpen))
	mac := vm.NICs[0].MAC
	client := c.ovn.Plug(t, name, "chassis1", hcp.PortID(vm.ID, mac), mac)
	c.ovn.Exec(t, name, "sh", "-ec", "ip link set eth0 mtu 1400; ip address add "+address+"/24 dev eth0")
	return client
}

func (c *cloud) useGateway(t *testing.T, g cephtest.Gateway) {
	c.UseGateway(g)
	c.operate(t, "PATCH", "/providers/rgw", object{"options": object{"public_endpoint": "http://" + s3Endpoint}})
	for _, host := range c.hypervisor.chassis {
		host.Relay(t, s3Endpoint, strings.TrimPrefix(g.Endpoint, "http://"))
	}
}

func (c *cloud) operate(t *testing.T, method, path string, body any) {
	t.Helper()
	send(t, c.Ops, method, "/v1/ops"+path, body)
}

// change sends a request as the tenant, waits for its job to succeed, and returns the password if the response has one.
func (c *cloud) change(t *testing.T, method, path string, body any) (password string) {
	t.Helper()
	var accepted struct {
		JobID    hcp.JobID `json:"job_id"`
		Resource struct{ Password string }
	}
	began := time.Now()
	must(t, send(t, c.P, method, path, body).Into(&accepted))
	await(t, method+" "+path+" ends", func() bool { return c.P.Job(t, accepted.JobID).State.Final() })
	c.P.Succeeds(t, accepted.JobID, patience)
	t.Logf("%s %s took %.0f s", method, path, time.Since(began).Seconds())
	return accepted.Resource.Password
}

func send(t *testing.T, as *harness.Client, method, path string, body any) harness.Response {
	t.Helper()
	header := map[string]string{"Idempotency-Key": rand.Text()}
	if method == http.MethodPatch {
		header["If-Match"] = "*"
	}
	r := as.Do(t.Context(), harness.Request{Method: method, Path: path, Body: body, Header: header})
	if r.Status/100 != 2 {
		t.Fatalf("%s %s: %s", method, path, r)
	}
	return r
}

// await asks less often than harness.Eventually, because the engines need the CPU.
func await(t *testing.T, what string, isTrue func() bool) {
	t.Helper()
	for deadline, ticks := time.After(patience), time.Tick(500*time.Millisecond); !isTrue(); {
		select {
		case <-ticks:
		case <-deadline:
			t.Fatalf("%s: not within %v", what, patience)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
