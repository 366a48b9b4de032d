package load

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

const (
	// allocationTolerance is the factor by which a call may exceed its saved allocations.
	allocationTolerance = 1.05

	costBatches = 3
	costCalls   = 20 // of each verb in a batch
)

// leastCosts measures what each verb costs, in a way that does not depend on the machine's speed.
//
// It counts the allocations of callFrames and takes the cheapest batch, because a call may happen to reload a cache, or
// be slow enough for an audit marker, which takes two commits. The section events measures the event bus and the meter.
func leastCosts(t *testing.T) map[string]cost {
	t.Helper()
	t.Setenv("GOGC", "off") // A collection empties hcpd's buffer pools, and refilling them would count as the cost of a call.
	t.Setenv("GODEBUG", "memprofilerate=1")
	w := start(t, "--provider.inventory-interval", "1h", "--provider.probe-interval", "1h",
		"--events.disabled", "--metering.disabled", "--vm-metrics.disabled")
	lives(t, w, 1, 5, nil, func(string, figures) {}) // The first calls have one-time costs.
	least, before := map[string]cost{}, w.callAllocations(t)
	for batch := 0; batch < costBatches || batch < 2*costBatches && hasAuditMarkers(least); batch++ {
		lives(t, w, 1, costCalls, nil, func(verb string, f figures) {
			after := w.callAllocations(t)
			c := after.since(before, costCalls)
			c.Commits, before = f.Commits, after
			if other, ok := least[verb]; ok {
				c.Objects, c.KiB, c.Commits = min(c.Objects, other.Objects), min(c.KiB, other.KiB), min(c.Commits, other.Commits)
			}
			least[verb] = c
		})
	}
	return least
}

// hasAuditMarkers reports whether some calls of a verb took more commits than others, even in its cheapest batch.
func hasAuditMarkers(least map[string]cost) bool {
	for _, c := range least {
		if c.Commits != math.Trunc(c.Commits) {
			return true
		}
	}
	return false
}

// callFrames are the functions that do the work of a call: the HTTP server, the actors, the driver and the commits.
// The others, such as the event publisher and the audit sealer, run on timers. Their share grows on a slow machine.
func callFrames() []string {
	return []string{"fasthttp.(*workerPool).workerFunc", "actors.(*shell).Receive", "actors/provider.(*Actor).run.", "sqlstore.(*Group)."}
}

// waitFrame is left out, because how often it reads the job depends on whether that has already finished.
const waitFrame = "api/internal/jobs.waitJob"

// callAllocations sums hcpd's allocation profile over the stacks that belong to calls.
func (w *world) callAllocations(t *testing.T) (sum usage) {
	t.Helper()
	heap, err := profile.ParseData(w.admin(t, "/debug/pprof/heap?gc=1")) // A collection brings the profile up to date.
	if err != nil {
		t.Fatal(err)
	}
	for _, frame := range append(callFrames(), waitFrame) {
		if !slices.ContainsFunc(heap.Function, func(f *profile.Function) bool { return strings.Contains(f.Name, frame) }) {
			t.Fatalf("nothing was allocated in %s; update its name here if it was renamed", frame)
		}
	}
	heap.FilterSamplesByName(anyOf(callFrames()...), anyOf(waitFrame), nil, nil)
	for _, s := range heap.Sample { // The first two values are alloc_objects and alloc_space.
		sum.objects, sum.bytes = sum.objects+float64(s.Value[0]), sum.bytes+float64(s.Value[1])
	}
	return sum
}

func anyOf(texts ...string) *regexp.Regexp {
	for i, text := range texts {
		texts[i] = regexp.QuoteMeta(text)
	}
	return regexp.MustCompile(strings.Join(texts, "|"))
}
