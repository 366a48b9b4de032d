package load

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// caller is one client with its own connection.
type caller struct {
	w    *world
	http *http.Client
}

func newCaller(w *world) *caller {
	return &caller{w: w, http: &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: 2}}}
}

func (c *caller) do(method, path, key, body string) (int, []byte, error) {
	req, err := http.NewRequest(method, c.w.URL+"/v1/projects/"+c.w.Project+path, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Authorization", "Bearer "+c.w.Token)
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	return res.StatusCode, b, err
}

// read is a GET that must succeed.
func (c *caller) read(path string) ([]byte, error) {
	status, body, err := c.do(http.MethodGet, path, "", "")
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("GET %s: %d %s", path, status, body)
	}
	return body, err
}

// field cuts one string field out of JSON without decoding the rest: the client
// must not eat the cores that it measures.
func field(body []byte, name string) string {
	_, rest, ok := bytes.Cut(body, []byte(`"`+name+`":"`))
	if !ok {
		return ""
	}
	value, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(value)
}

// accept asks for one operation and does not wait for its job.
func (c *caller) accept(method, path, key, body string) (id, job string, err error) {
	status, b, err := c.do(method, path, key, body)
	if err != nil || status != http.StatusAccepted {
		return "", "", fmt.Errorf("%s %s: %d %v %s", method, path, status, err, b)
	}
	return field(b, "resource_id"), field(b, "job_id"), nil
}

// verb runs one operation to the end of its job.
func (c *caller) verb(method, path, key, body string) (id string, accept, done time.Duration, err error) {
	began := now()
	id, job, err := c.accept(method, path, key, body)
	accept = now().Sub(began)
	if err == nil {
		err = c.wait(job)
	}
	return id, accept, now().Sub(began), err
}

func (c *caller) wait(job string) error {
	for {
		b, err := c.read("/jobs/" + job + "/wait?timeout=30s")
		if err != nil {
			return err
		}
		var j struct{ State string }
		if err := json.Unmarshal(b, &j); err != nil {
			return err
		}
		switch j.State {
		case "succeeded":
			return nil
		case "failed", "cancelled", "needs_attention":
			return fmt.Errorf("job %s ended %s: %s", job, j.State, b)
		}
	}
}

func (c *caller) create(name string) (id string, accept, done time.Duration, err error) {
	return c.verb(http.MethodPost, "/vms", name, newVM(name))
}

func newVM(name string) string { return newVMIn("local", name) }

func newVMIn(zone, name string) string {
	return `{"name":"` + name + `","image":"tiny","flavor":"tiny","zone":"` + zone + `"}`
}

// verbs are what is done to a VM that was made, in this order.
func verbs() []struct{ name, method, suffix string } {
	return []struct{ name, method, suffix string }{
		{"stop", http.MethodPost, "/stop"}, {"start", http.MethodPost, "/start"}, {"delete", http.MethodDelete, ""}}
}

// figures of one operation at one number of clients.
type figures struct {
	cost
	rate         float64
	accept, done []time.Duration
}

// measure runs do n times, shared out among that many clients.
func measure(t testing.TB, w *world, clients, n int, do func(c *caller, i int) (accept, done time.Duration, err error)) figures {
	t.Helper()
	before := w.usage(t)
	f := drive(t, []*world{w}, clients, n, do)
	f.cost = w.usage(t).since(before, len(f.done))
	return f
}

// operation is request i of a batch.
type operation func(c *caller, i int) (accept, done time.Duration, err error)

// drive is measure without the costs, with the clients spread over nodes.
func drive(t testing.TB, nodes []*world, clients, n int, do operation) figures {
	t.Helper()
	var f figures
	var mu sync.Mutex
	var next atomic.Int64
	var wg sync.WaitGroup
	began := now()
	for client := range clients {
		wg.Go(func() {
			c := newCaller(nodes[client%len(nodes)])
			defer c.http.CloseIdleConnections()
			for i := int(next.Add(1)) - 1; i < n && !t.Failed(); i = int(next.Add(1)) - 1 {
				accept, done, err := do(c, i)
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				f.accept, f.done = append(f.accept, accept), append(f.done, done)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
	f.rate = float64(len(f.done)) / now().Sub(began).Seconds()
	return f
}

// lives makes VMs, then stops, starts and deletes them, and hands out the figures of each.
func lives(t testing.TB, w *world, clients, n int, made func(ids []string), each func(verb string, f figures)) {
	t.Helper()
	ids, run := make([]string, n), now().UnixNano()
	each("create", measure(t, w, clients, n, func(c *caller, i int) (accept, done time.Duration, err error) {
		ids[i], accept, done, err = c.create(fmt.Sprintf("b-%d-%d", run, i))
		return accept, done, err
	}))
	if made != nil {
		made(ids)
	}
	for _, v := range verbs() {
		each(v.name, measure(t, w, clients, n, func(c *caller, i int) (accept, done time.Duration, err error) {
			_, accept, done, err = c.verb(v.method, "/vms/"+ids[i]+v.suffix, "", "")
			return accept, done, err
		}))
	}
}

// paced reads at that rate, whether earlier ones are done or not, and times each from the
// moment at which it was due: a server that stops answering cannot hide it. One that has
// too much to do refuses; that is counted, and its time with it.
func paced(t testing.TB, w *world, perSecond, n int, path func(i int) string) (f figures, refused int64) {
	t.Helper()
	c := &caller{w: w, http: &http.Client{Timeout: time.Minute, Transport: &http.Transport{MaxIdleConnsPerHost: perSecond}}}
	defer c.http.CloseIdleConnections()
	f.done = make([]time.Duration, n)
	var wg sync.WaitGroup
	var no atomic.Int64
	before, began := w.usage(t), now()
	for i := range n {
		due := began.Add(time.Duration(i) * time.Second / time.Duration(perSecond))
		harness.Pause(due.Sub(now()))
		wg.Go(func() {
			switch status, body, err := c.do(http.MethodGet, path(i), "", ""); {
			case err == nil && (status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests):
				no.Add(1)
			case err != nil || status != http.StatusOK:
				t.Errorf("GET %s: %d %v %s", path(i), status, err, body)
			}
			f.done[i] = now().Sub(due)
		})
	}
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
	f.cost = w.usage(t).since(before, n)
	return f, no.Load()
}
