//go:build linux

package enginetest_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// objectStore is a RADOS Gateway behind a proxy that can fail.
type objectStore struct {
	cephtest.Gateway
	// failing is a part of the paths whose connections are cut.
	failing atomic.Pointer[string]
}

func newObjectStore(t *testing.T, ceph *cephtest.Lab) *objectStore {
	store := &objectStore{Gateway: ceph.Gateway(t)}
	store.AccessKey, store.SecretKey = "ARCHIVEKEY", "archive-secret"
	ceph.Exec(t, "radosgw-admin", "user", "create", "--uid=archive", "--display-name=archive",
		"--access-key="+store.AccessKey, "--secret="+store.SecretKey)
	return store
}

func (s *objectStore) serve(g *group) {
	target, err := url.Parse(s.Endpoint)
	must(g.t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if part := s.failing.Load(); part != nil && strings.Contains(r.URL.Path, *part) {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	})
	server := &httptest.Server{Listener: g.Listen(agenttest.OperatorAddress + ":0"), Config: &http.Server{Handler: handler}}
	server.Start()
	g.t.Cleanup(server.Close)
	g.store = &protocol.ObjectStore{Endpoint: server.URL}
}

func (s *objectStore) newRepository(t *testing.T, bucket string) contract.Repository {
	if status, response := s.Do(http.MethodPut, "/"+bucket, ""); status != http.StatusOK {
		t.Fatal(status, response)
	}
	return contract.Repository{Bucket: bucket, Region: "default", AccessKey: s.AccessKey, SecretKey: s.SecretKey, Passphrase: password}
}

func (s *objectStore) deleteSegment(t *testing.T, bucket, segment string) {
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
	return moment{get[time.Time](g.admin(), `now()`), slices.Clone(g.acknowledged)}
}

func TestBackups(t *testing.T) {
	source, ceph := newGroup(t, 3), cephtest.Start(t)
	store := newObjectStore(t, ceph)
	repository := store.newRepository(t, "source")
	startBackups(source, store, repository)
	source.write()
	segment := get[string](source.admin(), `pg_walfile_name(pg_current_wal_lsn())`)
	source.do(contract.TaskArchive, "")
	moments := failOverDuringOutage(source, store)
	restoring := func(t *testing.T, at moment) *group {
		g := newGroup(t, 1)
		store.serve(g)
		g.config.Restore = &contract.Restore{Repository: repository, Time: at.time}
		g.acknowledged, g.lastRow = at.acknowledged, source.lastRow
		return g
	}
	for name, at := range moments {
		t.Run(name, func(t *testing.T) {
			g := restoring(t, at)
			g.create()
			g.checkLedger()
			g.login("dbname=shop").want(`n = 1 FROM orders`)
			g.wantRefused("user=alice", "authentication failed")
			if got := g.status(g.members[0]).Databases; !slices.Equal(got, []string{"app", "shop"}) {
				t.Errorf("the logical databases are %v", got)
			}
		})
	}
	t.Run("failures", func(t *testing.T) {
		g := restoring(t, moment{acknowledged: source.acknowledged})
		impossibleRestores(g)
		interruptedRestore(g, store)
		changingRepositories(g, store, ceph)
	})
	t.Run("a missing segment", func(t *testing.T) {
		store.deleteSegment(t, "source", segment)
		restoring(t, moment{}).wantRejection("before the gap")
	})
}

func startBackups(g *group, store *objectStore, repository contract.Repository) {
	g.config.Users["alice"] = verifier()
	g.config.Databases["shop"] = contract.Database{Owner: "alice"}
	g.create()
	g.login("user=alice dbname=shop").run(`CREATE TABLE orders AS SELECT 1 AS n`)
	store.serve(g)
	g.config.Backups = &contract.Backups{Repository: repository, RetentionDays: 7}
	g.apply()
	g.eventually("the scheduled trial restore", func() bool { return !g.status(g.members[0]).VerifiedAt.IsZero() })
}

