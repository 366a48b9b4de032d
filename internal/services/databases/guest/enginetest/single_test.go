//go:build linux

package enginetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestOneMember(t *testing.T) {
	g := newGroup(t, 1)
	g.create()
	g.steps(usersAndExtensions, noSuperuser, changedVerifier, removedUser)
	g.steps(parameters, renewedCertificate, tasksRunOnce, fullDisk, replacedVM, closed)
}

func usersAndExtensions(g *group) {
	g.Config.Users["alice"] = g.Verifier(password)
	g.Config.Databases["shop"] = contract.Database{Owner: "alice"}
	g.Apply()
	alice := g.login("user=alice dbname=shop")
	alice.run(`
		CREATE TABLE orders AS SELECT 1 AS n;
		CREATE FUNCTION public.unnest(name[]) RETURNS SETOF name LANGUAGE plpgsql AS 'BEGIN RAISE ''called by %'', user; END';
		ALTER DATABASE shop SET search_path = public, pg_catalog;
		ALTER DATABASE shop SET role = alice;
		ALTER DATABASE shop SET statement_timeout = 1;
		ALTER DATABASE shop SET local_preload_libraries = missing;
		ALTER DATABASE shop SET default_transaction_read_only = on`)
	g.Config.Databases["shop"] = contract.Database{Owner: "alice", Extensions: postgres.Engine().Extensions}
	g.Apply()
	alice.run(`ALTER DATABASE shop RESET ALL`)
	alice.want(fmt.Sprint(`count(*) = 1 + `, len(postgres.Engine().Extensions), ` FROM pg_extension`))
	alice.want(`'A'::citext = 'a' AND 'a=>1'::hstore ? 'a' AND EXISTS (SELECT FROM pg_stat_statements)`)
	g.login("dbname=shop").want(`n = 1 FROM orders`)
	g.login("port=6432 user=alice dbname=shop").want(`user = 'alice'`)
	g.login("host=" + agenttest.ReadAddress).want(`current_setting('data_checksums')::bool`)
}

func noSuperuser(g *group) {
	admin := g.admin()
	admin.want(`NOT bool_or(rolsuper OR rolcreaterole OR rolreplication) FROM pg_roles WHERE pg_has_role(oid, 'member')`)
	for _, statement := range []string{
		`SET ROLE postgres`, `CREATE ROLE other`, `SELECT FROM pg_authid`, `SELECT pg_read_file('PG_VERSION')`,
		`CREATE EXTENSION dblink`, `ALTER SYSTEM SET work_mem = '8MB'`,
	} {
		admin.wantError(statement, "permission denied")
	}
	admin.wantError(`COPY ledger TO PROGRAM 'true'`, "must be superuser")
	admin.wantError(`GRANT pg_execute_server_program TO admin`, "must have admin option")
	_, err := g.Members[0].Try("exec", "ip", "netns", "exec", "tenant", "psql", "host=m1 user=postgres sslmode=require")
	if err == nil || !strings.Contains(err.Error(), "requires a valid client certificate") {
		g.T.Errorf("logging in as the superuser from a member's address: got %v", err)
	}
	g.wantRefused("user=postgres dbname=postgres", "rejects connection")
	g.wantRefused("dbname=postgres", "rejects connection")
	g.wantRefused("dbname=template1", "rejects connection")
	g.wantRefused("sslmode=disable", "no encryption")
	g.wantRefused("port=6432 sslmode=disable", "SSL required")
	g.wantRefused("port=6432 user=postgres", "authentication failed")
	g.wantRefused("port=6432 dbname=pgbouncer", "not allowed")
}

// PgBouncer logs in to PostgreSQL with a key from the client's login, so both need the same verifier.
func changedVerifier(g *group) {
	g.Config.Users["alice"] = postgres.Engine().Verifier(password, []byte("a different salt"))
	g.Apply()
	g.login("user=alice port=6432").want(`user = 'alice'`)
}

func removedUser(g *group) {
	direct, pooled := g.login("user=alice"), g.login("user=alice port=6432")
	direct.run(`BEGIN; ALTER ROLE alice PASSWORD 'another'`)
	pooled.run(`BEGIN`)
	delete(g.Config.Users, "alice")
	g.Apply()
	if direct.try(`SELECT`) == nil || pooled.try(`SELECT`) == nil {
		g.T.Error("a session of a removed user continues")
	}
	g.wantRefused("user=alice", "authentication failed")
	g.wantRefused("user=alice port=6432", "authentication failed")
	g.login("dbname=shop").want(`n = 1 FROM orders`)
}

func parameters(g *group) {
	session := g.admin()
	for cause, bad := range map[string]map[string]string{
		"shared memory": {"shared_buffers": "4TB"},
		"Mars/Olympus":  {"timezone": "Mars/Olympus"},
		"cannot be set": {"fsync": "off"},
	} {
		g.Config.Parameters = bad
		g.WantRejection(cause)
	}
	g.Config.Parameters = map[string]string{"work_mem": "7MB", "log_min_duration_statement": "0"}
	g.Apply()
	g.wantNeedsRestart(false)
	session.want(`current_setting('work_mem') = '7MB'`)
	session.run(`BEGIN; ALTER ROLE admin PASSWORD 'hunter2'; ROLLBACK`)
	r := g.Await("m1", "the statement", func(r protocol.Report) bool { return strings.Contains(fmt.Sprint(r.Log), "ALTER ROLE admin") })
	if strings.Contains(fmt.Sprint(r.Log), "hunter2") {
		g.T.Error("the log has a password")
	}
	for name, value := range map[string]string{"shared_buffers": "64MB", "max_connections": "60"} {
		g.Config.Parameters = map[string]string{name: value}
		g.Apply()
		g.wantNeedsRestart(true)
		g.do(contract.TaskRestart, "m1")
		g.wantNeedsRestart(false)
		g.AwaitReady(g.Members...)
		g.admin().want(fmt.Sprintf(`current_setting('%s') = '%s'`, name, value))
	}
	g.Await("m1", "the connections that superusers leave", func(r protocol.Report) bool {
		unreserved := r.Metrics["max_connections"] - 10
		return r.Metrics["usable_connections"] < unreserved && r.Metrics["usable_connections"] > unreserved-10
	})
}

