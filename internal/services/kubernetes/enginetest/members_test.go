//go:build linux

package enginetest_test

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func (m *member) systemctl(args ...string) string {
	return m.Run("exec", append([]string{"systemctl"}, args...)...)
}

func (m *member) engineProcesses() []string {
	return slices.Sorted(strings.FieldsSeq(m.systemctl("show", "--property=MainPID", "--value", "hcp-control-*")))
}

// override restarts an engine with another value of a variable.
func (c *cluster) override(m *member, engine, variable string) (undo func()) {
	unit := "hcp-control-" + engine + ".service"
	dropIns := m.Path("/run/systemd/system/" + unit + ".d")
	restart := func(err error) {
		must(c.t, err)
		m.systemctl("daemon-reload")
		m.systemctl("restart", unit)
	}
	restart(cmp.Or(
		os.MkdirAll(dropIns, 0o755),
		os.WriteFile(m.Path("/run/override.env"), []byte(variable), 0o600),
		os.WriteFile(dropIns+"/override.conf", []byte("[Service]\nEnvironmentFile=/run/override.env\n"), 0o644)))
	return func() { restart(os.RemoveAll(dropIns)) }
}

func TestOneMember(t *testing.T) {
	c := newCluster(t, 1)
	defer c.keep()
	c.create()
	l, m := newLedger(c), c.members[0]
	l.check("the start")
	changesRestartNothing(l, m)
	webhooksReachPods(l, m)
	aFullEtcdRecovers(l, m)

	undo := c.override(m, "kube-controller-manager", "POD_CIDR=nonsense")
	if c.awaitCondition(m, "engine_failed", "nonsense").IsReady {
		t.Error("the member is ready without its controller manager")
	}
	undo()

	c.config.Versions[m.name] = "1.99"
	c.publish()
	c.Await(m.name, "a rejection", func(r protocol.Report) bool { return strings.Contains(r.Rejection, "does not have Kubernetes 1.99") })
	c.switchVersion(m, k8s.Versions()[1])
	l.check("an upgrade")
	c.nothingNeedsWatchProgress(m)

	volume := m.volume
	c.replace(m, c.NewVolume("2G"))
	c.publish()
	if c.awaitCondition(m, "start_failed", "has no data").IsReady {
		t.Error("the member is ready on an empty volume")
	}
	c.replace(m, volume)
	c.apply()
	l.check("a new VM")

	c.Close()
	m.Run("power-off")
	m.Run("start")
	l.check("a power cut without hcpd")
}

func (c *cluster) switchVersion(m *member, version string) {
	c.config.Versions[m.name] = version
	c.apply()
	if got := c.statusIn(c.Report(m.name)).Version; !strings.HasPrefix(got, version+".") {
		c.t.Fatalf("%s is ready with version %s; want %s", m.name, got, version)
	}
}

func (c *cluster) nothingNeedsWatchProgress(m *member) {
	metrics := c.kubectl("get", "--raw=/metrics")
	for _, gate := range []string{"WatchList", "SizeBasedListCostEstimate"} {
		if !strings.Contains(metrics, fmt.Sprintf(`{name=%q,stage="BETA"} 0`, gate)) {
			c.t.Errorf("the feature %s is not off", gate)
		}
	}
	if strings.Contains(m.Run("exec", "journalctl", "--unit=hcp-control-*"), "watchlist request ended") {
		c.t.Error("an engine has tried to stream a list")
	}
}

func changesRestartNothing(l *ledger, m *member) {
	before := m.engineProcesses()
	m.systemctl("restart", "hcp-agent")
	m.document.TLS = l.Document(k8s.Service, m.name, l.lastHost).TLS
	l.config.Names, l.identity.ServerName = []string{"api.example.test"}, "api.example.test"
	l.apply()
	l.check("new certificates")
	if after := m.engineProcesses(); !slices.Equal(before, after) {
		l.t.Errorf("the engines were the processes %v, and now are %v", before, after)
	}
}

