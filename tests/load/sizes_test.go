package load

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// sizes measures beside more and more VMs what should not depend on how many there are.
func sizes(b *bench) {
	w := start(b)
	m := newModel(b, w)
	few := b.alone(w, m, 100)
	b.say("%-8s %7s %10s %9s %9s %9s %9s %9s %9s %9s", "VMs", "ready", "1st create", "idle CPU", "resident", "get p50", "get p95", "list p50", "list p95", "1,000 p50")
	for _, n := range []int{1000, 20_000, 100_000} {
		b.standing(w, m, n)
	}
	for _, line := range b.reading {
		b.say("%s", line)
	}
	b.pages(w, 100_000)
	dashboard(b, w)
	many := b.alone(w, m, 100_000)
	for _, verb := range []string{"create", "stop", "start", "delete"} {
		b.say("%-7s CPU %.2f ms with 100 VMs, %.2f ms with 100,000: %.2fx; objects %.2fx, flushes %.2fx", verb, few[verb].CPU, many[verb].CPU,
			many[verb].CPU/few[verb].CPU, many[verb].Objects/few[verb].Objects, many[verb].Flushes/few[verb].Flushes)
	}
	b.activations(w, 100_000)
}

// grow stops both, adds VMs until there are so many, and starts them again.
func (w *world) grow(t testing.TB, m *model, total int, flags ...string) (ready time.Duration) {
	t.Helper()
	w.stopForFill(t, total)
	m.fill(t, w, total)
	w.simulate(t, w.sims...)
	return w.serve(t, flags...)
}

// stopForFill registers enough hypervisors for total VMs, and stops all processes.
func (w *world) stopForFill(t testing.TB, total int) {
	t.Helper()
	for len(w.sims)*perCluster < total {
		w.register(t)
	}
	stop(t, w.hcpd)
	for _, h := range w.sims {
		stop(t, h.process)
	}
}

// standing measures a node that has just started, as it is configured by itself: what it
// takes when nobody asks for anything, and how long reads take at 100 a second.
func (b *bench) standing(w *world, m *model, n int) {
	ready := w.grow(b, m, n)
	began := now()
	id, _, _, err := newCaller(w).create(fmt.Sprint("first-at-", n))
	if err != nil {
		b.Fatal(err)
	}
	first := now().Sub(began)
	w.awaitFirstLooks(b)
	rest := b.rest(w, 30*time.Second)
	get, no := paced(b, w, 100, 1000, func(i int) string { return fmt.Sprint("/vms/vm-", i*(n/1000)) })
	list, none := paced(b, w, 100, 1000, func(int) string { return "/vms?page_size=100" })
	full, nor := paced(b, w, 2, 20, func(int) string { return "/vms?page_size=1000" })
	present, _ := w.resident(b)
	b.say("%-8d %6.1f s %7.1f s %7.1f %% %5.0f MiB %9s %9s %9s %9s %9s", n, ready.Seconds(), first.Seconds(), 100*rest, present, ms(get.done, .5), ms(get.done, .95),
		ms(list.done, .5), ms(list.done, .95), ms(full.done, .5))
	if refused := no + none + nor; refused > 0 {
		b.say("  %d reads were refused: the machine has too much else to do for these figures to mean anything", refused)
	}
	// Lists of 1,000 are left out: at two per second, their cost is lost in the variation of the idle load.
	own := func(f figures, perSecond float64) float64 { return max(0, f.CPU-1000*rest/perSecond) }
	b.reading = append(b.reading, fmt.Sprintf("CPU at %d VMs, excluding idle load: get %.2f ms, list of 100 %.2f ms", n, own(get, 100), own(list, 100)))
	if _, _, _, err := newCaller(w).verb(http.MethodDelete, "/vms/"+id, "", ""); err != nil {
		b.Fatal(err)
	}
}

// awaitFirstLooks waits until the node has compared all machines once, which is work of its start.
func (w *world) awaitFirstLooks(t testing.TB) {
	t.Helper()
	harness.Eventually(t, 5*time.Minute, "every hypervisor was looked at", func() string {
		if n := bytes.Count(w.admin(t, "/metrics"), []byte("\nhcp_reconcile_runs_total{")); n < len(w.sims) {
			harness.Pause(time.Second) // Frequent scrapes would slow the scans down.
			return fmt.Sprint(n, " were")
		}
		return ""
	})
}

