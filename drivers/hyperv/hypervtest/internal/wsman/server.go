// Package wsman is the WinRM listener of a simulated Windows host: HTTPS on loopback,
// authentication and remote shells. It must not share code with the driver's client, and it
// reports every request that it does not know. Start reading at Config and Server.handle.
package wsman

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

// Runner runs a command in a shell. It must return when ctx is cancelled.
type Runner func(ctx context.Context, p Process) (exitCode int)

// Process is a command line and its streams.
type Process struct {
	Command        string
	Args           []string
	User           string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Cut drops the client's connection and withholds the output of this process from now on.
	Cut func()
}

// Config describes a listener.
type Config struct {
	Run Runner
	// Fail reports a request that the server does not know. testing.TB.Errorf fits.
	Fail func(format string, args ...any)
	// Username is user or DOMAIN\user.
	Username, Password string
	// Keytab enables Kerberos. It is the content of a keytab file with the key of HTTP/localhost.
	Keytab []byte
	// NoBasic disables Basic authentication, which is the default on Windows.
	NoBasic bool
	// RequireChannelBinding is CbtHardeningLevel Strict for NTLM. A wrong binding always fails.
	RequireChannelBinding bool
	// CutHandshakes is how many connections are closed right after their NTLM challenge.
	CutHandshakes int
	// CA signs the certificate, which is for the listening address and localhost.
	// It defaults to a new one.
	CA *CA
	// Listener defaults to a free port on 127.0.0.1.
	Listener net.Listener
	Limits   Limits
	// Capture keeps every request for Requests.
	Capture bool
}

// Limits are the settings of the WinRM service. A zero value means the default.
type Limits struct {
	// Shells is MaxShellsPerUser. A negative value allows none. The default is no limit.
	Shells int
	// Operations is MaxConcurrentOperationsPerUser, by default 1500. A command counts until its
	// shell is deleted, even if it has ended.
	Operations int
	// EnvelopeSize is the limit on a request, by default 150 KiB.
	EnvelopeSize int
	// OperationTimeout and IdleTimeout shorten the timeouts that the client asks for.
	OperationTimeout, IdleTimeout time.Duration
	// OutputChunk is the most bytes of a stream in one response. The default fills the envelope.
	OutputChunk int
	// DenyShells rejects new shells, as for an account that is not an administrator.
	DenyShells bool
}

// Stats are the counters of a server.
type Stats struct {
	// Shells is the number of open shells.
	Shells, PeakShells, ShellsCreated int
	// Logins counts the connections that authenticated, and FailedLogins the rejected attempts.
	Logins, FailedLogins  int
	Connections, Requests int
}

// Request is a captured request after TLS.
type Request struct {
	Header http.Header
	Body   string
}

// State is how the host appears on the network.
type State int

// The states of a server. Shells survive all of them.
const (
	Up     State = iota
	Down         // Connections are reset.
	Silent       // Connections are accepted, but nothing is sent.
)

// Server is a running listener. Its methods are safe for concurrent use.
type Server struct {
	cfg         Config
	certificate tls.Certificate
	http        *http.Server
	work        sync.WaitGroup

	mu       sync.Mutex
	state    State
	closed   bool
	conns    map[*conn]bool
	shells   map[string]*shell
	lose     map[string]int
	stats    Stats
	requests []Request
}

// New starts a server. Like httptest.NewServer, it panics if it cannot listen.
func New(cfg Config) *Server {
	if cfg.Listener == nil {
		cfg.Listener = must(net.Listen("tcp", "127.0.0.1:0"))
	}
	if cfg.CA == nil {
		cfg.CA = NewCA()
	}
	s := &Server{cfg: cfg, conns: map[*conn]bool{}, shells: map[string]*shell{}, lose: map[string]int{}}
	s.certificate = cfg.CA.issue(cfg.Listener.Addr().(*net.TCPAddr).IP)
	s.http = &http.Server{
		Handler:  http.HandlerFunc(s.serve),
		ErrorLog: log.New(io.Discard, "", 0), // Failed handshakes are part of the tests.
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, connKey{}, c.(*tls.Conn).NetConn())
		},
	}
	secure := tls.NewListener(listener{cfg.Listener, s}, &tls.Config{Certificates: []tls.Certificate{s.certificate}})
	s.work.Go(func() { _ = s.http.Serve(secure) })
	return s
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(fmt.Sprintf("wsman: %v", err))
	}
	return v
}

