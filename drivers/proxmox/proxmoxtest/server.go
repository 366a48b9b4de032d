package proxmoxtest

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// Timings are how long things take. What is zero is short, for tests.
type Timings struct {
	Task     time.Duration `json:"task"`     // a worker's work
	Lock     time.Duration `json:"lock"`     // until a wait for the lock of a file is given up
	Storage  time.Duration `json:"storage"`  // how long a clone holds the lock of its storage
	Auth     time.Duration `json:"auth"`     // how late a 401 comes
	Proxy    time.Duration `json:"proxy"`    // until a dead node is given up
	Status   time.Duration `json:"status"`   // the cycle that fills cluster/resources
	Boot     time.Duration `json:"boot"`     // from power on to the answers of the guest agent
	Console  time.Duration `json:"console"`  // how long a console waits for its viewer
	Shutdown time.Duration `json:"shutdown"` // how long a guest takes to go down
	// Powerdown is how long a shutdown without a timeout waits for the guest.
	Powerdown time.Duration `json:"powerdown"`
	// Agent is how long a node waits for a guest agent that is absent.
	Agent time.Duration `json:"agent"`
}

// Measured are the timings of a real cluster.
func Measured() Timings {
	return Timings{Task: 2 * time.Second, Lock: 10 * time.Second, Storage: time.Second, Auth: 3 * time.Second, Proxy: 3400 * time.Millisecond,
		Status: 10 * time.Second, Boot: 20 * time.Second, Console: 10 * time.Second, Shutdown: 5 * time.Second, Powerdown: time.Minute,
		Agent: 3 * time.Second}
}

// short are timings for tests.
func short() Timings {
	return Timings{Task: 2 * time.Millisecond, Lock: 500 * time.Millisecond, Auth: 5 * time.Millisecond, Proxy: 5 * time.Millisecond,
		Status: 50 * time.Millisecond, Boot: 20 * time.Millisecond, Console: 10 * time.Second, Shutdown: 10 * time.Millisecond, Powerdown: 500 * time.Millisecond,
		Agent: 5 * time.Millisecond}
}

// Over takes from base what t leaves open.
func (t Timings) Over(base Timings) Timings {
	for _, d := range []struct{ field, base *time.Duration }{{&t.Task, &base.Task}, {&t.Lock, &base.Lock}, {&t.Storage, &base.Storage}, {&t.Auth, &base.Auth},
		{&t.Proxy, &base.Proxy}, {&t.Status, &base.Status}, {&t.Boot, &base.Boot}, {&t.Console, &base.Console}, {&t.Shutdown, &base.Shutdown},
		{&t.Powerdown, &base.Powerdown}, {&t.Agent, &base.Agent}} {
		if *d.field == 0 {
			*d.field = *d.base
		}
	}
	return t
}

// Options is a cluster to make. Every field may be zero.
type Options struct {
	Nodes   []string // pve1, pve2, pve3 when empty
	Listen  string   // of the API; a free port of 127.0.0.1 when empty
	Control string   // of the fault controls; the same
	Dir     string   // for the content of disks; the system's temporary directory when empty
	Timings Timings
	Clock   clock.Clock
	// Neighbor is a cluster whose shared storages this one has mounted too. Its nodes must have other names.
	Neighbor *Server
	// ExpectViolations: the test sends wrong requests on purpose.
	ExpectViolations bool
	// OnViolation hears of each wrong request at once; it must not call the server.
	OnViolation func(string)
}

// Facts is what a client must know of the cluster; the ready file of a process holds it.
type Facts struct {
	URL          string   `json:"url"`         // https://127.0.0.1:port
	ControlURL   string   `json:"control_url"` // for drivers/sim/simctl
	CAFile       string   `json:"ca_file,omitempty"`
	CA           string   `json:"ca"`          // PEM
	Fingerprint  string   `json:"fingerprint"` // SHA-256 of the node's certificate, AA:BB:...
	Token        string   `json:"token"`       // user@realm!name=secret, least privileges
	RootToken    string   `json:"root_token"`  // of root, without privilege separation
	User         string   `json:"user"`        // for tickets
	Password     string   `json:"password"`
	Nodes        []string `json:"nodes"`
	Storage      string   `json:"storage"`       // shared by all nodes
	LocalStorage string   `json:"local_storage"` // one on each node
	Bridge       string   `json:"bridge"`
	Pool         string   `json:"pool"`     // an empty one, open to the token
	Template     int      `json:"template"` // on the first node, its disk on Storage
	TemplateName string   `json:"template_name"`
	TemplateUEFI int      `json:"uefi_template"`  // the same with UEFI
	LocalOnly    int      `json:"local_template"` // on the first node, its disk on LocalStorage

	// SSH holds the credential fields private_key, known_hosts and ssh_hosts for root on the nodes.
	SSH map[string]string `json:"ssh"`
}

