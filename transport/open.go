package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// Config says how a node hears the others: through servers that somebody else
// runs, or through one in its own process, which may be joined to others by routes.
type Config struct {
	Node             string
	Servers          []string // URLs; empty: a server in this process
	Listen           string   // where the own server takes clients; empty: this process only
	ClusterListen    string   // where it takes routes; empty: none
	ClusterAdvertise string   // what other servers are told for routes; empty: ClusterListen
	Routes           []string // host:port of the other servers
	// User and Password guard the own server's listeners, and are tried at servers
	// whose URL names no user. All nodes share them.
	User, Password string
	// TLS secures routes, both ways; nil: they are plain.
	TLS *tls.Config
	// Credentials are for Servers.
	Credentials Credentials
	// Events adds the event bus to the own server. It requires User and Password.
	Events EventsConfig
}

// Conn is a node's connection to the bus, with the server that it may carry.
type Conn struct {
	*natsBus
	server *server.Server // nil: somebody else's
	events *eventsClient
	store  jetStreamStore
	auth   *authenticator // nil: the own server has no subscribers

	password string // of the nodes
}

// How soon silence is noticed: a peer that does not answer two pings is cut off.
const (
	pingEvery     = time.Second
	pingsOut      = 2
	writeDeadline = 2 * time.Second
	startWithin   = 10 * time.Second
)

// OpenEmbedded starts a server that only this process reaches.
func OpenEmbedded(log *slog.Logger) (*Conn, error) {
	return Open(context.Background(), Config{Node: "hcp"}, log)
}

