//go:build linux

package enginetest_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member/membertest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

type objectStore = membertest.ObjectStore

func deleteSegment(t *testing.T, s *objectStore, bucket, segment string) {
	out, err := s.S3cmd("del", "--recursive", "s3://"+bucket+"/pgbackrest/archive/db/15-1/"+segment[:16]+"/"+segment)
	if err != nil || !strings.Contains(out, segment) {
		t.Fatal(err, out)
	}
}

// moment is a time, and the commits that were acknowledged by then.
type moment struct {
	time         time.Time
	acknowledged []int
}

func (g *group) betweenWrites() moment {
	g.write()
	defer g.write()
	return moment{get[time.Time](g.admin(), `now()`), slices.Clone(g.Acknowledged)}
}

func TestBackups(t *testing.T) {
	source, ceph := newGroup(t, 3), cephtest.Start(t)
	store := membertest.NewObjectStore(t, ceph)
	repository := store.NewRepository(t, "source")
	startBackups(source, store, repository)
	source.write()
	segment := get[string](source.admin(), `pg_walfile_name(pg_current_wal_lsn())`)
	source.do(contract.TaskArchive, "")
	moments := failOverDuringOutage(source, store)
	restoring := func(t *testing.T, at moment) *group {
		g := newGroup(t, 1)
		g.Store = store.Serve(g.T, g.Lab)
		g.Config.Restore = &contract.Restore{Repository: repository, Time: at.time}
		g.Acknowledged, g.LastRow = at.acknowledged, source.LastRow
		return g
	}
	for name, at := range moments {
		t.Run(name, func(t *testing.T) {
			g := restoring(t, at)
			g.create()
			g.checkLedger()
			g.login("dbname=shop").want(`n = 1 FROM orders`)
			g.wantRefused("user=alice", "authentication failed")
			if got := g.Status(g.Members[0]).Databases; !slices.Equal(got, []string{"app", "shop"}) {
				t.Errorf("the logical databases are %v", got)
			}
		})
	}
	t.Run("failures", func(t *testing.T) {
		g := restoring(t, moment{acknowledged: source.Acknowledged})
		impossibleRestores(g)
		interruptedRestore(g, store)
		changingRepositories(g, store, ceph)
	})
	t.Run("a missing segment", func(t *testing.T) {
		deleteSegment(t, store, "source", segment)
		restoring(t, moment{}).WantRejection("before the gap")
	})
}

func startBackups(g *group, store *objectStore, repository contract.Repository) {
	g.Config.Users["alice"] = g.Verifier(password)
	g.Config.Databases["shop"] = contract.Database{Owner: "alice"}
	g.create()
	g.login("user=alice dbname=shop").run(`CREATE TABLE orders AS SELECT 1 AS n`)
	g.Store = store.Serve(g.T, g.Lab)
	g.Config.Backups = &contract.Backups{Repository: repository, RetentionDays: 7}
	g.Apply()
	g.Eventually("the scheduled trial restore", func() bool { return !g.Status(g.Members[0]).VerifiedAt.IsZero() })
}

// failOverDuringOutage loses the primary for good while it has WAL that is not archived.
func failOverDuringOutage(g *group, store *objectStore) map[string]moment {
	primary, successor, _ := g.roles()
	restorable := func(m *member) time.Time {
		return time.Unix(g.Report(m.Name).Metrics[contract.MetricRestorableUntil], 0)
	}
	store.Failing.Store(new("/"))
	moments := map[string]moment{"during the outage": g.betweenWrites()}
	g.AwaitCondition(primary, "archive_behind", true)
	g.Apply()
	if restorable(primary).After(moments["during the outage"].time) {
		g.T.Error("commits that are not archived are reported as restorable")
	}
	primary.Run("power-off")
	moments["after the failover"] = g.betweenWrites()
	store.Failing.Store(nil)
	idleSince := time.Now()
	g.Eventually("the archive to catch up", func() bool { return restorable(successor).After(idleSince) })
	g.AwaitCondition(successor, "archive_behind", false)
	moments["the last restorable time"] = moment{restorable(successor), g.Acknowledged}
	g.T.Log("the primary's metrics:", g.Report(successor.Name).Metrics)
	for _, m := range g.Members {
		m.Run("power-off")
	}
	return moments
}

func impossibleRestores(g *group) {
	good := *g.Config.Restore
	for cause, spoil := range map[string]func(*contract.Restore){
		"before the oldest backup":     func(r *contract.Restore) { r.Time = time.Now().AddDate(0, 0, -1) },
		"ends before the restore time": func(r *contract.Restore) { r.Time = time.Now() },
		"cannot be decrypted":          func(r *contract.Restore) { r.Passphrase = "wrong" },
		"refuses its key":              func(r *contract.Restore) { r.SecretKey = "wrong" },
	} {
		spoil(g.Config.Restore)
		g.WantRejection(cause)
		*g.Config.Restore = good
	}
}

// interruptedRestore must not take a failed download for the end of the archive.
func interruptedRestore(g *group, store *objectStore) {
	store.Failing.Store(new("/0000000300000000/"))
	g.Send(g.Members...)
	g.Await("m1", "progress", func(r protocol.Report) bool { return r.Metrics["recovery_progress"] > 0 })
	g.AwaitCondition(g.Members[0], "initialization_failed", true)
	store.Failing.Store(nil)
	g.create()
	g.checkLedger()
}

func changingRepositories(g *group, store *objectStore, ceph *cephtest.Lab) {
	m := g.Members[0]
	wantBackups := func(want int) {
		g.T.Helper()
		if got := g.Status(m).Backups; len(got) != want {
			g.T.Errorf("the backups are %v, want %d", got, want)
		}
	}
	g.Config.Backups = &contract.Backups{Repository: store.NewRepository(g.T, "first"), RetentionDays: 1}
	g.do(contract.TaskArchive, "")
	g.do(contract.TaskBackup, "")
	g.do(contract.TaskVerify, "")
	wantBackups(2)

	g.write()
	segment := get[string](g.admin(), `pg_walfile_name(pg_current_wal_lsn())`)
	g.do(contract.TaskArchive, "")
	g.do(contract.TaskArchive, "")
	deleteSegment(g.T, store, "first", segment)
	m.Run("exec", "systemctl", "restart", "hcp-agent") // This makes the hourly check due.
	g.AwaitCondition(m, "trial_restore_failed", true)
	if result := g.Attempt(contract.TaskVerify, ""); !strings.Contains(result, "has a gap") {
		g.T.Errorf("verifying an archive that lacks a segment: got %q", result)
	}

	g.Config.Backups.Repository = store.NewRepository(g.T, "full")
	ceph.Exec(g.T, "radosgw-admin", "quota", "set", "--quota-scope=bucket", "--bucket=full", "--max-objects=0")
	ceph.Exec(g.T, "radosgw-admin", "quota", "enable", "--quota-scope=bucket", "--bucket=full")
	if result := g.Attempt(contract.TaskArchive, ""); !strings.Contains(result, "quota") {
		g.T.Errorf("archiving to a full bucket: got %q", result)
	}
	g.AwaitCondition(m, "backup_failed", true)
	wantBackups(0)
	g.write()
	ceph.Exec(g.T, "radosgw-admin", "quota", "disable", "--quota-scope=bucket", "--bucket=full")
	g.do(contract.TaskArchive, "")
	wantBackups(1)
	g.checkLedger()
}
