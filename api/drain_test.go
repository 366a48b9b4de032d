package api_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

func (w *world) shutdown(within time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	return w.server.Shutdown(ctx)
}

// hold makes the owner keep every start until the test lets it go; begun has one
// for each that came.
func (o *owner) hold(verb hcp.Verb) (begun chan hcp.Command, release func()) {
	begun, free := make(chan hcp.Command, 100), make(chan struct{})
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		if c.Verb == verb {
			begun <- c
			<-free
		}
		return hcp.Answer{}, nil, false
	}
	return begun, sync.OnceFunc(func() { close(free) })
}

// A node that stops took mutations until its listener was closed, and kept its
// connections: a load balancer went on sending to it.
func TestADrainingNodeSendsItsCallersAway(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	a := w.created("web")
	w.server.Drain()
	w.server.Drain() // once is as good as twice
	before := len(w.owner.commands())
	for _, r := range guardedRoutes() {
		if !r.Mutates() || !r.Action.NeedsToken() {
			continue
		}
		token, actor := w.token, "alice"
		if r.Scope == hcp.ScopeOps {
			token, actor = w.ops, "oscar"
		}
		got := w.callRoute(r, "demo", "web", string(a.JobID), token)
		p := got.problem(t)
		if got.status != 503 || p.Reason != "draining" || got.header.Get("Retry-After") != "1" {
			t.Errorf("%s answered %d: %s", r.ID, got.status, got.body)
		}
		w.oneCallRow(got, r.ID, actor, "UNAVAILABLE")
		if got := w.callRoute(r, "demo", "web", string(a.JobID), ""); got.status != 401 {
			t.Errorf("%s without a token: %d", r.ID, got.status)
		}
	}
	if n := len(w.owner.commands()); n != before {
		t.Errorf("%d commands reached an owner", n-before)
	}
	for path, status := range map[string]int{"/v1/projects/demo/vms/web": 200, "/v1/projects/demo/vms": 200, "/v1/version": 200, "/v1/nowhere": 404,
		"/v1/projects/demo/jobs/" + string(a.JobID): 200, "/v1/projects/demo/jobs/" + string(a.JobID) + "/wait": 503, "/v1/projects/demo/events": 503} {
		req, err := http.NewRequest("GET", w.url+path, nil)
		must(t, err)
		req.Header.Set("Authorization", "Bearer "+w.token)
		resp, err := http.DefaultClient.Do(req)
		must(t, err)
		resp.Body.Close()
		if resp.StatusCode != status || !resp.Close {
			t.Errorf("%s answered %d, closes %v", path, resp.StatusCode, resp.Close)
		}
		if status == 503 && resp.Header.Get("Retry-After") == "" {
			t.Errorf("%s has no Retry-After", path)
		}
	}
}

