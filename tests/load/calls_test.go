package load

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// calls measures machines from their create to their delete, by one client and by many.
func calls(b *bench) {
	w := start(b)
	saved := savedCosts(b)
	b.say("%-7s %7s %6s %9s %8s %8s %8s %8s %10s %7s %7s %8s %11s", "", "clients", "calls", "rate", "accept50", "accept99", "done50", "done99",
		"hcpd CPU", "flushes", "commits", "objects", "allocated")
	for _, load := range []struct{ clients, n int }{{1, 200}, {16, 1000}, {64, 3000}} {
		rates := map[string]float64{}
		lives(b, w, load.clients, load.n, func(ids []string) {
			if load.clients == 16 {
				b.reads(w, ids)
			}
		}, func(verb string, f figures) {
			b.say("%-7s %7d %6d %7.0f/s %8s %8s %8s %8s %s", verb, load.clients, load.n, f.rate, ms(f.accept, .5), ms(f.accept, .99), ms(f.done, .5), ms(f.done, .99), f.cost)
			rates[verb] = f.rate
		})
		if load.clients == 64 {
			b.say("completed creates: %.0f%% of the store alone, %.0f%% of single flushes; stops: %.0f%% of loopback requests",
				100*rates["create"]/b.machine.creates[64], 100*rates["create"]/b.machine.single, 100*rates["stop"]/b.machine.requests)
		}
	}
	accepts := b.accepts(w, 64, 3000)
	share := 100 * accepts / b.machine.creates[64]
	b.say("creates accepted without waiting, 64 clients: %.0f/s, %.0f%% of the store alone", accepts, share)
	saved.now = leastCosts(b.T)
	saved.report(b)
}

// accepts is how many creates a second are taken when nobody waits for their jobs, which
// begin all the same.
func (b *bench) accepts(w *world, clients, n int) float64 {
	jobs, run := make([]string, n), now().UnixNano()
	f := measure(b, w, clients, n, func(c *caller, i int) (accept, done time.Duration, err error) {
		name, began := fmt.Sprintf("a-%d-%d", run, i), now()
		_, jobs[i], err = c.accept(http.MethodPost, "/vms", name, newVM(name))
		return now().Sub(began), 0, err
	})
	var next atomic.Int64
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			c := newCaller(w)
			for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
				if err := c.wait(jobs[i]); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	return f.rate
}

// reads measures one reader beside the VMs that were just made.
func (b *bench) reads(w *world, ids []string) {
	for _, r := range []struct {
		name, path string
		n          int
	}{{"list of 100", "/vms?page_size=100", 200}, {"list of 1,000", "/vms?page_size=1000", 50}, {"get", "/vms/" + ids[0], 1000}} {
		f := measure(b, w, 1, r.n, func(c *caller, _ int) (accept, done time.Duration, err error) {
			began := now()
			_, err = c.read(r.path)
			return 0, now().Sub(began), err
		})
		b.say("%-13s at %d VMs: p50 %s, p95 %s, CPU %.2f ms, %.0f objects", r.name, len(ids), ms(f.done, .5), ms(f.done, .95), f.CPU, f.Objects)
	}
	present, most := w.resident(b)
	b.say("resident memory at %d VMs: %.0f MiB, %.0f MiB at peak", len(ids), present, most)
}

// costs are what calls of one client take that does not depend on the machine.
type costs struct{ saved, now map[string]cost }

const costsFile = "testdata/costs.json"

func savedCosts(t testing.TB) costs {
	t.Helper()
	var c costs
	raw, err := os.ReadFile(costsFile)
	if err == nil {
		err = json.Unmarshal(raw, &c.saved)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// report compares with the saved costs, and saves these when HCP_BENCH_SAVE says so.
func (c costs) report(b *bench) {
	for _, verb := range []string{"create", "stop", "start", "delete"} {
		was, is := c.saved[verb], c.now[verb]
		fmt.Printf("%-7s relative to the saved costs: commits %+.2f, objects %+.0f%%, allocated %+.0f%%\n", verb,
			is.Commits-was.Commits, 100*(is.Objects/was.Objects-1), 100*(is.KiB/was.KiB-1))
	}
	if os.Getenv("HCP_BENCH_SAVE") == "" {
		return
	}
	raw, err := json.MarshalIndent(c.now, "", "  ")
	if err == nil {
		err = os.WriteFile(costsFile, append(raw, '\n'), 0o644)
	}
	if err != nil {
		b.Fatal(err)
	}
}

// A create once took a commit more than it needs, and nobody saw it in a rate. Commits are
// counted exactly, and allocations may exceed the saved figures by allocationTolerance.
func TestACallCostsNoMoreThanWasSaved(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds and starts hcpd")
	}
	saved := savedCosts(t).saved
	for verb, f := range leastCosts(t) {
		was := saved[verb]
		t.Logf("%-7s %.2f commits, %.0f objects, %.0f KiB", verb, f.Commits, f.Objects, f.KiB)
		if f.Commits > was.Commits+.1 || f.Objects > allocationTolerance*was.Objects || f.KiB > allocationTolerance*was.KiB {
			t.Errorf("%s costs %.2f commits, %.0f objects and %.0f KiB; saved are %.2f, %.0f and %.0f. If it must be so: make bench SECTION=calls SAVE=1",
				verb, f.Commits, f.Objects, f.KiB, was.Commits, was.Objects, was.KiB)
		}
		if f.Commits < 1 || f.Objects < 100 {
			t.Errorf("%s costs %.2f commits and %.0f objects: nothing was counted", verb, f.Commits, f.Objects)
		}
	}
}
