package transport

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"log/slog"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"go.uber.org/goleak"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

var quiet = slog.New(slog.DiscardHandler)

const password = "pw-that-nobody-prints"

// somebodyElses is a NATS server that is not ours.
func somebodyElses(t *testing.T, address string) *server.Server {
	t.Helper()
	host, port, err := split("test", address)
	if err != nil {
		t.Fatal(err)
	}
	s, err := server.NewServer(&server.Options{Host: host, Port: port, Username: "hcp", Password: password, NoLog: true, NoSigs: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(s.WaitForShutdown)
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(5 * time.Second) {
		t.Fatal("the NATS server is not ready")
	}
	return s
}

func mustOpen(t *testing.T, cfg Config) *Conn {
	t.Helper()
	c, err := Open(t.Context(), cfg, quiet)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// mustRefuse wants an *hcp.Error of a reason that does not tell the password.
func mustRefuse(t *testing.T, cfg Config, reason string) {
	t.Helper()
	c, err := Open(t.Context(), cfg, quiet)
	if err == nil {
		c.Close()
		t.Fatal("it was opened")
	}
	var e *hcp.Error
	if !errors.As(err, &e) || e.Reason != reason || e.Message == "" || e.Hint == "" {
		t.Errorf("want reason %s, message and hint: %v", reason, err)
	}
	if strings.Contains(err.Error(), password) {
		t.Errorf("the password is in the error: %v", err)
	}
}

// patience bounds waits for what comes at once on a machine that is not busy.
const patience = time.Minute

// within polls until ok.
func within(t *testing.T, bound time.Duration, what string, ok func() error) {
	t.Helper()
	limit := time.NewTimer(bound)
	defer limit.Stop()
	ticks := time.NewTicker(5 * time.Millisecond)
	defer ticks.Stop()
	for {
		err := ok()
		if err == nil {
			return
		}
		select {
		case <-limit.C:
			t.Fatalf("%s: not within %s: %v", what, bound, err)
		case <-ticks.C:
		}
	}
}

func ask(c *Conn, subject string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, err := c.Request(ctx, subject, nil)
	return err
}

func answer(t *testing.T, c *Conn, subject string) {
	t.Helper()
	if _, err := c.Serve(subject, func(p []byte, reply func([]byte)) { reply(p) }); err != nil {
		t.Fatal(err)
	}
}

func TestASomebodyElsesServerThatComesBackIsFoundAgain(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	s := somebodyElses(t, "127.0.0.1:0")
	address := s.Addr().String()
	c := mustOpen(t, Config{Node: "a", Servers: []string{"nats://" + address}, User: "hcp", Password: password})
	answer(t, c, "s")
	if err := ask(c, "s"); err != nil {
		t.Fatal(err)
	}
	s.Shutdown()
	s.WaitForShutdown()
	within(t, patience, "the loss is noticed", func() error {
		if err := ask(c, "s"); !errors.Is(err, ErrDisconnected) {
			return errors.New("not ErrDisconnected")
		}
		return nil
	})
	if err := c.Publish("s", nil); !errors.Is(err, ErrDisconnected) {
		t.Errorf("publish without a connection: %v", err)
	}
	somebodyElses(t, address)
	within(t, patience, "it is found again", func() error { return ask(c, "s") })
}

func TestABusCanBeClosedWithoutItsServer(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	s := somebodyElses(t, "127.0.0.1:0")
	c := mustOpen(t, Config{Node: "a", Servers: []string{"nats://" + s.Addr().String()}, User: "hcp", Password: password})
	s.Shutdown()
	c.Close()
	c.Close()
	if err := ask(c, "s"); !errors.Is(err, ErrDisconnected) {
		t.Errorf("a closed bus: %v", err)
	}
}

func TestOpenSaysWhyItCannot(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	s := somebodyElses(t, "127.0.0.1:0")
	url := "nats://" + s.Addr().String()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = taken.Close() })
	for name, c := range map[string]struct {
		cfg    Config
		reason string
	}{
		"wrong password":   {Config{Servers: []string{url}, User: "hcp", Password: password + "x"}, "bus_auth_failed"},
		"no credentials":   {Config{Servers: []string{url}}, "bus_auth_failed"},
		"unreadable URL":   {Config{Servers: []string{"nats://hcp:" + password + "@%zz"}}, "bad_nats_url"},
		"no listen port":   {Config{Node: "a", Listen: "127.0.0.1"}, "bad_address"},
		"no cluster port":  {Config{Node: "a", ClusterListen: "127.0.0.1:x"}, "bad_address"},
		"port is taken":    {Config{Node: "a", Listen: taken.Addr().String()}, "bus_down"},
		"cluster is taken": {Config{Node: "a", ClusterListen: taken.Addr().String()}, "bus_down"},
	} {
		t.Run(name, func(t *testing.T) { mustRefuse(t, c.cfg, c.reason) })
	}
}

func TestOpenGivesUpOnASilentServer(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for ten seconds")
	}
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0") // the kernel accepts, nobody answers
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = silent.Close() })
	began := time.Now()
	mustRefuse(t, Config{Servers: []string{"nats://hcp:" + password + "@" + silent.Addr().String()}}, "bus_down")
	// The context has no deadline, so only Open's own limit can have ended the call.
	testenv.CheckSpeed(t, "giving up", time.Since(began), 13*time.Second)
}

func TestOpenEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Open(ctx, Config{Servers: []string{"nats://127.0.0.1:1"}}, quiet); !errors.Is(err, context.Canceled) {
		t.Errorf("want the error of the context: %v", err)
	}
}