// Server is one cluster. All its state is in memory.
type Server struct {
	Facts

	opts    Options
	timings Timings
	schema  *schema
	routes  map[string]handler
	http    []*http.Server
	closed  chan struct{}
	work    sync.WaitGroup

	mu         *sync.Mutex // guards all below, and is a neighbor's too
	shift      time.Duration
	violations []string
	contentDir string // created for the first disk that has content
	world
	faults

	isVersion8     bool          // see ReportVersion8
	copiesReleased chan struct{} // nil unless copies are held
}

// Start runs a cluster for a test, which fails when a request was one that the
// real API refuses, or that the fake lacks.
func Start(t testing.TB, o Options) *Server {
	t.Helper()
	s, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if !o.ExpectViolations {
			for _, v := range s.Violations() {
				t.Errorf("a request that Proxmox VE refuses: %s", v)
			}
		}
	})
	return s
}

// New runs a cluster until Close.
func New(o Options) (*Server, error) {
	if len(o.Nodes) == 0 {
		o.Nodes = []string{"pve1", "pve2", "pve3"}
	}
	if o.Clock == nil {
		o.Clock = clock.Real()
	}
	if i := slices.IndexFunc(o.Nodes, func(n string) bool { return !dnsLabel.MatchString(n) }); i >= 0 {
		return nil, fmt.Errorf("%q is no name of a node", o.Nodes[i])
	}
	sch, err := loadSchema()
	if err != nil {
		return nil, err
	}
	s := &Server{opts: o, timings: o.Timings.Over(short()), schema: sch, closed: make(chan struct{}), mu: new(sync.Mutex)}
	s.routes = routes()
	s.faults.reset()
	id, err := newIdentity(o.Nodes, o.Listen, o.Clock.Now())
	if err != nil {
		return nil, err
	}
	s.Facts = Facts{CA: id.caPEM, Fingerprint: id.fingerprint, Nodes: o.Nodes}
	s.furnish()
	if n := o.Neighbor; n != nil {
		s.mu, s.volumes, s.owned = n.mu, n.volumes, n.owned
	}
	api, err := listen(o.Listen)
	if err != nil {
		return nil, err
	}
	control, err := listen(o.Control)
	if err != nil {
		return nil, errors.Join(err, api.Close())
	}
	if err := s.startSSH(api.Addr().(*net.TCPAddr).IP); err != nil {
		return nil, errors.Join(err, api.Close(), control.Close(), s.Close())
	}
	s.URL, s.ControlURL = "https://"+api.Addr().String(), "http://"+control.Addr().String()
	s.serve(&http.Server{Handler: http.HandlerFunc(s.serveAPI), ConnContext: withConn, ConnState: s.connState}, newListener(api, id.tls))
	s.serve(&http.Server{Handler: http.HandlerFunc(s.serveControl)}, control)
	return s, nil
}

func listen(addr string) (net.Listener, error) {
	if addr == "" {
		addr = "127.0.0.1:0"
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("listen on %q: %w", addr, err)
	}
	return l, nil
}

func (s *Server) serve(hs *http.Server, l net.Listener) {
	hs.ReadHeaderTimeout = 10 * time.Second
	hs.ErrorLog = silent()
	s.http = append(s.http, hs)
	s.work.Go(func() { _ = hs.Serve(l) }) // ends with Close, always with an error
}

// Close cuts every connection and waits for the workers.
func (s *Server) Close() (err error) {
	s.mu.Lock()
	select {
	case <-s.closed:
	default:
		close(s.closed)
	}
	s.hangUpOn(0)
	s.mu.Unlock()
	for _, hs := range s.http {
		err = errors.Join(err, hs.Close())
	}
	s.work.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(err, os.RemoveAll(s.contentDir))
}

// Violations lists the requests that the real API would have refused for their
// form, and those that the fake lacks.
func (s *Server) Violations() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.violations)
}

// TakeViolations is Violations, which are then forgotten: for a test that provokes one.
func (s *Server) TakeViolations() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	v := s.violations
	s.violations = nil
	return v
}

func (s *Server) violate(format string, args ...any) {
	v := strings.TrimSpace(fmt.Sprintf(format, args...))
	if s.violations = append(s.violations, v); s.opts.OnViolation != nil {
		s.opts.OnViolation(v)
	}
}

// now is the cluster's time; s.mu is held.
func (s *Server) now() time.Time { return s.opts.Clock.Now().Add(s.shift) }

// pause lets time pass without the lock; false when the server closed before.
func (s *Server) pause(d time.Duration) bool {
	s.mu.Unlock()
	defer s.mu.Lock()
	return s.rest(d)
}

// goes runs f beside the calls, unless the server has closed; s.mu is held.
func (s *Server) goes(f func()) bool {
	if s.isClosed() {
		return false
	}
	s.work.Go(f)
	return true
}

func (s *Server) isClosed() bool {
	select {
	case <-s.closed:
		return true
	default:
		return false
	}
}

// rest waits; s.mu is not held.
func (s *Server) rest(d time.Duration) bool {
	if d <= 0 {
		return true
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-s.closed:
		return false
	}
}