func TestCallsUnderWayFinishWhileTheServerStops(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	begun, release := w.owner.hold(hcp.VerbCreate)
	defer release()
	created := make(chan reply, 1)
	go func() { created <- w.create("web") }()
	<-begun
	stopped := make(chan error, 1)
	go func() { stopped <- w.shutdown(20 * time.Second) }()
	eventually(t, "the listener is closed", func() bool {
		conn, err := net.Dial("tcp", strings.TrimPrefix(w.url, "http://"))
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	select {
	case err := <-stopped:
		t.Fatalf("it did not wait for the call: %v", err)
	default:
	}
	release()
	if r := <-created; r.status != 202 {
		t.Errorf("answered %d: %s", r.status, r.body)
	}
	must(t, <-stopped)
	must(t, w.shutdown(time.Second)) // again is as good
}

// A caller that had just connected was cut off when the server stopped: its request was
// on the way.
func TestAConnectionJustMadeBringsItsRequestWhileTheServerStops(t *testing.T) {
	t.Parallel()
	grace := holdTimers(time.Second) // the time that a new connection has for its request
	defer grace.release()
	w := newWorld(t, grace.install)
	begun, release := w.owner.hold(hcp.VerbCreate)
	defer release()
	go w.create("web")
	<-begun // it keeps the server from ending before the request is there
	conn, err := net.Dial("tcp", strings.TrimPrefix(w.url, "http://"))
	must(t, err)
	defer conn.Close()
	if r := w.do("GET", "/v1/version", "", nil); r.status != 200 { // accepted in turn: so is ours
		t.Fatalf("answered %d", r.status)
	}
	stopped := make(chan error, 1)
	go func() { stopped <- w.shutdown(20 * time.Second) }()
	eventually(t, "the listener is closed", func() bool {
		conn, err := net.Dial("tcp", strings.TrimPrefix(w.url, "http://"))
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	_, err = fmt.Fprintf(conn, "POST /v1/projects/demo/vms HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Length: 2\r\n\r\n{}", w.token)
	must(t, err)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	must(t, err)
	resp.Body.Close()
	if resp.StatusCode != 503 || !resp.Close {
		t.Errorf("answered %s, closes %v", resp.Status, resp.Close)
	}
	grace.release()
	release()
	must(t, <-stopped)
}

// A call that does not end was left running after Shutdown had given up, on a store
// that is closed next.
func TestShutdownCancelsWhatItGivesUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	begun, ended := make(chan struct{}), make(chan error, 1)
	w.deps.Commander = commanderFunc(func(ctx context.Context, _ hcp.Command) (hcp.Answer, error) {
		close(begun)
		<-ctx.Done()
		ended <- ctx.Err()
		return hcp.Answer{}, ctx.Err()
	})
	server, err := api.New(t.Context(), w.deps)
	must(t, err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	go func() { _ = server.Listen(ln) }()
	other := w.at("http://" + ln.Addr().String())
	answered := make(chan reply, 1)
	go func() { answered <- other.create("web") }()
	<-begun
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := server.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("shutdown: %v", err)
	}
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("the call's context: %v", err)
	}
	if r := <-answered; r.status != 503 || r.header.Get("Retry-After") == "" {
		t.Errorf("answered %d: %s", r.status, r.body)
	}
}

type commanderFunc func(context.Context, hcp.Command) (hcp.Answer, error)

func (f commanderFunc) Do(ctx context.Context, c hcp.Command) (hcp.Answer, error) { return f(ctx, c) }

func TestAServerThatWasStoppedFirstDoesNotListen(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	server, err := api.New(t.Context(), w.deps)
	must(t, err)
	must(t, server.Shutdown(t.Context()))
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, server.Listen(ln)) // it returns
}

// The stream of a node that stops ends with the place to go on from: no event is
// lost at the next node, none comes twice.
func TestAStreamGoesOnAtAnotherNodeWhenItsOwnStops(t *testing.T) {
	t.Parallel()
	p := newPair(t, new(noTimeouts).install)
	s := p.a.stream("/v1/projects/demo/events", p.a.token)
	s.next()
	first, last := p.a.created("first"), hcp.AcceptedView{}
	p.publish()
	if _, e := s.event(); e.VM != first.ResourceID {
		t.Fatalf("%+v", e)
	}
	wait := make(chan reply, 1)
	go func() {
		wait <- p.a.do("GET", "/v1/projects/demo/jobs/"+string(first.JobID)+"/wait?timeout=60s", p.a.token, nil)
	}()
	p.a.server.Drain()
	end, more := s.next()
	if !more || end.event != "bookmark" || end.id == "" || !strings.Contains(s.raw.String(), "\nretry: 1000\n") {
		t.Fatalf("the stream ends with %+v; all of it: %s", end, s.raw.String())
	}
	if _, more := s.next(); more {
		t.Error("the stream goes on")
	}
	// It had begun before the drain, or begins after it: either is told at once.
	eventually(t, "the drain ends the wait", func() bool { return len(wait) == 1 })
	if r := <-wait; r.status != 200 && (r.status != 503 || r.problem(t).Reason != "draining") {
		t.Errorf("the wait answered %d: %s", r.status, r.body)
	}
	last = p.b.created("last")
	p.publish()
	s = p.b.stream("/v1/projects/demo/events", p.b.token, "Last-Event-ID", end.id)
	if _, e := s.event(); e.VM != last.ResourceID {
		t.Errorf("the other node goes on with %+v", e)
	}
}

// A reader that does not read held the shutdown for as long as a write may stall.
func TestAReaderThatDoesNotReadDoesNotHoldTheShutdown(t *testing.T) {
	t.Parallel()
	var reads atomic.Int64
	w := newWorld(t, func(d *api.Deps) {
		d.Limits.StreamWrite, d.Limits.Heartbeat, d.Limits.Reread = time.Hour, 20*time.Millisecond, 20*time.Millisecond
		d.Store = fault.Wrap(d.Store, fault.Rule{Method: "EventsAfter", Hook: func(context.Context) { reads.Add(1) }})
	})
	s := w.stream("/v1/projects/demo/events", w.token)
	mark, _ := s.next()
	vm := hcp.VMID(w.ids.New(hcp.KindVM))
	for i := range 20 {
		events := make([]hcp.Event, 200)
		for k := range events {
			events[k] = hcp.Event{ID: hcp.EventID(w.ids.New(hcp.KindEvent)), Type: hcp.EventVMStarted, Subject: strings.Repeat("s", 5000), Actor: "hcp", Time: w.clock.Now(),
				Org: w.org.ID, Project: w.project.ID, VM: vm}
		}
		w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm)}, Epoch: min(1, int64(i)), Seq: int64(i),
			VM: &hcp.VM{ID: vm, Name: "noisy", Org: w.org.ID, Project: w.project.ID, Cluster: w.cluster.ID, Zone: w.zone.ID, Lifecycle: hcp.LifecycleActive, CreatedAt: w.project.CreatedAt}, Events: events})
	}
	for range 5 {
		w.publish()
	}
	s.body.Close()
	conn, err := net.Dial("tcp", strings.TrimPrefix(w.url, "http://"))
	must(t, err)
	defer conn.Close()
	must(t, conn.(*net.TCPConn).SetReadBuffer(1))
	fmt.Fprintf(conn, "GET /v1/projects/demo/events?cursor=%s HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\n\r\n", url.QueryEscape(mark.id), w.token)
	seen, quiet := int64(0), 0
	eventually(t, "every buffer on the way is full", func() bool { // its reads of the store end
		if n := reads.Load(); n != seen {
			seen, quiet = n, 0
		} else {
			quiet++
		}
		return quiet > 60
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // a write may stall for an hour
	defer cancel()
	must(t, w.server.Shutdown(ctx))
	if ctx.Err() != nil {
		t.Error("the shutdown waited for the reader until its own deadline")
	}
}

// Whatever is accepted is answered: no caller is cut off behind the commit.
func TestNothingIsAcceptedWithoutAnAnswerWhileTheServerStops(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("warm")
	var all sync.WaitGroup
	var mu sync.Mutex
	accepted, refused := 1, 0
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	stop := make(chan struct{})
	for i := range 16 {
		all.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				body := strings.NewReader(fmt.Sprintf(`{"name":"vm-%d-%d","image":"debian","flavor":"small","power":"stopped"}`, i, n))
				req, err := http.NewRequest("POST", w.url+"/v1/projects/demo/vms", body)
				must(t, err)
				req.Header.Set("Authorization", "Bearer "+w.token)
				req.Header.Set("Content-Type", "application/json")
				req.Header.Set("Idempotency-Key", fmt.Sprintf("k-%d-%d", i, n))
				resp, err := client.Do(req)
				if err != nil {
					return // no connection any more
				}
				resp.Body.Close()
				mu.Lock()
				switch resp.StatusCode {
				case 202:
					accepted++
				case 503:
					refused++
				default:
					t.Errorf("answered %d", resp.StatusCode)
				}
				mu.Unlock()
			}
		})
	}
	eventually(t, "the server is busy", func() bool { mu.Lock(); defer mu.Unlock(); return accepted > 50 })
	w.server.Drain()
	eventually(t, "callers are sent away", func() bool { mu.Lock(); defer mu.Unlock(); return refused > 50 })
	must(t, w.shutdown(10*time.Second))
	close(stop)
	all.Wait()
	stored := 0
	var after *persistence.Position
	for {
		rows, err := w.store.ListVMs(t.Context(), persistence.VMFilter{Project: w.project.ID, Page: persistence.Page{Limit: 1000, After: after}})
		must(t, err)
		if stored += len(rows); len(rows) < 1000 {
			break
		}
		last := rows[len(rows)-1].VM
		after = &persistence.Position{CreatedAt: last.CreatedAt, ID: string(last.ID)}
	}
	if stored != accepted {
		t.Errorf("%d VMs are stored, %d calls were told so", stored, accepted)
	}
}