// Open connects, and starts the server in this process where there is to be one.
// Other servers of the routes may come later; a server that somebody else runs
// must answer within 10 s.
func Open(ctx context.Context, cfg Config, log *slog.Logger) (*Conn, error) {
	if len(cfg.Servers) > 0 {
		return openClient(ctx, cfg, log)
	}
	opts, err := cfg.serverOptions()
	if err != nil {
		return nil, err
	}
	if err := cfg.addEvents(opts); err != nil {
		return nil, err
	}
	c := &Conn{password: cfg.Password}
	if c.store.dir = cfg.Events.Dir; opts.JetStream {
		c.store.startErr = c.store.acquire()
		opts.JetStream = c.store.startErr == nil
	}
	if cfg.Events.Dir != "" && cfg.Events.Subscribers != nil {
		c.auth = newAuthenticator(opts.Users, cfg.Events.Subscribers)
		opts.CustomClientAuthentication = c.auth
	}
	c.server, err = startServer(ctx, opts.Clone(), log)
	if err != nil && opts.JetStream && ctx.Err() == nil { // The node must run even if the event bus cannot.
		opts.JetStream, c.store.startErr = false, errors.Unwrap(err)
		c.server, err = startServer(ctx, opts, log)
	}
	if err != nil {
		c.store.release()
		return nil, err
	}
	if c.natsBus, err = connectEmbedded(ctx, c.server, cfg, log); err != nil {
		stopServer(c.server)
		c.store.release()
		return nil, err
	}
	c.isEmbedded = true
	c.events = &eventsClient{options: []nats.Option{nats.InProcessServer(c.server), nats.UserInfo(eventsUser, cfg.Password)}}
	if len(cfg.Events.Servers) > 0 {
		c.events.url = strings.Join(cfg.Events.Servers, ",")
		if c.events.options, err = cfg.Credentials.options(); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

func startServer(ctx context.Context, opts *server.Options, log *slog.Logger) (*server.Server, error) {
	s, err := server.NewServer(opts)
	if err != nil {
		return nil, fmt.Errorf("create the embedded NATS server: %w", err)
	}
	if auth, ok := opts.CustomClientAuthentication.(*authenticator); ok {
		auth.server = s
	}
	fatal := make(chan string, 1)
	s.SetLoggerV2(serverLog{log.With("part", "nats"), fatal}, false, false, false)
	s.Start()
	if err := waitReady(ctx, s, fatal); err != nil {
		stopServer(s)
		return nil, err
	}
	return s, nil
}

// connectEmbedded repeats the handshake, for which both ends allow two seconds. A busy machine can need longer.
func connectEmbedded(ctx context.Context, s nats.InProcessConnProvider, cfg Config, log *slog.Logger) (*natsBus, error) {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	for {
		bus, err := connect(log, "", nats.InProcessServer(s), nats.UserInfo(cfg.User, cfg.Password))
		if err == nil || !awaitRetry(ctx) {
			return bus, err
		}
	}
}

// awaitRetry pauses between two attempts to connect. It returns false if the context ends first.
func awaitRetry(ctx context.Context) bool {
	over := make(chan struct{})
	stop := clock.Real().AfterFunc(reconnectPause, func() { close(over) })
	defer stop()
	select {
	case <-over:
		return true
	case <-ctx.Done():
		return false
	}
}

func stopServer(s *server.Server) {
	s.Shutdown()
	s.WaitForShutdown()
}

func waitReady(ctx context.Context, s *server.Server, fatal <-chan string) error {
	const step = 100 * time.Millisecond
	why := fmt.Sprintf("it was not ready within %s", startWithin)
	for range startWithin / step {
		if s.ReadyForConnections(step) {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case why = <-fatal:
		default:
			continue
		}
		break
	}
	return hcp.Errorf(hcp.CodeUnavailable, "bus_down", "the embedded NATS server failed to start").
		WithHint("check that nats.listen and nats.cluster_listen are free local ports").WithCause(errors.New(why))
}

func (cfg Config) serverOptions() (*server.Options, error) {
	o := &server.Options{
		ServerName: serverName(cfg.Node, cfg.Password), NoSigs: true, DontListen: cfg.Listen == "" && cfg.ClusterListen == "",
		Username: cfg.User, Password: cfg.Password, PingInterval: pingEvery, MaxPingsOut: pingsOut, WriteDeadline: writeDeadline,
		// A server that is never reached has no port; with routes it must have one, which
		// then is loopback's and guarded like the others.
		Host: "127.0.0.1", Port: server.RANDOM_PORT,
	}
	if cfg.Listen != "" {
		var err error
		if o.Host, o.Port, err = split("nats.listen", cfg.Listen); err != nil {
			return nil, err
		}
	}
	if cfg.ClusterListen == "" {
		return o, nil
	}
	c := &o.Cluster
	var err error
	if c.Host, c.Port, err = split("nats.cluster_listen", cfg.ClusterListen); err != nil {
		return nil, err
	}
	c.Name, c.Advertise, c.NoAdvertise = "hcp", cfg.ClusterAdvertise, true
	c.Username, c.Password = cfg.User, cfg.Password
	c.PingInterval, c.MaxPingsOut, c.WriteDeadline = pingEvery, pingsOut, writeDeadline
	c.PoolSize = -1 // one link a pair: a link is there or it is not
	if cfg.TLS != nil {
		c.TLSConfig, c.TLSTimeout = cfg.TLS.Clone(), 2
		c.TLSConfig.ClientAuth = tls.RequireAndVerifyClientCert
	}
	for _, r := range cfg.Routes {
		o.Routes = append(o.Routes, &url.URL{Scheme: "nats", Host: r, User: url.UserPassword(cfg.User, cfg.Password)})
	}
	return o, nil
}

func split(setting, address string) (host string, port int, err error) {
	host, p, err := net.SplitHostPort(address)
	if err == nil {
		port, err = strconv.Atoi(p)
	}
	if err != nil {
		return "", 0, hcp.Errorf(hcp.CodeInvalidRequest, "bad_address", "%s is not a valid listen address", setting).
			WithHint("give host:port, as in 0.0.0.0:6222").WithCause(err)
	}
	if port == 0 {
		port = server.RANDOM_PORT
	}
	return host, port, nil
}

// openClient connects to servers that somebody else runs.
func openClient(ctx context.Context, cfg Config, log *slog.Logger) (*Conn, error) {
	options, err := cfg.Credentials.options()
	if err != nil {
		return nil, err
	}
	var urls, eventURLs []string
	for _, s := range cfg.Servers {
		u, err := url.Parse(s)
		if err != nil {
			return nil, hcp.Errorf(hcp.CodeInvalidRequest, "bad_nats_url", "a URL in nats.url cannot be parsed").
				WithHint("use the form nats://host:4222, and percent-encode special characters in the password")
		}
		events := *u
		if u.User == nil && cfg.User != "" && !cfg.Credentials.authenticates() { // It may be another node's server.
			u.User, events.User = url.UserPassword(cfg.User, cfg.Password), url.UserPassword(eventsUser, cfg.Password)
		}
		urls, eventURLs = append(urls, u.String()), append(eventURLs, events.String())
	}
	start, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	for {
		bus, err := connect(log, strings.Join(urls, ","), append(options, nats.Timeout(2*time.Second))...)
		_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
		switch {
		case err == nil:
			if err := checkPermissions(bus.conn, cfg.Node); err != nil {
				bus.Close()
				return nil, err
			}
			// No refusal: it may be one of three that is down just now, or one server's second address.
			if bus.conn.ConnectedClusterName() != "" && len(bus.conn.Servers()) == 2 {
				log.Warn("the NATS cluster in nats.url appears to have two servers; use one or three, because neither of two can tell which one is isolated in a network partition")
			}
			events := &eventsClient{url: strings.Join(eventURLs, ","), options: options}
			return &Conn{natsBus: bus, events: events, password: cfg.Password}, nil
		case errors.Is(err, nats.ErrAuthorization), errors.Is(err, nats.ErrAuthExpired), errors.Is(err, nats.ErrAuthRevoked):
			return nil, hcp.Errorf(hcp.CodeUnavailable, "bus_auth_failed", "the NATS server rejected this node's credentials").
				WithHint("check the user and password in nats.url, or nats.creds_file or nats.nkey_file; for another node's embedded server, use that node's key file").WithCause(err)
		case isUntrusted, errors.Is(err, nats.ErrSecureConnWanted):
			return nil, hcp.Errorf(hcp.CodeUnavailable, "bus_tls_failed", "cannot establish TLS with the NATS server in nats.url").
				WithHint("check that the server has TLS enabled, that its certificate covers the host in nats.url, and that nats.ca_file has its CA").WithCause(err)
		}
		if !awaitRetry(start) {
			if ctx.Err() != nil {
				return nil, ctx.Err()
			}
			return nil, hcp.Errorf(hcp.CodeUnavailable, "bus_down", "the NATS server in nats.url did not respond within %s", startWithin).
				WithHint("check that it is running and that the URL is correct; if it verifies clients, set nats.cert_file and nats.key_file; " +
					"if it has handshake_first enabled, set nats.tls_handshake_first").WithCause(err)
		}
	}
}

// ClusterAddr is where the own server takes routes, "" when it takes none.
func (c *Conn) ClusterAddr() string {
	if c.server == nil || c.server.ClusterAddr() == nil {
		return ""
	}
	return c.server.ClusterAddr().String()
}

// ClientAddr is where the own server takes clients, "" when it is reached from this process only.
func (c *Conn) ClientAddr() string {
	if c.server == nil {
		return ""
	}
	if a, ok := c.server.Addr().(*net.TCPAddr); ok && a != nil {
		return a.String()
	}
	return ""
}

// Close drains the client, then stops the own server.
func (c *Conn) Close() {
	c.events.close()
	c.natsBus.Close()
	if c.server != nil {
		stopServer(c.server)
	}
	c.store.release()
}

// serverLog brings the server's words into ours. What it calls a notice is of no
// interest while all is well.
type serverLog struct {
	log   *slog.Logger
	fatal chan<- string // the first thing that keeps it from starting
}

func (l serverLog) Noticef(f string, v ...any) {
	l.log.Debug("nats server", "said", fmt.Sprintf(f, v...))
}
func (l serverLog) Warnf(f string, v ...any) {
	l.log.Debug("nats server", "warned", fmt.Sprintf(f, v...))
}
func (l serverLog) Fatalf(f string, v ...any) {
	said := fmt.Sprintf(f, v...)
	l.log.Error("nats server", "failed", said)
	select {
	case l.fatal <- said:
	default:
	}
}
func (l serverLog) Errorf(f string, v ...any) {
	l.log.Debug("nats server", "erred", fmt.Sprintf(f, v...))
}
func (l serverLog) Debugf(string, ...any) {}
func (l serverLog) Tracef(string, ...any) {}
