package transport

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/lotuscloud/hcp/internal/text/textfile/textfiletest"
)

func value[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func writeFile(t *testing.T, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func writePEM(t *testing.T, kind string, der []byte) string {
	t.Helper()
	return writeFile(t, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// external starts a NATS server and returns a node's configuration for it.
func external(t *testing.T, o *server.Options, c Credentials) (Config, *server.Server) {
	t.Helper()
	o.Host, o.Port, o.NoLog, o.NoSigs, o.AuthTimeout, o.TLSTimeout = "127.0.0.1", server.RANDOM_PORT, true, true, patience.Seconds(), patience.Seconds()
	s := value(server.NewServer(o))
	s.Start()
	t.Cleanup(s.WaitForShutdown)
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(patience) {
		t.Fatal("the NATS server is not ready")
	}
	return Config{Servers: []string{"nats://" + s.Addr().(*net.TCPAddr).String()}, User: "hcp", Password: password, Credentials: c}, s
}

func roundTrip(t *testing.T, c *Conn) {
	t.Helper()
	answer(t, c, "hcp.node.a.ping")
	within(t, patience, "a request is answered", func() error { return ask(c, "hcp.node.a.ping") })
}

// NA1: there was no setting for a private CA or a client certificate, and the error blamed a timeout.
func TestAnExternalServerWithMutualTLS(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	serving := ca.tls(t, ca)
	serving.ClientAuth = tls.RequireAndVerifyClientCert
	files := Credentials{CAFile: writePEM(t, "CERTIFICATE", ca.cert.Raw), CertFile: writePEM(t, "CERTIFICATE", serving.Certificates[0].Certificate[0]),
		KeyFile: writePEM(t, "PRIVATE KEY", value(x509.MarshalPKCS8PrivateKey(ca.key)))}
	cfg, _ := external(t, &server.Options{TLSConfig: serving}, files)
	roundTrip(t, mustOpen(t, cfg))

	cfg.Credentials = Credentials{}
	mustRefuse(t, cfg, "bus_tls_failed")
	cfg.Credentials = Credentials{CAFile: files.KeyFile}
	mustRefuse(t, cfg, "bad_nats_credentials")
	plain, _ := external(t, &server.Options{}, files)
	mustRefuse(t, plain, "bus_tls_failed")
}

// NA1: there was no setting for an NKey. The permissions are those in the manual.
func TestAnExternalServerWithAnNKey(t *testing.T) {
	t.Parallel()
	user := value(nkeys.CreateUser())
	subjects := &server.SubjectPermission{Allow: []string{"hcp.>", "_INBOX.>"}}
	cfg, _ := external(t, &server.Options{Nkeys: []*server.NkeyUser{{Nkey: value(user.PublicKey()),
		Permissions: &server.Permissions{Publish: subjects, Subscribe: subjects}}}}, Credentials{})
	for _, variant := range textfiletest.Variants(string(value(user.Seed())) + "\n") {
		cfg.Credentials.NKeyFile = writeFile(t, variant)
		roundTrip(t, mustOpen(t, cfg))
	}
	cfg.Credentials = Credentials{CredsFile: cfg.Credentials.NKeyFile} // The seed must not be sent in place of a JWT.
	mustRefuse(t, cfg, "bad_nats_credentials")
	cfg.Credentials = Credentials{NKeyFile: writeFile(t, value(value(nkeys.CreateUser()).Seed()))}
	mustRefuse(t, cfg, "bus_auth_failed")
}

// NA1: there was no setting for a credentials file. A node outlasts a time in which its credentials are rejected.
func TestAnExternalServerWithRenewedCredentials(t *testing.T) {
	t.Parallel()
	operator, account, user := value(nkeys.CreateOperator()), value(nkeys.CreateAccount()), value(nkeys.CreateUser())
	accounts := &server.MemAccResolver{}
	if err := accounts.Store(value(account.PublicKey()), value(jwt.NewAccountClaims(value(account.PublicKey())).Encode(operator))); err != nil {
		t.Fatal(err)
	}
	file := writeFile(t, nil)
	issue := func(validFor time.Duration) {
		claims := jwt.NewUserClaims(value(user.PublicKey()))
		claims.Expires = time.Now().Add(validFor).Unix()
		creds := value(jwt.FormatUserConfig(value(claims.Encode(account)), value(user.Seed())))
		if err := os.Rename(writeFile(t, []byte(strings.ReplaceAll(string(creds), "\n", "\r\n"))), file); err != nil {
			t.Fatal(err)
		}
	}
	issue(time.Hour)
	cfg, s := external(t, &server.Options{TrustedKeys: []string{value(operator.PublicKey())}, AccountResolver: accounts}, Credentials{CredsFile: file})
	c := mustOpen(t, cfg)
	roundTrip(t, c)

	issue(-time.Hour)
	if err := s.DisconnectClientByID(value(c.conn.GetClientID())); err != nil {
		t.Fatal(err)
	}
	within(t, patience, "the expired credentials are rejected repeatedly", func() error {
		if value(s.Varz(nil)).TotalConnections < 5 {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	issue(time.Hour)
	within(t, patience, "the node reconnects", func() error { return ask(c, "hcp.node.a.ping") })
}

// NA1: a server that expects TLS before its greeting could not be used.
func TestAnExternalServerWithHandshakeFirst(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	serving := ca.tls(t, ca)
	serving.ClientAuth = tls.NoClientCert
	cfg, _ := external(t, &server.Options{TLSConfig: serving, TLSHandshakeFirst: true},
		Credentials{CAFile: writePEM(t, "CERTIFICATE", ca.cert.Raw), TLSHandshakeFirst: true})
	roundTrip(t, mustOpen(t, cfg))
}

// NA1: a node whose user lacked a permission waited forever to join.
func TestAUserWithoutPermissionIsRefused(t *testing.T) {
	t.Parallel()
	for _, subject := range []string{"hcp.>", "_INBOX.>"} {
		only := &server.SubjectPermission{Allow: []string{subject}}
		for _, permissions := range []*server.Permissions{{Publish: only}, {Subscribe: only}} {
			cfg, _ := external(t, &server.Options{Users: []*server.User{{Username: "hcp", Password: password, Permissions: permissions}}}, Credentials{})
			mustRefuse(t, cfg, "bus_auth_failed")
		}
	}
}
