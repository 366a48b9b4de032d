//go:build linux

package enginetest

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/databases/mysql"
)

func create(t *testing.T, size int) *membertest.Group {
	g := membertest.NewGroup(t, mysql.Engine(), Connect, size)
	g.Create()
	return g
}

func TestOneMember(t *testing.T) {
	create(t, 1).Steps(everydaySQL, privileges, oddTables, droppedDatabase, parameters, purging, membertest.Logins, membertest.Closing,
		membertest.Restarts, membertest.FullVolume, membertest.NewVMs, membertest.EmptyVolume)
}

func TestThreeMembers(t *testing.T) {
	create(t, 3).Steps(membertest.Switchover, membertest.Logins, membertest.Partition, membertest.LostMember, membertest.Restarts,
		membertest.NewVMs, membertest.FullVolume)
}

func TestFailures(t *testing.T) {
	create(t, 3).Steps(newAgents, membertest.Renewal, missedDocument, splitBrain, noReplica, crashes, blackout)
}

func TestStalls(t *testing.T) {
	create(t, 3).Steps(orphanedLocks, healedDuringFailover, hungPrograms, lostEtcd, stalledVolume, blockedReplicas, stoppedApplier)
}

func TestLosses(t *testing.T) {
	create(t, 3).Steps(droppedRelayLogs, lostInBlackout, lostCommits, purgedLog, brokenReplica)
}

func TestTenKillsWithoutHCP(t *testing.T) { create(t, 3).Steps(membertest.TenKills) }

// The comment would end a statement in a script of mysqlbinlog, and the rows exceed one batch of a recovery.
func TestBackups(t *testing.T) {
	change := func(g *membertest.Group) {
		run(g, "CREATE TABLE notes (n int PRIMARY KEY, text longtext) COMMENT '\n/*!*/;\nDROP TABLE ledger;'", fill("notes", "'🙂'"))
		for range 10 {
			run(g, "UPDATE notes SET text = repeat(uuid(), 450000) WHERE n = 201")
		}
		run(g, "ALTER TABLE notes ADD COLUMN extra int DEFAULT 2", "DELETE FROM notes WHERE n < 301")
	}
	check := func(g *membertest.Group) {
		wantValue(g, "SELECT concat(max(text), sum(extra)) FROM notes", "🙂79800")
	}
	membertest.Backups(t, mysql.Engine(), Connect, change, check)
}

func createWithBackups(t *testing.T) (*membertest.Group, *membertest.ObjectStore) {
	g, store := membertest.NewGroup(t, mysql.Engine(), Connect, 1), membertest.NewObjectStore(t, cephtest.Start(t))
	g.Store = store.Serve(t, g.Lab)
	g.Config.Backups = &contract.Backups{Repository: store.NewRepository(t, "source"), RetentionDays: 7}
	g.Create()
	return g, store
}

// restoreAll powers the only member off, and returns a copy that has every acknowledged commit.
func restoreAll(g *membertest.Group, store *membertest.ObjectStore) *membertest.Group {
	g.Do(contract.TaskArchive, "")
	g.Members[0].Run("power-off")
	restored := membertest.NewGroup(g.T, mysql.Engine(), Connect, 1)
	restored.Store, restored.Config.Restore = store.Serve(g.T, restored.Lab), &contract.Restore{Repository: g.Config.Backups.Repository}
	restored.Acknowledged = g.Acknowledged
	restored.Create()
	restored.CheckLedger()
	return restored
}

// Each run of a server counts its XIDs from the start.
func TestARestoreAppliesALogWithRepeatedXIDs(t *testing.T) {
	g, store := createWithBackups(t)
	g.Do(contract.TaskArchive, "")
	for range 2 {
		g.Do(contract.TaskRestart, g.Members[0].Name)
		for range 20 {
			g.Write()
		}
	}
	restoreAll(g, store)
}

func TestATrialRestoreFindsADamagedPage(t *testing.T) {
	g, store := createWithBackups(t)
	for name, options := range map[string]string{"cold": "", "packed": "ROW_FORMAT = COMPRESSED", "sparse": "COMPRESSION = 'zlib'"} {
		run(g, "CREATE TABLE "+name+" (n int PRIMARY KEY, text text) "+options, fill(name, "'text'"))
	}
	membertest.Damage(g, func() {
		g.Members[0].Run("exec", "sh", "-c", "echo damage | dd of=/srv/data/database/data/app/cold.ibd bs=1 seek=330000 conv=notrunc,fsync")
	}, "app/cold.ibd")

	// A new archive has only a damaged backup.
	g.Config.Backups = &contract.Backups{Repository: store.NewRepository(t, "damaged"), RetentionDays: 7}
	g.Apply()
	restored := restoreAll(g, store)
	m := restored.Members[0]
	restored.AwaitCondition(m, "data_damaged", true)
	restored.Replace(m, m.Volume)
	restored.Apply()
	restored.AwaitCondition(m, "data_damaged", true)
}
