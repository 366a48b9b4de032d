//go:build linux

package enginetest_test

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

const ledgerPath = "/api/v1/namespaces/default/configmaps"

// ledger is a client at the virtual IP that remembers which of its writes were acknowledged.
type ledger struct {
	*cluster
	identity     *tls.Config
	acknowledged []string
}

func newLedger(c *cluster) *ledger {
	admin := pkix.Name{CommonName: "ledger", Organization: []string{"system:masters"}}
	pair := issue(c.t, &c.config.Keys.CA, &x509.Certificate{Subject: admin})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(c.config.Keys.CA.Certificate))
	return &ledger{cluster: c, identity: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{load(c.t, pair)}}}
}

// request uses a new connection.
func (l *ledger) request(method, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(l.t.Context(), 5*time.Second)
	defer cancel()
	client := kubeapi.New(fmt.Sprintf("https://%s:%d", agenttest.PrimaryAddress, k8s.Port), l.identity, l.Dial)
	defer client.Close()
	return client.Do(ctx, method, path, in, out)
}

func (l *ledger) put(name, content string) error {
	return l.request(kubeapi.Apply, ledgerPath+"/"+name, map[string]any{
		"apiVersion": "v1",
		"kind":       "ConfigMap",
		"metadata":   map[string]string{"name": name},
		"data":       map[string]string{"content": content},
	}, nil)
}

// check waits until the cluster takes a write, and compares its entries with those acknowledged. It returns the revision.
func (l *ledger) check(after string) string {
	l.t.Helper()
	l.t.Log(time.Now().Format(time.TimeOnly), "checking the data after", after)
	name := "entry-" + strings.ToLower(rand.Text())
	l.eventually("a write after "+after, func() bool { return l.put(name, after) == nil })
	l.acknowledged = append(l.acknowledged, name)

	var list struct {
		Metadata struct{ ResourceVersion string }
		Items    []struct{ Metadata struct{ Name string } }
	}
	l.eventually("a read after "+after, func() bool { return l.request(http.MethodGet, ledgerPath, nil, &list) == nil })
	var found []string
	for _, item := range list.Items {
		if strings.HasPrefix(item.Metadata.Name, "entry-") {
			found = append(found, item.Metadata.Name)
		}
	}
	if want := slices.Sorted(slices.Values(l.acknowledged)); !slices.Equal(found, want) {
		l.t.Fatalf("after %s, the cluster has %v; want %v", after, found, want)
	}
	return list.Metadata.ResourceVersion
}
