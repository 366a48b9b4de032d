package e2e

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// serverGuest answers with its name on ports 80 and 81, and echoes on port 7.
const serverGuest = `#!/bin/sh
echo 'nc -ll -p 80 -e hostname </dev/null >/dev/null 2>&1 & echo $! >/run/server' >/run/serve
sh /run/serve
nc -ll -p 81 -e hostname &
nc -ll -p 7 -e cat &
`

// refusedAfter is how long a connection is tried before it counts as dropped.
const refusedAfter = 3 * time.Second

// subnetLab is hcpd with real OVN as its network provider, and a libvirt cluster whose two hosts are the chassis.
type subnetLab struct {
	*migrationLab
	ovn *harness.Lab
}

func newSubnetLab(t *testing.T) *subnetLab {
	one, two := harness.LibvirtPair(t)
	l := &subnetLab{ovn: harness.OVNLabOn(t, one, two), migrationLab: startMigrationCluster(t, one, two)}
	l.operator(t, "cluster", "update", "local-libvirt", "--option", "ovn_bridge=br-int")
	if r := l.w.Ops.Delete("/v1/ops/providers/sim-network"); r.Status/100 != 2 {
		t.Fatalf("delete the simulated provider: %s", r)
	}
	provider := map[string]any{"name": "ovn", "driver": "ovn", "endpoint": l.ovn.Endpoint, "options": l.ovn.Options}
	if r := l.w.Ops.Post("/v1/ops/providers", "", provider); r.Status != http.StatusCreated {
		t.Fatalf("add OVN: %s", r)
	}
	return l
}

// provision creates a resource and waits for its job. It returns the resource's path and its IP address, if it has one.
func provision(t *testing.T, c *harness.Client, collection, name string, spec map[string]any) (path, ip string) {
	t.Helper()
	spec["name"], path = name, "/"+collection+"/"+name
	c.Succeeds(t, harness.Accepted(t, c.Post("/"+collection, rand.Text(), spec)).JobID, time.Minute)
	var created struct {
		IP string `json:"ip_address"`
	}
	ok(t, c.Get(path).Into(&created))
	return path, created.IP
}

func deprovision(t *testing.T, c *harness.Client, paths ...string) {
	t.Helper()
	for _, path := range paths {
		c.Succeeds(t, harness.Accepted(t, c.Delete(path)).JobID, guestWithin)
	}
}

// subnetGuest is a running serverGuest. Commands reach it through its guest agent, not through the network.
type subnetGuest struct {
	lab *subnetLab
	id  hcp.VMID
}

// boot creates a guest on the subnet "front". It does not wait for the guest.
func (l *subnetLab) boot(t *testing.T, c *harness.Client, name, ip string, more ...func(map[string]any)) subnetGuest {
	t.Helper()
	accepted := c.Create(t, name, append(more, harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("user_data", serverGuest),
		harness.With("networks", []string{"front"}), harness.With("addresses", map[string]string{"front": ip}))...)
	c.Succeeds(t, accepted.JobID, guestWithin)
	return subnetGuest{l, hcp.VMID(accepted.ResourceID)}
}

// hosts returns the guest's host and the other one.
func (g subnetGuest) hosts(t *testing.T) (own, other *harness.Host) {
	t.Helper()
	var vm v1.OpsVM
	ok(t, g.lab.w.Ops.Get("/v1/ops/vms/"+string(g.id)).Into(&vm))
	if vm.ProviderRef.Host == g.lab.source.Name {
		return g.lab.source, g.lab.target
	}
	return g.lab.target, g.lab.source
}

func (g subnetGuest) agent(command string, arguments map[string]any, result any) error {
	request, err := json.Marshal(map[string]any{"execute": command, "arguments": arguments})
	if err != nil {
		return err
	}
	var out string
	for _, h := range []*harness.Host{g.lab.source, g.lab.target} { // hcpd may be down, so it is not asked for the host.
		if out, err = h.TryVirsh("qemu-agent-command", "--timeout", "60", g.id.UUID(), string(request)); err == nil {
			return json.Unmarshal([]byte(out), &struct{ Return any }{result})
		}
	}
	return err
}

