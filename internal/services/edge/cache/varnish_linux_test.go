package cache

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

var anHour = balancer.Cache{DefaultTTLSeconds: 3600, StaleSeconds: 3600}

// The subtests share one Varnish, and change its configuration in turn.
func TestOnVarnish(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	t.Run("Keys", m.testKeys)
	t.Run("PrivateResponses", m.testPrivateResponses)
	t.Run("RedirectsWithoutTheQuery", m.testRedirectsWithoutTheQuery)
	t.Run("PartsOfPrivateResponses", m.testPartsOfPrivateResponses)
	t.Run("Lifetimes", m.testLifetimes)
	t.Run("StaleResponses", m.testStaleResponses)
	t.Run("Revalidation", m.testRevalidation)
	t.Run("SilentOrigin", m.testSilentOrigin)
	t.Run("Purges", m.testPurges)
	t.Run("PurgeDuringAFetch", m.testPurgeDuringAFetch)
	t.Run("Streams", m.testStreams)
	t.Run("LargeResponses", m.testLargeResponses)
	t.Run("Changes", m.testChanges)
	t.Run("Restarts", m.testRestarts)
}

func (m *member) testKeys(t *testing.T) {
	s := m.site(t, anHour, answer(200, "a"))
	for _, outcome := range []string{"200 MISS a", "200 HIT a"} {
		s.expect(outcome, "/")
		s.expect(outcome, "/?page=2")
		s.expect(outcome, "/", "Host:example.org")
		s.expect(outcome, "/", "X-Forwarded-Proto:https")
		s.expect(outcome, "/?h=Vary:Accept-Language", "Accept-Language:de")
		s.expect(outcome, "/?h=Vary:Accept-Language", "Accept-Language:fr")
	}
	s = m.site(t, balancer.Cache{DefaultTTLSeconds: 3600, IgnoresQuery: true}, func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, r.Header["X-Forwarded-For"], r.Header["X-Varnish"])
	})
	s.expect("200 MISS [192.0.2.7] []", "/", "X-Forwarded-For:192.0.2.7")
	s.expect("200 HIT [192.0.2.7] []", "/?page=2", "X-Large:"+strings.Repeat("a", 25000))
	s.expect("206 HIT 192", "/", "Range:bytes=1-3")
	s.expect("200 PASS [192.0.2.8] []", "/", "X-Forwarded-For:192.0.2.8", "Authorization:Bearer a")
}

func (m *member) testPrivateResponses(t *testing.T) {
	s := m.site(t, balancer.Cache{Rules: []balancer.TTLRule{{PathPrefix: "/", TTLSeconds: 3600}}}, answer(200, "a"))
	s.expect("200 MISS a", "/")
	for range 2 {
		for _, header := range []string{
			"Set-Cookie:a", "Cache-Control:Private", "Cache-Control:no-store", "Cache-Control:public&h=Cache-Control:no-cache", "Vary:Accept,*",
		} {
			s.expect("200 PASS a", "/?h="+header)
		}
		s.expect("200 PASS a", "/", "Cookie:a=b")
		s.expect("200 PASS a", "/?h=Cache-Control:max-age=60", "Cookie:a=b")
		s.expect("200 PASS a", "/?h=Cache-Control:public", "Authorization:Bearer a")
	}
	s.expect("200 HIT a", "/")
	s.expect("200 MISS a", "/?h=Cache-Control:public", "Cookie:a=b")
	s.expect("200 HIT a", "/?h=Cache-Control:public", "Cookie:c=d")
}

func (m *member) testRedirectsWithoutTheQuery(t *testing.T) {
	removeQuery := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "" {
			answer(301, "moved", "Location:/")(w, r)
		} else {
			answer(200, "a")(w, r)
		}
	}
	s := m.site(t, anHour, removeQuery)
	s.expect("301 MISS moved", "/?from=mail")
	s.expect("301 HIT moved", "/?from=mail")

	s = m.site(t, balancer.Cache{DefaultTTLSeconds: 3600, IgnoresQuery: true}, removeQuery)
	s.expect("301 PASS moved", "/?from=mail")
	s.expect("200 MISS a", "/")
}

