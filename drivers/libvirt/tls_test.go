package libvirt_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt"
)

type certificate struct {
	cert            *x509.Certificate
	key             *ecdsa.PrivateKey
	certPEM, keyPEM string
}

// issue makes a certificate for 127.0.0.1, or a CA if there is no issuer.
func issue(t *testing.T, name string, issuer *certificate) *certificate {
	t.Helper()
	must := lab{TB: t}.must
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(err, "generate a key")
	c := &certificate{key: key, cert: &x509.Certificate{SerialNumber: new(big.Int).SetBytes([]byte(name)), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Unix(1e9, 0), NotAfter: time.Unix(4e9, 0), BasicConstraintsValid: true}}
	if issuer == nil {
		issuer, c.cert.IsCA, c.cert.KeyUsage = c, true, x509.KeyUsageCertSign
	} else {
		c.cert.KeyUsage, c.cert.IPAddresses = x509.KeyUsageDigitalSignature|x509.KeyUsageKeyEncipherment, []net.IP{net.IPv4(127, 0, 0, 1)}
		c.cert.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}
	der, err := x509.CreateCertificate(rand.Reader, c.cert, issuer.cert, key.Public(), issuer.key)
	must(err, "sign a certificate")
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	must(err, "encode a key")
	c.certPEM = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	c.keyPEM = string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}))
	return c
}

// tlsHost starts a private host that listens for TLS, and returns a port here that leads to it.
func tlsHost(t *testing.T, ca *certificate) (port string) {
	t.Helper()
	hosts(t)
	must := lab{TB: t}.must
	p, server := peer{"lv-tls"}, issue(t, "server", ca)
	dir := filepath.Join(peers.dir, p.name)
	must(os.MkdirAll(filepath.Join(dir, "etc/tls"), 0o700), "make the certificate folder")
	for name, text := range map[string]string{"ca.pem": ca.certPEM, "cert.pem": server.certPEM, "key.pem": server.keyPEM} {
		must(os.WriteFile(filepath.Join(dir, "etc/tls", name), []byte(text), 0o600), "write "+name)
	}
	t.Cleanup(func() { _, err := script("remove", p.name); must(err, "remove the host") })
	_, err := script("start", p.name, dir)
	must(err, "start the host")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err, "listen")
	var wg sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); wg.Wait() })
	wg.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := p.port(16514)
			if err != nil {
				t.Error(err)
				_ = near.Close()
				continue
			}
			wg.Go(func() { _, _ = io.Copy(far, near); _ = far.Close() })
			wg.Go(func() { _, _ = io.Copy(near, far); _ = near.Close() })
		}
	})
	_, port, _ = net.SplitHostPort(l.Addr().String())
	return port
}

func TestTLSHost(t *testing.T) {
	ca, otherCA := issue(t, "ca", nil), issue(t, "other", nil)
	port, client := tlsHost(t, ca), issue(t, "hcp", ca)
	open := func(host string, ca, client *certificate) lab {
		creds, _ := json.Marshal(map[string]string{"ca": ca.certPEM, "client_cert": client.certPEM, "client_key": client.keyPEM})
		d, err := libvirt.Open(t.Context(), drivers.Config{Endpoint: "qemu+tls://" + host + ":" + port + "/system", Credentials: creds, CallTimeout: time.Minute})
		lab{TB: t}.must(err, "open the driver")
		t.Cleanup(func() { _ = d.Close() })
		return lab{t, d}
	}
	for what, l := range map[string]lab{
		"an untrusted server": open("127.0.0.1", otherCA, client),
		"another server name": open("localhost", ca, client),
		"an untrusted client": open("127.0.0.1", ca, issue(t, "hcp", otherCA)),
	} {
		_, err := l.Probe(t.Context())
		wantReason(t, what, err, "auth_failed")
	}
	_, err := libvirt.Open(t.Context(), drivers.Config{Endpoint: "qemu+tls://127.0.0.1:" + port + "/system"})
	wantReason(t, "no credentials", err, "invalid_credentials")

	l := open("127.0.0.1", ca, client)
	caps := l.probe().Capabilities
	if caps.Has(hcp.CapConsole) || caps.Has(hcp.CapSPICEConsole) || !caps.Has(hcp.CapSerialConsole) {
		t.Errorf("the capabilities are %v, want only the serial console", caps)
	}
	s, raw := l.spec(hcp.FirmwareBIOS), strings.Repeat("over TLS ", 1<<16)
	s.Image, err = l.Driver.(drivers.ImageImporter).ImportImage(t.Context(), "x", sha([]byte(raw)), int64(len(raw)), strings.NewReader(raw))
	l.must(err, "import")
	ref := l.create(s)
	l.start(s, ref)
	consoles := l.Driver.(drivers.ConsoleOpener)
	serial, err := consoles.OpenConsole(t.Context(), s.VM, ref, hcp.ConsoleSerial)
	l.must(err, "open the serial console")
	_ = serial.Close()
	for _, typ := range []hcp.ConsoleType{hcp.ConsoleVNC, hcp.ConsoleSPICE} {
		_, err := consoles.OpenConsole(t.Context(), s.VM, ref, typ)
		wantReason(t, "the console "+string(typ), err, "console_type")
	}
}
