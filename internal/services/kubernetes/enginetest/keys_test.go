//go:build linux

package enginetest_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

func newAuthority(t *testing.T) k8s.KeyPair {
	return issue(t, nil, &x509.Certificate{
		Subject:               pkix.Name{CommonName: rand.Text()},
		KeyUsage:              x509.KeyUsageCertSign,
		IsCA:                  true,
		BasicConstraintsValid: true,
	})
}

// issue certifies a new key, which signs for itself if authority is nil.
func issue(t *testing.T, authority *k8s.KeyPair, template *x509.Certificate) k8s.KeyPair {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	signer := tls.Certificate{Leaf: template, PrivateKey: key}
	if authority != nil {
		signer = load(t, *authority)
	}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(10, 0, 0)
	certificate, err := x509.CreateCertificate(rand.Reader, template, signer.Leaf, key.Public(), signer.PrivateKey)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return k8s.KeyPair{
		Certificate: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})),
		Key:         string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})),
	}
}

func load(t *testing.T, pair k8s.KeyPair) tls.Certificate {
	loaded, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
	must(t, err)
	return loaded
}

// newKubeconfig returns a path.
func (c *cluster) newKubeconfig(user string, groups ...string) string {
	const format = `{apiVersion: v1, kind: Config, current-context: lab, contexts: [{name: lab, context: {cluster: lab, user: lab}}],
clusters: [{name: lab, cluster: {server: "https://%s:%d", certificate-authority-data: %s}}],
users: [{name: lab, user: {client-certificate-data: %s, client-key-data: %s}}]}`
	ca := c.config.Keys.CA
	pair := issue(c.t, &ca, &x509.Certificate{Subject: pkix.Name{CommonName: user, Organization: groups}})
	embed := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	content := fmt.Appendf(nil, format, agenttest.PrimaryAddress, k8s.Port, embed(ca.Certificate), embed(pair.Certificate), embed(pair.Key))
	path := filepath.Join(c.t.TempDir(), "kubeconfig")
	must(c.t, os.WriteFile(path, content, 0o600))
	return path
}