func (m *member) testPartsOfPrivateResponses(t *testing.T) {
	s := m.site(t, anHour, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "private")
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader("asked for "+r.Header.Get("Range")))
	})
	s.expect("200 PASS asked for ", "/")
	s.expect("206 PASS for bytes=6-", "/", "Range:bytes=6-")
}

func (m *member) testLifetimes(t *testing.T) {
	rules := []balancer.TTLRule{{PathPrefix: "/live/"}, {PathPrefix: "/", PathSuffix: ".css", TTLSeconds: 3600}}
	s := m.site(t, balancer.Cache{Rules: rules}, answer(200, "a"))
	for _, outcome := range []string{"200 MISS a", "200 HIT a"} {
		s.expect(outcome, "/a.css?h=Cache-Control:max-age=0")
		s.expect(outcome, "/a?h=Cache-Control:max-age=3600")
		s.expect("200 PASS a", "/live/a.css?h=Cache-Control:max-age=3600")
		s.expect("200 PASS a", "/a-css")
	}
	s.serve(answer(404, "none"))
	s.expect("404 PASS none", "/b.css")
	s.expect("404 MISS none", "/b.css?h=Cache-Control:max-age=3600")
	s.serve(answer(503, "down"))
	s.expect("503 PASS down", "/c.css?h=Cache-Control:max-age=3600")
}

func (m *member) testStaleResponses(t *testing.T) {
	s := m.site(t, balancer.Cache{DefaultTTLSeconds: 1, StaleSeconds: 3600}, answer(200, "old"))
	expire := func(path string) (got string) {
		eventually(t, path+" has expired", func() bool {
			got = s.get(path)
			return got != "200 HIT old"
		})
		return got
	}
	s.expect("200 MISS old", "/healthy")
	s.expect("200 MISS old", "/failing")
	s.serve(answer(200, "new"))
	if got := expire("/healthy"); got != "200 MISS new" {
		t.Errorf("with a healthy origin: %s", got)
	}
	s.serve(answer(503, "down"))
	expire("/failing")
	hangUp := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	for _, origin := range []http.HandlerFunc{answer(500, ""), answer(502, ""), answer(503, ""), answer(504, ""), hangUp} {
		s.serve(origin)
		var clients sync.WaitGroup
		for range 20 {
			clients.Go(func() { s.expect("200 STALE old", "/failing") })
		}
		clients.Wait()
	}
	s.expect("503 PASS ", "/unknown")
	s.serve(answer(200, "new"))
	s.expect("200 MISS new", "/failing")

	s = m.site(t, balancer.Cache{DefaultTTLSeconds: 1}, answer(200, "old"))
	s.expect("200 MISS old", "/")
	s.serve(answer(504, "silent"))
	if got := expire("/"); got != "504 PASS silent" {
		t.Errorf("without StaleSeconds: %s", got)
	}
}

func (m *member) testRevalidation(t *testing.T) {
	s := m.site(t, balancer.Cache{DefaultTTLSeconds: 1, StaleSeconds: 3600}, answer(200, "a", `Etag:"1"`))
	s.expect("200 MISS a", "/")
	s.serve(answer(304, "", `Etag:"1"`, "Cache-Control:max-age=3600"))
	eventually(t, "the object is revalidated", func() bool { return s.get("/") == "200 MISS a" })
	s.expect("304 HIT ", "/", `If-None-Match:"1"`)
	s.serve(answer(200, "b"))
	s.purge("/", false)
	s.expect("200 MISS b", "/")
}

