package libvirt

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// errCertificate is a TLS connection on which one side rejected the other's certificate.
var errCertificate = errors.New("TLS certificate verification failed")

// libvirt passes a graphical console only over a local socket, and the VM's own server listens
// on the host's loopback interface.
var noScreenOverTLS = hcp.Errorf(hcp.CodeFeatureNotSupported, "console_type", "graphical consoles are not available on the VM's host").
	WithHint("use --type serial")

// tlsDialer connects to libvirt's TLS port. It trusts only the CA in the credentials.
func tlsDialer(u *url.URL, creds credentials) (func(context.Context) (net.Conn, error), error) {
	if creds.CA == "" || creds.ClientCert == "" || creds.ClientKey == "" {
		return nil, badCredentials("ca, client_cert and client_key are required for TLS hosts")
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(creds.CA)) {
		return nil, badCredentials("ca contains no PEM certificate")
	}
	cert, err := tls.X509KeyPair([]byte(creds.ClientCert), []byte(creds.ClientKey))
	if err != nil {
		return nil, badCredentials("client_cert and client_key must be a PEM certificate and its unencrypted private key")
	}
	d := &tls.Dialer{Config: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS12}}
	address := net.JoinHostPort(u.Hostname(), orDefault(u.Port(), "16514"))
	return func(ctx context.Context) (net.Conn, error) {
		conn, err := d.DialContext(ctx, "tcp", address)
		if _, is := errors.AsType[*tls.CertificateVerificationError](err); is {
			return nil, fmt.Errorf("%w: %w", errCertificate, err)
		}
		if err != nil {
			return nil, err
		}
		if err := awaitVerdict(ctx, conn); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return conn, nil
	}, nil
}

// awaitVerdict reads the byte that libvirt sends when it accepts the client certificate.
// It closes the connection if it does not.
func awaitVerdict(ctx context.Context, conn net.Conn) error {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var verdict [1]byte
	if _, err := io.ReadFull(conn, verdict[:]); err == nil && verdict[0] == 1 {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%w: the host rejected the client certificate; check the host's CA and tls_allowed_dn_list", errCertificate)
}
