//go:build linux

package enginetest_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const password = `it's a "pass\word"`

// group stands in for hcpd.
type group struct {
	*agenttest.Lab
	t          *testing.T
	config     contract.Config
	store      *protocol.ObjectStore
	members    []*member
	generation int64
	lastHost   byte
	// acknowledged is the client's log of commits.
	acknowledged []int
	lastRow      int
}

type member struct {
	*agenttest.Machine
	name, address, volume string
	host                  byte
	document              protocol.Document
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func verifier() string { return postgres.Engine().Verifier(password, []byte("sixteen of salt.")) }

func newGroup(t *testing.T, size int) *group {
	g := &group{Lab: agenttest.NewLab(t, postgres.Service), t: t, lastHost: 10, config: contract.Config{
		MayInitialize: true,
		IsSynchronous: size > 1,
		Users:         map[string]string{contract.Admin: verifier()},
		Databases:     map[string]contract.Database{contract.DefaultDatabase: {Owner: contract.Admin}},
	}}
	for i := range size {
		m := &member{name: fmt.Sprint("m", i+1), volume: g.NewVolume("2G")}
		g.readdress(m)
		g.members = append(g.members, m)
	}
	return g
}

func (g *group) readdress(m *member) {
	g.lastHost++
	m.host = g.lastHost
	m.document = g.Document(postgres.Service, m.name, m.host)
	m.address = m.document.Peers[0].Address
}

// publish gives some members the next generation.
func (g *group) publish(to ...*member) {
	g.generation++
	config, err := json.Marshal(g.config)
	must(g.t, err)
	var peers []protocol.Peer
	for _, m := range g.members {
		peers = append(peers, protocol.Peer{Name: m.name, Address: m.address})
	}
	for _, m := range to {
		d := &m.document
		d.Generation, d.Peers, d.Config, d.ObjectStore = g.generation, peers, config, g.store
		d.Network.Ports = []int{postgres.Port, postgres.PoolerPort}
		if m.Machine == nil {
			m.Machine = g.Boot(*d, m.volume)
		}
		g.Publish(*d)
	}
}

func (g *group) apply() {
	g.t.Helper()
	g.publish(g.members...)
	g.awaitReady(g.members...)
}

func (g *group) awaitReady(members ...*member) {
	g.t.Helper()
	for _, m := range members {
		g.Await(m.name, "that it is ready", func(r protocol.Report) bool {
			if r.Received == m.document.Generation && r.Rejection != "" {
				g.t.Fatalf("%s rejected its document: %s", m.name, r.Rejection)
			}
			return r.Applied == m.document.Generation && r.IsReady
		})
	}
}

func (g *group) create() {
	g.t.Helper()
	g.apply()
	g.config.MayInitialize, g.config.Restore = false, nil
	g.apply()
	g.admin().run(`CREATE TABLE IF NOT EXISTS ledger (n int PRIMARY KEY)`)
}

// replace gives a member a new VM with the next document.
func (g *group) replace(m *member, volume string) {
	m.Run("remove")
	m.Machine, m.volume = nil, volume
	g.readdress(m)
}

func (g *group) wantRejection(cause string) {
	g.t.Helper()
	g.publish(g.members...)
	r := g.Await("m1", "a rejection", func(r protocol.Report) bool {
		return r.Received == g.generation && (r.Rejection != "" || r.Applied == g.generation)
	})
	if !strings.Contains(r.Rejection, cause) {
		g.t.Fatalf("the rejection is %q, want %q", r.Rejection, cause)
	}
}

func (g *group) eventually(what string, isTrue func() bool) {
	g.t.Helper()
	if !agenttest.Poll(isTrue) {
		g.t.Fatal("timed out waiting for", what)
	}
}

func (g *group) status(m *member) (status contract.Status) {
	if raw := g.Report(m.name).Status; raw != nil {
		must(g.t, json.Unmarshal(raw, &status))
	}
	return status
}

// awaitCondition takes a type or a reason.
func (g *group) awaitCondition(m *member, kind string, isWanted bool) {
	g.t.Helper()
	g.Await(m.name, fmt.Sprint(kind, "=", isWanted), func(r protocol.Report) bool {
		return isWanted == slices.ContainsFunc(r.Conditions, func(c protocol.Condition) bool { return c.Type == kind || c.Reason == kind })
	})
}

// try returns the result of a task, which stays listed in the members' documents until the next ones.
func (g *group) try(kind contract.TaskType, target string) (result string) {
	g.t.Helper()
	id := fmt.Sprint("task", g.generation)
	g.config.Tasks = []contract.Task{{ID: id, Type: kind, Target: target}}
	g.publish(g.members...)
	g.config.Tasks = nil
	g.eventually("the result of "+string(kind), func() bool {
		return slices.ContainsFunc(g.members, func(m *member) (ok bool) {
			result, ok = g.status(m).Results[id]
			return ok
		})
	})
	return result
}

func (g *group) do(kind contract.TaskType, target string) {
	g.t.Helper()
	if result := g.try(kind, target); result != "" {
		g.t.Fatalf("%s failed: %s", kind, result)
	}
}

// roles waits for a primary, a synchronous replica and another one.
func (g *group) roles() (primary, synchronous, other *member) {
	g.t.Helper()
	g.eventually("one member in each role", func() bool {
		primary, synchronous, other = nil, nil, nil
		for _, m := range g.members {
			switch r := g.Report(m.name); {
			case r.IsReady && r.IsLeader:
				primary = m
			case r.IsReady && g.status(m).IsSynchronous:
				synchronous = m
			case r.IsReady:
				other = m
			}
		}
		return primary != nil && synchronous != nil && other != nil
	})
	return primary, synchronous, other
}

// steps runs scenarios that share the group, and checks the client's log after each.
func (g *group) steps(steps ...func(*group)) {
	for i, step := range steps {
		g.write()
		step(g)
		g.write()
		g.checkLedger()
		g.t.Logf("%s: step %d kept all %d acknowledged commits", time.Now().Format(time.TimeOnly), i+1, len(g.acknowledged))
	}
}
