package load

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

// fairnessPhase is how long the light tenant is measured beside each load.
const fairnessPhase = 7 * time.Second

// request is what one caller of a load sends next; n is unique within the load.
type request func(n int64) (method, path, body string)

func get(path string) request {
	return func(int64) (string, string, string) { return http.MethodGet, path, "" }
}

// heavyLoad is one way for a tenant to take much of a node.
type heavyLoad struct {
	name    string
	callers int
	// interval is the pause between the requests of a caller. It also applies to the cheap callers.
	interval time.Duration
	// prepare runs before the cheap callers are measured, and begin after that.
	prepare func(t *testing.T, w *world)
	begin   func(t *testing.T, w *world) request
}

func heavyLoads() []heavyLoad {
	fixed := func(r request) func(*testing.T, *world) request { return func(*testing.T, *world) request { return r } }
	var anyLabel, pairs []string
	for i := range 39 {
		anyLabel = append(anyLabel, fmt.Sprintf("labels.k%d = z%d", i, i))
	}
	for i := range 20 {
		pairs = append(pairs, fmt.Sprintf("(labels.k%d = v AND labels.k%d = z)", i, 19-i))
	}
	search := func(terms ...string) func(*testing.T, *world) request {
		return fixed(get("/vms?filter=" + url.QueryEscape(strings.Join(terms, " OR "))))
	}
	return []heavyLoad{
		{"event streams", 2000, 5 * time.Second, nil, fixed(get("/events"))},
		{"waits", 5000, 5 * time.Second, nil, waitsForHungJob},
		{"console tokens", 8, 0, nil, fixed(func(int64) (string, string, string) { return http.MethodPost, "/vms/first/console", "" })},
		{"filters, 39 labels", 8, 0, createLabelledVMs, search(append(anyLabel, "name:zzz")...)},
		{"filters, 20 label pairs", 32, 0, createLabelledVMs, search(pairs...)},
		{"bulk creates of 200", 1, 0, nil, fixed(bulkCreate(200, "{}"))},
		{"bulk creates of 200", 10, 0, nil, fixed(bulkCreate(200, "{}"))},
		{"24 slow clones, 8 slots", 1, time.Second, limitConcurrency, slowClones},
	}
}

// CP11: one tenant's streams, waits, consoles, filters, bulk requests or clones starved the others.
func fairness(b *bench) {
	b.say("p95 of one tenant in ms: beside cheap callers / beside the same number of heavy callers")
	b.say("%-24s %7s  %-21s %-21s %-21s %s", "load of another tenant", "callers", "list", "create accepted", "forced stop done", "heavy: served, 429")
	for _, load := range heavyLoads() {
		b.Run(load.name, func(t *testing.T) {
			w := start(t)
			light := newLightTenant(t, w)
			if _, _, _, err := newCaller(w).create("first"); err != nil {
				t.Fatal(err)
			}
			if load.prepare != nil {
				load.prepare(t, w)
			}
			cheap := runCallers(t, w, load, get("/vms?page_size=10"))
			before := light.measure(t)
			cheap.stop()
			heavy := runCallers(t, w, load, load.begin(t, w))
			beside := light.measure(t)
			light.opensStreamAndConsole(t)
			heavy.stop()
			var cells [3]string
			for i := range cells {
				base, loaded := milliseconds(quantile(before[i], .95)), milliseconds(quantile(beside[i], .95))
				cells[i] = fmt.Sprintf("%.1f / %.1f (%.1fx)", base, loaded, loaded/base)
			}
			b.say("%-24s %7d  %-21s %-21s %-21s %d, %d", load.name, load.callers, cells[0], cells[1], cells[2], heavy.served.Load(), heavy.limited.Load())
			_ = w.hcpd.Process.Kill() // A graceful stop would wait for the slow provider calls.
		})
	}
}

func bulkCreate(count int, labels string) request {
	return func(n int64) (string, string, string) {
		return http.MethodPost, "/bulk/create",
			fmt.Sprintf(`{"count":%d,"vm":{"name":"bulk-%d","image":"tiny","flavor":"tiny","zone":"local","labels":%s}}`, count, n, labels)
	}
}

func submit(t *testing.T, c *caller, r request, n int64) (id string) {
	t.Helper()
	method, path, body := r(n)
	status, response, err := c.do(method, path, fmt.Sprint("setup-", n), body)
	if err != nil || status != http.StatusAccepted {
		t.Fatalf("%s %s: %d %v %s", method, path, status, err, response)
	}
	return field(response, "id")
}

// createLabelledVMs creates 1,000 VMs with 20 labels each.
func createLabelledVMs(t *testing.T, w *world) {
	var labels []string
	for i := range 20 {
		labels = append(labels, fmt.Sprintf(`"k%d":"v"`, i))
	}
	c := newCaller(w)
	for n := range int64(5) {
		id := submit(t, c, bulkCreate(200, "{"+strings.Join(labels, ",")+"}"), n)
		if body, err := c.read("/bulk/" + id + "/wait?timeout=50s"); err != nil || field(body, "state") != "succeeded" {
			t.Fatalf("the bulk create did not succeed: %v %.300s", err, body)
		}
	}
}

