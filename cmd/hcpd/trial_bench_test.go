package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// TestObserverCost is the section observers of make bench, which cannot start an hcpd that has the trial datastore.
// It compares the CPU time of two idle processes on one store, of which one never observes after its start.
func TestObserverCost(t *testing.T) {
	if os.Getenv("HCP_BENCH") == "" {
		t.Skip("a benchmark, not a test: run it with make bench")
	}
	const datastores, sweeps = 1000, 3
	data := filepath.Join(t.TempDir(), "data")
	g := &guests{}
	start := func(every time.Duration) kindsNode { return startWithKinds(t, datastoreKinds(g, every), data) }
	n := start(time.Hour)
	n.ok("ops quota set project demo --security-groups 2000")
	n.ok("vpc create prod --cidr 10.0.0.0/16")
	n.ok("subnet create app --vpc prod --cidr 10.0.0.0/20 --zone local")
	const batch = 20
	for i := 0; i < datastores; i += batch {
		n.ok(fmt.Sprintf("dns-zone create z%d --domain z%[1]d.example.com", i))
		for j := i; j < i+batch; j++ {
			body := fmt.Sprintf(`{"name":"d%d","vpc":"prod","subnet":"app","dns_zone":"z%d","flavor":"small","storage_gib":1}`, j, i)
			n.request(http.StatusAccepted, "POST", demoPath+"/datastores", body, "Idempotency-Key", fmt.Sprint(j))
		}
		n.await(func() string { return n.get(demoPath + "/datastores?filter=state!=active") }, `"items":[]`)
	}
	if got := strings.TrimSpace(n.ok("datastore list --filter phase=available --jq .items|length")); got != fmt.Sprint(datastores) {
		t.Fatalf("%s datastores are available", got)
	}

	percent := map[time.Duration]float64{}
	for _, every := range []time.Duration{time.Hour, kind.DefaultObserveEvery} {
		if err := n.stop(); err != nil {
			t.Fatal(err)
		}
		n = start(every)
		<-time.After(kind.DefaultObserveEvery / 2) // The first sweep has ended, and the window ends between two others.
		g.observations.Store(0)
		before, window := cpuTime(t), sweeps*kind.DefaultObserveEvery
		<-time.After(window)
		percent[every] = 100 * (cpuTime(t) - before).Seconds() / window.Seconds()
		if got, want := g.observations.Load(), datastores*int64(window/every); got != want {
			t.Errorf("with an interval of %s, there were %d observations in %s, want %d", every, got, window, want)
		}
	}
	with, without := percent[kind.DefaultObserveEvery], percent[time.Hour]
	fmt.Printf("result: %d datastores, observed every 30 s: %.2f %% of a core (idle process: %.2f %% with, %.2f %% without)\n",
		datastores, with-without, with, without)
}

func cpuTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
