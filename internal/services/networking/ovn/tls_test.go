package ovn

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
)

type identity struct {
	template  *x509.Certificate
	signer    *ecdsa.PrivateKey
	cert, key hcp.Secret
}

// issue returns a CA if ca is nil.
func issue(t *testing.T, ca *identity, names ...string) *identity {
	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	id := &identity{signer: signer, template: &x509.Certificate{Subject: pkix.Name{CommonName: rand.Text()}, DNSNames: names,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: ca == nil, BasicConstraintsValid: true}}
	if ca == nil {
		ca = id
	}
	cert, err := x509.CreateCertificate(rand.Reader, id.template, ca.template, &signer.PublicKey, ca.signer)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(signer)
	if err != nil {
		t.Fatal(err)
	}
	id.cert = hcp.Secret(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))
	id.key = hcp.Secret(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	return id
}

func TestTLS(t *testing.T) {
	t.Parallel()
	c, ca, otherCA := ovntest.New(t), issue(t, nil), issue(t, nil)
	serve := func(name string, id *identity) string {
		for suffix, content := range map[string]hcp.Secret{".key": id.key, ".cert": id.cert, ".ca": ca.cert} {
			if err := os.WriteFile(filepath.Join(c.Dir, name+suffix), []byte(content.Reveal()), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		c.Run("ovsdb-tool", "create", name+".db", filepath.Join(ovntest.SchemaDir, "ovn-nb.ovsschema"))
		c.Serve(name, "--remote=pssl:0:127.0.0.1", "-p", name+".key", "-c", name+".cert", "-C", name+".ca")
		var port []string
		c.Await("the port", func() bool {
			port = regexp.MustCompile(`listening on port (\d+)\n`).FindStringSubmatch(c.Log(name))
			return port != nil
		})
		return "ssl:127.0.0.1:" + port[1]
	}
	nameless, named, client := serve("nameless", issue(t, ca)), serve("named", issue(t, ca, "ovn.example")), issue(t, ca)
	for _, test := range []struct {
		name, endpoint, serverName string
		ca, client                 *identity
		want                       string
	}{
		{"no name", nameless, "", ca, client, ""},
		{"the expected name", named, "ovn.example", ca, client, ""},
		{"another name", named, "", ca, client, "cannot validate certificate for 127.0.0.1"},
		{"an unknown server", nameless, "", otherCA, client, "unknown authority"},
		{"an unknown client", nameless, "", ca, issue(t, otherCA), nameless},
	} {
		t.Run(test.name, func(t *testing.T) {
			p := openProvider(t, backend.Config{Endpoint: test.endpoint, Clock: clock.Real(), Options: map[string]string{"tls_server_name": test.serverName},
				Credentials: map[string]hcp.Secret{"ca": test.ca.cert, "cert": test.client.cert, "key": test.client.key}})
			if _, err := p.Drifted(t.Context(), nil); test.want != "" {
				expectError(t, err, hcp.CodeProviderUnavailable, test.want)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
	_, err := Driver().Open(backend.Config{Endpoint: named, Credentials: map[string]hcp.Secret{"ca": ca.cert, "cert": client.cert, "key": ca.key}})
	expectError(t, err, hcp.CodeInvalidRequest, "cert and key")
}