// rest is the part of one core that hcpd takes when nobody asks for anything.
func (b *bench) rest(w *world, d time.Duration) float64 {
	cpu, began := w.cpu(b), now()
	harness.Pause(d)
	return (w.cpu(b) - cpu).Seconds() / now().Sub(began).Seconds()
}

// alone measures calls without what the node does at all times, so that the costs of few
// and many VMs can be compared: its looks at all machines are told apart by standing.
func (b *bench) alone(w *world, m *model, n int) map[string]cost {
	w.grow(b, m, n, "--provider.inventory-interval", "1h", "--vm-metrics.disabled")
	w.awaitFirstLooks(b)
	costs := map[string]cost{}
	lives(b, w, 16, 100, nil, func(string, figures) {}) // what happens only once is over
	lives(b, w, 16, 500, nil, func(verb string, f figures) { costs[verb] = f.cost })
	return costs
}

// pages measures whether it matters where in its list a page is.
func (b *bench) pages(w *world, rows int) {
	b.page(w, "newest first", "", rows)
	b.page(w, "by name", "order_by=name", rows)
	b.page(w, "with a label", "label=tier%3Dweb", rows/2)
	b.page(w, "rare label", "label=team%3Dteam-7", rows/100)
	b.page(w, "with a filter", "filter="+url.QueryEscape("labels.tier = web AND vcpus > 0"), rows/2)
}

// page compares the last page of a list with its first.
func (b *bench) page(w *world, name, query string, rows int) {
	c := newCaller(w)
	look := func(path string) time.Duration {
		began := now()
		if _, err := c.read(path); err != nil {
			b.Fatal(err)
		}
		return now().Sub(began)
	}
	last := c.behind(b, query, rows-100)
	var first, far []time.Duration
	for range 100 {
		first = append(first, look("/vms?page_size=100&"+query))
		far = append(far, look("/vms?page_size=100&"+query+"&page_token="+last))
	}
	ratio := float64(quantile(far, .5)) / float64(quantile(first, .5))
	b.say("%-15s page 1 p50 %s, p95 %s; page %d p50 %s, p95 %s: %.2fx", name, ms(first, .5), ms(first, .95), rows/100, ms(far, .5), ms(far, .95), ratio)
}

// behind is the token of the page behind the first n rows.
func (c *caller) behind(t testing.TB, query string, n int) (page string) {
	t.Helper()
	for left := n; left > 0; left -= 1000 {
		body, err := c.read(fmt.Sprintf("/vms?page_size=%d&%s&page_token=%s", min(left, 1000), query, page))
		if page = field(body, "next_page_token"); err != nil || page == "" {
			t.Fatalf("the list ends %d rows early: %v", left, err)
		}
	}
	return page
}

// activations measures VMs that come into memory because somebody asks their actors, and
// what stays of each there.
func (b *bench) activations(w *world, n int) {
	const asked = 20_000
	stop(b, w.hcpd)
	w.serve(b, "--actors.max-idle", strconv.Itoa(2*asked))
	w.awaitFirstLooks(b)
	before, live := w.metrics(b), w.live(b)
	f := measure(b, w, 16, asked, func(c *caller, i int) (accept, done time.Duration, err error) {
		began := now()
		_, err = c.read(fmt.Sprintf("/vms/vm-%d/explain", i*(n/asked)))
		return 0, now().Sub(began), err
	})
	came := w.metrics(b)["hcp_actor_activations_total"] - before["hcp_actor_activations_total"]
	if came < asked {
		b.Fatalf("%.0f actors came into memory for %d VMs: they were there before, or are gone again", came, asked)
	}
	each := (w.live(b) - live) / came / 1024
	b.say("cold actors: %.0f activations/s by 16 clients, p50 %s, p95 %s, CPU %.2f ms; each uses %.1f KiB", f.rate, ms(f.done, .5), ms(f.done, .95), f.CPU, each)
}
