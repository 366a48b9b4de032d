package servicevms

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"time"
)

const (
	day = 24 * time.Hour
	// A member's certificate is renewed halfway, so it outlasts half a year without hcpd.
	certificateLife, renewAfter = 365 * day, 180 * day
	authorityLife               = 30 * 365 * day
)

// KeyPair is in PEM.
type KeyPair struct {
	Certificate string `json:"certificate"`
	Key         string `json:"key"`
}

// NewAuthority returns a self-signed certificate authority.
func NewAuthority(name string, now time.Time) (KeyPair, error) {
	return issue(nil, now, &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		NotAfter:              now.Add(authorityLife),
		KeyUsage:              x509.KeyUsageCertSign,
		IsCA:                  true,
		MaxPathLenZero:        true,
		BasicConstraintsValid: true,
	})
}

// certify issues a member's certificate.
func (authority KeyPair) certify(s seat, now time.Time) (KeyPair, error) {
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: s.Name},
		NotAfter:    now.Add(certificateLife),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{s.Name, "localhost"},
		IPAddresses: []net.IP{net.ParseIP(s.address()), net.IPv4(127, 0, 0, 1)},
	}
	for _, ip := range s.Network.VirtualIPs {
		template.IPAddresses = append(template.IPAddresses, net.ParseIP(ip))
		template.DNSNames = append(template.DNSNames, ip) // libpq before version 15 compares an address only with the names.
	}
	return authority.Issue(template, now)
}

// Issue certifies a new key.
func (authority KeyPair) Issue(template *x509.Certificate, now time.Time) (KeyPair, error) {
	signer, err := tls.X509KeyPair([]byte(authority.Certificate), []byte(authority.Key))
	if err != nil {
		return KeyPair{}, err
	}
	return issue(&signer, now, template)
}

// issue certifies a new key, which signs for itself if signer is nil.
func issue(signer *tls.Certificate, now time.Time, template *x509.Certificate) (KeyPair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return KeyPair{}, err
	}
	signer = cmp.Or(signer, &tls.Certificate{Leaf: template, PrivateKey: key})
	template.NotBefore = now.Add(-day) // A guest may take its host's local time for UTC.
	certificate, err := x509.CreateCertificate(rand.Reader, template, signer.Leaf, key.Public(), signer.PrivateKey)
	if err != nil {
		return KeyPair{}, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	encode := func(label string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: der}))
	}
	return KeyPair{encode("CERTIFICATE", certificate), encode("PRIVATE KEY", private)}, err
}
