package membertest

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// Password is that of every user.
const Password = `it's a "pass\word"`

// Login says how a client connects. TLS is nil for a client that has none.
type Login struct {
	Host, User, Password string
	TLS                  *tls.Config
	Dial                 func(ctx context.Context, network, address string) (net.Conn, error)
}

// Client is a session of the engine's own client library, in the logical database app.
type Client interface {
	// Prepare creates the ledger unless it exists.
	Prepare(ctx context.Context) error
	// Insert adds a row to the ledger, with the server's default durability.
	Insert(ctx context.Context, n int) error
	Rows(ctx context.Context) ([]int, error)
	Close()
}

// Connect logs in.
type Connect func(context.Context, Login) (Client, error)

// Group stands in for hcpd.
type Group struct {
	*agenttest.Lab
	T       *testing.T
	Config  contract.Config
	Store   *protocol.ObjectStore
	Members []*Member
	// Acknowledged is the client's log of commits.
	Acknowledged []int
	LastRow      int

	engine     contract.Engine
	connect    Connect
	generation int64
	lastHost   byte
}

// Member is one of a group. Its Machine is nil until it has a document.
type Member struct {
	*agenttest.Machine
	Name, Address, Volume string
	Document              protocol.Document
}

// Must fails the test after an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// NewGroup returns a group whose members have yet to boot.
func NewGroup(t *testing.T, engine contract.Engine, connect Connect, size int) *Group {
	g := &Group{Lab: agenttest.NewLab(t, engine.Name), T: t, engine: engine, connect: connect, lastHost: 10}
	g.Config = contract.Config{
		MayInitialize: true,
		IsSynchronous: size > 1,
		Users:         map[string]string{contract.Admin: g.Verifier(Password)},
		Databases:     map[string]contract.Database{contract.DefaultDatabase: {Owner: contract.Admin}},
	}
	for i := range size {
		m := &Member{Name: fmt.Sprint("m", i+1), Volume: g.NewVolume("4G")}
		g.readdress(m)
		g.Members = append(g.Members, m)
	}
	return g
}

// Verifier returns what Config.Users has for a password.
func (g *Group) Verifier(password string) string {
	return g.engine.Verifier(password, []byte(strings.Repeat("s", g.engine.SaltBytes)))
}

func (g *Group) readdress(m *Member) {
	g.lastHost++
	m.Document = g.Document(g.engine.Name, m.Name, g.lastHost)
	m.Address = m.Document.Peers[0].Address
}

// Renew gives a member a new certificate with the next document.
func (g *Group) Renew(m *Member) {
	m.Document.TLS = g.Document(g.engine.Name, m.Name, netip.MustParseAddr(m.Address).As4()[3]).TLS
}

// Send gives some members the next generation, and boots those that have no VM.
func (g *Group) Send(to ...*Member) {
	g.generation++
	config, err := json.Marshal(g.Config)
	Must(g.T, err)
	var peers []protocol.Peer
	for _, m := range g.Members {
		peers = append(peers, protocol.Peer{Name: m.Name, Address: m.Address})
	}
	for _, m := range to {
		d := &m.Document
		d.Generation, d.Peers, d.Config, d.ObjectStore = g.generation, peers, config, g.Store
		d.Network.Ports = g.engine.Ports
		if m.Machine == nil {
			m.Machine = g.Boot(*d, m.Volume)
		}
		g.Publish(*d)
	}
}

// Apply sends the next generation to all members, and waits until they are ready.
func (g *Group) Apply() {
	g.T.Helper()
	g.Send(g.Members...)
	g.AwaitReady(g.Members...)
}

// AwaitReady waits until some members have applied their documents, and are ready.
func (g *Group) AwaitReady(members ...*Member) {
	g.T.Helper()
	for _, m := range members {
		g.Await(m.Name, "that it is ready", func(r protocol.Report) bool {
			if r.Received == m.Document.Generation && r.Rejection != "" {
				g.T.Fatalf("%s rejected its document: %s", m.Name, r.Rejection)
			}
			return r.Applied == m.Document.Generation && r.IsReady
		})
	}
}

