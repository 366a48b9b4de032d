package agenttest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// The addresses on the tenant's subnet that are not a member's.
const (
	ClientAddress  = "10.0.0.1"
	PrimaryAddress = "10.0.0.2"
	ReadAddress    = "10.0.0.3"
)

// CA makes the documents of one group.
type CA struct {
	PEM         string
	t           testing.TB
	certificate *x509.Certificate
	key         *ecdsa.PrivateKey
}

// NewCA returns one with a new key.
func NewCA(t testing.TB) *CA {
	ca := &CA{t: t, key: newKey(t), certificate: &x509.Certificate{
		Subject:               pkix.Name{CommonName: Group},
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	}}
	ca.PEM = ca.sign(ca.certificate, ca.key)
	return ca
}

// Document returns the first document of a member at 10.0.0.HOST. It has no other peers, no ports and no Config.
func (ca *CA) Document(service, member string, host byte) protocol.Document {
	address := fmt.Sprint("10.0.0.", host)
	return protocol.Document{
		Version:    protocol.Version,
		Generation: 1,
		Group:      Group,
		Service:    service,
		Member:     member,
		Peers:      []protocol.Peer{{Name: member, Address: address}},
		Network: protocol.Network{
			MAC:          fmt.Sprintf("02:00:00:00:01:%02x", host),
			Address:      address + "/24",
			Gateway:      ClientAddress,
			VirtualIPs:   map[string]string{"primary": PrimaryAddress, "read": ReadAddress},
			AllowedCIDRs: []string{"10.0.0.0/24"},
		},
		VolumeSerial: "volume-of-" + member,
		TLS:          ca.issue(member, address),
		Secret:       "the secret of the test group",
	}
}

func (ca *CA) issue(member, address string) protocol.TLS {
	key := newKey(ca.t)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	must(ca.t, err)
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: member},
		DNSNames:    []string{member, "localhost"},
		IPAddresses: []net.IP{net.ParseIP(address), net.ParseIP(PrimaryAddress), net.ParseIP(ReadAddress), {127, 0, 0, 1}},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	return protocol.TLS{CA: ca.PEM, Certificate: ca.sign(template, key), Key: encode("PRIVATE KEY", der)}
}

func (ca *CA) sign(template *x509.Certificate, subject *ecdsa.PrivateKey) string {
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	der, err := x509.CreateCertificate(rand.Reader, template, ca.certificate, subject.Public(), ca.key)
	must(ca.t, err)
	return encode("CERTIFICATE", der)
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	return key
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
