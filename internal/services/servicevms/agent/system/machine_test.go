//go:build linux

package system

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/netns"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const openPort, closedPort = ":5432", ":2379"

type member struct {
	*agenttest.Machine
	protocol.Document
	t      *testing.T
	lab    *agenttest.Lab
	volume string
}

func TestAgentsOnMachines(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds an image")
	}
	program := filepath.Join(t.TempDir(), "holder")
	if output, err := exec.Command("go", "build", "-buildvcs=false", "-o", program, "./testdata/holder").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	t.Setenv("HCP_AGENT", program)
	lab := agenttest.NewLab(t, "postgres")

	foreign := lab.NewVolume("400M")
	lab.Run("mkfs.ext4", "-q", foreign)
	before := lab.Run("cksum", foreign)
	m1, m2 := boot(t, lab, "m1", 11, lab.NewVolume("400M")), boot(t, lab, "m2", 12, lab.NewVolume("400M"))
	boot(t, lab, "m3", 13, foreign)
	peers := slices.Concat(m1.Peers, m2.Peers)
	for _, m := range []*member{m1, m2} {
		m.Peers = peers
		m.apply()
		m.serve()
	}
	checkFirewall(t, lab, m1)
	checkObjectStore(t, lab, m1)
	checkVirtualIP(t, lab, m1, m2)

	lab.Await("m3", "its foreign volume", func(r protocol.Report) bool {
		return len(r.Conditions) == 1 && r.Conditions[0].Reason == errVolumeDamaged.Reason && r.Applied == 0
	})
	equal(t, "the foreign volume", lab.Run("cksum", foreign), before)
	checkVolumeAndReboots(t, lab, m1)
}

func checkFirewall(t *testing.T, lab *agenttest.Lab, m1 *member) {
	eventually(t, "a client reaches an open port", func() bool { return ask(lab.Dial, "10.0.0.11"+openPort) == "m1" })
	eventually(t, "a peer reaches every port", func() bool { return ask(m1.dial, "10.0.0.12"+closedPort) == "m2" })
	equal(t, "the address of m2", strings.Fields(m1.Run("exec", "getent", "hosts", "m2"))[0], "10.0.0.12")
	equal(t, "a closed port", ask(lab.Dial, "10.0.0.11"+closedPort), "")

	go greet(lab.Listen(openPort), "lab")
	equal(t, "a client, from an engine", ask(m1.dial, agenttest.ClientAddress+openPort), "")
	equal(t, "the management network, from an engine", ask(m1.dial, agenttest.OperatorAddress+openPort), "")
	m1.listen("/proc/1/ns/net", openPort)
	equal(t, "the management NIC", ask(lab.Dial, m1.ManagementAddress+openPort), "")

	m1.Network.AllowedCIDRs = nil
	m1.apply()
	equal(t, "an open port without a CIDR", ask(lab.Dial, "10.0.0.11"+openPort), "")
	m1.Network.AllowedCIDRs = []string{"0.0.0.0/0", "10.0.0.1/8", "::/0"}
	m1.apply()
}

func checkObjectStore(t *testing.T, lab *agenttest.Lab, m *member) {
	store := lab.Listen(agenttest.OperatorAddress + ":0")
	go func() {
		_ = http.Serve(store, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			size, _ := io.Copy(io.Discard, r.Body)
			w.Header().Set("Received", fmt.Sprint(r.Host, " ", size))
		}))
	}()
	m.ObjectStore = &protocol.ObjectStore{Endpoint: "http://" + store.Addr().String(), CA: lab.PEM}
	m.apply()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(lab.PEM))
	client := http.Client{Transport: &http.Transport{DialContext: m.dial, TLSClientConfig: &tls.Config{RootCAs: roots}}}
	defer client.CloseIdleConnections()
	response, err := client.Post("https://127.0.0.1:9000/bucket/key", "", strings.NewReader(strings.Repeat("x", 100e6)))
	must(t, err)
	must(t, response.Body.Close())
	equal(t, "the upload", response.Header.Get("Received"), "127.0.0.1:9000 100000000")

	rss := m.apply().Metrics[protocol.MetricAgentRSSBytes]
	t.Logf("after an upload of 100 MB, the agent has %.1f MiB", float64(rss)/(1<<20))
	equal(t, "whether the agent is below 30 MiB", 0 < rss && rss < 30<<20, true)
}

