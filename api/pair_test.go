package api_test

import (
	"errors"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/transport"
)

// line joins the buses of two nodes; cut, nothing passes and nobody is told.
type line struct {
	transport.Bus // what wakes do not use

	mu    sync.Mutex
	subs  []func([]byte)
	isCut bool
}

func (l *line) Publish(_ string, payload []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isCut {
		return errors.New("the line is cut")
	}
	for _, s := range l.subs {
		s(payload)
	}
	return nil
}

func (l *line) Subscribe(_ string, handle func([]byte)) (func(), error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.subs = append(l.subs, handle)
	return func() {}, nil
}

func (l *line) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isCut = true
}

// pair are two nodes over one store and one bus. They share nothing else.
type pair struct {
	a, b   *world
	wakesA *transport.Wakes
	line   *line
}

func newPair(t *testing.T, opts ...option) *pair {
	t.Helper()
	p := &pair{line: &line{}}
	var err error
	p.wakesA, err = transport.NewWakes(p.line)
	must(t, err)
	wakesB, err := transport.NewWakes(p.line)
	must(t, err)
	p.a = newWorld(t, append(opts, func(d *api.Deps) { d.Wakes, d.Nodes = p.wakesA, fixedNodes{"a", "a"} })...)
	b := *p.a
	b.issuer, err = auth.NewIssuer(t.Context(), b.store, plainSealer{}, b.clock.Now, auth.Config{})
	must(t, err)
	b.deps.Wakes, b.deps.Issuer, b.deps.Nodes = wakesB, b.issuer, fixedNodes{"b", "a"}
	b.server, b.url = b.serve()
	p.b = &b
	return p
}

// publish is the owner's publisher, at A.
func (p *pair) publish() {
	p.a.publish()
	p.wakesA.Send(transport.Wake{Events: true})
}

func TestAPageTokenOfOneNodeContinuesAtTheOther(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	for _, name := range []string{"a", "b", "c", "d", "e", "f", "g"} {
		p.a.created(name)
	}
	p.publish()
	for path, token := range map[string]string{"/v1/projects/demo/vms": p.a.token, "/v1/projects/demo/history": p.a.token, "/v1/ops/history": p.a.ops, "/v1/projects/demo/jobs": p.a.token, "/v1/projects/demo/audit": p.a.token,
		"/v1/ops/vms": p.a.ops, "/v1/ops/jobs": p.a.ops, "/v1/projects/demo/vms/a/history": p.a.token} {
		nodes, next := []*world{p.a, p.b}, ""
		var ids []string
		for i := 0; i == 0 || next != ""; i++ {
			var page v1.Page[struct {
				ID string `json:"id"`
			}]
			r := nodes[i%2].do("GET", path+"?page_size=2&page_token="+url.QueryEscape(next), token, nil)
			if r.status != 200 {
				t.Fatalf("%s, page %d: %d %s", path, i+1, r.status, r.body)
			}
			r.into(t, &page)
			for _, item := range page.Items {
				ids = append(ids, item.ID)
			}
			next = page.NextPageToken
		}
		var all v1.Page[struct {
			ID string `json:"id"`
		}]
		p.b.do("GET", path+"?page_size=1000", token, nil).into(t, &all)
		var whole []string
		for _, item := range all.Items {
			whole = append(whole, item.ID)
		}
		if len(ids) == 0 || !slices.Equal(ids, whole) {
			t.Errorf("%s: page by page %v, at once %v", path, ids, whole)
		}
	}
	var first v1.Page[hcp.VMView]
	p.a.do("GET", "/v1/projects/demo/vms?page_size=2", p.a.token, nil).into(t, &first)
	if r := p.b.do("GET", "/v1/projects/demo/vms?page_size=2&name=a&page_token="+url.QueryEscape(first.NextPageToken), p.b.token, nil); r.status != 400 {
		t.Errorf("with another filter: %d %s", r.status, r.body)
	}
}

