package api_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/persistence"
)

// patient keeps timeouts and the periodic rereads out of a test.
func patient(d *api.Deps) {
	d.Limits.Command, d.Limits.Reread, d.Limits.Heartbeat = time.Hour, time.Hour, time.Hour
}

func wantLimit(t *testing.T, r reply, status int, limit, scope string) {
	t.Helper()
	if r.status != status {
		t.Fatalf("got %d, want %d: %s", r.status, status, r.body)
	}
	p := r.problem(t)
	if p.Reason != "too_many_"+limit || p.Details["limit"] != limit || p.Details["scope"] != scope || r.header.Get("Retry-After") == "" {
		t.Errorf("want the limit %s of scope %s with Retry-After, got %s", limit, scope, r.body)
	}
}

// statusOf sends a GET and disconnects once it has the status, or when ctx ends.
func (w *world) statusOf(ctx context.Context, path, token string) int {
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, w.url+path, nil)
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

// CP11: one viewer's event streams locked out the streams and consoles of other tenants and of operators.
func TestStreamsLeaveAReserve(t *testing.T) {
	t.Parallel()
	w := newWorld(t, patient, func(d *api.Deps) { d.Limits.Streams = 40 })
	const events = "/v1/projects/demo/events"
	vm := w.running("web")
	w.bind("eve", auth.ProjectViewer, "", w.project.ID)
	eve := w.issue("eve", hcp.ScopeTenant)
	var held []*sse
	for range 36 {
		held = append(held, w.stream(events, eve))
	}
	wantLimit(t, w.do("GET", events, eve, nil), 429, "streams", "principal")
	if r := w.do("GET", "/v1/projects/other/events", eve, nil); r.status != 404 {
		t.Errorf("naming a foreign project got %d", r.status)
	}
	w.connects(w.console(vm, w.token))
	w.stream("/v1/projects/other/events", w.other)
	w.stream("/v1/ops/events", w.ops)
	w.bind("olga", auth.CloudOperator, "", "")
	w.stream("/v1/ops/events", w.issue("olga", hcp.ScopeOps))
	wantLimit(t, w.do("GET", events, eve, nil), 503, "streams", "node")

	for _, s := range held {
		_ = s.body.Close()
	}
	eventually(t, "the streams of a disconnected client are closed", func() bool { return w.statusOf(t.Context(), events, eve) == 200 })
}

// endlessWaits is a clock on which a long wait never reaches its timeout.
type endlessWaits struct{ clock.Clock }

func (c endlessWaits) AfterFunc(d time.Duration, f func()) func() bool {
	if d > 30*time.Second {
		return func() bool { return true }
	}
	return c.Clock.AfterFunc(d, f)
}

// CP11: waits had no limit, and stayed open after their clients had disconnected.
func TestWaitsAreLimitedAndEndWithTheirClient(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"jobs", "bulk"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			var ended atomic.Int64
			w := newWorld(t, patient, func(d *api.Deps) {
				d.Clock, d.Limits.Fairness = endlessWaits{d.Clock}, api.Fairness{Waits: 40, Reads: 1}
				d.Metrics = func(o api.Observation) {
					if o.Route == kind+".wait" && o.Status == 200 {
						ended.Add(1)
					}
				}
			})
			var bulk struct {
				ID    string
				Items []struct {
					Job hcp.JobID `json:"job_id"`
				}
			}
			w.do("POST", "/v1/projects/demo/bulk/create", w.token, map[string]any{"count": 1, "vm": w.vmBody("web")}, "Idempotency-Key", "k").into(t, &bulk)
			job := bulk.Items[0].Job
			path := "/v1/projects/demo/" + kind + "/" + map[string]string{"jobs": string(job), "bulk": bulk.ID}[kind] + "/wait?timeout="
			ctx, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			for range 36 {
				go w.statusOf(ctx, path+"60s", w.token)
			}
			eventually(t, "the waits have begun", func() bool {
				w.wakes.mu.Lock()
				defer w.wakes.mu.Unlock()
				return len(w.wakes.jobs[job]) == 36
			})
			// The project has one read slot, so the next request runs only after all waits have given it up.
			wantLimit(t, w.do("GET", path+"60s", w.token, nil), 429, "waits", "principal")
			w.bind("bob", auth.ProjectViewer, "", w.project.ID)
			if r := w.do("GET", path+"1ms", w.issue("bob", hcp.ScopeTenant), nil); r.status != 200 {
				t.Errorf("a colleague's wait got %d: %s", r.status, r.body)
			}
			if r := w.do("GET", path+"0s", w.token, nil); r.status != 200 {
				t.Errorf("a request that does not wait got %d: %s", r.status, r.body)
			}
			hangUp()
			eventually(t, "the abandoned waits have ended", func() bool { return ended.Load() == 38 })
			if r := w.do("GET", path+"1ms", w.token, nil); r.status != 200 {
				t.Errorf("a new wait got %d: %s", r.status, r.body)
			}
		})
	}
}

// slowLists holds one project's lists of VMs until open is closed.
type slowLists struct {
	persistence.Store
	project atomic.Value
	open    chan struct{}
	running atomic.Int64
}

func (s *slowLists) ListVMs(ctx context.Context, f persistence.VMFilter) ([]hcp.Known, error) {
	if f.Project == s.project.Load() {
		s.running.Add(1)
		<-s.open
	}
	return s.Store.ListVMs(ctx, f)
}