func (m *member) testSilentOrigin(t *testing.T) {
	s := m.site(t, balancer.Cache{DefaultTTLSeconds: 1, StaleSeconds: 3600}, answer(200, "a"))
	c := configOf(m.caches)
	route := c.Routes[s.route]
	route.TimeoutSeconds = 1
	c.Routes[s.route] = route
	must(t, m.controller().Apply(t.Context(), c))
	s.expect("200 MISS a", "/")

	var fetches atomic.Int64
	s.serve(func(w http.ResponseWriter, _ *http.Request) {
		fetches.Add(1)
		<-time.After(time.Second) // HAProxy would answer after the route's timeout.
		w.WriteHeader(http.StatusGatewayTimeout)
	})
	eventually(t, "the object has expired", func() bool { return s.get("/") == "200 STALE a" })
	var clients sync.WaitGroup
	for range 40 {
		clients.Go(func() { s.expect("200 STALE a", "/") })
	}
	clients.Wait()
	if fetches.Load() > 20 {
		t.Errorf("40 clients have waited for %d timeouts in turn", fetches.Load())
	}
}

func (m *member) testPurges(t *testing.T) {
	other, s := m.site(t, anHour, answer(200, "a")), m.site(t, anHour, answer(200, "a"))
	outcomes := map[string]string{
		"/a.css": "MISS", "/a.css?v=2": "MISS", "/img/a/b": "MISS", "/caf%C3%A9%20(1)": "MISS",
		"/a.css.map": "HIT", "/a-css": "HIT", "/b/img/a": "HIT",
	}
	other.get("/a.css")
	for path := range outcomes {
		s.get(path)
	}
	s.purge("/a.css", false)
	s.purge("/img/", true)
	s.purge("/café (1)", false)
	s.purge(`/" && \`+strings.Repeat("é", 250), false)
	for path, outcome := range outcomes {
		s.expect("200 "+outcome+" a", path)
	}
	other.expect("200 HIT a", "/a.css")
	m.apply(t)
	s.expect("200 HIT a", "/a.css")
}

func (m *member) testPurgeDuringAFetch(t *testing.T) {
	for _, hasSentHeaders := range []bool{false, true} {
		arrived, purged := make(chan bool), make(chan bool)
		s := m.site(t, anHour, func(w http.ResponseWriter, _ *http.Request) {
			if w.Header().Set("Content-Length", "3"); hasSentHeaders {
				w.(http.Flusher).Flush()
			}
			close(arrived)
			<-purged
			_, _ = io.WriteString(w, "old")
		})
		var client sync.WaitGroup
		client.Go(func() { s.get("/a") })
		<-arrived
		s.serve(answer(200, "new"))
		s.purge("/a", false)
		close(purged)
		client.Wait()
		s.expect("200 MISS new", "/a")
	}
}

func (m *member) testStreams(t *testing.T) {
	s := m.site(t, anHour, func(w http.ResponseWriter, r *http.Request) {
		answer(200, "first")(w, r)
		w.(http.Flusher).Flush()
		<-t.Context().Done()
	})
	for _, contentType := range []string{"text/event-stream", "application/json", "text/html&h=Cache-Control:private"} {
		resp, err := s.open("/?h=Content-Type:" + contentType)
		must(t, err)
		_, err = io.ReadFull(resp.Body, make([]byte, len("first")))
		must(t, errors.Join(err, resp.Body.Close()))
	}
}

// Each round opens more than Varnish has memory for, before it reads anything.
func (m *member) testLargeResponses(t *testing.T) {
	s := m.site(t, anHour, answer(200, ""))
	for _, c := range []struct {
		clients, mib int
		headers      string
	}{
		{1, 400, fmt.Sprint("Content-Length:", 400<<20)},
		{1, 400, "Content-Type:application/zip"},
		{20, 10, fmt.Sprint("Cache-Control:private&h=Content-Length:", 10<<20)},
		{30, 10, fmt.Sprint("Content-Length:", 10<<20)},
	} {
		s.serve(func(w http.ResponseWriter, r *http.Request) {
			answer(200, "")(w, r)
			block := make([]byte, 1<<20)
			for range c.mib {
				_, _ = w.Write(block)
			}
		})
		var responses []*http.Response
		for n := range c.clients {
			resp, err := s.open(fmt.Sprint("/", n, "?h=", c.headers))
			must(t, err)
			responses = append(responses, resp)
		}
		for _, resp := range responses {
			if size, err := io.Copy(io.Discard, resp.Body); errors.Join(err, resp.Body.Close()) != nil || size != int64(c.mib)<<20 {
				t.Errorf("%s: %s with %d bytes: %v", c.headers, resp.Status, size, err)
			}
		}
	}
}

func (m *member) testChanges(t *testing.T) {
	kept, changed := m.site(t, anHour, answer(200, "a")), m.site(t, anHour, answer(200, "a"))
	kept.get("/")
	changed.get("/")
	m.caches[changed.route] = balancer.Cache{DefaultTTLSeconds: 7200}
	m.apply(t)
	changed.expect("200 MISS a", "/")
	delete(m.caches, changed.route)
	m.apply(t)
	changed.expect("200 PASS a", "/")
	m.caches[changed.route] = balancer.Cache{DefaultTTLSeconds: 7200}
	m.apply(t)
	changed.expect("200 MISS a", "/")

	c := m.controller()
	varnish, err := c.connect(t.Context())
	must(t, err)
	defer func() { _ = varnish.Close() }()
	loaded := func() (names []string) {
		programs, err := varnish.programs()
		must(t, err)
		for _, p := range programs {
			if p.Status != "discarded" {
				names = append(names, p.Name)
			}
		}
		return names
	}
	before := loaded()
	if _, ok := errors.AsType[agent.Rejection](c.load(varnish, "vcl 4.1; nonsense")); !ok {
		t.Error("Varnish has not rejected nonsense")
	}
	kept.purge("/other", false)
	if after := loaded(); len(before) != 1 || len(after) != 1 || before[0] != after[0] {
		t.Errorf("Varnish had %q, and has %q", before, after)
	}
	kept.expect("200 HIT a", "/")
}

func (m *member) testRestarts(t *testing.T) {
	s, c := m.site(t, anHour, answer(200, "a")), m.controller()
	for n := len(m.caches); n < balancer.MaxRoutes; n++ {
		var largest balancer.Cache
		for i := range balancer.MaxTTLRules {
			largest.Rules = append(largest.Rules, balancer.TTLRule{PathPrefix: fmt.Sprint("/", n, "/", i), TTLSeconds: i})
		}
		m.caches[fmt.Sprint("filler", n)] = largest
	}
	must(t, c.Apply(t.Context(), configOf(m.caches)))
	s.expect("200 MISS a", "/")
	eventually(t, "Varnish has metrics", func() bool {
		metrics, _ := c.Observe(t.Context())
		return metrics["cache_objects"] > 0 && metrics["cache_bytes"] > 0
	})

	m.Run("exec", "systemctl", "kill", "--signal=KILL", unit)
	eventually(t, "Varnish is back with its routes", func() bool { return s.get("/") == "200 MISS a" })
	s.expect("200 HIT a", "/")

	m.Run("exec", "systemctl", "stop", unit)
	if _, err := c.Observe(t.Context()); err == nil {
		t.Error("a stopped Varnish is healthy")
	}
	m.apply(t)
	s.expect("200 MISS a", "/")

	must(t, c.Apply(t.Context(), balancer.Config{}))
	if state, _ := m.Try("exec", "systemctl", "is-active", unit); state != "inactive" {
		t.Errorf("without a cache, Varnish is %s", state)
	}
	if metrics, err := c.Observe(t.Context()); metrics != nil || err != nil {
		t.Errorf("without a cache: %v, %v", metrics, err)
	}
}
