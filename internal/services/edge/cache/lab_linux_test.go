package cache

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/netns"
)

// member is a machine of the image, on which the test is both the agent and HAProxy.
type member struct {
	*agenttest.Machine
	client *http.Client
	caches map[string]balancer.Cache
	// origins has an http.HandlerFunc for each route.
	origins sync.Map
}

func newMember(t *testing.T) *member {
	lab := agenttest.NewLab(t, balancer.Service)
	m := &member{Machine: lab.Boot(lab.Document("none", "cache", 11), ""), caches: map[string]balancer.Cache{}}
	eventually(t, "the machine has started", func() bool {
		_, err := m.Try("exec", "systemctl", "is-active", "multi-user.target")
		return err == nil
	})
	m.Run("exec", "sh", "-ec", `systemctl stop hcp-agent
		[ -e /run/netns/tenant ] || ip netns add tenant
		ip -n tenant link set lo up
		mount -o remount,noexec /run
		install -d -m 755 /run/hcp-haproxy`)

	origin := m.Path("/run/hcp-haproxy/origin.sock")
	listener, err := net.Listen("unix", origin)
	must(t, err)
	must(t, os.Chmod(origin, 0o666))
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler, _ := m.origins.Load(r.Header.Get("X-Hcp-Route"))
		w.Header().Set("X-Cache", "PASS")
		handler.(http.HandlerFunc)(w, r)
	})}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })

	entrance := m.Path(socket)
	m.client = &http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", entrance) },
	}}
	m.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return m
}

// controller returns a new one each time, as if the agent had restarted.
func (m *member) controller() *Controller {
	c := New(clock.Real(), func(ctx context.Context, network, address string) (net.Conn, error) {
		return netns.Dial(ctx, m.Path(agent.Namespace), network, address)
	})
	c.root = m.Path("/")
	c.run = func(_ context.Context, program string, args ...string) (string, error) {
		return m.Try("exec", append([]string{program}, args...)...)
	}
	return c
}

func (m *member) apply(t *testing.T) {
	t.Helper()
	must(t, m.controller().Apply(t.Context(), configOf(m.caches)))
}

// site is a route with a cache.
type site struct {
	*member
	t     *testing.T
	route string
}

func (m *member) site(t *testing.T, cache balancer.Cache, origin http.HandlerFunc) site {
	s := site{m, t, fmt.Sprint("route", len(m.caches))}
	m.caches[s.route] = cache
	s.serve(origin)
	m.apply(t)
	return s
}

func (s site) serve(origin http.HandlerFunc) { s.origins.Store(s.route, origin) }

func (s site) purge(path string, isPrefix bool) {
	cache := s.caches[s.route]
	cache.Purges = append(cache.Purges, balancer.Purge{ID: fmt.Sprint("purge", len(cache.Purges)), Path: path, IsPrefix: isPrefix})
	s.caches[s.route] = cache
	s.apply(s.t)
}

func (s site) open(target string, headers ...string) (*http.Response, error) {
	req, err := http.NewRequest(http.MethodGet, "http://example.com"+target, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("X-Hcp-Route", s.route)
	setHeaders(req.Header, headers)
	req.Host = req.Header.Get("Host")
	return s.client.Do(req)
}

// get returns the status, X-Cache and the body, or an error's text.
func (s site) get(target string, headers ...string) string {
	resp, err := s.open(target, headers...)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	for name := range resp.Header {
		if strings.HasPrefix(name, "X-Hcp-") || name == "X-Varnish" || name == "Via" {
			s.t.Errorf("%s has the header %s", target, name)
		}
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s %s", resp.StatusCode, resp.Header.Get("X-Cache"), body)
}

func (s site) expect(want, target string, headers ...string) {
	s.t.Helper()
	if got := s.get(target, headers...); got != want {
		s.t.Errorf("%s %q: got %.200q, want %q", target, headers, got, want)
	}
}

// answer returns an origin. A request adds headers to the response with the parameter h.
func answer(status int, body string, headers ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		setHeaders(w.Header(), headers)
		setHeaders(w.Header(), r.URL.Query()["h"])
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func setHeaders(to http.Header, lines []string) {
	for _, line := range lines {
		name, value, _ := strings.Cut(line, ":")
		to.Add(name, value)
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.After(2 * time.Minute); !condition(); {
		select {
		case <-deadline:
			t.Fatal("timed out before " + what)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
