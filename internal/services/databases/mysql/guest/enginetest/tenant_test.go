//go:build linux

package enginetest

import (
	"context"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

// fill returns a statement that adds 40,000 rows to a table.
func fill(table, expression string) string {
	return "INSERT INTO " + table + " WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 200) " +
		"SELECT a.n * 200 + b.n, " + expression + " FROM s a, s b"
}

// everydaySQL includes what Vitess refuses with its default limits.
func everydaySQL(g *membertest.Group) {
	run(g,
		"CREATE TABLE parent (id int PRIMARY KEY, name text)",
		"CREATE TABLE child (id int AUTO_INCREMENT PRIMARY KEY, parent int, doc json, FOREIGN KEY (parent) REFERENCES parent (id))",
		fill("parent", "'🙂'"),
		"UPDATE parent SET name = concat(name, 'x')",
		"SELECT * FROM parent",
		"BEGIN", `INSERT INTO child (parent, doc) VALUES (201, '{"a": 1}')`, "SAVEPOINT s", "DELETE FROM child", "ROLLBACK TO s", "COMMIT",
		"ALTER TABLE child ADD COLUMN extra int, ADD INDEX (extra)",
		"CREATE VIEW family AS SELECT name, doc FROM parent JOIN child ON parent.id = child.parent",
		"CREATE PROCEDURE touch() BEGIN UPDATE child SET extra = 7; END", "CALL touch()",
		"CREATE TEMPORARY TABLE scratch (n int)", "INSERT INTO scratch VALUES (1)",
		"SET SESSION sql_mode = 'TRADITIONAL', time_zone = '+01:00'", "SELECT get_lock('a', 1)", "ANALYZE TABLE child",
	)
	wantValue(g, "SELECT concat(name, doc->>'$.a') FROM family", "🙂x1")
	wantValue(g, "SELECT extra FROM child", "7")
	wantValue(g, "SELECT count(*) FROM information_schema.columns WHERE table_schema = 'app' AND table_name = 'child'", "4")
	wantValue(g, "SELECT repeat('x', 20000000)", strings.Repeat("x", 20000000))
}

// privileges tries each statement as it is, past vtgate's planner, and in a procedure, whose body MySQL alone checks.
func privileges(g *membertest.Group) {
	for i, statement := range []string{
		"SELECT * FROM mysql.user",
		"SELECT * FROM hcp.state",
		"UPDATE hcp.state SET generation = 1000",
		"DELETE FROM _vt.reparent_journal",
		"DROP TABLE _vt.semisync_heartbeat",
		"SELECT 1 FROM ledger INTO OUTFILE '/tmp/rows'",
		"CREATE TABLE unsafe (n int) ENGINE = MyISAM",
		"CREATE TABLE elsewhere (n int) DATA DIRECTORY = '/tmp'",
		"CREATE DATABASE other",
		"CREATE USER mallory",
		"FLUSH BINARY LOGS",
		"PURGE BINARY LOGS BEFORE '2100-01-01'",
		"STOP REPLICA",
		"ALTER VSCHEMA ADD TABLE app.ledger",
		"SET @@vitess_metadata.key = 'value'",
		"ALTER VITESS_MIGRATION THROTTLE ALL",
		"CREATE DEFINER = 'root'@'localhost' VIEW borrowed AS SELECT user FROM mysql.user",
	} {
		procedure := fmt.Sprint("attempt", i, "()")
		for _, attempt := range [][]string{
			{statement},
			{"USE `app:0`", statement},
			{"CREATE PROCEDURE " + procedure + " BEGIN " + statement + "; END", "CALL " + procedure},
		} {
			if try(g, attempt...) == nil {
				g.T.Errorf("a tenant can run %q", attempt)
			}
		}
	}
	run(g, "CREATE PROCEDURE harmless() BEGIN DELETE FROM ledger WHERE n < 0; END", "CALL harmless()")
	run(g, "USE `app:0`", "SELECT * FROM ledger")

	// vtgate ignores some of these without an error.
	for i, setting := range []string{"GLOBAL sync_binlog = 0", "SESSION sql_log_bin = 0"} {
		_ = try(g, "SET "+setting)
		if try(g, fmt.Sprintf("CREATE PROCEDURE setting%d() BEGIN SET %s; END", i, setting), fmt.Sprintf("CALL setting%d()", i)) == nil {
			g.T.Errorf("a tenant can set %s", setting)
		}
	}
	wantValue(g, "SELECT concat(@@global.sync_binlog, @@sql_log_bin) FROM ledger LIMIT 1", "11")
	wantValue(g, "SELECT load_file('/run/hcp-database/member.pem') IS NULL FROM ledger LIMIT 1", "1")
	if try(g, "SET @@ddl_strategy = 'vitess'", "ALTER TABLE ledger COMMENT 'online'") == nil {
		g.T.Error("a tenant can start a migration, which runs with Vitess's privileges")
	}
	if try(g, "DROP DATABASE app") == nil {
		g.T.Error("a tenant can drop the keyspace")
	}
}

func parameters(g *membertest.Group) {
	const query = "SELECT concat(@@innodb_lock_wait_timeout, ' ', @@global.transaction_isolation) FROM ledger LIMIT 1"
	m := g.Members[0]
	g.Config.Parameters = map[string]string{"innodb_lock_wait_timeout": "7", "transaction_isolation": "READ-COMMITTED"}
	g.Apply()
	g.Eventually("the parameters in the pool's connections", func() bool { return value(g, query) == "7 READ-COMMITTED" })
	if g.Status(m).NeedsRestart {
		g.T.Error("a dynamic parameter needs a restart")
	}

	g.Config.Parameters = map[string]string{"innodb_lock_wait_timeout": "8", "max_connections": "20"}
	g.Apply()
	wantValue(g, "SELECT @@global.transaction_isolation FROM ledger LIMIT 1", "REPEATABLE-READ")
	g.Eventually("a pending restart", func() bool { return g.Status(m).NeedsRestart })
	g.Do(contract.TaskRestart, m.Name)
	wantValue(g, query, "8 REPEATABLE-READ")
	if usable := g.Report(m.Name).Metrics["usable_connections"]; usable != 20 || g.Status(m).NeedsRestart {
		g.T.Errorf("after a restart, %d connections are usable, and the status is %+v", usable, g.Status(m))
	}

	g.Config.Parameters = map[string]string{"init_file": "/tmp/rows"}
	g.WantRejection("cannot be set")
	g.Config.Parameters = nil
	g.Apply()
}

// newAgents checks that the sessions of both endpoints outlive the agents.
func newAgents(g *membertest.Group) {
	primary, _ := g.Primary()
	g.Eventually("a replica at the read endpoint", func() bool { return g.Holder(agenttest.ReadAddress) != primary })
	var sessions []membertest.Client
	for _, host := range []string{agenttest.PrimaryAddress, agenttest.ReadAddress} {
		c, err := Connect(g.T.Context(), g.Login(membertest.Login{Host: host}))
		membertest.Must(g.T, err)
		defer c.Close()
		sessions = append(sessions, c)
	}
	for _, m := range g.Members {
		m.Run("exec", "systemctl", "restart", "hcp-agent")
	}
	g.Apply()
	for _, c := range sessions {
		_, err := c.Rows(context.Background())
		membertest.Must(g.T, err)
	}
}

// purging writes more than the tenth of the volume that the log may keep.
func purging(g *membertest.Group) {
	run(g, "CREATE TABLE bulk (n int PRIMARY KEY, text longtext)", "INSERT INTO bulk VALUES (1, '')")
	for i := range 24 {
		run(g, fmt.Sprintf("UPDATE bulk SET text = repeat(%d, 16000000)", i%10))
	}
	run(g, "DROP TABLE bulk")
	g.Eventually("the oldest log to be purged", func() bool {
		return !strings.Contains(g.Members[0].Run("exec", "ls", "/srv/data/database/data"), "binlog.000001")
	})
}

// oddTables restarts with tables that vttablet would refuse to load, and one that it would take for its own garbage.
func oddTables(g *membertest.Group) {
	const garbage = "_vt_drp_6ace8bcef73211ea87e9f875a4d24e90_20200915120410_"
	run(g, "CREATE TABLE commented (n int PRIMARY KEY) COMMENT 'not a vitess_message'",
		"CREATE TABLE discarded (n int PRIMARY KEY)", "ALTER TABLE discarded DISCARD TABLESPACE",
		"CREATE TABLE "+garbage+" (n int PRIMARY KEY)")
	g.Do(contract.TaskRestart, g.Members[0].Name)
	g.Write()
	run(g, "DROP TABLE commented, discarded, "+garbage)
}

// droppedDatabase uses a procedure, whose body vtgate does not check.
func droppedDatabase(g *membertest.Group) {
	run(g, "CREATE PROCEDURE wipe() DROP DATABASE app")
	_ = try(g, "CALL wipe()") // The procedure drops itself too.
	g.Eventually("an empty database", func() bool { return try(g, "CREATE TABLE ledger (n int PRIMARY KEY)") == nil })
	g.Acknowledged = nil
}
