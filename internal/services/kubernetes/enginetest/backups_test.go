//go:build linux

package enginetest_test

import (
	"crypto/rand"
	"io"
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
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// newGateway returns one with the keys of a user who may create buckets.
func newGateway(t *testing.T) cephtest.Gateway {
	ceph := cephtest.Start(t)
	gateway := ceph.Gateway(t)
	gateway.AccessKey, gateway.SecretKey = "SNAPSHOTKEY", "snapshot-secret"
	ceph.Exec(t, "radosgw-admin", "user", "create", "--uid=etcd", "--display-name=etcd",
		"--access-key="+gateway.AccessKey, "--secret="+gateway.SecretKey)
	return gateway
}

// serveObjects returns a switch that leaves the members only the right to read.
func (c *cluster) serveObjects(gateway cephtest.Gateway) (isReadOnly *atomic.Bool) {
	target, err := url.Parse(gateway.Endpoint)
	must(c.t, err)
	proxy, isReadOnly := httputil.NewSingleHostReverseProxy(target), new(atomic.Bool)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isReadOnly.Load() && r.Method != http.MethodGet {
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	})
	server := &httptest.Server{Listener: c.Listen(agenttest.OperatorAddress + ":0"), Config: &http.Server{Handler: handler}}
	server.Start()
	c.t.Cleanup(server.Close)
	c.store = &protocol.ObjectStore{Endpoint: server.URL}
	return isReadOnly
}

// wantResult takes a part of the cause of a failure, or nothing for success.
func (c *cluster) wantResult(m *member, key, failure string) (status k8s.Status) {
	c.t.Helper()
	c.Await(m.name, "the result of "+key, func(r protocol.Report) bool {
		status = c.statusIn(r)
		_, hasEnded := status.Results[key]
		return hasEnded
	})
	if got := status.Results[key]; !strings.Contains(got, failure) || failure == "" && got != "" {
		c.t.Fatalf("%s ended on %s with %q; want %q", key, m.name, got, failure)
	}
	return status
}

func (c *cluster) restorePhase(restore k8s.Restore, isCommitted bool, failure string) {
	c.t.Helper()
	restore.IsCommitted = isCommitted
	c.config.Restore = &restore
	c.publish()
	for _, m := range c.members {
		c.wantResult(m, restore.Phase(), failure)
	}
}

func (c *cluster) restoreFully(restore k8s.Restore) {
	c.t.Helper()
	c.restorePhase(restore, false, "")
	c.restorePhase(restore, true, "")
}

// savepoint is a backup and the entries in it.
type savepoint struct {
	repository k8s.Repository
	backup     string
	entries    []string
}

func (p savepoint) newRestore() k8s.Restore {
	return k8s.Restore{ID: rand.Text(), Repository: p.repository, Backup: p.backup, RequestedAt: time.Now()}
}

func TestBackups(t *testing.T) {
	c, gateway := newCluster(t, 1), newGateway(t)
	defer c.keep()
	l := newLedger(c)
	point := takeBackups(l, gateway)
	onlyTheAgentReachesTheStore(t, c.members[0])
	restoreInPlace(l, point)
	c.members[0].Run("power-off")

	other := newCluster(t, 3)
	defer other.keep()
	other.serveObjects(gateway).Store(true)
	restoreElsewhere(newLedger(other), point)
}

