//go:build linux

package enginetest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestThreeMembers(t *testing.T) {
	g := newGroup(t, 3)
	lateMember(g)
	g.create()
	g.steps(switchover, crashWithUnarchivedWAL, fewerConnections, emptyVolume, olderDocument, strandedReplica, hungPatroni,
		noKnownSuccessor, asynchronous)
}

// Patroni hung for good if it started before the third member's etcd.
func lateMember(g *group) {
	g.Send(g.Members[:2]...)
	g.AwaitCondition(g.Members[1], "waiting_for_members", true)
}

func superuser(m *member, statement string) string {
	return m.Run("exec", "psql", "--username=postgres", "-Atc", statement)
}

// throttle lets a member receive 3 MB a second.
func (g *group) throttle(m *member) (restore func()) {
	g.Run("tc", "qdisc", "add", "dev", m.TenantLink, "root", "tbf", "rate", "24mbit", "burst", "128k", "latency", "100ms")
	return func() { g.Run("tc", "qdisc", "delete", "dev", m.TenantLink, "root") }
}

// The target has a slow link, so the other replica is the first to have the shutdown checkpoint.
func switchover(g *group) {
	_, _, target := g.roles()
	restore := g.throttle(target)
	g.do(contract.TaskSwitchover, target.Name)
	restore()
	g.Apply()
	for _, m := range g.Members {
		if strings.Contains(m.Run("exec", "journalctl", "--unit=hcp-patroni"), "running pg_rewind") {
			g.T.Errorf("%s was ahead of the new primary", m.Name)
		}
	}
	if primary, _, _ := g.roles(); primary != target {
		g.T.Fatalf("the primary is %s, want %s", primary.Name, target.Name)
	}
	g.login("host=" + agenttest.ReadAddress).want(`pg_is_in_recovery()`)
	g.login("port=6432").want(`NOT pg_is_in_recovery()`)
}

// Patroni deleted the list of unarchived segments, which left a gap in the archive.
func crashWithUnarchivedWAL(g *group) {
	primary, _, _ := g.roles()
	superuser(primary, `ALTER SYSTEM SET archive_command = 'false'`)
	superuser(primary, `SELECT pg_reload_conf()`)
	g.write()
	segment, session := superuser(primary, `SELECT pg_walfile_name(pg_switch_wal())`), g.admin()
	primary.Run("exec", "sh", "-c", "kill -QUIT $(head -n1 /srv/data/postgres/data/postmaster.pid)")
	g.Eventually("the crash", func() bool { return session.try(`SELECT`) != nil })
	g.write()
	if listed := superuser(primary, `SELECT name FROM pg_ls_archive_statusdir()`); !strings.Contains(listed, segment+".ready") {
		g.T.Errorf("%s no longer waits for the archive:\n%s", segment, listed)
	}
	superuser(primary, `ALTER SYSTEM RESET archive_command`)
	superuser(primary, `SELECT pg_reload_conf()`)
	g.Apply()
}

func fewerConnections(g *group) {
	g.Config.Parameters = map[string]string{"max_connections": "50"}
	g.Apply()
	g.wantNeedsRestart(true)
	primary, synchronous, other := g.roles()
	for _, m := range []*member{primary, other, synchronous} {
		g.do(contract.TaskRestart, m.Name)
		g.Apply()
	}
	g.wantNeedsRestart(false)
}

// The primary is lost during a bulk load, so its successor is far behind, but has every commit.
// The other replica needs a pg_rewind, before which its archive command hangs. Only Patroni passes an absolute path.
func emptyVolume(g *group) {
	primary, successor, other := g.roles()
	superuser(other, `ALTER SYSTEM SET archive_command = 'sh -c "case %p in /*) tail -f /dev/null; esac; false"'`)
	superuser(other, `SELECT pg_reload_conf()`)
	restore := g.throttle(successor)
	superuser(primary, `SELECT pg_logical_emit_message(false, '', repeat('x', 1 << 20)) FROM generate_series(1, 100)`)
	g.Await(successor.Name, "its lag", func(r protocol.Report) bool { return r.Metrics[contract.MetricLagBytes] > 48<<20 })
	g.Replace(primary, g.NewVolume("2G"))
	restore()
	g.Await(successor.Name, "that it leads", func(r protocol.Report) bool { return r.IsLeader })
	g.Apply()
	// The successor has looked up the member's former address during the election.
	g.do(contract.TaskSwitchover, primary.Name)
	g.Apply()
}