// failOverDuringOutage loses the primary for good while it has WAL that is not archived.
func failOverDuringOutage(g *group, store *objectStore) map[string]moment {
	primary, successor, _ := g.roles()
	restorable := func(m *member) time.Time {
		return time.Unix(g.Report(m.name).Metrics[contract.MetricRestorableUntil], 0)
	}
	store.failing.Store(new("/"))
	moments := map[string]moment{"during the outage": g.betweenWrites()}
	g.awaitCondition(primary, "archive_behind", true)
	g.apply()
	if restorable(primary).After(moments["during the outage"].time) {
		g.t.Error("commits that are not archived are reported as restorable")
	}
	primary.Run("power-off")
	moments["after the failover"] = g.betweenWrites()
	store.failing.Store(nil)
	idleSince := time.Now()
	g.eventually("the archive to catch up", func() bool { return restorable(successor).After(idleSince) })
	g.awaitCondition(successor, "archive_behind", false)
	moments["the last restorable time"] = moment{restorable(successor), g.acknowledged}
	g.t.Log("the primary's metrics:", g.Report(successor.name).Metrics)
	for _, m := range g.members {
		m.Run("power-off")
	}
	return moments
}

func impossibleRestores(g *group) {
	good := *g.config.Restore
	for cause, spoil := range map[string]func(*contract.Restore){
		"before the oldest backup":     func(r *contract.Restore) { r.Time = time.Now().AddDate(0, 0, -1) },
		"ends before the restore time": func(r *contract.Restore) { r.Time = time.Now() },
		"cannot be decrypted":          func(r *contract.Restore) { r.Passphrase = "wrong" },
		"refuses its key":              func(r *contract.Restore) { r.SecretKey = "wrong" },
	} {
		spoil(g.config.Restore)
		g.wantRejection(cause)
		*g.config.Restore = good
	}
}

// interruptedRestore must not take a failed download for the end of the archive.
func interruptedRestore(g *group, store *objectStore) {
	store.failing.Store(new("/0000000300000000/"))
	g.publish(g.members...)
	g.Await("m1", "progress", func(r protocol.Report) bool { return r.Metrics["recovery_progress"] > 0 })
	g.awaitCondition(g.members[0], "initialization_failed", true)
	store.failing.Store(nil)
	g.create()
	g.checkLedger()
}

func changingRepositories(g *group, store *objectStore, ceph *cephtest.Lab) {
	m := g.members[0]
	wantBackups := func(want int) {
		g.t.Helper()
		if got := g.status(m).Backups; len(got) != want {
			g.t.Errorf("the backups are %v, want %d", got, want)
		}
	}
	g.config.Backups = &contract.Backups{Repository: store.newRepository(g.t, "first"), RetentionDays: 1}
	g.do(contract.TaskArchive, "")
	g.do(contract.TaskBackup, "")
	g.do(contract.TaskVerify, "")
	wantBackups(2)

	g.write()
	segment := get[string](g.admin(), `pg_walfile_name(pg_current_wal_lsn())`)
	g.do(contract.TaskArchive, "")
	g.do(contract.TaskArchive, "")
	store.deleteSegment(g.t, "first", segment)
	m.Run("exec", "systemctl", "restart", "hcp-agent") // This makes the hourly check due.
	g.awaitCondition(m, "trial_restore_failed", true)
	if result := g.try(contract.TaskVerify, ""); !strings.Contains(result, "has a gap") {
		g.t.Errorf("verifying an archive that lacks a segment: got %q", result)
	}

	g.config.Backups.Repository = store.newRepository(g.t, "full")
	ceph.Exec(g.t, "radosgw-admin", "quota", "set", "--quota-scope=bucket", "--bucket=full", "--max-objects=0")
	ceph.Exec(g.t, "radosgw-admin", "quota", "enable", "--quota-scope=bucket", "--bucket=full")
	if result := g.try(contract.TaskArchive, ""); !strings.Contains(result, "quota") {
		g.t.Errorf("archiving to a full bucket: got %q", result)
	}
	g.awaitCondition(m, "backup_failed", true)
	wantBackups(0)
	g.write()
	ceph.Exec(g.t, "radosgw-admin", "quota", "disable", "--quota-scope=bucket", "--bucket=full")
	g.do(contract.TaskArchive, "")
	wantBackups(1)
	g.checkLedger()
}