func TestAnEventCursorOfOneNodeContinuesAtTheOther(t *testing.T) {
	t.Parallel()
	p := newPair(t, func(d *api.Deps) { d.Limits.Reread = time.Hour })
	nodes := []*world{p.a, p.b}
	s := p.a.stream("/v1/projects/demo/events", p.a.token)
	begin, _ := s.next()
	cursor := begin.id
	var want, got []hcp.EventID
	whole := p.b.stream("/v1/projects/demo/events", p.b.token, "Last-Event-ID", cursor)
	for i := range 12 {
		p.a.created("vm-" + string(rune('a'+i)))
		p.publish() // at A; a stream at B is woken over the bus
		_, e := whole.event()
		want = append(want, e.ID)
	}
	// One reader, that changes the node behind every second event.
	for len(got) < len(want) {
		s.body.Close()
		s = nodes[len(got)/2%2].stream("/v1/projects/demo/events", p.b.token, "Last-Event-ID", cursor)
		for range 2 {
			f, e := s.event()
			cursor, got = f.id, append(got, e.ID)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("read %v, not %v", got, want)
	}
}

func TestAWaitAtOneNodeIsWokenByTheOther(t *testing.T) {
	t.Parallel()
	p := newPair(t, func(d *api.Deps) { d.Limits.Reread = time.Hour })
	a := p.a.created("web")
	done := make(chan reply, 1)
	go func() {
		done <- p.b.do("GET", "/v1/projects/demo/jobs/"+string(a.JobID)+"/wait?timeout=60s", p.b.token, nil)
	}()
	p.a.finish(a)
	eventually(t, "the wait ends", func() bool {
		p.wakesA.Send(transport.Wake{Jobs: []hcp.JobID{a.JobID}}) // until B waits: a hint may come early
		return len(done) == 1
	})
	if r := <-done; r.status != 200 || !isSucceeded(t, r) {
		t.Errorf("answered %d: %s", r.status, r.body)
	}
}

func isSucceeded(t *testing.T, r reply) bool {
	var j hcp.JobView
	r.into(t, &j)
	return j.State == hcp.JobSucceeded
}

func TestAWaitEndsWithinTwoSecondsWithoutTheBus(t *testing.T) {
	t.Parallel()
	var clk noTimeouts
	p := newPair(t, clk.install) // the re-read of the product
	p.line.cut()
	a := p.a.created("web")
	done := make(chan reply, 1)
	go func() {
		done <- p.b.do("GET", "/v1/projects/demo/jobs/"+string(a.JobID)+"/wait?timeout=60s", p.b.token, nil)
	}()
	eventually(t, "the wait re-reads every two seconds", func() bool { return clk.hasTicker(2 * time.Second) })
	p.a.finish(a)
	p.wakesA.Send(transport.Wake{Jobs: []hcp.JobID{a.JobID}})
	eventually(t, "a re-read ends the wait", func() bool { return len(done) == 1 })
	if r := <-done; r.status != 200 || !isSucceeded(t, r) {
		t.Errorf("the wait answered %d: %s", r.status, r.body)
	}
}

func TestATokenIssuedAtOneNodeIsAcceptedAtTheOther(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	for _, pair := range [][2]*world{{p.a, p.b}, {p.b, p.a}} {
		token := pair[0].issue("alice", hcp.ScopeTenant)
		if r := pair[1].do("GET", "/v1/whoami", token, nil); r.status != 200 {
			t.Errorf("answered %d: %s", r.status, r.body)
		}
	}
	// Of another control plane it is not.
	if r := p.a.do("GET", "/v1/whoami", newWorld(t).token, nil); r.status != 401 {
		t.Errorf("a stranger's token: %d %s", r.status, r.body)
	}
}

func TestWhatIsTakenAwayAtOneNodeEndsAtTheOtherWithinTwoSeconds(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	binding := p.a.bind("eve", auth.ProjectOwner, "", p.a.project.ID)
	eve := p.a.issue("eve", hcp.ScopeTenant)
	list := func(w *world) int { return w.do("GET", "/v1/projects/demo/vms", eve, nil).status }
	if a, b := list(p.a), list(p.b); a != 200 || b != 200 {
		t.Fatalf("before: %d and %d", a, b)
	}
	if r := p.a.do("DELETE", "/v1/ops/role-bindings/"+binding.ID, p.a.ops, nil); r.status != 204 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	if got := list(p.a); got != 404 {
		t.Errorf("at the node that removed it: %d", got)
	}
	p.a.clock.move(2 * time.Second) // both nodes have this clock
	if got := list(p.b); got != 404 {
		t.Errorf("at the other after two seconds: %d", got)
	}
}

func TestTheCatalogueOfOneNodeIsTheOthers(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	if r := p.b.create("first"); r.status != 202 { // B has read its tables
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	if r := p.a.do("POST", "/v1/ops/flavors", p.a.ops, `{"name":"huge","vcpus":8,"memory_mib":4096,"disk_gib":40}`); r.status != 201 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	body := map[string]any{"name": "second", "image": "debian", "flavor": "huge"}
	if r := p.b.do("POST", "/v1/projects/demo/vms", p.b.token, body, "Idempotency-Key", "k"); r.status != 202 {
		t.Errorf("what is new at A, at B at once: %d %s", r.status, r.body)
	}
	if r := p.a.do("POST", "/v1/projects/demo/vms", p.a.token, body, "Idempotency-Key", "k"); r.status != 202 || r.header.Get("Idempotent-Replayed") != "true" {
		t.Errorf("the same key at A: %d %s", r.status, r.body)
	}
	if r := p.a.do("PATCH", "/v1/ops/flavors/huge", p.a.ops, `{"retired":true}`); r.status != 200 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	p.a.clock.move(2 * time.Second)
	body["name"] = "third"
	if r := p.b.do("POST", "/v1/projects/demo/vms", p.b.token, body, "Idempotency-Key", "k3"); r.status != 409 {
		t.Errorf("what was retired at A, at B after two seconds: %d %s", r.status, r.body)
	}
	// An ETag is of the VM, not of the node that read it.
	read := p.a.do("GET", "/v1/projects/demo/vms/second", p.a.token, nil)
	if r := p.b.do("GET", "/v1/projects/demo/vms/second", p.b.token, nil, "If-None-Match", read.header.Get("ETag")); r.status != 304 {
		t.Errorf("A's ETag at B: %d", r.status)
	}
}

func TestTheStatusSaysWhichNodeAnswers(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	if a, b := p.a.status(), p.b.status(); a.Node != "a" || b.Node != "b" || a.Clusters[0].Owner != "a" || b.Clusters[0].Owner != "a" {
		t.Errorf("%+v\n%+v", a, b)
	}
}
