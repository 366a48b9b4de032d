package load

import (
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
// A slow call gets an audit marker, which takes two commits, so the commits are those of the cheapest batch. The
// allocations are those of callFrames in the last batch. The section events measures the event bus and the meter.
func leastCosts(t *testing.T) map[string]cost {
	t.Helper()
	t.Setenv("GOGC", "off") // A collection empties hcpd's buffer pools, and refilling them would count as the cost of a call.
	t.Setenv("GODEBUG", "memprofilerate=1")
	w := start(t, "--provider.inventory-interval", "1h", "--provider.probe-interval", "1h",
		"--events.disabled", "--metering.disabled", "--vm-metrics.disabled")
	least := map[string]cost{}
	record := func(verb string, f figures) {
		if before, ok := least[verb]; !ok || f.Commits < before.Commits {
			least[verb] = f.cost
		}
	}
	for range costBatches - 1 { // These also pay the one-time costs.
		lives(t, w, 1, costCalls, nil, record)
	}
	before := w.callAllocations(t)
	lives(t, w, 1, costCalls, nil, func(verb string, f figures) {
		record(verb, f)
		after := w.callAllocations(t)
		c, allocated := least[verb], after.since(before, costCalls)
		c.Objects, c.KiB = allocated.Objects, allocated.KiB
		least[verb], before = c, after
	})
	return least
}

// callFrames are the functions that do the work of a call: the HTTP server, the actors, the driver and the commits.
// The others, such as the event publisher and the audit sealer, run on timers. Their share grows on a slow machine.
func callFrames() []string {
	return []string{"fasthttp.(*workerPool).workerFunc", "actors.(*shell).Receive", "actors/provider.(*Actor).run.", "sqlstore.(*Group)."}
}

// waitFrame is left out, because how often it reads the job depends on whether that has already finished.
const waitFrame = "api.(*Server).waitJob"

// callAllocations sums hcpd's allocation profile over the stacks that belong to calls.
func (w *world) callAllocations(t *testing.T) (sum usage) {
	t.Helper()
	heap, err := profile.ParseData(w.admin(t, "/debug/pprof/heap?gc=1")) // A collection brings the profile up to date.
	if err != nil {
		t.Fatal(err)
	}
	for _, frame := range callFrames() {
		if !slices.ContainsFunc(heap.Function, func(f *profile.Function) bool { return strings.Contains(f.Name, frame) }) {
			t.Fatalf("nothing was allocated in %s; update callFrames if it was renamed", frame)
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