func takeBackups(l *ledger, gateway cephtest.Gateway) savepoint {
	const expired = "20200101-000000-v1.33-auto"
	for _, path := range []string{"/snapshots", "/snapshots/etcd/" + expired} {
		if status, response := gateway.Do(http.MethodPut, path, ""); status != http.StatusOK {
			l.t.Fatal(status, response)
		}
	}
	repository := k8s.Repository{
		Bucket:     "snapshots",
		Region:     "default",
		AccessKey:  gateway.AccessKey,
		SecretKey:  gateway.SecretKey,
		Passphrase: rand.Text(),
	}
	isReadOnly, m := l.serveObjects(gateway), l.members[0]
	isReadOnly.Store(true)
	l.config.Backups = &k8s.Backups{Repository: repository, RetentionDays: 7, Request: "refused"}
	l.create()
	l.wantResult(m, "refused", "403")
	l.awaitCondition(m, "backup_failed", "403")
	l.awaitCondition(m, "backup_overdue", "two hours")

	isReadOnly.Store(false)
	l.config.Backups.Request = ""
	l.publish()
	first := l.awaitStatus("only a new backup", func(s k8s.Status) bool {
		return len(s.Backups) == 1 && s.Backups[0].Name != expired
	}).Backups[0]

	l.check("the first backup")
	l.config.Backups.Request = "wanted"
	l.publish()
	l.wantResult(m, "wanted", "")
	m.systemctl("restart", "hcp-agent")
	l.apply()
	added := slices.DeleteFunc(l.wantResult(m, "wanted", "").Backups, func(b k8s.Backup) bool { return b == first })
	if len(added) != 1 {
		l.t.Fatalf("one request made the backups %v", added)
	}
	return savepoint{repository, added[0].Name, slices.Clip(l.acknowledged)}
}

func onlyTheAgentReachesTheStore(t *testing.T, m *member) {
	for account, isAllowed := range map[string]bool{"root": true, "kube-apiserver": false} {
		_, err := m.Try("exec", "ip", "netns", "exec", "tenant", "setpriv", "--reuid="+account, "bash", "-c", ": </dev/tcp/127.0.0.1/9000")
		if (err == nil) != isAllowed {
			t.Errorf("connecting to the object store as %s: %v", account, err)
		}
	}
}

func restoreInPlace(l *ledger, point savepoint) {
	missing, locked := point.newRestore(), point.newRestore()
	missing.Backup, locked.Repository.Passphrase = "missing", "wrong"
	l.restorePhase(missing, false, "NoSuchKey")
	l.restorePhase(locked, false, "another key")
	outdated := point.newRestore()
	outdated.Backup, outdated.IsLatest = "20200101-000000-v1.33-auto", true
	l.restorePhase(outdated, false, "the later backup")

	for range 2 {
		restore := point.newRestore()
		l.restorePhase(restore, false, "")
		revision := l.check("a fetch")
		l.restorePhase(restore, true, "")
		l.acknowledged = point.entries
		l.check("a restore")
		var event struct{ Object struct{ Code int } }
		must(l.t, l.request(http.MethodGet, ledgerPath+"?watch=true&resourceVersion="+revision, nil, &event))
		if event.Object.Code != http.StatusGone {
			l.t.Errorf("a watch from before the restore goes on with %+v", event)
		}
	}

	l.replace(l.members[0], l.members[0].volume)
	l.restoreFully(*l.config.Restore)
	l.check("a replay on a new VM")

	l.replace(l.members[0], l.NewVolume("2G"))
	l.restoreFully(point.newRestore())
	l.acknowledged = point.entries
	l.check("a restore to an empty volume")
}

func restoreElsewhere(l *ledger, point savepoint) {
	for _, m := range l.members {
		l.config.Versions[m.name] = k8s.Versions()[1]
	}
	l.create()
	restore, late := point.newRestore(), l.members[2]
	l.restorePhase(restore, false, "")
	late.Run("power-off")
	l.config.Restore.IsCommitted = true
	l.publish()
	for _, m := range l.members[:2] {
		l.wantResult(m, l.config.Restore.Phase(), "")
	}
	l.acknowledged = point.entries
	l.check("a restore on two of three members")
	late.Run("start")
	l.restorePhase(restore, true, "")

	l.replace(l.members[0], l.NewVolume("2G"))
	l.restorePhase(restore, true, "")
	l.restoreFully(restore)
	l.check("a replay with an empty volume")

	trusted := l.kubectl("get", "--namespace=kube-system", "configmap/extension-apiserver-authentication",
		"--output=jsonpath={.data.client-ca-file}")
	if trusted != strings.TrimSpace(l.config.Keys.CA.Certificate) {
		l.t.Errorf("aggregated APIs trust other authorities than the cluster's:\n%s", trusted)
	}
}
