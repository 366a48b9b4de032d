//go:build linux

package enginetest_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestOneMember(t *testing.T) {
	g := newGroup(t, 1)
	g.Create()
	g.Steps(membertest.Logins, privileges, logicalDatabases, parameters, membertest.Closing, membertest.FullVolume,
		membertest.Renewal, membertest.NewVMs, membertest.EmptyVolume)
}

func TestThreeMembers(t *testing.T) {
	g := newGroup(t, 3)
	g.Create()
	g.Steps(membertest.Switchover, membertest.Partition, membertest.LostMember, membertest.Restarts, olderDocument, durability,
		stalledReplicas, stalledPrimary)
}

func TestAMemberThatLacksData(t *testing.T) {
	g := newGroup(t, 3)
	g.Create()
	g.Steps(emptyVoter, staleReplica)
}

func TestTenKillsWithoutHCP(t *testing.T) {
	g := newGroup(t, 3)
	g.Create()
	g.Steps(membertest.TenKills)
}

func privileges(g *group) {
	admin := login(g, contract.Admin)
	for _, refused := range [][2]string{
		{"admin", `{"createUser": "mine", "pwd": "secret", "roles": []}`},
		{"admin", `{"grantRolesToUser": "admin", "roles": ["root"]}`},
		{"admin", `{"find": "system.users"}`},
		{"admin", `{"replSetStepDown": 60}`},
		{"admin", `{"setParameter": 1, "cursorTimeoutMillis": 5000}`},
		{"admin", `{"setUserWriteBlockMode": 1, "global": false}`},
		{"admin", `{"fsync": 1, "lock": true}`},
		{"admin", `{"shutdown": 1}`},
		{"config", `{"drop": "hcp"}`},
		{"local", `{"insert": "unreplicated", "documents": [{}]}`},
	} {
		if _, err := admin.try(g, refused[0], refused[1]); err == nil || !strings.Contains(err.Error(), "not authorized") {
			g.T.Errorf("%s: got %v, want a refusal", refused[1], err)
		}
	}
	if _, err := admin.try(g, "app", `{"find": "ledger", "filter": {"$where": "true"}}`); err == nil {
		g.T.Error("JavaScript runs on the server")
	}
}

func logicalDatabases(g *group) {
	g.Config.Users["bob"] = g.Verifier(membertest.Password)
	g.Config.Databases["shop"] = contract.Database{Owner: "bob"}
	g.Apply()
	login(g, "bob").run(g, "shop", `{"insert": "orders", "documents": [{}]}`)
	g.WantRefused(membertest.Login{User: "bob"})

	delete(g.Config.Databases, "shop")
	g.Apply()
	if got := g.Status(g.Members[0]).Databases; !slices.Equal(got, []string{"app", "shop"}) {
		g.T.Errorf("without a drop, the logical databases are %v", got)
	}
	g.Do(contract.TaskDropDatabase, "shop")
	if got := g.Status(g.Members[0]).Databases; !slices.Equal(got, []string{"app"}) {
		g.T.Errorf("after the drop, the logical databases are %v", got)
	}
}

func parameters(g *group) {
	want := func(value int64) {
		g.T.Helper()
		answer := login(g, contract.Admin).run(g, "admin", `{"getParameter": 1, "transactionLifetimeLimitSeconds": 1}`)
		if got := answer.Lookup("transactionLifetimeLimitSeconds").AsInt64(); got != value {
			g.T.Errorf("the parameter is %d, want %d", got, value)
		}
	}
	g.Config.Parameters = map[string]string{
		"allowDiskUseByDefault": "false", "cursorTimeoutMillis": "86400000", "maxTransactionLockRequestTimeoutMillis": "0",
		"minSnapshotHistoryWindowInSeconds": "0", "transactionLifetimeLimitSeconds": "90",
	}
	g.Apply()
	want(90)
	membertest.Restarts(g)
	want(90)
	g.Config.Parameters = nil
	g.Apply()
	want(60)
}

