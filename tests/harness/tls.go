package harness

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Certificate is a self-signed certificate for 127.0.0.1 and example.com.
type Certificate struct {
	CertFile, KeyFile string
	roots             *x509.CertPool
}

// NewCertificate writes the certificate of net/http/httptest to files.
func NewCertificate(t testing.TB) *Certificate {
	t.Helper()
	s := httptest.NewTLSServer(nil)
	s.Close()
	return writeCertificate(t, s.Certificate(), s.TLS.Certificates[0].PrivateKey)
}

// NewCertificate makes one for example.com and every address of the network.
func (n *Network) NewCertificate() *Certificate {
	n.t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	n.must(err)
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "example.com"},
		DNSNames:              []string{"example.com"},
		NotAfter:              time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA:                  true,
		BasicConstraintsValid: true,
	}
	for i := 1; i < 255; i++ {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(n.subnet+strconv.Itoa(i)))
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	n.must(err)
	cert, err := x509.ParseCertificate(der)
	n.must(err)
	return writeCertificate(n.t, cert, private)
}

func writeCertificate(t testing.TB, cert *x509.Certificate, private any) *Certificate {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	c := &Certificate{CertFile: filepath.Join(dir, "tls.crt"), KeyFile: filepath.Join(dir, "tls.key"), roots: x509.NewCertPool()}
	c.roots.AddCert(cert)
	blocks := map[string]*pem.Block{c.CertFile: {Type: "CERTIFICATE", Bytes: cert.Raw}, c.KeyFile: {Type: "PRIVATE KEY", Bytes: key}}
	for file, block := range blocks {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// Trust is the configuration of a client that trusts only this certificate.
func (c *Certificate) Trust() *tls.Config { return &tls.Config{RootCAs: c.roots} }

// serveTLS makes a node that has not been started serve its API with the certificate.
func (n *Node) serveTLS(c *Certificate) {
	n.URL = strings.Replace(n.URL, "http:", "https:", 1)
	n.args = append(n.args, "--tls.cert", c.CertFile, "--tls.key", c.KeyFile)
	for _, client := range []*Client{n.P, n.Q, n.Ops} {
		client.http.Transport.(*http.Transport).TLSClientConfig = c.Trust()
	}
}