// Create does what the create job does, and prepares the ledger.
func (g *Group) Create() {
	g.T.Helper()
	g.Apply()
	g.Config.MayInitialize, g.Config.Restore = false, nil
	g.Apply()
	g.Eventually("the ledger", func() bool { return g.As(Login{}, Client.Prepare) == nil })
}

// Replace gives a member a new VM with the next document.
func (g *Group) Replace(m *Member, volume string) {
	m.Run("remove")
	m.Machine, m.Volume = nil, volume
	g.readdress(m)
}

// WantRejection sends the next generation, which the first member must reject.
func (g *Group) WantRejection(cause string) {
	g.T.Helper()
	g.Send(g.Members...)
	r := g.Await("m1", "a rejection", func(r protocol.Report) bool {
		return r.Received == g.generation && (r.Rejection != "" || r.Applied == g.generation)
	})
	if !strings.Contains(r.Rejection, cause) {
		g.T.Fatalf("the rejection is %q, want %q", r.Rejection, cause)
	}
}

// Eventually waits for a condition.
func (g *Group) Eventually(what string, isTrue func() bool) {
	g.T.Helper()
	if !agenttest.Poll(isTrue) {
		g.T.Fatal("timed out waiting for", what)
	}
}

// Status returns the last one of a member.
func (g *Group) Status(m *Member) (status contract.Status) {
	if raw := g.Report(m.Name).Status; raw != nil {
		Must(g.T, json.Unmarshal(raw, &status))
	}
	return status
}

// AwaitCondition takes a type or a reason.
func (g *Group) AwaitCondition(m *Member, kind string, isWanted bool) {
	g.T.Helper()
	g.Await(m.Name, fmt.Sprint(kind, "=", isWanted), func(r protocol.Report) bool {
		return isWanted == slices.ContainsFunc(r.Conditions, func(c protocol.Condition) bool { return c.Type == kind || c.Reason == kind })
	})
}

// Attempt returns the result of a task, which stays listed in the members' documents until the next ones.
func (g *Group) Attempt(kind contract.TaskType, target string) (result string) {
	g.T.Helper()
	id := fmt.Sprint("task", g.generation)
	g.Config.Tasks = []contract.Task{{ID: id, Type: kind, Target: target}}
	g.Send(g.Members...)
	g.Config.Tasks = nil
	g.Eventually("the result of "+string(kind), func() bool {
		return slices.ContainsFunc(g.Members, func(m *Member) (ok bool) {
			result, ok = g.Status(m).Results[id]
			return ok
		})
	})
	return result
}

// Do is Attempt for a task that must succeed. It withdraws the task afterwards.
func (g *Group) Do(kind contract.TaskType, target string) {
	g.T.Helper()
	if result := g.Attempt(kind, target); result != "" {
		g.T.Fatalf("%s failed: %s", kind, result)
	}
	g.Apply()
}

// Holder waits until exactly one member has a virtual IP. It needs no report.
func (g *Group) Holder(address string) *Member {
	g.T.Helper()
	var holders []*Member
	g.Eventually("one member to have "+address, func() bool {
		holders = slices.DeleteFunc(slices.Clone(g.Members), func(m *Member) bool {
			if m.Machine == nil {
				return true
			}
			out, _ := m.Try("exec", "ip", "-netns", "tenant", "address") // It may be off.
			return !strings.Contains(out, " "+address+"/")
		})
		return len(holders) == 1
	})
	return holders[0]
}

// Primary returns the member that has the endpoint, and the others.
func (g *Group) Primary() (primary *Member, replicas []*Member) {
	g.T.Helper()
	primary = g.Holder(agenttest.PrimaryAddress)
	return primary, slices.DeleteFunc(slices.Clone(g.Members), func(m *Member) bool { return m == primary })
}

// Login completes one with the endpoint, admin and TLS that verifies the server.
func (g *Group) Login(l Login) Login {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(g.PEM))
	l.Host, l.User = cmp.Or(l.Host, agenttest.PrimaryAddress), cmp.Or(l.User, contract.Admin)
	l.Password, l.Dial = cmp.Or(l.Password, Password), g.Dial
	l.TLS = &tls.Config{RootCAs: roots, ServerName: l.Host, MinVersion: tls.VersionTLS12}
	return l
}
