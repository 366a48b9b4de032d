package transport

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// Credentials names the files with which a node connects to an external NATS server. All are
// optional. They are read again for each connection attempt, so they can be renewed in place.
type Credentials struct {
	CAFile            string // certificates to trust in addition to the system's
	CertFile, KeyFile string // a client certificate
	CredsFile         string // a user JWT with its NKey seed
	NKeyFile          string // an NKey seed
	TLSHandshakeFirst bool   // start TLS without waiting for the server's greeting
}

// Check reports a file that cannot be used.
func (c Credentials) Check() error {
	_, err := c.options()
	return err
}

func (c Credentials) authenticates() bool { return c.CertFile+c.CredsFile+c.NKeyFile != "" }

func (c Credentials) options() (options []nats.Option, err error) {
	var roots nats.RootCAsHandler
	var certificate nats.TLSCertHandler
	if c.CAFile != "" {
		roots = func() (*x509.CertPool, error) { return textfile.ReadRoots(c.CAFile) }
		if _, err := roots(); err != nil {
			return nil, unusable("nats.ca_file", "PEM certificates", err)
		}
	}
	if c.CertFile != "" {
		certificate = func() (tls.Certificate, error) { return textfile.ReadKeyPair(c.CertFile, c.KeyFile) }
		if _, err := certificate(); err != nil {
			return nil, unusable("nats.cert_file and nats.key_file", "a PEM certificate and its private key", err)
		}
	}
	if roots != nil || certificate != nil {
		options = append(options, nats.ClientTLSConfig(certificate, roots))
	}
	if c.TLSHandshakeFirst {
		options = append(options, nats.TLSHandshakeFirst())
	}
	if c.CredsFile != "" {
		_, noJWT := c.readJWT()
		if _, noSeed := readSeed(c.CredsFile); noJWT != nil || noSeed != nil {
			err = cmp.Or(noJWT, noSeed)
			return nil, unusable("nats.creds_file", "a user JWT and its seed, as nsc generate creds writes them", err)
		}
		options = append(options, nats.UserJWT(c.readJWT, signWith(c.CredsFile)))
	}
	if c.NKeyFile != "" {
		var public string
		seed, err := readSeed(c.NKeyFile)
		if err == nil {
			public, err = seed.PublicKey()
		}
		if err != nil {
			return nil, unusable("nats.nkey_file", "a user's NKey seed, which begins with SU", err)
		}
		options = append(options, nats.Nkey(public, signWith(c.NKeyFile)))
	}
	return options, nil
}

func (c Credentials) readJWT() (string, error) {
	text, err := textfile.Read(c.CredsFile)
	if err != nil {
		return "", err
	}
	// Without a JWT, the parser returns the whole file, and the seed would be sent to the server.
	token, err := nkeys.ParseDecoratedJWT(text)
	if err != nil || token == string(text) {
		return "", fmt.Errorf("%s contains no JWT", c.CredsFile)
	}
	return token, nil
}

func readSeed(path string) (nkeys.KeyPair, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	return nkeys.ParseDecoratedUserNKey(text)
}

func signWith(path string) nats.SignatureHandler {
	return func(nonce []byte) ([]byte, error) {
		seed, err := readSeed(path)
		if err != nil {
			return nil, err
		}
		defer seed.Wipe()
		return seed.Sign(nonce)
	}
}

func unusable(setting, content string, cause error) error {
	return hcp.Errorf(hcp.CodeInvalidRequest, "bad_nats_credentials", "cannot load %s", setting).
		WithHint("give the path of a readable file with " + content).WithCause(cause)
}

// checkPermissions refuses a user who may not use HCP's subjects. The server drops such a user's
// messages and keeps the connection, so the node would wait forever to join.
func checkPermissions(conn *nats.Conn, node string) error {
	// A connection that breaks meanwhile is no refusal, so only the server's last error counts.
	for _, subject := range []string{SubjectNode(cmp.Or(node, "hcp"), "permissions"), conn.NewRespInbox()} {
		if sub, err := conn.SubscribeSync(subject); err == nil {
			_ = sub.Unsubscribe()
		}
		_ = conn.Publish(subject, nil)
	}
	_ = conn.FlushTimeout(startWithin)
	if err := conn.LastError(); errors.Is(err, nats.ErrPermissionViolation) {
		return hcp.Errorf(hcp.CodeUnavailable, "bus_auth_failed", "the NATS user does not have permission to use HCP's subjects").
			WithHint("allow it to publish and subscribe to hcp.> and _INBOX.>").WithCause(err)
	}
	return nil
}