// CP11: one tenant's lists took every reader of the store.
func TestReadsQueuePerProject(t *testing.T) {
	t.Parallel()
	for limit, query := range map[string]string{"reads": "", "searches": "?filter=name:zzz"} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			store := &slowLists{open: make(chan struct{})}
			w := newWorld(t, patient, func(d *api.Deps) {
				store.Store, d.Store = d.Store, store
				d.Limits.Fairness = api.Fairness{Reads: 2, ReadQueue: 3, Searches: 2, SearchQueue: 3}
			})
			store.project.Store(w.project.ID)
			open := sync.OnceFunc(func() { close(store.open) })
			defer open()
			replies := make(chan reply, 6)
			for range 6 {
				go func() { replies <- w.do("GET", "/v1/projects/demo/vms"+query, w.token, nil) }()
			}
			wantLimit(t, <-replies, 429, limit, "node")
			eventually(t, "two lists run", func() bool { return store.running.Load() >= 2 })
			for path, token := range map[string]string{"/v1/projects/other/vms": w.other, "/v1/ops/vms": w.ops} {
				if r := w.do("GET", path+query, token, nil); r.status != 200 {
					t.Errorf("%s got %d: %s", path, r.status, r.body)
				}
			}
			if r := w.do("GET", "/v1/projects/demo/vms"+query, w.other, nil); r.status != 404 {
				t.Errorf("a caller without a role in the project got %d", r.status)
			}
			if n := store.running.Load(); n != 2 {
				t.Errorf("%d lists of the project run at once, want 2", n)
			}
			open()
			for range 5 {
				if r := <-replies; r.status != 200 {
					t.Errorf("a queued list got %d: %s", r.status, r.body)
				}
			}
		})
	}
}

// slowCommands holds every command until open is closed.
type slowCommands struct {
	api.Commander
	open chan struct{}
}

func (s slowCommands) Do(ctx context.Context, c hcp.Command) (hcp.Answer, error) {
	<-s.open
	return s.Commander.Do(ctx, c)
}

// CP11: bulk requests had no limit. A refused one must leave nothing under its idempotency key.
func TestARefusedBulkRequestCanBeRepeated(t *testing.T) {
	t.Parallel()
	gate := make(chan struct{})
	w := newWorld(t, patient, func(d *api.Deps) {
		d.Commander, d.Limits.Fairness.BulkQueue = slowCommands{d.Commander, gate}, 1
	})
	open := sync.OnceFunc(func() { close(gate) })
	defer open()
	create := func(name string) reply {
		return w.do("POST", "/v1/projects/demo/bulk/create", w.token, map[string]any{"count": 2, "vm": w.vmBody(name)}, "Idempotency-Key", name)
	}
	type result struct {
		name string
		reply
	}
	results := make(chan result, 3)
	for _, name := range []string{"a", "b", "c"} {
		go func() { results <- result{name, create(name)} }()
	}
	refused := <-results
	wantLimit(t, refused.reply, 429, "bulks", "node")
	if r := w.do("POST", "/v1/projects/other/bulk/stop", w.other, `{"vms":["none"]}`, "Idempotency-Key", "k"); r.status != 202 {
		t.Errorf("another tenant's bulk request got %d: %s", r.status, r.body)
	}
	open()
	for _, r := range []reply{(<-results).reply, (<-results).reply, create(refused.name)} {
		if r.status != 202 || r.header.Get("Idempotent-Replayed") != "" {
			t.Errorf("got %d, replayed %q: %s", r.status, r.header.Get("Idempotent-Replayed"), r.body)
		}
	}
	if n := len(w.owner.commands()); n != 6 {
		t.Errorf("%d creates were sent, want 6", n)
	}
}

// racingCounts makes the first two counts of a project's consoles return together.
type racingCounts struct {
	persistence.Store
	counts atomic.Int64
	both   chan struct{}
}

func (s *racingCounts) ListRecords(ctx context.Context, kind persistence.RecordKind, parent string) ([]persistence.Record, error) {
	records, err := s.Store.ListRecords(ctx, kind, parent)
	if kind == persistence.RecordConsole && parent != "" {
		if s.counts.Add(1) == 2 {
			close(s.both)
		}
		<-s.both
	}
	return records, err
}

// CP10: concurrent requests got more console tokens than the project's limit.
func TestConsoleTokensNeverPassTheirLimit(t *testing.T) {
	t.Parallel()
	for _, most := range []int{1, 5} {
		w := newWorld(t, patient, func(d *api.Deps) {
			d.Store, d.Limits.Fairness.Consoles = &racingCounts{Store: d.Store, both: make(chan struct{})}, most
		})
		vm, nodes := w.running("web"), []*world{w, w.at(w.secondGateway())}
		replies := make(chan reply, 16)
		for i := range cap(replies) {
			go func() {
				replies <- nodes[i%2].do("POST", fmt.Sprintf("/v1/projects/demo/vms/%s/console", vm), w.token, nil)
			}()
		}
		granted := 0
		for range cap(replies) {
			if r := <-replies; r.status == 201 {
				granted++
			} else {
				wantLimit(t, r, 429, "consoles", "project")
			}
		}
		if granted != most {
			t.Errorf("%d tokens were granted, want %d", granted, most)
		}
	}
}