func (g *group) wantNeedsRestart(want bool) {
	g.T.Helper()
	for _, m := range g.Members {
		if got := g.Status(m).NeedsRestart; got != want {
			g.T.Errorf("%s needs a restart: %t, want %t", m.Name, got, want)
		}
	}
}

func renewedCertificate(g *group) {
	m, direct, pooled := g.Members[0], g.admin(), g.login("port=6432")
	g.Renew(m)
	g.Apply()
	for port, options := range map[string]string{"5432": "-starttls postgres", "6432": "-starttls postgres", "2379": "", "8008": ""} {
		handshake := "ip netns exec tenant openssl s_client -tls1_2 -servername localhost -connect 127.0.0.1:" + port + " " + options
		var err error
		g.Eventually("the new certificate on port "+port, func() bool {
			var out string
			out, err = m.Try("exec", strings.Fields(handshake)...)
			return strings.Contains(out, m.Document.TLS.Certificate)
		})
		if isInternal := options == ""; isInternal && err == nil {
			g.T.Errorf("port %s accepts a client without a certificate", port)
		}
	}
	direct.run(`SELECT`)
	pooled.run(`SELECT`)
}

func tasksRunOnce(g *group) {
	m := g.Members[0]
	awaitResults := func() {
		g.Eventually("all results", func() bool { return len(g.Status(m).Results) == len(g.Config.Tasks) })
		g.AwaitReady(m)
	}
	delete(g.Config.Databases, "shop")
	for _, task := range []contract.Task{
		{ID: "drop", Type: contract.TaskDropDatabase, Target: "shop"},
		{ID: "restart", Type: contract.TaskRestart, Target: m.Name},
	} {
		g.Config.Tasks = append(g.Config.Tasks, task)
		g.Apply()
		awaitResults()
	}
	g.wantRefused("dbname=shop", "does not exist")
	g.Config.Databases["shop"] = contract.Database{Owner: contract.Admin}
	g.Apply()
	session := g.login("dbname=shop")
	m.Run("exec", "systemctl", "restart", "hcp-agent")
	g.Apply()
	awaitResults()
	session.run(`SELECT`)
	g.Config.Tasks = nil
}

// fill takes all but some MiB of the data volume.
func fill(m *member, leave int) {
	const script = `cd $0 && fallocate --length=$(($(df --output=avail -m . | tail -1) - $1))M $(mktemp filler.XXX)`
	m.Run("exec", "sh", "-c", script, agent.DataDir, fmt.Sprint(leave))
}

func fullDisk(g *group) {
	m, session := g.Members[0], g.admin()
	fill(m, 120)
	g.AwaitCondition(m, "read_only", true)
	g.Config.Users["bob"] = g.Verifier(password)
	g.Apply()
	session.wantError(`INSERT INTO ledger VALUES (0)`, "read-only")
	g.login("user=bob")
	m.Run("grow", m.Document.VolumeSerial, "3G")
	g.AwaitCondition(m, "read_only", false)
	g.write()

	fill(m, 2)
	g.AwaitCondition(m, "read_only", true)
	g.Apply()
	_ = session.try(`SELECT count(pg_logical_emit_message(false, '', repeat('x', 1000000))) FROM generate_series(1, 1000)`)
	g.Await(m.Name, "a crash", func(r protocol.Report) bool { return strings.Contains(fmt.Sprint(r.Log), "No space left") })
	if _, err := m.Try("exec", "cp", "/dev/zero", agent.DataDir+"/filler"); err == nil {
		g.T.Fatal("the volume is not full")
	}
	m.Run("power-off")
	m.Run("start")
	g.Await(m.Name, "that it is down", func(r protocol.Report) bool { return !r.IsReady })
	m.Run("grow", m.Document.VolumeSerial, "4G")
	g.Apply()
}

func replacedVM(g *group) {
	m := g.Members[0]
	data := m.Volume
	g.Replace(m, g.NewVolume("1G"))
	g.Send(m)
	g.AwaitCondition(m, "no_data", true)
	if files := m.Run("exec", "ls", agent.DataDir+"/postgres"); files != "" {
		g.T.Errorf("an empty volume was initialized with %s", files)
	}
	g.Replace(m, data)
	g.Apply()
}

func closed(g *group) {
	session := g.admin()
	g.Config.IsClosed = true
	g.Apply()
	if session.try(`SELECT`) == nil {
		g.T.Error("a session continues in a closed database")
	}
	g.wantRefused("", "no pg_hba.conf entry")
	g.wantRefused("port=6432", "authentication failed")
	g.Config.IsClosed = false
	g.Apply()
}
