package controlplane

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/controlplane/snapshots"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestOnlyANewClusterStartsWithoutData(t *testing.T) {
	urls := []string{peerURL("m1")}
	awaited, hasRun := roster{{ID: 1, Name: "m1", PeerURLs: urls}}, roster{{ID: 1, Name: "m1", PeerURLs: urls, ClientURLs: urls}}
	isNew := config{MayInitialize: true}
	for name, c := range map[string]struct {
		config  config
		rosters []roster
		want    bool
	}{
		"the first to start":       {isNew, nil, true},
		"awaited by the others":    {isNew, []roster{awaited, awaited}, true},
		"alone in an old cluster":  {config{}, nil, false},
		"one peer has seen it run": {isNew, []roster{awaited, hasRun}, false},
		"removed":                  {isNew, []roster{{}}, false},
		"added again":              {isNew, []roster{{{ID: 2, PeerURLs: urls}}}, false},
		"after a restore":          {config{MayInitialize: true, Restore: &k8s.Restore{IsCommitted: true}}, nil, false},
	} {
		rosters := map[protocol.Peer]roster{}
		for i, members := range c.rosters {
			rosters[protocol.Peer{Name: fmt.Sprint("m", i+2)}] = members
		}
		s := spec{Document: protocol.Document{Member: "m1"}, config: c.config}
		if got := s.mayFound(rosters); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestARestoreNeedsAMatchingSource(t *testing.T) {
	s := spec{version: "1.34", config: config{PodCIDR: "pods", ServiceCIDR: "services"}}
	for source, want := range map[snapshots.Source]string{
		{Version: "1.33", PodCIDR: "pods", ServiceCIDR: "services"}:  "<nil>",
		{Version: "1.34", PodCIDR: "pods", ServiceCIDR: "services"}:  "<nil>",
		{Version: "1.35", PodCIDR: "pods", ServiceCIDR: "services"}:  "newer",
		{Version: "1.100", PodCIDR: "pods", ServiceCIDR: "services"}: "newer",
		{Version: "1.34", PodCIDR: "other", ServiceCIDR: "services"}: "pod CIDR other",
		{Version: "1.34", PodCIDR: "pods", ServiceCIDR: "other"}:     "service CIDR other",
	} {
		if got := fmt.Sprint(s.checkSource(source)); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, want %s", source, got, want)
		}
	}
}

func TestSpaceIsReportedBeforeItRunsOut(t *testing.T) {
	for want, c := range map[string]struct {
		etcd etcdStatus
		free int64
	}{
		"":                   {etcdStatus{Size: quota - mib, InUse: mib}, quota},
		"etcd_nearly_full":   {etcdStatus{InUse: quota * 9 / 10}, 2 * quota},
		"etcd_full":          {etcdStatus{Errors: []string{"memberID:1 alarm:NOSPACE"}}, quota},
		"volume_nearly_full": {etcdStatus{InUse: quota / 2}, quota / 2},
	} {
		if got, _ := errors.AsType[agent.Fault](checkSpace(c.etcd, c.free)); got.Reason != want {
			t.Errorf("got %q, want %q", got.Reason, want)
		}
	}
}

func TestACauseIsInTheEnginesWords(t *testing.T) {
	const exited = "\nunit: Failed with result 'oom-kill'.\n"
	for _, c := range []struct{ probe, journal, want string }{
		{"refused", "I0101 all is well", "refused"},
		{"refused", exited, "Failed with result 'oom-kill'"},
		{"refused", "Error: old\nError: unknown flag" + exited, "unknown flag"},
		{"refused", `{"level":"fatal","ts":1,"msg":"bad WAL","stacktrace":"main"}` + exited, `"bad WAL"`},
		{"refused", "E0101 a.go:1] old\nE0101 a.go:2] bad CIDR\nunit: Main process exited, code=exited" + exited, "bad CIDR"},
		{"[+]ping ok\n[-]etcd failed: reason withheld", exited, "the health check etcd failed"},
	} {
		if got := cause(errors.New(c.probe), c.journal); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestCertificatesAreRenewedOnlyWhenNeeded(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	names, issuedAt := []string{"kubernetes", "10.0.0.2"}, time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	l := leaf{signer: tls.Certificate{Leaf: &x509.Certificate{}, PrivateKey: key}, user: "test", names: names}
	first, err := l.renew("", issuedAt)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		age       time.Duration
		names     []string
		isRenewed bool
	}{
		{180 * day, names, false},
		{185 * day, names, true},
		{-2 * day, names, true},
		{0, names[:1], true},
		{0, names[1:], true},
	} {
		l.names = c.names
		if next, err := l.renew(first, issuedAt.Add(c.age)); err != nil || (next != first) != c.isRenewed {
			t.Errorf("%+v: renewed: %t, error: %v", c, next != first, err)
		}
	}
}