// A replica that has missed a document must not bring back a removed user when it is elected, and must still protect its volume.
func olderDocument(g *group) {
	g.Config.Users["old"] = g.Verifier(membertest.Password)
	g.Apply()
	primary, _ := g.Primary()
	delete(g.Config.Users, "old")
	g.Send(primary)
	g.AwaitReady(primary)
	g.Replace(primary, primary.Volume)
	successor, _ := g.Primary()
	g.Await(successor.Name, "that it leads", func(r protocol.Report) bool { return r.IsLeader && r.IsReady })
	if _, err := login(g, "old").try(g, "admin", `{"connectionStatus": 1}`); err == nil {
		g.T.Error("a removed user can log in again")
	}
	membertest.FullVolume(g)
	g.Write()
	g.Apply()
}

// Only the primary has the last commits when a replica loses its volume. That must not elect the replica that lacks them.
func emptyVoter(g *group) {
	primary, replicas := g.Primary()
	behind, emptied := replicas[0], replicas[1]
	behind.Run("power-off")
	g.Write()
	primary.Run("power-off")
	g.Replace(emptied, g.NewVolume("4G"))
	behind.Run("start")
	g.Send(g.Members...)
	g.AwaitCondition(emptied, "waiting_for_primary", true)
	g.AwaitCondition(behind, "no_quorum", true)
	primary.Run("start")
	g.Apply()
}

func staleReplica(g *group) {
	_, replicas := g.Primary()
	replicas[0].Run("power-off")
	rollOplog(g)
	replicas[0].Run("start")
	last := slices.Max(g.Acknowledged)
	g.Apply()
	g.Write()
	g.Eventually("the replica to catch up", func() bool { return slices.Max(g.Rows(replicas[0].Address)) > last })
}

func durability(g *group) {
	for _, c := range []struct {
		isSynchronous bool
		want          string
	}{{false, `"1"`}, {true, `"majority"`}} {
		g.Config.IsSynchronous = c.isSynchronous
		g.Apply()
		got := login(g, contract.Admin).run(g, "admin", `{"getDefaultRWConcern": 1}`).Lookup("defaultWriteConcern", "w").String()
		if !strings.Contains(got, c.want) {
			g.T.Errorf("the default write concern is %s, want %s", got, c.want)
		}
	}
}

// stall makes every write to a member's volume hang, while its server still answers heartbeats.
func stall(m *membertest.Member) (resume func()) {
	m.Run("exec", "fsfreeze", "--freeze", "/srv/data")
	return func() { m.Run("exec", "fsfreeze", "--unfreeze", "/srv/data") }
}

func awaitWaitingCommits(g *group, primary *membertest.Member, reason string) {
	g.T.Helper()
	g.Await(primary.Name, "that it is not ready, with the reason "+reason, func(r protocol.Report) bool {
		return !r.IsReady && slices.ContainsFunc(r.Conditions, func(c protocol.Condition) bool { return c.Reason == reason })
	})
}

// The owner can get out of that state by giving up synchronous commits.
func stalledReplicas(g *group) {
	primary, replicas := g.Primary()
	defer g.Apply()
	for _, m := range replicas {
		defer stall(m)()
	}
	awaitWaitingCommits(g, primary, "no_synchronous_replica")
	g.Config.IsSynchronous = false
	g.Send(primary)
	g.Config.IsSynchronous = true
	g.Eventually("an asynchronous commit", func() bool {
		return nil == g.As(membertest.Login{}, func(c membertest.Client, ctx context.Context) error { return c.Insert(ctx, -rand.Int()) })
	})
}

func stalledPrimary(g *group) {
	primary, replicas := g.Primary()
	defer g.Apply()
	defer stall(primary)()
	awaitWaitingCommits(g, primary, "storage_stalled")
	g.Eventually("a failover", func() bool {
		return slices.ContainsFunc(replicas, func(m *membertest.Member) bool { return g.Report(m.Name).IsLeader })
	})
	g.Write()
}
