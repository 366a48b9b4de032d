package load

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// usage is what hcpd has used since it began: of itself alone, not of its clients or the
// hypervisor.
type usage struct {
	cpu              time.Duration
	flushes, commits float64
	objects, bytes   float64 // allocated
}

func (w *world) usage(t testing.TB) usage {
	t.Helper()
	m := w.metrics(t)
	return usage{cpu: w.cpu(t), flushes: m["hcp_store_groups_total"] + m["hcp_store_other_flushes_total"], commits: m["hcp_store_commits_total"],
		objects: m["go_memstats_mallocs_total"], bytes: m["go_memstats_alloc_bytes_total"]}
}

// cost is a usage per call.
type cost struct {
	CPU     float64 `json:"-"` // milliseconds
	Flushes float64 `json:"-"`
	Commits float64 `json:"commits"`
	Objects float64 `json:"objects"`
	KiB     float64 `json:"kib"`
}

func (u usage) since(before usage, calls int) cost {
	n := float64(max(calls, 1))
	return cost{CPU: milliseconds(u.cpu-before.cpu) / n, Flushes: (u.flushes - before.flushes) / n, Commits: (u.commits - before.commits) / n,
		Objects: (u.objects - before.objects) / n, KiB: (u.bytes - before.bytes) / n / 1024}
}

func (c cost) String() string {
	return fmt.Sprintf("%7.2f ms %7.2f %7.2f %8.0f %7.0f KiB", c.CPU, c.Flushes, c.Commits, c.Objects, c.KiB)
}

// cpu is what hcpd has used so far, user and system.
func (w *world) cpu(t testing.TB) time.Duration {
	t.Helper()
	used, err := processCPU(w.hcpd.Process.Pid)
	check(t, err)
	return used
}

// resident is hcpd's memory in MiB; most is what it has had at its worst.
func (w *world) resident(t testing.TB) (present, most float64) {
	t.Helper()
	return status(t, w.hcpd.Process.Pid, "VmRSS"), status(t, w.hcpd.Process.Pid, "VmHWM")
}

// status is one figure of a process, given in kB, as MiB.
func status(t testing.TB, pid int, key string) float64 {
	t.Helper()
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(raw)) {
		if rest, ok := strings.CutPrefix(line, key+":"); ok {
			n, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64)
			return n / 1024
		}
	}
	t.Fatalf("process %d has no %s", pid, key)
	return 0
}

// metrics sums each family by name.
func (w *world) metrics(t testing.TB) map[string]float64 {
	t.Helper()
	sums := map[string]float64{}
	lines := bufio.NewScanner(bytes.NewReader(w.admin(t, "/metrics")))
	for lines.Scan() {
		name, value, ok := strings.Cut(lines.Text(), " ")
		if !ok || strings.HasPrefix(name, "#") {
			continue
		}
		name, _, _ = strings.Cut(name, "{")
		n, _ := strconv.ParseFloat(value, 64)
		sums[name] += n
	}
	return sums
}

// live is what hcpd keeps in memory after it has cleaned up, in bytes.
func (w *world) live(t testing.TB) float64 {
	t.Helper()
	for range 2 { // what has a finalizer goes at the second time
		w.admin(t, "/debug/pprof/heap?gc=1")
	}
	m := w.metrics(t)
	return m["go_memstats_heap_alloc_bytes"] + m["go_memstats_stack_inuse_bytes"]
}

func (w *world) admin(t testing.TB, path string) []byte {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, w.AdminURL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	// hcpd pools its gzip writers, so compression would add a megabyte to a measurement after a garbage collection.
	req.Header.Set("Accept-Encoding", "identity")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s, %v", path, res.Status, err)
	}
	return body
}