func waitsForHungJob(t *testing.T, w *world) request {
	sim := simctl.NewClient(w.sims[0].url)
	defer sim.Close()
	if err := sim.Delay(t.Context(), simapi.OpReset, time.Minute); err != nil {
		t.Fatal(err)
	}
	if err := sim.Delay(t.Context(), simapi.OpShutdown, time.Minute); err != nil {
		t.Fatal(err)
	}
	_, job, err := newCaller(w).accept(http.MethodPost, "/vms/first/reboot", "", "")
	if err != nil {
		t.Fatal(err)
	}
	return get("/jobs/" + job + "/wait?timeout=60s")
}

// limitConcurrency gives the simulated cluster the default concurrency of the real drivers.
func limitConcurrency(t *testing.T, w *world) {
	req, err := http.NewRequest(http.MethodPatch, w.URL+"/v1/ops/clusters/"+w.sims[0].cluster, strings.NewReader(`{"options":{"concurrency":"8"}}`))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+w.OpsToken)
	req.Header.Set("Content-Type", "application/merge-patch+json")
	res, err := http.DefaultClient.Do(req)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("setting the concurrency: %v %v", res, err)
	}
	_ = res.Body.Close()
}

func slowClones(t *testing.T, w *world) request {
	sim := simctl.NewClient(w.sims[0].url)
	defer sim.Close()
	if err := sim.Delay(t.Context(), simapi.OpClone, 30*time.Second); err != nil {
		t.Fatal(err)
	}
	return get("/bulk/" + submit(t, newCaller(w), bulkCreate(24, "{}"), 0))
}

// callers send one kind of request again and again. They ignore Retry-After, as a careless script does.
type callers struct {
	served, limited atomic.Int64
	stop            func()
}

// runCallers returns once every caller has started. The starts are spread over one interval.
func runCallers(t *testing.T, w *world, load heavyLoad, next request) *callers {
	ctx, cancel := context.WithCancel(t.Context())
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: load.callers, ReadBufferSize: 1024, WriteBufferSize: 1024}}
	var wg sync.WaitGroup
	var sent atomic.Int64
	c := &callers{stop: func() { cancel(); wg.Wait(); client.CloseIdleConnections() }}
	t.Cleanup(c.stop)
	began := now()
	for i := range load.callers {
		harness.Pause(began.Add(load.interval * time.Duration(i) / time.Duration(load.callers)).Sub(now()))
		wg.Go(func() {
			for ctx.Err() == nil {
				if err := c.send(ctx, client, w, next, sent.Add(1)); err != nil && ctx.Err() == nil {
					t.Error(err)
					return
				}
				pause, stop := context.WithTimeout(ctx, load.interval)
				<-pause.Done()
				stop()
			}
		})
	}
	return c
}

func (c *callers) send(ctx context.Context, client *http.Client, w *world, next request, n int64) error {
	method, path, body := next(n)
	res, err := open(ctx, client, w, method, path, strconv.FormatInt(n, 10), body)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	switch {
	case res.StatusCode < 300:
		c.served.Add(1)
	case res.StatusCode == http.StatusTooManyRequests && res.Header.Get("Retry-After") != "":
		c.limited.Add(1)
	default:
		problem, _ := io.ReadAll(res.Body)
		return fmt.Errorf("%s %.60s: %s %s", method, path, res.Status, problem)
	}
	_, err = io.Copy(io.Discard, res.Body)
	return err
}

// open sends a request and leaves the response unread.
func open(ctx context.Context, client *http.Client, w *world, method, path, key, body string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, w.URL+"/v1/projects/"+w.Project+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+w.Token)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", key)
	return client.Do(req)
}

// lightTenant is the second project of the same organization, which shares the most with the first.
type lightTenant struct {
	*caller
	created int
}

func newLightTenant(t *testing.T, w *world) *lightTenant {
	l := &lightTenant{caller: newCaller(&world{URL: w.URL, Token: w.OtherToken, Project: w.OtherProject})}
	for i := range 50 { // One full page, so that every list is the same size.
		if _, _, _, err := l.create(fmt.Sprint("own-", i)); err != nil {
			t.Fatal(err)
		}
	}
	return l
}

// measure returns the durations of lists, accepted creates and finished stops. Any error fails the run.
func (l *lightTenant) measure(t *testing.T) (took [3][]time.Duration) {
	timed := func(do func() error) time.Duration {
		harness.Pause(5 * time.Millisecond)
		began := now()
		if err := do(); err != nil {
			t.Fatal(err)
		}
		return now().Sub(began)
	}
	power := func(verb, body string) func() error {
		return func() error { _, _, _, err := l.verb(http.MethodPost, "/vms/own-0/"+verb, "", body); return err }
	}
	for end := now().Add(fairnessPhase); now().Before(end); {
		l.created++
		name := fmt.Sprint("new-", l.created)
		took[0] = append(took[0], timed(func() error { _, err := l.read("/vms"); return err }))
		took[1] = append(took[1], timed(func() error { _, _, err := l.accept(http.MethodPost, "/vms", name, newVM(name)); return err }))
		took[2] = append(took[2], timed(power("stop", `{"mode":"force"}`)))
		timed(power("start", ""))
	}
	return took
}

func (l *lightTenant) opensStreamAndConsole(t *testing.T) {
	for path, method := range map[string]string{"/events": http.MethodGet, "/vms/own-1/console": http.MethodPost} {
		res, err := open(t.Context(), l.http, l.w, method, path, "probe", "")
		if err != nil || res.StatusCode >= 300 {
			t.Fatalf("%s %s: %v %v", method, path, res, err)
		}
		_ = res.Body.Close()
	}
}