func checkVirtualIP(t *testing.T, lab *agenttest.Lab, m1, m2 *member) {
	answers := func(name string) func() bool {
		return func() bool { return ask(lab.Dial, agenttest.PrimaryAddress+openPort) == name }
	}
	m1.hold(`["primary"]`)
	eventually(t, "m1 has the address", answers("m1"))
	lab.Run("ip", "link", "set", m1.TenantLink, "nomaster")
	m2.hold(`["primary"]`)
	eventually(t, "m2 has the address", answers("m2"))
	m2.hold(`[]`)
	equal(t, "whether m2 kept the address", m2.hasPrimary(), false)

	// The client sends nothing, so only an announcement can correct its cache.
	lab.Run("ip", "link", "set", m1.TenantLink, "master", "tenant")
	eventually(t, "m1 wins after the partition", func() bool {
		return strings.Contains(lab.Run("ip", "neighbor", "show", agenttest.PrimaryAddress), m1.Network.MAC)
	})

	m1.Run("exec", "systemctl", "kill", "--signal=STOP", "hcp-agent")
	eventually(t, "the address of a hung agent expires", func() bool { return !m1.hasPrimary() })
	m1.Run("exec", "systemctl", "kill", "--signal=KILL", "hcp-agent")
	eventually(t, "a restarted agent takes it again", answers("m1"))
}

func checkVolumeAndReboots(t *testing.T, lab *agenttest.Lab, old *member) {
	const file = agent.DataDir + "/file"
	must(t, os.WriteFile(old.Path(file), []byte("kept"), 0o600))
	old.Run("grow", old.VolumeSerial, "1G")
	lab.Await("m1", "a larger disk", func(r protocol.Report) bool { return r.Metrics[protocol.MetricDiskBytes] > 900<<20 })
	old.Run("remove")

	m := boot(t, lab, "m1", 21, old.volume)
	m.hold(`["primary"]`)
	lab.Close()
	for _, off := range []string{"power-off", "stop"} {
		m.Run(off)
		m.Run("start")
		eventually(t, "the member works without hcpd after "+off, m.hasPrimary)
		equal(t, "the file on the volume", m.Run("exec", "cat", file), "kept")
	}
	eventually(t, "the journal says why there is no connection", func() bool {
		_, err := m.Try("exec", "journalctl", "--boot", "--grep", "cannot reach hcpd.*connection refused")
		return err == nil
	})
	equal(t, "the failed units", m.Run("exec", "systemctl", "--failed", "--no-legend"), "")
}

func boot(t *testing.T, lab *agenttest.Lab, name string, host byte, volume string) *member {
	d := lab.Document("holder", name, host)
	d.Network.Ports = []int{5432}
	return &member{Machine: lab.Boot(d, volume), Document: d, t: t, lab: lab, volume: volume}
}

func (m *member) apply() protocol.Report {
	m.t.Helper()
	m.Generation++
	m.lab.Publish(m.Document)
	return m.lab.Await(m.Member, "the new generation", func(r protocol.Report) bool { return r.Applied == m.Generation })
}

func (m *member) hold(names string) {
	m.Config = []byte(names)
	m.apply()
}

func (m *member) hasPrimary() bool {
	addresses, _ := m.Try("exec", "ip", "-netns", "tenant", "address")
	return strings.Contains(addresses, agenttest.PrimaryAddress+"/")
}

// serve stands in for the engines.
func (m *member) serve() {
	m.listen(agent.Namespace, openPort)
	m.listen(agent.Namespace, closedPort)
}

func (m *member) listen(namespace, port string) {
	must(m.t, netns.Do(m.Path(namespace), func() error {
		listener, err := net.Listen("tcp", port)
		if err == nil {
			m.t.Cleanup(func() { _ = listener.Close() })
			go greet(listener, m.Member)
		}
		return err
	}))
}

func (m *member) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return netns.Dial(ctx, m.Path(agent.Namespace), network, address)
}

func greet(listener net.Listener, name string) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		_, _ = io.WriteString(conn, name)
		_ = conn.Close()
	}
}

// ask returns who answers at an address, if anyone does.
func ask(dial agent.Dial, address string) string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	name, _ := io.ReadAll(conn)
	return string(name)
}

func eventually(t *testing.T, what string, isTrue func() bool) {
	t.Helper()
	if !agenttest.Poll(isTrue) {
		t.Fatalf("timed out waiting until %s", what)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %#v, want %#v", what, got, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
