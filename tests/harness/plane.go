package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/postgres/pgtest"
	"github.com/lotuscloud/hcp/tests/harness/history"
)

// NATS says which servers the nodes of a control plane hear each other through.
type NATS int

const (
	// NATSOfFirst is one server, inside node 1; the others are its clients.
	NATSOfFirst NATS = iota
	// NATSByRoutes is a server in each of three nodes, joined by routes.
	NATSByRoutes
	// NATSOfItsOwn is a process beside the nodes, as an operator runs it.
	NATSOfItsOwn
)

// PlaneOptions of a ControlPlane. The zero value is two nodes over one hypervisor.
type PlaneOptions struct {
	Nodes int // 0: two
	NATS  NATS
	Sims  int               // simulated hypervisors, each a provider cluster and a zone of its own; 0: one
	Env   map[string]string // more configuration of each node, by environment
	// Embedded is one node on what hcpd has in itself: SQLite and an embedded NATS.
	Embedded bool
	Libvirt  *Host // a real hypervisor to register as well, as zone libvirt
	// Apart gives each process a host of its own on Net, and PostgreSQL a synchronous standby.
	Apart bool
	// OnNetwork is Apart on a network that others share. The nodes serve their API on it, in zones of their own.
	OnNetwork *Network
	DiskMiB   int // the size of the disk that each node keeps its data on; 0: the machine's own
	// PgBouncer puts a pooler in session mode between the nodes and PostgreSQL.
	PgBouncer bool
	Clocks    bool // nodes take Node.SetClock
	Proxmox   bool // the last of Sims is a made-up Proxmox VE cluster
	HyperV    bool // The last of Sims is a fake Hyper-V failover cluster.
	// Previous starts each node as the release before this one, see Node.Upgrade. A test skips
	// where that cannot be built.
	Previous bool
	// FirstRelease is like Previous, with commit 99396fb as the old release.
	FirstRelease bool
	// SecondRelease is like Previous, with commit 48b4a5ad as the old release.
	SecondRelease bool
	// TryFor is how long a Caller waits for one node before it tries the next. The default is three seconds.
	TryFor time.Duration
	// TLS makes the nodes serve their API with this certificate.
	TLS *Certificate
	// Store is the URL of a PostgreSQL database that the test provides. With it, Nodes may be 1, and Postgres is nil.
	Store string
}

// ControlPlane is several hcpd over one PostgreSQL, or one hcpd alone, and simulated
// hypervisors, each a process of its own.
type ControlPlane struct {
	T        testing.TB
	Dir      string
	Ready    Ready // as node 1 wrote it at its first start
	Nodes    []*Node
	Sims     []*Sim
	Postgres *pgtest.Server // the primary
	Net      *Network       // see PlaneOptions.Apart

	databases databases
	nats      *natsServer
	opt       PlaneOptions
	store     string         // URL
	pooler    *pgtest.Pooler // nil without PlaneOptions.PgBouncer
	calls     *callLog
}

// StartPlane brings everything up. It ends with the test, after CheckRest.
func StartPlane(t testing.TB, opt PlaneOptions) *ControlPlane {
	t.Helper()
	if testing.Short() {
		t.Skip("the whole system is not started with -short")
	}
	if opt.Store == "" || opt.Nodes == 0 {
		opt.Nodes = max(opt.Nodes, 2)
	}
	opt.Sims = max(opt.Sims, 1)
	p := &ControlPlane{T: t, Dir: t.TempDir(), calls: &callLog{}, store: opt.Store}
	if opt.Embedded {
		opt.Nodes = 1
		if _, err := sqlite3(); err != nil && os.Getenv("HCP_REQUIRE_POSTGRES") == "1" {
			t.Fatal(err) // whoever has the one installed has the other
		} else if err != nil {
			t.Skip(err)
		}
	}
	if opt.startsOld() {
		needPrevious(t, opt)
	}
	p.opt, p.Net = opt, opt.OnNetwork
	if opt.Apart {
		p.Net = NewNetwork(t)
	}
	if !opt.Embedded && opt.Store == "" {
		p.startDatabase()
	}
	if opt.NATS == NATSOfItsOwn {
		p.startNATS()
	}
	for i := range opt.Sims {
		if opt.Proxmox && i > 0 && i == opt.Sims-1 {
			p.startProxmox(i + 1)
			continue
		}
		if opt.HyperV && i > 0 && i == opt.Sims-1 {
			p.startHyperV(i + 1)
			continue
		}
		p.startSim(i + 1)
	}
	p.makeNodes()
	t.Cleanup(p.finish)
	// The first start makes the world of --dev; later ones find it.
	first := []string{"--dev", "--sim", p.Sims[0].URL}
	if opt.Libvirt != nil {
		first = append(first, "--libvirt", opt.Libvirt.URI)
	}
	if opt.OnNetwork != nil { // --dev serves only on loopback.
		first = append(first, "--listen", "127.0.0.1:0")
	}
	if err := p.Nodes[0].Start(first...); err != nil {
		t.Fatal(err)
	}
	p.readReadyFile()
	rest := p.Nodes[1:]
	if opt.OnNetwork != nil {
		if err := p.Nodes[0].Terminate(time.Minute); err != nil {
			t.Fatal(err)
		}
		rest = p.Nodes
	}
	for _, n := range rest {
		if err := n.Start(); err != nil {
			t.Fatal(err)
		}
	}
	p.AwaitMembers(len(p.Nodes))
	for _, s := range p.Sims[1:] {
		p.register(s)
	}
	for _, s := range p.Sims {
		p.AwaitRoom(s.Zone, "tiny")
	}
	return p
}

