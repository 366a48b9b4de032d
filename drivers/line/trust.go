package line

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
)

// UntrustedError is a server that shows a certificate which nobody vouches for.
type UntrustedError struct {
	Fingerprint string // SHA-256, in hex: what an operator may compare and pin
	Err         error
}

func (e *UntrustedError) Error() string {
	return fmt.Sprintf("the certificate with the SHA-256 fingerprint %s is not trusted: %v", e.Fingerprint, e.Err)
}

func (e *UntrustedError) Unwrap() error { return e.Err }

// Judge decides on the certificates that a host shows.
type Judge func(state tls.ConnectionState, host string) error

// fingerprintNoise is what openssl, browsers and the Proxmox VE interface print around the digits.
var fingerprintNoise = regexp.MustCompile(`(?i)^\s*(sha-?256\s*(fingerprint)?|fingerprint)\s*[=:]|[\s:]`)

// ParseFingerprint reads the SHA-256 of a certificate: 64 hex digits, colons allowed.
func ParseFingerprint(s string) ([]byte, error) {
	sum, err := hex.DecodeString(fingerprintNoise.ReplaceAllString(s, ""))
	if err == nil && len(sum) != sha256.Size {
		err = hex.ErrLength
	}
	return sum, err
}

// Pinned trusts the one certificate with that SHA-256, whatever name it bears.
func Pinned(sum []byte) Judge {
	return func(s tls.ConnectionState, _ string) error {
		if got := sha256.Sum256(s.PeerCertificates[0].Raw); !bytes.Equal(got[:], sum) {
			return errors.New("it does not match the pinned fingerprint")
		}
		return nil
	}
}

// Trust makes the judge that a registration asks for: anybody, one pinned certificate, or a
// chain to the authorities in ca (PEM; the machine's own when empty) for the host's name.
func Trust(fingerprint, ca string, isInsecure bool) (Judge, error) {
	if isInsecure {
		return func(tls.ConnectionState, string) error { return nil }, nil
	}
	if fingerprint != "" {
		sum, err := ParseFingerprint(fingerprint)
		return Pinned(sum), err
	}
	var roots *x509.CertPool // nil: the machine's own
	if ca != "" {
		roots = x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(ca))
	}
	return func(s tls.ConnectionState, host string) error {
		between := x509.NewCertPool()
		for _, c := range s.PeerCertificates[1:] {
			between.AddCert(c)
		}
		_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, DNSName: host})
		return err
	}, nil
}
