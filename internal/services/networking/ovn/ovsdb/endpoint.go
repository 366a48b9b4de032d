package ovsdb

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"
)

// Endpoint is the address of one server.
type Endpoint struct {
	Scheme  string // unix, tcp or ssl
	Address string // a path, or HOST:PORT
}

func (e Endpoint) String() string { return e.Scheme + ":" + e.Address }

// ParseEndpoints reads a comma-separated list. Its errors do not repeat the input.
func ParseEndpoints(list string) (endpoints []Endpoint, err error) {
	for text := range strings.SplitSeq(list, ",") {
		scheme, address, _ := strings.Cut(strings.TrimSpace(text), ":")
		isValid := scheme == "unix" && filepath.IsAbs(address)
		if scheme == "tcp" || scheme == "ssl" {
			host, port, _ := net.SplitHostPort(address)
			number, err := strconv.ParseUint(port, 10, 16)
			isValid = err == nil && number > 0 && host != "" && !strings.ContainsAny(host, "/@ ")
		}
		if !isValid {
			return nil, errors.New("expected ssl:HOST:PORT, tcp:HOST:PORT or unix:/PATH, or several of them separated by commas")
		}
		endpoints = append(endpoints, Endpoint{scheme, address})
	}
	return endpoints, nil
}

// IsExposed reports whether traffic to the endpoint leaves the machine unencrypted.
func (e Endpoint) IsExposed() bool {
	ip, _ := netip.ParseAddr(e.host())
	return e.Scheme == "tcp" && !ip.IsLoopback() && e.host() != "localhost"
}

func (e Endpoint) host() string {
	host, _, _ := net.SplitHostPort(e.Address)
	return host
}

// TLS is what ssl endpoints need.
type TLS struct {
	Roots       *x509.CertPool
	Certificate tls.Certificate
	ServerName  string // the name expected in the servers' certificates; empty: each endpoint's host
}

func (e Endpoint) dial(ctx context.Context, t TLS) (net.Conn, error) {
	if e.Scheme != "ssl" {
		return new(net.Dialer).DialContext(ctx, e.Scheme, e.Address)
	}
	if t.ServerName == "" {
		t.ServerName = e.host()
	}
	dialer := tls.Dialer{Config: &tls.Config{
		MinVersion: tls.VersionTLS12,
		// The server names only its own CA as acceptable, and Go would withhold a certificate from another one.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &t.Certificate, nil },
		InsecureSkipVerify:   true, // The default check refuses certificates without a subject alternative name.
		VerifyConnection:     t.verify,
	}}
	return dialer.DialContext(ctx, "tcp", e.Address)
}

// verify checks the chain, and the host name if the certificate has any.
func (t TLS) verify(state tls.ConnectionState) error {
	if t.Roots == nil || len(state.PeerCertificates) == 0 {
		return errors.New("the server's certificate cannot be verified")
	}
	leaf, options := state.PeerCertificates[0], x509.VerifyOptions{Roots: t.Roots, Intermediates: x509.NewCertPool()}
	for _, c := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(c)
	}
	if len(leaf.DNSNames)+len(leaf.IPAddresses)+len(leaf.URIs)+len(leaf.EmailAddresses) > 0 {
		options.DNSName = t.ServerName
	}
	_, err := leaf.Verify(options)
	return err
}