func olderDocument(g *group) {
	g.Config.Users["old"] = g.Verifier(password)
	g.Apply()
	primary, successor, _ := g.roles()
	session := g.login("user=old host=" + successor.Address)
	g.Config.Users = map[string]string{contract.Admin: g.Verifier(password), "new": g.Verifier(password)}
	g.Send(primary)
	g.AwaitReady(primary)
	g.Eventually("the replica to end a removed user's session", func() bool { return session.try(`SELECT`) != nil })

	g.Replace(primary, primary.Volume)
	g.Await(successor.Name, "the loss", func(r protocol.Report) bool { return slices.Contains(r.Unreachable, primary.Name) })
	g.Await(successor.Name, "that it leads", func(r protocol.Report) bool { return r.IsLeader && r.IsReady })
	g.login("user=new")
	g.wantRefused("user=old", "authentication failed")
	g.Apply()
}

func strandedReplica(g *group) {
	primary, _, replica := g.roles()
	retries := primary.Run("exec", "nsenter", "--net=/run/netns/tenant", "cat", "/proc/sys/net/ipv4/tcp_retries2")
	if strings.TrimSpace(retries) != "8" {
		g.T.Fatalf("with tcp_retries2 at %s, a checkpoint can wait for the replica for too long", retries)
	}
	replica.Run("power-off")
	const skipSegment = `SELECT pg_logical_emit_message(false, '', ''), pg_switch_wal()`
	needed := get[string](g.admin(), `pg_walfile_name(pg_current_wal_lsn())`)
	g.Eventually("the primary to remove WAL that the replica needs", func() bool {
		left := primary.Run("exec", "psql", "--username=postgres", "-c", skipSegment, "-c", `CHECKPOINT`, "-c", `SELECT pg_ls_waldir()`)
		return !strings.Contains(left, needed)
	})
	g.write()
	replica.Run("start")
	g.Apply()
	g.login("host=" + replica.Address).want(fmt.Sprint(`max(n) = `, g.LastRow, ` FROM ledger`))
}

func signalPatroni(signal string, members ...*member) {
	for _, m := range members {
		m.Run("exec", "systemctl", "kill", "--kill-whom=main", "--signal="+signal, "hcp-patroni")
	}
}

func hungPatroni(g *group) {
	primary, _, _ := g.roles()
	session := g.login("host=" + primary.Address)
	signalPatroni("STOP", primary)
	g.Eventually("the deposed primary to stop", func() bool { return session.try(`SELECT`) != nil })
	g.Apply()
}

// For its first seconds, a primary commits with either replica, so neither is known to have every commit.
// It stays in that state while the replicas' Patronis are suspended.
func noKnownSuccessor(g *group) {
	primary, first, second := g.roles()
	signalPatroni("STOP", first, second)
	g.AwaitCondition(primary, "no_synchronous_replica", true)
	g.write()
	primary.Run("power-off")
	signalPatroni("CONT", first, second)
	for _, m := range []*member{first, second} {
		g.Eventually(m.Name+" to follow nobody", func() bool { return strings.TrimSpace(superuser(m, `SHOW primary_conninfo`)) == "" })
	}
	g.Replace(primary, primary.Volume)
	g.Apply()
	if now, _, _ := g.roles(); now != primary {
		g.T.Fatalf("%s was promoted, and may lack commits", now.Name)
	}
}

func asynchronous(g *group) {
	_, _, target := g.roles()
	g.Config.IsSynchronous = false
	g.Apply()
	g.do(contract.TaskSwitchover, target.Name)
	g.Apply()
	session := g.login("host=" + target.Address)
	session.want(`NOT pg_is_in_recovery()`)
	g.Eventually("asynchronous commits", func() bool { return get[string](session, `current_setting('synchronous_standby_names')`) == "" })
}