// sh runs a script in the guest once its agent answers, and returns the output.
func (g subnetGuest) sh(t *testing.T, script string) string {
	t.Helper()
	var started struct{ PID int }
	harness.Eventually(t, guestWithin, "the guest agent starts "+script, func() string {
		if err := g.agent("guest-exec", map[string]any{"path": "/bin/sh", "arg": []string{"-c", script}, "capture-output": true}, &started); err != nil {
			harness.Pause(time.Second)
			return err.Error()
		}
		return ""
	})
	var status struct {
		Exited bool
		Output []byte `json:"out-data"`
	}
	harness.Eventually(t, guestWithin, "the guest finishes "+script, func() string {
		harness.Pause(200 * time.Millisecond)
		if err := g.agent("guest-exec-status", map[string]any{"pid": started.PID}, &status); err != nil || !status.Exited {
			return fmt.Sprint("it has not exited: ", err)
		}
		return ""
	})
	return strings.TrimSpace(string(status.Output))
}

// fetch returns what the server at an address sends to the guest, which is nothing if the connection is dropped.
func (g subnetGuest) fetch(t *testing.T, address string) string {
	t.Helper()
	return g.sh(t, fetchCommand(address))
}

func fetchCommand(address string) string {
	return fmt.Sprintf("nc -w %.0f %s </dev/null", refusedAfter.Seconds(), strings.Replace(address, ":", " ", 1))
}

// fetch is subnetGuest.fetch for a client on the public network.
func (l *subnetLab) fetch(t *testing.T, address string) string {
	ctx, cancel := context.WithTimeout(t.Context(), refusedAfter)
	defer cancel()
	conn, err := l.ovn.Outside.Dial(ctx, "tcp", address)
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	ok(t, conn.SetDeadline(time.Now().Add(10*refusedAfter)))
	answer, _ := io.ReadAll(conn)
	return strings.TrimSpace(string(answer))
}

// awaitAnswer waits until a client gets the answer from an address. An empty answer means that it is dropped.
func awaitAnswer(t *testing.T, fetch func(*testing.T, string) string, address, want string) {
	t.Helper()
	harness.Eventually(t, guestWithin, fmt.Sprintf("%s answers %q", address, want), func() string {
		if got := fetch(t, address); got != want {
			return fmt.Sprintf("it answers %q", got)
		}
		return ""
	})
}

// listenOnInternet opens a port beyond the public network. It accepts nothing, so each attempt stays in the socket table.
func (l *subnetLab) listenOnInternet(t *testing.T) (address string, wasReached func() bool) {
	var listener net.Listener
	ok(t, l.ovn.Outside.In(func() (err error) {
		listener, err = net.Listen("tcp", harness.Internet+":0")
		return err
	}))
	t.Cleanup(func() { _ = listener.Close() })
	address = listener.Addr().String()
	return address, func() bool { return l.ovn.Exec(t, "outside", "ss", "-Htn", "state", "connected", "src", address) != "" }
}

// reachesInternet reports whether a SYN of the guest arrives beyond the public network. The route is only for that attempt.
func (g subnetGuest) reachesInternet(t *testing.T, route string) bool {
	t.Helper()
	address, wasReached := g.lab.listenOnInternet(t)
	attempt := fmt.Sprintf("timeout %.0f %s", refusedAfter.Seconds(), fetchCommand(address))
	if g.sh(t, fmt.Sprintf("ip route add %[1]s %[2]s && { %[3]s; ip route del %[1]s; echo tried; }", harness.Internet, route, attempt)) == "" {
		t.Fatalf("the guest cannot add the route %s", route)
	}
	return wasReached()
}
