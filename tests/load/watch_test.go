package load

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// readers is how many watch a project's events.
const readers = 1000

// watch measures how soon all readers of a project's events have one, and what they cost.
func watch(b *bench) {
	w := start(b)
	c := newCaller(w)
	id, _, _, err := c.create("watched")
	if err != nil {
		b.Fatal(err)
	}
	quiet := b.wakeups(w, c, id, nil)
	live := w.live(b)
	a := newAudience(b, w, readers)
	b.say("%d event readers on %d connections: each uses %.0f KiB in hcpd", readers, readers, (w.live(b)-live)/readers/1024)
	b.say("while idle they use %.1f %% of a core", 100*b.rest(w, 10*time.Second))
	watched := b.wakeups(w, c, id, a)
	b.say("%-36s p50 %s, p95 %s; CPU per event and reader %.0f us", "from a VM change to the last reader:", ms(watched.lags, .5), ms(watched.lags, .95),
		1000*(watched.CPU-quiet.CPU)*float64(watched.changes)/float64(len(watched.lags)*readers))
	b.say("%-36s p50 %s, p95 %s; %s without readers", "a stop or start meanwhile:", ms(watched.done, .5), ms(watched.done, .95), ms(quiet.done, .5))

	const slow = 90
	for range slow {
		deaf(b, w)
	}
	beside := b.wakeups(w, c, id, a)
	b.say("%-36s p50 %s, p95 %s", fmt.Sprintf("with %d stalled readers:", slow), ms(beside.lags, .5), ms(beside.lags, .95))

	const creates = 64
	a.forget()
	f := measure(b, w, 16, creates, func(c *caller, i int) (accept, done time.Duration, err error) {
		_, accept, done, err = c.create(fmt.Sprint("crowd-", i))
		return accept, done, err
	})
	lags := a.lags(b)
	b.say("%-36s %.0f/s, %d events: last reader p50 %s, p95 %s; CPU per event and reader %.0f us, including the creates", "creates by 16 clients meanwhile:",
		f.rate, len(lags), ms(lags, .5), ms(lags, .95), 1000*f.CPU*creates/float64(len(lags)*readers))
}

// wake is what a VM's changes cost, and how long their events took to the last reader.
type wake struct {
	figures
	changes int
	lags    []time.Duration
}

// wakeups stops and starts a VM, one after the other.
func (b *bench) wakeups(w *world, c *caller, id string, a *audience) wake {
	b.Helper()
	const changes = 40
	if a != nil {
		a.forget()
	}
	f := measure(b, w, 1, changes, func(c *caller, i int) (accept, done time.Duration, err error) {
		_, accept, done, err = c.verb(http.MethodPost, "/vms/"+id+[]string{"/stop", "/start"}[i%2], "", "")
		return accept, done, err
	})
	r := wake{figures: f, changes: changes}
	if a != nil {
		r.lags = a.lags(b)
	}
	return r
}

// audience reads a project's events with many clients.
type audience struct {
	size   int
	mu     sync.Mutex
	events map[string]*sighting
	since  time.Time // events from before then do not count
}

// sighting is when an event was told, how many have it, and when the last of them got it.
type sighting struct {
	told, last time.Time
	seen       int
}

func newAudience(t testing.TB, w *world, size int) *audience {
	t.Helper()
	a := &audience{size: size, events: map[string]*sighting{}}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	t.Cleanup(func() { cancel(); wg.Wait() })
	client := &http.Client{Transport: &http.Transport{ReadBufferSize: 2048, WriteBufferSize: 1024}}
	begun := make(chan error)
	for range size {
		wg.Go(func() {
			begin := sync.OnceFunc(func() { begun <- nil })
			if err := a.read(ctx, client, w, begin); err != nil && ctx.Err() == nil {
				t.Errorf("a reader was cut off: %v", err)
				begin()
			}
		})
		<-begun // one after the other: a thousand at once is another question
	}
	return a
}

func (a *audience) read(ctx context.Context, client *http.Client, w *world, begin func()) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, w.URL+"/v1/projects/"+w.Project+"/events", nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+w.Token)
	res, err := client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(make([]byte, 0, 2048), 1<<20)
	for lines.Scan() {
		if data, is := bytes.CutPrefix(lines.Bytes(), []byte("data: ")); is {
			begin() // the first is a bookmark
			a.note(data)
		}
	}
	if err := lines.Err(); err != nil {
		return err
	}
	return fmt.Errorf("the stream ended with %s", res.Status)
}

func (a *audience) note(event []byte) {
	id := field(event, "id")
	if id == "" {
		return
	}
	at := now()
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.events[id]
	if s == nil {
		told, _ := time.Parse(time.RFC3339Nano, field(event, "time"))
		s = &sighting{told: told}
		a.events[id] = s
	}
	s.seen++
	s.last = at
}

// forget leaves what is under way to be counted to its end, and apart from what comes.
func (a *audience) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.since = now()
}

// lags waits until all have all, and tells how long each event took to the last of them.
func (a *audience) lags(t testing.TB) (lags []time.Duration) {
	t.Helper()
	harness.Eventually(t, time.Minute, "every reader has every event", func() string {
		a.mu.Lock()
		defer a.mu.Unlock()
		lags = lags[:0]
		for id, s := range a.events {
			if s.told.Before(a.since) {
				continue
			}
			if s.seen != a.size {
				return fmt.Sprintf("%d of %d readers have %s", s.seen, a.size, id)
			}
			lags = append(lags, s.last.Sub(s.told))
		}
		if len(lags) == 0 {
			return "nobody has any"
		}
		return ""
	})
	return lags
}

// deaf opens a stream and never reads it.
func deaf(t testing.TB, w *world) {
	t.Helper()
	conn, err := net.Dial("tcp", w.URL[len("http://"):])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if err := conn.(*net.TCPConn).SetReadBuffer(2048); err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fprintf(conn, "GET /v1/projects/%s/events HTTP/1.1\r\nHost: hcp\r\nAuthorization: Bearer %s\r\n\r\n", w.Project, w.Token); err != nil {
		t.Fatal(err)
	}
}