func TestAStrangerHearsNothing(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	ours := Config{Node: "a", Listen: "127.0.0.1:0", ClusterListen: "127.0.0.1:0", User: "hcp", Password: password}
	a := mustOpen(t, ours)
	answer(t, a, "s")
	if _, err := nats.Connect("nats://" + a.ClientAddr()); !errors.Is(err, nats.ErrAuthorization) {
		t.Errorf("a client without the password: %v", err)
	}
	stranger := mustOpen(t, Config{Node: "x", ClusterListen: "127.0.0.1:0", Routes: []string{a.ClusterAddr()}, User: "hcp", Password: "guess"})
	friend := mustOpen(t, Config{Node: "b", ClusterListen: "127.0.0.1:0", Routes: []string{a.ClusterAddr()}, User: "hcp", Password: password})
	client := mustOpen(t, Config{Node: "c", Servers: []string{"nats://" + a.ClientAddr()}, User: "hcp", Password: password})
	within(t, patience, "a node with the password is heard", func() error { return ask(friend, "s") })
	within(t, patience, "a client with the password is heard", func() error { return ask(client, "s") })
	if err := ask(stranger, "s"); !errors.Is(err, ErrNoResponders) {
		t.Errorf("a node without the password: %v", err)
	}
}

// authority signs certificates of nodes.
type authority struct {
	key  *ecdsa.PrivateKey
	cert *x509.Certificate
}

func newAuthority(t *testing.T) authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "nodes"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return authority{key, cert}
}

// tls trusts the authority's nodes and shows a certificate that signer made.
func (a authority) tls(t *testing.T, signer authority) *tls.Config {
	t.Helper()
	template := &x509.Certificate{SerialNumber: big.NewInt(2), DNSNames: []string{"node"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		NotBefore:   time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, signer.cert, signer.key.Public(), signer.key)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(a.cert)
	return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: pool, ClientCAs: pool, ServerName: "node",
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: signer.key}}}
}

func TestRoutesRefuseAStrangersCertificate(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	nodes, others := newAuthority(t), newAuthority(t)
	cfg := func(node string, tls *tls.Config, routes ...string) Config {
		return Config{Node: node, ClusterListen: "127.0.0.1:0", Routes: routes, User: "hcp", Password: password, TLS: tls}
	}
	a := mustOpen(t, cfg("a", nodes.tls(t, nodes)))
	answer(t, a, "s")
	strangers := []*Conn{
		mustOpen(t, cfg("x", nodes.tls(t, others), a.ClusterAddr())), // trusts us, is not trusted
		mustOpen(t, cfg("y", nil, a.ClusterAddr())),                  // speaks no TLS
	}
	doubter := mustOpen(t, cfg("z", others.tls(t, nodes), a.ClusterAddr())) // does not trust us
	friend := mustOpen(t, cfg("b", nodes.tls(t, nodes), a.ClusterAddr()))
	within(t, patience, "a node of the same authority is heard", func() error { return ask(friend, "s") })
	for _, c := range append(strangers, doubter) {
		if err := ask(c, "s"); !errors.Is(err, ErrNoResponders) {
			t.Errorf("a stranger: %v", err)
		}
	}
	if n := a.server.NumRoutes(); n != 1 {
		t.Errorf("%d routes, want the friend's", n)
	}
}

func TestAMessageThatIsTooLargeIsSaidSo(t *testing.T) {
	c := mustOpen(t, Config{Node: "a"})
	big := make([]byte, maxPayload+1)
	var e *hcp.Error
	if _, err := c.Request(t.Context(), "s", big); !errors.As(err, &e) || e.Reason != "message_too_large" {
		t.Errorf("request: %v", err)
	}
	if err := c.Publish("s", big); !errors.As(err, &e) || e.Reason != "message_too_large" {
		t.Errorf("publish: %v", err)
	}
	answer(t, c, "s")
	if got, err := c.Request(t.Context(), "s", big[:maxPayload]); err != nil || len(got) != maxPayload {
		t.Errorf("the largest message: %d bytes, %v", len(got), err)
	}
}

// Servers tell each other of third ones under their ClusterAdvertise: whoever cuts
// routes in a test relies on it, and so does a node that names one other only.
func TestThirdServersAreHeardOfByClusterAdvertise(t *testing.T) {
	t.Cleanup(func() { goleak.VerifyNone(t) })
	for name, c := range map[string]struct {
		advertise string
		want      error
	}{
		"the real address": {"", nil},
		"a dead address":   {"127.0.0.1:1", ErrNoResponders},
	} {
		t.Run(name, func(t *testing.T) {
			join := func(node string, routes ...string) *Conn {
				conn := mustOpen(t, Config{Node: node, ClusterListen: "127.0.0.1:0", ClusterAdvertise: c.advertise, Routes: routes, User: "hcp", Password: password})
				answer(t, conn, node)
				return conn
			}
			hub := join("hub")
			a, b := join("a", hub.ClusterAddr()), join("b", hub.ClusterAddr())
			within(t, patience, "both hear the hub", func() error { return errors.Join(ask(a, "hub"), ask(b, "hub")) })
			if c.want == nil {
				within(t, patience, "a hears b", func() error { return ask(a, "b") })
				return
			}
			ticks := time.NewTicker(50 * time.Millisecond)
			defer ticks.Stop()
			for range 20 {
				<-ticks.C
				if err := ask(a, "b"); !errors.Is(err, c.want) {
					t.Fatalf("a asks b: %v, want %v", err, c.want)
				}
			}
		})
	}
}