// makeNodes gives each node its folder and its addresses; nothing is started.
func (p *ControlPlane) makeNodes() {
	p.T.Helper()
	n := p.opt.Nodes
	ports, err := freePorts(p.T, 5*n)
	if err != nil {
		p.T.Fatal(err)
	}
	hosts := make([]*Machine, n)
	for i := range hosts {
		hosts[i] = p.host(fmt.Sprintf("node-%d", i+1))
	}
	port := func(kind, node int) string {
		if hosts[node] != nil && (kind > 1 || kind == 0 && p.opt.OnNetwork != nil) { // what others reach
			return fmt.Sprintf("%s:%d", hosts[node].IP, 7000+kind)
		}
		return ports[kind*n+node]
	}
	for i := range n {
		node := &Node{Name: fmt.Sprintf("node-%d", i+1), Host: hosts[i], URL: "http://" + port(0, i), AdminURL: "http://" + port(1, i)}
		node.program, node.dir = "hcpd", filepath.Join(p.Dir, node.Name)
		if p.opt.DiskMiB > 0 {
			node.disk(p.T, p.opt.DiskMiB)
		}
		node.ready = filepath.Join(p.Dir, node.Name+".ready")
		node.args = []string{"--data", node.dir, "--listen", port(0, i), "--admin-listen", port(1, i), "--ready-file", node.ready}
		if !p.opt.Embedded {
			node.args = append(node.args, "--node", node.Name, "--store", p.store, "--key-file", filepath.Join(p.Dir, "hcp.key"), "--peer.listen", port(2, i))
		}
		switch {
		case p.opt.Embedded && p.opt.NATS != NATSOfItsOwn:
		case p.opt.NATS == NATSByRoutes:
			var routes []string
			for j := range n {
				if j != i {
					routes = append(routes, port(3, j))
				}
			}
			node.args = append(node.args, "--nats.cluster-listen", port(3, i), "--nats.routes", strings.Join(routes, ","))
		case p.opt.NATS == NATSOfItsOwn:
			node.args = append(node.args, "--nats.url", p.NATSURL())
		case i == 0:
			node.args = append(node.args, "--nats.listen", port(4, 0))
		default:
			node.args = append(node.args, "--nats.url", "nats://"+port(4, 0))
		}
		node.env = []string{"HCP_LOG__FORMAT=json", "HCP_API__RATE=100000", "HCP_API__BURST=100000", "HCP_API__PROJECT_RATE=100000", "HCP_API__PROJECT_BURST=100000",
			"HCP_PROVIDER__PROBE_INTERVAL=2s", "HCP_PROVIDER__INVENTORY_INTERVAL=2s"}
		if p.opt.OnNetwork != nil {
			node.args = append(node.args, "--zone", fmt.Sprintf("zone-%d", i+1))
		}
		if p.opt.Clocks {
			if err := built.with("hcpd-clock", "github.com/lotuscloud/hcp/cmd/hcpd", "-ldflags", "-X github.com/lotuscloud/hcp/internal/clock.wrongBy=CLOCK_ERROR"); err != nil {
				p.T.Fatal(err)
			}
			node.program, node.env = "hcpd-clock", append(node.env, "CLOCK_ERROR="+node.clockFile())
		}
		node.old = p.opt.oldProgram()
		if p.opt.startsOld() {
			node.Downgrade()
		}
		for k, v := range p.opt.Env {
			node.env = append(node.env, k+"="+v)
		}
		node.P, node.Q, node.Ops = newClient(node.Host, p.calls, p.Context, true), newClient(node.Host, p.calls, p.Context, true), newClient(node.Host, p.calls, p.Context, false)
		if p.opt.TLS != nil {
			node.serveTLS(p.opt.TLS)
		}
		p.Nodes = append(p.Nodes, node)
	}
}