// webhooksReachPods lets the lab play a node and its pod.
func webhooksReachPods(l *ledger, m *member) {
	l.config.Pools = map[string]k8s.Pool{"pool": {Name: "pool", Nodes: map[string]k8s.Node{"n1": {Address: agenttest.ClientAddress}}}}
	l.apply()
	l.applyManifest(`{apiVersion: v1, kind: Node, metadata: {name: n1}}`)
	l.eventually("a route to the node's pods", func() bool {
		return strings.Contains(m.Run("exec", "ip", "-netns", "tenant", "route"), "10.244.0.0/24 via "+agenttest.ClientAddress)
	})
	l.Run("ip", "address", "add", "10.244.0.5/32", "dev", "lo")
	pair := issue(l.t, nil, &x509.Certificate{DNSNames: []string{"hook.default.svc"}})
	pod := &httptest.Server{
		Listener: l.Listen("10.244.0.5:8443"),
		TLS:      &tls.Config{Certificates: []tls.Certificate{load(l.t, pair)}},
		Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "greetings from the pod", http.StatusInternalServerError)
		})},
	}
	pod.StartTLS()
	defer pod.Close()
	l.applyManifest(`---
{apiVersion: v1, kind: Service, metadata: {name: hook}, spec: {ports: [{port: 443}]}}
---
{apiVersion: v1, kind: Endpoints, metadata: {name: hook}, subsets: [{addresses: [{ip: 10.244.0.5}], ports: [{port: 8443}]}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: hook}
webhooks:
- name: hook.example.test
  admissionReviewVersions: [v1]
  sideEffects: None
  rules: [{operations: ["*"], apiGroups: [""], apiVersions: [v1], resources: [configmaps]}]
  matchConditions: [{name: hooked, expression: "request.name == 'hooked'"}]
  clientConfig: {service: {namespace: default, name: hook}, caBundle: ` + base64.StdEncoding.EncodeToString([]byte(pair.Certificate)) + `}`)
	l.eventually("the webhook's answer", func() bool { return strings.Contains(fmt.Sprint(l.put("hooked", "")), "greetings from the pod") })
}

func aFullEtcdRecovers(l *ledger, m *member) {
	defer l.override(m, "etcd", "ETCD_QUOTA_BACKEND_BYTES=8000000")()
	l.eventually("etcd to be full", func() bool {
		return strings.Contains(fmt.Sprint(l.put("large", strings.Repeat(rand.Text(), 30000))), "database space exceeded")
	})
	l.check("a full etcd")
}

func TestThreeMembers(t *testing.T) {
	c := newCluster(t, 3)
	defer c.keep()
	c.create()
	l := newLedger(c)
	l.check("the start")

	first := c.leader()
	c.config.Avoid = first.name
	c.apply()
	second := c.leader(first)
	c.Await(first.name, "that it has resigned", func(r protocol.Report) bool { return !r.IsLeader && c.statusIn(r).Cluster == nil })
	c.switchVersion(first, k8s.Versions()[1])
	l.check("a hand-over and an upgrade")

	second.systemctl("stop", "hcp-control-kube-apiserver")
	l.check("the loss of an API server")
	third := c.leader(first, second)
	third.systemctl("stop", "hcp-control-kube-apiserver")
	l.check("the loss of all API servers but the one to avoid")
	second.systemctl("start", "hcp-control-kube-apiserver")
	third.systemctl("start", "hcp-control-kube-apiserver")
	c.config.Avoid = ""
	c.apply()

	isolated := c.leader()
	c.Run("ip", "link", "set", isolated.TenantLink, "nomaster")
	l.check("a partition")
	c.Await(isolated.name, "that it is cut off", func(r protocol.Report) bool { return !r.IsLeader && !r.IsReady && len(r.Unreachable) == 2 })
	c.Await(c.leader().name, "its lost peer", func(r protocol.Report) bool { return slices.Equal(r.Unreachable, []string{isolated.name}) })
	c.replace(isolated, c.NewVolume("2G"))
	c.apply()
	l.check("an empty volume")

	for _, m := range c.members {
		m.Run("power-off")
	}
	for _, m := range c.members {
		c.replace(m, m.volume)
		c.publish()
		c.Await(m.name, "its document", func(r protocol.Report) bool { return r.Applied == c.generation })
	}
	c.apply()
	l.check("three new VMs without a quorum")

	last := c.leader()
	c.Close()
	last.Run("power-off")
	l.check("the loss of the leader without hcpd")
}
