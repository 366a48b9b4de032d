//go:build linux

package enginetest

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// crashes kills each of the primary's programs under load.
func crashes(g *membertest.Group) {
	for _, unit := range []string{"hcp-mysql", "hcp-vttablet", "hcp-vtgate", "hcp-etcd"} {
		primary, _ := g.Primary()
		g.UnderLoad(func(progress func()) {
			progress()
			primary.Run("exec", "systemctl", "kill", "--signal=KILL", unit)
			progress()
		})
		g.Apply()
	}
}

// blackout powers all members off under load. The replicas return first, and have lost their relay logs.
func blackout(g *membertest.Group) {
	primary, replicas := g.Primary()
	g.UnderLoad(func(progress func()) {
		progress()
		for _, m := range g.Members {
			m.Run("power-off")
		}
		for _, m := range replicas {
			m.Run("start")
		}
		g.Await(replicas[0].Name, "the loss", func(r protocol.Report) bool { return slices.Contains(r.Unreachable, primary.Name) })
		primary.Run("start")
		progress()
	})
	g.Apply()
}

// splitBrain cuts the primary off from the other members, but not from its clients.
func splitBrain(g *membertest.Group) {
	primary, replicas := g.Primary()
	direct, err := Connect(g.T.Context(), g.Login(membertest.Login{Host: primary.Address}))
	membertest.Must(g.T, err)
	defer direct.Close()
	peers := "{ " + replicas[0].Address + ", " + replicas[1].Address + " }"
	cut(primary, "ip saddr "+peers+" drop")
	if g.Insert(direct, g.T.Context()) == nil {
		g.T.Error("a primary without its replicas has acknowledged a commit")
	}
	g.Eventually("another member alone to have the endpoint", func() bool { return g.Holder(agenttest.PrimaryAddress) != primary })
	g.Write()
	g.WantRefused(membertest.Login{Host: primary.Address})
	heal(primary)
	g.Apply()
	last := slices.Max(g.Acknowledged)
	g.Eventually("the former primary to catch up", func() bool { return slices.Contains(g.Rows(primary.Address), last) })
	if own, want := g.Rows(primary.Address), g.Rows(agenttest.PrimaryAddress); !slices.Equal(own, want) {
		g.T.Errorf("the former primary has %d rows, and the primary has %d", len(own), len(want))
	}
}

// noReplica leaves the primary its majority in etcd, so only the missing acknowledgment can stop a commit.
func noReplica(g *membertest.Group) {
	primary, replicas := g.Primary()
	for _, m := range replicas {
		m.Run("exec", "systemctl", "stop", "hcp-mysql")
	}
	if g.As(membertest.Login{}, g.Insert) == nil {
		g.T.Error("a commit was acknowledged without a replica")
	}
	g.AwaitCondition(primary, "commits_waiting", true)
	g.Apply()

	g.Config.IsSynchronous = false
	g.Apply()
	for _, m := range replicas {
		m.Run("exec", "systemctl", "stop", "hcp-mysql")
	}
	g.Write()
	g.Config.IsSynchronous = true
	g.Apply()
}

// missedDocument promotes a member whose document still has a deleted user.
func missedDocument(g *membertest.Group) {
	g.Config.Users["bob"] = g.Verifier(membertest.Password)
	g.Apply()
	primary, replicas := g.Primary()
	delete(g.Config.Users, "bob")
	g.Config.Tasks = []contract.Task{{ID: "missed", Type: contract.TaskSwitchover, Target: replicas[0].Name}}
	g.Send(primary)
	g.Config.Tasks = nil
	g.Await(replicas[0].Name, "that it leads", func(r protocol.Report) bool { return r.IsLeader && r.IsReady })
	g.Write()
	g.WantRefused(membertest.Login{User: "bob"})
	g.Apply()
}
