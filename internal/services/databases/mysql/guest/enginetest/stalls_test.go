//go:build linux

package enginetest

import (
	"context"
	"database/sql"
	"os"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// hold runs statements in a session that stays open until the end of the test.
func hold(g *membertest.Group, host string, statements ...string) {
	g.T.Helper()
	c, err := Connect(g.T.Context(), g.Login(membertest.Login{Host: host}))
	membertest.Must(g.T, err)
	g.T.Cleanup(c.Close)
	for _, statement := range statements {
		membertest.Must(g.T, c.(Session).Exec(context.Background(), statement))
	}
}

func nft(m *membertest.Member, commands string) {
	m.Run("exec", "ip", "netns", "exec", "tenant", "nft", commands)
}

// cut adds a rule for the packets that a member receives.
func cut(m *membertest.Member, rule string) {
	nft(m, "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; add rule ip cut in "+rule)
}

func heal(m *membertest.Member) { nft(m, "delete table ip cut") }

// asRoot runs statements in one session of a member's MySQL.
func asRoot(g *membertest.Group, m *membertest.Member, statements string) {
	g.T.Helper()
	db, err := sql.Open("mysql", "root@unix("+m.Path("/run/mysqld/mysql.sock")+")/app?multiStatements=true")
	membertest.Must(g.T, err)
	defer func() { _ = db.Close() }()
	_, err = db.ExecContext(g.T.Context(), statements)
	membertest.Must(g.T, err)
}

func awaitTable(g *membertest.Group, m *membertest.Member, table string) {
	g.T.Helper()
	g.Eventually(m.Name+" to have the table "+table, func() bool {
		return nil == g.As(membertest.Login{Host: m.Address}, func(c membertest.Client, ctx context.Context) error {
			return c.(Session).Exec(ctx, "SELECT * FROM "+table)
		})
	})
}

func awaitReplicas(g *membertest.Group) {
	g.T.Helper()
	last := slices.Max(g.Acknowledged)
	for _, m := range g.Members {
		g.Eventually(m.Name+" to catch up", func() bool { return slices.Contains(g.Rows(m.Address), last) })
	}
}

// hungPrograms stops the two programs between the clients and MySQL.
func hungPrograms(g *membertest.Group) {
	primary, _ := g.Primary()
	for _, unit := range []string{"hcp-vtgate", "hcp-vttablet"} {
		primary.Run("exec", "systemctl", "kill", "--signal=STOP", unit)
	}
	g.Write()
	g.Apply()
}

// orphanedLocks ends vtgate, by a crash and by deleting a user, while a client has a lock.
func orphanedLocks(g *membertest.Group) {
	primary, _ := g.Primary()
	g.Config.Users["bob"] = g.Verifier(membertest.Password)
	g.Apply()
	for _, end := range []func(){
		func() { primary.Run("exec", "systemctl", "kill", "--signal=KILL", "hcp-vtgate") },
		func() { // No rollback of vtgate arrives.
			cut(primary, "ip saddr "+primary.Address+" tcp dport 16100 reject with tcp reset")
			defer heal(primary)
			delete(g.Config.Users, "bob")
			g.Send(g.Members...)
			g.Eventually("the user to be deleted", func() bool {
				users, err := os.ReadFile(primary.Path("/run/hcp-database/users.json"))
				return err == nil && !strings.Contains(string(users), "bob")
			})
		},
	} {
		hold(g, agenttest.PrimaryAddress, "BEGIN", "SELECT * FROM ledger FOR UPDATE")
		end()
		g.Apply()
		g.Write()
	}
}

// lostEtcd leaves the primary's MySQL and vttablet running, so vtorc finds nothing wrong with it.
func lostEtcd(g *membertest.Group) {
	primary, _ := g.Primary()
	primary.Run("exec", "systemctl", "stop", "hcp-etcd")
	g.Await(primary.Name, "that it no longer leads", func(r protocol.Report) bool { return !r.IsLeader })
	g.Write()
	primary.Run("exec", "systemctl", "start", "hcp-etcd")
	g.Apply()
}

// blockedReplicas fails over while a reader of each replica has a lock that replication needs.
func blockedReplicas(g *membertest.Group) {
	primary, replicas := g.Primary()
	awaitReplicas(g)
	hold(g, replicas[0].Address, "BEGIN", "SELECT * FROM ledger FOR SHARE")
	hold(g, replicas[1].Address, "BEGIN", "SELECT * FROM ledger")
	g.Write()
	run(g, "ALTER TABLE ledger COMMENT 'changed'")
	primary.Run("power-off")
	g.Write()
	primary.Run("start")
	g.Apply()
}

// stoppedApplier loses the primary while a replica has commits in its relay log, and nothing applies them.
func stoppedApplier(g *membertest.Group) {
	primary, replicas := g.Primary()
	for _, m := range g.Members { // vtorc would repair the replica while the primary lives.
		m.Run("exec", "systemctl", "stop", "hcp-vtorc")
	}
	asRoot(g, replicas[0], "STOP REPLICA SQL_THREAD")
	g.Write()
	primary.Run("power-off")
	for _, m := range replicas {
		m.Run("exec", "systemctl", "start", "hcp-vtorc")
	}
	g.Write()
	primary.Run("start")
	g.Apply()
}

// lostCommits fails over an asynchronous database whose replicas have stopped receiving.
func lostCommits(g *membertest.Group) {
	g.Config.IsSynchronous = false
	g.Apply()
	run(g, "CREATE TABLE doomed (text varchar(50) PRIMARY KEY)")
	primary, replicas := g.Primary()
	for _, m := range replicas {
		awaitTable(g, m, "doomed")
		cut(m, "tcp sport 3307 drop")
	}
	run(g, "INSERT INTO doomed VALUES ('only on the primary')")
	for _, m := range replicas {
		g.AwaitCondition(m, "replication_stopped", true)
	}
	g.Eventually("the primary to have the read endpoint", func() bool { return g.Holder(agenttest.ReadAddress) == primary })

	primary.Run("power-off")
	for _, m := range replicas {
		heal(m)
	}
	g.Write()
	g.Config.IsSynchronous = true
	g.Send(replicas...)
	g.AwaitReady(replicas...)
	primary.Run("start")
	g.Apply()
	g.Await(primary.Name, "the lost commit", func(r protocol.Report) bool {
		return slices.ContainsFunc(r.Conditions, func(c protocol.Condition) bool { return strings.Contains(c.Message, "commits from") })
	})
	wantValue(g, "SELECT count(*) FROM doomed", "0")
	if kept, _ := primary.Try("exec", "grep", "-rl", "only on the primary", "/srv/data/database/lost"); !strings.Contains(kept, "binlog.") {
		g.T.Error("the former primary has not kept the log of the lost commit")
	}
}

// brokenReplica has an error that vtorc cannot repair, and that would stop every failover.
func brokenReplica(g *membertest.Group) {
	_, replicas := g.Primary()
	m := replicas[0]
	run(g, "CREATE TABLE fragile (n int PRIMARY KEY)")
	awaitTable(g, m, "fragile")
	asRoot(g, m, "SET sql_log_bin = 0; SET GLOBAL super_read_only = OFF; DROP TABLE fragile; SET GLOBAL super_read_only = ON")
	run(g, "INSERT INTO fragile VALUES (1)")
	g.AwaitCondition(m, "replication_stopped", true)
	awaitTable(g, m, "fragile")
	g.Apply()
}

// purgedLog drops the log that a stopped replica needs.
func purgedLog(g *membertest.Group) {
	primary, replicas := g.Primary()
	replicas[0].Run("exec", "systemctl", "stop", "hcp-mysql")
	g.Write()
	g.Eventually("the other replica to catch up", func() bool {
		return slices.Contains(g.Rows(replicas[1].Address), slices.Max(g.Acknowledged))
	})
	asRoot(g, primary, "FLUSH LOCAL BINARY LOGS; DO sleep(2); PURGE BINARY LOGS BEFORE '2100-01-01'")
	g.Apply()
	awaitReplicas(g)
}

// healedDuringFailover lets the replicas reach the primary again while the failover waits for them to apply their logs.
func healedDuringFailover(g *membertest.Group) {
	primary, replicas := g.Primary()
	run(g, "CREATE TABLE held (n int PRIMARY KEY)")
	for _, m := range replicas {
		awaitTable(g, m, "held")
		hold(g, m.Address, "BEGIN", "SELECT * FROM held")
	}
	run(g, "DROP TABLE held")
	for _, m := range g.Members { // The failover must begin while the replicas are still trying.
		m.Run("exec", "systemctl", "stop", "hcp-vtorc")
	}
	cut(primary, "ip saddr != "+primary.Address+" tcp dport 16100 reject with tcp reset")
	for _, m := range replicas {
		nft(m, "add table ip refuse; add chain ip refuse out { type filter hook output priority 0; }; "+
			"add rule ip refuse out tcp dport 3307 reject with tcp reset")
		asRoot(g, m, "STOP REPLICA IO_THREAD; START REPLICA IO_THREAD")
	}
	replicas[0].Run("exec", "systemd-run", "--property=NetworkNamespacePath=/run/netns/tenant", "/opt/vitess/bin/vtctldclient",
		"--server=internal", "--topo-implementation=etcd2", "--topo-global-server-address=127.0.0.1:2378", "--topo-global-root=/vitess/global",
		"--tablet-manager-grpc-ca="+member.CAFile, "--tablet-manager-grpc-cert="+member.IdentityFile,
		"--tablet-manager-grpc-key="+member.IdentityFile, "EmergencyReparentShard", "--wait-replicas-timeout=1m", "app/0")
	asRoot(g, primary, "DO sleep(5)") // The replicas try for ten seconds.
	for _, m := range replicas {
		nft(m, "delete table ip refuse")
	}
	if g.As(membertest.Login{}, g.Insert) == nil {
		g.T.Error("a replica has acknowledged a commit during a failover")
	}
	for _, m := range replicas { // A failover that has waited for longer than its lock lasts needs another attempt.
		m.Run("exec", "systemctl", "start", "hcp-vtorc")
	}
	g.Eventually("another primary", func() bool { return g.Holder(agenttest.PrimaryAddress) != primary })
	heal(primary)
	g.Apply()
}

// stalledVolume freezes the primary's file system.
func stalledVolume(g *membertest.Group) {
	primary, _ := g.Primary()
	primary.Run("exec", "fsfreeze", "--freeze", "/srv/data")
	func() {
		defer primary.Run("exec", "fsfreeze", "--unfreeze", "/srv/data")
		g.Write()
	}()
	g.Apply()
}

// lostInBlackout returns the primary without its data, after the replicas have restarted.
func lostInBlackout(g *membertest.Group) {
	primary, replicas := g.Primary()
	awaitReplicas(g)
	for _, m := range g.Members {
		m.Run("power-off")
	}
	for _, m := range replicas {
		m.Run("start")
	}
	g.Replace(primary, g.NewVolume("4G"))
	g.Send(g.Members...)
	// CV12: the replicas took over by themselves, although they had dropped their relay logs.
	g.AwaitCondition(primary, "failover_blocked", true)
	if g.As(membertest.Login{}, g.Insert) == nil {
		g.T.Error("a failover has happened without the owner's consent")
	}
	g.Config.IsSynchronous = false
	g.Apply()
	g.AwaitCondition(primary, "commits_lost", true)
	g.AwaitCondition(primary, "failover_blocked", false)
	g.Config.IsSynchronous = true
	g.Apply()
}

// droppedRelayLogs loses the primary after its replicas have restarted, and before they have fetched again what they had acknowledged.
func droppedRelayLogs(g *membertest.Group) {
	primary, replicas := g.Primary()
	awaitReplicas(g)
	for _, m := range replicas {
		hold(g, m.Address, "BEGIN", "SELECT * FROM ledger FOR SHARE")
	}
	g.Write()
	for _, m := range replicas {
		cut(m, "tcp sport 3307 drop")
		m.Run("exec", "systemctl", "kill", "--signal=KILL", "hcp-mysql")
	}
	asRoot(g, primary, "DO sleep(15)") // The replicas start, and reach the primary's vttablet.
	primary.Run("power-off")
	for _, m := range replicas {
		heal(m)
	}
	asRoot(g, replicas[0], "DO sleep(30)") // A failover would finish within this time.
	primary.Run("start")
	g.Apply()
}
