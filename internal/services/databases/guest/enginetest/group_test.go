//go:build linux

package enginetest_test

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
)

const password = membertest.Password

// group has clients of its own, which use more than the ledger.
type group struct{ *membertest.Group }

type member = membertest.Member

var must = membertest.Must

func newGroup(t *testing.T, size int) *group {
	g := &group{membertest.NewGroup(t, postgres.Engine(), nil, size)}
	for _, m := range g.Members {
		m.Volume = g.NewVolume("2G")
	}
	return g
}

func (g *group) create() {
	g.T.Helper()
	g.Apply()
	g.Config.MayInitialize, g.Config.Restore = false, nil
	g.Apply()
	g.admin().run(`CREATE TABLE IF NOT EXISTS ledger (n int PRIMARY KEY)`)
}

// do does not wait for the members to be ready afterwards, as Do would.
func (g *group) do(kind contract.TaskType, target string) {
	g.T.Helper()
	if result := g.Attempt(kind, target); result != "" {
		g.T.Fatalf("%s failed: %s", kind, result)
	}
}

// roles waits for a primary, a synchronous replica and another one.
func (g *group) roles() (primary, synchronous, other *member) {
	g.T.Helper()
	g.Eventually("one member in each role", func() bool {
		primary, synchronous, other = nil, nil, nil
		for _, m := range g.Members {
			switch r := g.Report(m.Name); {
			case r.IsReady && r.IsLeader:
				primary = m
			case r.IsReady && g.Status(m).IsSynchronous:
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
		g.T.Logf("%s: step %d kept all %d acknowledged commits", time.Now().Format(time.TimeOnly), i+1, len(g.Acknowledged))
	}
}
