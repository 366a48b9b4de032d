package membertest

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

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// ObjectStore is a RADOS Gateway behind a proxy that can fail.
type ObjectStore struct {
	cephtest.Gateway
	// Failing is a part of the paths whose connections are cut.
	Failing atomic.Pointer[string]
	// The next request for a base backup gets no answer.
	stallsBackup atomic.Bool
}

// NewObjectStore has one user.
func NewObjectStore(t *testing.T, ceph *cephtest.Lab) *ObjectStore {
	store := &ObjectStore{Gateway: ceph.Gateway(t)}
	store.AccessKey, store.SecretKey = "ARCHIVEKEY", "archive-secret"
	ceph.Exec(t, "radosgw-admin", "user", "create", "--uid=archive", "--display-name=archive",
		"--access-key="+store.AccessKey, "--secret="+store.SecretKey)
	return store
}

// Serve makes the store reachable in a lab.
func (s *ObjectStore) Serve(t *testing.T, lab *agenttest.Lab) *protocol.ObjectStore {
	target, err := url.Parse(s.Endpoint)
	Must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if part := s.Failing.Load(); part != nil && strings.Contains(r.URL.Path, *part) {
			panic(http.ErrAbortHandler)
		}
		if strings.Contains(r.URL.Path, "/base/") && s.stallsBackup.CompareAndSwap(true, false) {
			<-t.Context().Done()
			return
		}
		proxy.ServeHTTP(w, r)
	})
	server := &httptest.Server{Listener: lab.Listen(agenttest.OperatorAddress + ":0"), Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return &protocol.ObjectStore{Endpoint: server.URL}
}

// NewRepository creates a bucket.
func (s *ObjectStore) NewRepository(t *testing.T, bucket string) contract.Repository {
	if status, response := s.Do(http.MethodPut, "/"+bucket, ""); status != http.StatusOK {
		t.Fatal(status, response)
	}
	return contract.Repository{Bucket: bucket, Region: "default", AccessKey: s.AccessKey, SecretKey: s.SecretKey, Passphrase: Password}
}

// moment is a time, and the rows of that time.
type moment struct {
	time time.Time
	rows []int
}

// betweenWrites leaves more than a second on both sides, because not every log has finer times.
func (g *Group) betweenWrites() moment {
	pause := func() time.Time {
		until := clock.Real().Now().Add(1100 * time.Millisecond)
		g.Eventually("a pause", func() bool { return clock.Real().Now().After(until) })
		return until
	}
	g.Write()
	at := moment{rows: g.Rows(agenttest.PrimaryAddress), time: pause()}
	pause()
	g.Write()
	return at
}

// Backups takes a base backup under load, fails over during the next while the object storage is down, and restores to two times
// and to the end. change does more to the source between the backup and the end, and check looks for that in the last copy.
func Backups(t *testing.T, engine contract.Engine, connect Connect, change, check func(*Group)) {
	source, store := NewGroup(t, engine, connect, 3), NewObjectStore(t, cephtest.Start(t))
	repository := store.NewRepository(t, "source")
	source.Store = store.Serve(t, source.Lab)
	source.Config.Users["alice"] = source.Verifier(Password)
	source.Create()
	source.Config.Backups = &contract.Backups{Repository: repository, RetentionDays: 7}
	source.UnderLoad(func(progress func()) {
		progress()
		source.Do(contract.TaskArchive, "")
	})
	source.Do(contract.TaskVerify, "")
	early := source.betweenWrites()
	change(source)

	store.stallsBackup.Store(true)
	source.Config.Tasks = []contract.Task{{ID: "interrupted", Type: contract.TaskBackup}}
	source.Send(source.Members...)
	source.Eventually("the upload of a backup", func() bool { return !store.stallsBackup.Load() })
	source.Config.Tasks = nil
	source.Apply()
	store.Failing.Store(new("/source"))
	primary, _ := source.Primary()
	source.AwaitCondition(primary, "backup_failed", true)
	source.Write()
	source.Replace(primary, primary.Volume)
	late := source.betweenWrites()
	store.Failing.Store(nil)
	source.Apply()
	primary.Run("exec", "test", "!", "-e", member.SnapshotDir)
	source.Do(contract.TaskArchive, "")
	primary, _ = source.Primary()
	if s := source.Status(primary); len(s.Backups) != 1 || s.VerifiedAt.IsZero() {
		t.Errorf("after a failover, the status is %+v, want the one verified backup", s)
	}
	end := moment{rows: source.Rows(agenttest.PrimaryAddress)}
	for _, m := range source.Members {
		m.Run("power-off")
	}

	restore := func(name string, size int, at moment, more func(*Group)) {
		t.Run(name, func(t *testing.T) {
			g := NewGroup(t, engine, connect, size)
			g.Store, g.LastRow = store.Serve(t, g.Lab), source.LastRow
			g.Config.Restore = &contract.Restore{Repository: repository, Time: clock.Real().Now()}
			g.WantRejection("the archive ends before")
			g.Config.Restore = &contract.Restore{Repository: repository, Time: at.time}
			g.Create()
			if rows := g.Rows(agenttest.PrimaryAddress); !slices.Equal(rows, at.rows) {
				t.Errorf("it has %d rows, want the same %d as its source", len(rows), len(at.rows))
			}
			g.WantRefused(Login{User: "alice"})
			g.Steps(more)
		})
	}
	restore("before the failover", 1, early, Restarts)
	restore("after the failover", 1, late, check)
	restore("to the end", 3, end, func(g *Group) {
		Switchover(g)
		check(g)
	})
}

// Damage checks that a verification finds what damage does to a file of the only member, also without space for a trial restore.
// Its result must name the damaged object.
func Damage(g *Group, damage func(), object string) {
	const fill = `fallocate -l $(df --output=size,avail -k /srv/data | awk 'END { print int($2 - $1 * 0.35) }')K /srv/data/ballast`
	m := g.Members[0]
	verify := func(isSound bool) {
		g.T.Helper()
		for _, command := range []string{fill, "rm /srv/data/ballast"} {
			m.Run("exec", "sh", "-c", command)
			result := g.Attempt(contract.TaskVerify, "")
			if isSound && result != "" || !isSound && !strings.Contains(result, object) {
				g.T.Errorf("after %q, the result of the verification is %q", command, result)
			}
		}
		g.AwaitCondition(m, "backup_unverified", !isSound)
		g.Eventually("the archive to have a mark only for a success", func() bool { return g.Status(m).VerifiedAt.IsZero() != isSound })
	}
	g.Do(contract.TaskRestart, m.Name) // This writes all pages.
	g.Do(contract.TaskBackup, "")
	verify(true)
	damage()
	g.Write()
	g.Do(contract.TaskBackup, "")
	verify(false)
}
