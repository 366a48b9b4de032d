package load

import (
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// eventCosts alternates between a node that publishes and meters and one that does neither.
func eventCosts(b *bench) {
	const rounds, clients, n = 10, 64, 500
	nodes := []*world{start(b, "--events.disabled", "--metering.disabled"), start(b)}
	var cpu [2][]float64
	for round := range rounds + 1 {
		for turn := range nodes {
			at := (round + turn) % 2
			w := nodes[at]
			before := w.usage(b)
			measure(b, w, clients, n, func(c *caller, i int) (accept, done time.Duration, err error) {
				_, accept, done, err = c.create(fmt.Sprintf("e-%d-%d", round, i))
				return accept, done, err
			})
			harness.Pause(time.Second) // Both workers gather events, so the last batch comes after the last response.
			if round > 0 {             // The first round warms up.
				cpu[at] = append(cpu[at], w.usage(b).since(before, n).CPU)
			}
		}
	}
	harness.Eventually(b, time.Minute, "the event bus has all events", func() string {
		if m := nodes[1].metrics(b); m["hcp_event_bus_up"] != 1 || m["hcp_event_bus_lag_events"] != 0 {
			return "it is down or behind"
		}
		return ""
	})
	ratio, _ := compare(cpu[0], cpu[1])
	median := func(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
	b.say("CPU per create without publishing and metering: %.2f ms", median(cpu[0]))
	b.say("CPU per create with publishing and metering:    %.2f ms", median(cpu[1]))
	b.say("ratio: median %.2f, quartiles %.2f to %.2f", ratio.median, ratio.low, ratio.high)
}