// readReadyFile takes the tokens that node 1 made: they are good at every node.
func (p *ControlPlane) readReadyFile() {
	p.T.Helper()
	raw, err := p.Nodes[0].running().awaitFile(p.Nodes[0].ready)
	if err == nil {
		err = json.Unmarshal(raw, &p.Ready)
	}
	if err != nil {
		p.T.Fatal(err)
	}
	for _, n := range p.Nodes {
		n.P.aim(n.URL, p.Ready.Token, p.Ready.Project)
		n.Q.aim(n.URL, p.Ready.OtherToken, p.Ready.OtherProject)
		n.Ops.aim(n.URL, p.Ready.OpsToken, "")
	}
}

// Context outlives the test's own, which ends before CheckRest.
func (p *ControlPlane) Context() context.Context { return context.WithoutCancel(p.T.Context()) }

// Node finds a node by name.
func (p *ControlPlane) Node(name string) *Node {
	i := slices.IndexFunc(p.Nodes, func(n *Node) bool { return n.Name == name })
	if i < 0 {
		p.T.Fatalf("there is no node %q", name)
	}
	return p.Nodes[i]
}

// CheckRest waits until all has come to rest and checks what must hold then.
func (p *ControlPlane) CheckRest(bound time.Duration) {
	p.T.Helper()
	if why := p.AwaitRest(bound); why != "" {
		p.T.Errorf("not at rest within %v: %s", bound, why)
		return
	}
	stored, err := p.Stored()
	if err != nil {
		p.T.Fatal(err)
	}
	for _, v := range history.Check(nil, stored) {
		p.T.Error(v)
	}
}

// finish ends every node, after CheckRest.
func (p *ControlPlane) finish() {
	if !p.T.Failed() && p.Nodes[0].IsRunning() {
		p.CheckRest(60 * time.Second)
	}
	for _, n := range p.Nodes {
		if !n.IsRunning() {
			continue
		}
		_ = n.Thaw()
		if err := n.Terminate(20 * time.Second); err != nil {
			p.T.Error(err)
			n.Kill()
		}
	}
	for _, n := range p.Nodes {
		for i, o := range n.outputs() {
			for _, sign := range []string{"panic:", "DATA RACE", "fatal error:"} {
				if strings.Contains(o.String(), sign) {
					p.T.Errorf("start %d of %s said %q:\n%s", i+1, n.Name, sign, o.tail(60))
				}
			}
		}
		if out := n.outputs(); p.T.Failed() && len(out) > 0 {
			p.T.Logf("%s said last:\n%s", n.Name, out[len(out)-1].tail(40))
		}
	}
}

// isOK reports whether the answer is 2xx.
func isOK(r Response) bool { return r.Err == nil && r.Status/100 == http.StatusOK/100 }

// clusterName is the name of the provider cluster of sim i; the first is made by --dev.
func clusterName(i int) string {
	if i == 1 {
		return "local-sim"
	}
	return fmt.Sprintf("sim-%d", i)
}

// zoneName is its zone.
func zoneName(i int) string {
	if i == 1 {
		return "local"
	}
	return fmt.Sprintf("zone-%d", i)
}

// ids of clusters are looked up by name.
func (p *ControlPlane) clusterID(name string) (hcp.ClusterID, error) {
	rows, err := p.rows("select id from clusters where deleted = 0 and name = '" + name + "'")
	if err != nil {
		return "", err
	}
	if len(rows) != 1 {
		return "", fmt.Errorf("%d clusters have the name %s", len(rows), name)
	}
	return hcp.ClusterID(rows[0][0]), nil
}

// CarriesNATS reports whether the node has the only NATS server in it.
func (p *ControlPlane) CarriesNATS(n *Node) bool {
	return p.opt.NATS == NATSOfFirst && n == p.Nodes[0]
}
