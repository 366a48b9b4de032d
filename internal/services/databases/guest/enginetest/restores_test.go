//go:build linux

package enginetest_test

import (
	"crypto/sha1"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// TestAwkwardArchives has situations that broke the backups or restores of other products.
func TestAwkwardArchives(t *testing.T) {
	source := newGroup(t, 1)
	store := membertest.NewObjectStore(t, cephtest.Start(t))
	repository := store.NewRepository(t, "source")
	source.Config.Parameters = map[string]string{"max_connections": "50"}
	startBackups(source, store, repository)
	source.wantNeedsRestart(false)
	expiry(source)

	source.restartWith(map[string]string{"max_connections": "300", "max_prepared_transactions": "5"})
	beforeDrop := dropInSQL(source)
	source.admin().run(`BEGIN; CREATE TABLE undecided AS SELECT 1 AS n; PREPARE TRANSACTION 'undecided'`)
	damagedPage(source)
	source.write()
	source.do(contract.TaskArchive, "")

	restored := func(t *testing.T, size int, at moment) *group {
		g := newGroup(t, size)
		g.Store = store.Serve(g.T, g.Lab)
		g.Config.Parameters = map[string]string{"max_connections": "25"}
		g.Config.Restore = &contract.Restore{Repository: repository, Time: at.time}
		g.Acknowledged, g.LastRow = slices.Clone(at.acknowledged), source.LastRow
		g.create()
		g.checkLedger()
		return g
	}
	t.Run("three smaller members just before a drop", func(t *testing.T) {
		g := restored(t, 3, beforeDrop)
		g.wantNeedsRestart(false)
		g.steps(switchover)
		g.login("dbname=shop").want(`n = 1 FROM orders`)
	})
	t.Run("a prepared transaction and a damaged page", func(t *testing.T) {
		g := restored(t, 1, moment{acknowledged: source.Acknowledged})
		g.Attempt(contract.TaskRestart, "m1") // PostgreSQL refuses max_prepared_transactions=0, and Patroni goes back.
		g.write()
		g.admin().run(`COMMIT PREPARED 'undecided'`)
		g.admin().want(`n = 1 FROM undecided`)
		g.admin().want(`n = 1 FROM fragile`)
	})
	source.admin().run(`DROP TABLE fragile`)
	source.do(contract.TaskBackup, "")
	source.AwaitCondition(source.Members[0], "data_damaged", false)
	interruptedFirstBackup(source, store)
	noRoomForTrial(source)
}

func (g *group) restartWith(parameters map[string]string) {
	g.Config.Parameters = parameters
	g.Apply()
	g.do(contract.TaskRestart, "m1")
	g.Apply()
}

func pgbackrest(m *member, arguments string) string {
	return m.Run("exec", "sh", "-c", "ip netns exec tenant pgbackrest --config=/run/hcp-postgres/pgbackrest.conf "+arguments)
}

// backdate gives the oldest backups these ages in days. Machines have the host's clock, so it rewrites pgBackRest's list.
func (g *group) backdate(ages ...int) {
	const path = "backup/db/backup.info"
	m := g.Members[0]
	info, _, _ := strings.Cut(pgbackrest(m, "repo-get "+path), "\n\n[backrest]\nbackrest-checksum")
	for i, stop := range regexp.MustCompile(`"backup-timestamp-stop":\d+`).FindAllString(info, len(ages)) {
		info = strings.Replace(info, stop, fmt.Sprint(`"backup-timestamp-stop":`, time.Now().AddDate(0, 0, -ages[i]).Unix()), 1)
	}
	var sections []string // The checksum is that of the file as JSON.
	for section := range strings.SplitSeq(info, "\n\n") {
		name, entries, _ := strings.Cut(section, "\n")
		entries = regexp.MustCompile(`(?m)^(.*?)=`).ReplaceAllString(entries, `"$1":`)
		sections = append(sections, fmt.Sprintf("%q:{%s}", strings.Trim(name, "[]"), strings.ReplaceAll(entries, "\n", ",")))
	}
	info += fmt.Sprintf("\n\n[backrest]\nbackrest-checksum=\"%x\"\n", sha1.Sum([]byte("{"+strings.Join(sections, ",")+"}")))
	must(g.T, os.WriteFile(m.Path("/run/backup.info"), []byte(info), 0o600))
	pgbackrest(m, "repo-put "+path+" </run/backup.info")
}

// expiry must keep the backup that the start of the retention period needs, and nothing older.
func expiry(g *group) {
	m := g.Members[0]
	g.admin().run(`CREATE TABLE fragile AS SELECT 1 AS n`)
	g.do(contract.TaskBackup, "")
	needed := g.Status(m).Backups[1].Label
	oldestWAL := func() string { return pgbackrest(m, "repo-ls --recurse archive | grep zst | head -1") }
	expired := oldestWAL()
	g.backdate(30, 20)
	g.do(contract.TaskBackup, "")
	if left := g.Status(m).Backups; left[0].Label != needed || oldestWAL() <= expired {
		g.T.Errorf("the archive has %v and WAL from %s, want %s and WAL after %s", left, oldestWAL(), needed, expired)
	}
}

// dropInSQL returns a time between the last commit and the drop.
func dropInSQL(g *group) moment {
	delete(g.Config.Databases, "shop")
	g.Apply()
	admin := g.admin()
	g.write()
	before := moment{get[time.Time](admin, `now()`), slices.Clone(g.Acknowledged)}
	admin.run(`DROP DATABASE shop`)
	return before
}

func damagedPage(g *group) {
	m := g.Members[0]
	file := agent.DataDir + "/postgres/data/" + get[string](g.admin(), `pg_relation_filepath('fragile')`)
	m.Run("exec", "dd", "if=/dev/urandom", "of="+file, "bs=1k", "seek=4", "count=1", "conv=notrunc")
	g.Attempt(contract.TaskBackup, "")
	oldest := g.Status(m).Backups[0].Label
	g.backdate(20, 10)
	for _, task := range []contract.TaskType{contract.TaskBackup, contract.TaskVerify} {
		if result := g.Attempt(task, ""); !strings.Contains(result, "damaged pages") {
			g.T.Errorf("%s with a damaged page: got %q", task, result)
		}
	}
	if conditions := fmt.Sprint(g.Report(m.Name).Conditions); !strings.Contains(conditions, "data_damaged") {
		g.T.Errorf("the conditions with a damaged page are %s", conditions)
	}
	if g.Status(m).Backups[0].Label != oldest {
		g.T.Error("a damaged backup has expired a sound one")
	}
}

// interruptedFirstBackup leaves what pgBackRest has written when it is stopped between a repository's two lists.
func interruptedFirstBackup(g *group, store *objectStore) {
	g.Config.Backups.Repository = store.NewRepository(g.T, "interrupted")
	const list = "/pgbackrest/archive/db/archive.info"
	if out, err := store.S3cmd("cp", "s3://source"+list, "s3://interrupted"+list); err != nil {
		g.T.Fatal(err, out)
	}
	g.do(contract.TaskArchive, "")
}

func noRoomForTrial(g *group) {
	m := g.Members[0]
	g.Eventually("the scheduled trial restore", func() bool { return !g.Status(m).VerifiedAt.IsZero() })
	fill(m, 450)
	g.do(contract.TaskVerify, "")
	pgbackrest(m, "repo-rm backup/db/"+g.Status(m).Backups[0].Label+"/bundle/1")
	if result := g.Attempt(contract.TaskVerify, ""); !strings.Contains(result, "missing or damaged") {
		g.T.Errorf("verifying a backup that lacks a file: got %q", result)
	}
}