// URL returns the endpoint without a path.
func (s *Server) URL() *url.URL {
	return &url.URL{Scheme: "https", Host: s.cfg.Listener.Addr().String()}
}

// Close stops the server and waits for its processes.
func (s *Server) Close() {
	s.locked(func() { s.closed = true })
	s.Restart()
	_ = s.http.Close()
	s.work.Wait()
}

func (s *Server) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

// SetState changes how the host appears on the network, and resets the open connections.
func (s *Server) SetState(state State) {
	s.locked(func() {
		if s.state != state {
			s.state = state
			s.resetConnections()
		}
	})
}

// Restart restarts the WinRM service: connections are reset, and all shells end.
func (s *Server) Restart() {
	s.locked(func() {
		s.resetConnections()
		s.deleteShells()
	})
}

// Reboot ends all shells without notice. A client finds out when it next uses a connection.
func (s *Server) Reboot() {
	s.locked(func() {
		for c := range s.conns {
			c.stale = true
		}
		s.deleteShells()
	})
}

// LoseResponse performs the nth request from now with an action such as "Send", and then resets
// the connection instead of responding.
func (s *Server) LoseResponse(action string, n int) { s.locked(func() { s.lose[action] = n }) }

// SetPassword changes the account's password. Connections that NTLM has authenticated stay so.
func (s *Server) SetPassword(password string) { s.locked(func() { s.cfg.Password = password }) }

// SetKeytab replaces the host's Kerberos keys.
func (s *Server) SetKeytab(keytab []byte) { s.locked(func() { s.cfg.Keytab = keytab }) }

// SetLimits replaces the limits.
func (s *Server) SetLimits(limits Limits) { s.locked(func() { s.cfg.Limits = limits }) }

func (s *Server) limits() (l Limits) {
	s.locked(func() { l = s.cfg.Limits })
	l.Operations = cmp.Or(l.Operations, 1500)
	l.EnvelopeSize = cmp.Or(l.EnvelopeSize, 150<<10)
	return l
}

// Stats returns the counters.
func (s *Server) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := s.stats
	stats.Shells = len(s.shells)
	return stats
}

// Requests returns what was captured.
func (s *Server) Requests() []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	c := r.Context().Value(connKey{}).(*conn)
	body, err := io.ReadAll(r.Body)
	var gone bool
	s.locked(func() {
		if gone = c.stale || s.closed || err != nil; gone {
			return
		}
		s.work.Add(1)
		s.stats.Requests++
		if s.cfg.Capture {
			s.requests = append(s.requests, Request{Header: r.Header.Clone(), Body: string(body)})
		}
	})
	if gone {
		c.abort()
	}
	defer s.work.Done()
	if r.Method != http.MethodPost || r.URL.Path != "/wsman" {
		s.cfg.Fail("WinRM: unknown request %s %s", r.Method, r.URL)
		w.WriteHeader(http.StatusNotFound)
		return
	}
	user, ok := s.authenticate(w, r, c)
	switch {
	case !ok:
		w.WriteHeader(http.StatusUnauthorized)
	case len(body) == 0: // Clients authenticate a connection with an empty request.
	case len(body) > s.limits().EnvelopeSize:
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	case r.Header.Get("Content-Type") != contentType:
		s.cfg.Fail("WinRM: unknown content type %q", r.Header.Get("Content-Type"))
		w.WriteHeader(http.StatusUnsupportedMediaType)
	default:
		s.respond(r.Context(), w, c, user, body)
	}
}
