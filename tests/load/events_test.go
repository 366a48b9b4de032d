package load

import (
	"fmt"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// eventCosts compares a node that publishes and meters with one that does neither.
func eventCosts(b *bench) {
	nodes := [2]*world{start(b, "--events.disabled", "--metering.disabled"), start(b)}
	cpu := b.createSideBySide(nodes)
	harness.Eventually(b, time.Minute, "the event bus has all events", func() string {
		if m := nodes[1].metrics(b); m["hcp_event_bus_up"] != 1 || m["hcp_event_bus_lag_events"] != 0 {
			return "it is down or behind"
		}
		return ""
	})
	ratio, _ := compare(cpu[0], cpu[1])
	b.say("CPU per create without publishing and metering: %.2f ms", quantile(cpu[0], .5))
	b.say("CPU per create with publishing and metering:    %.2f ms", quantile(cpu[1], .5))
	b.say("ratio: median %.2f, quartiles %.2f to %.2f", ratio.median, ratio.low, ratio.high)
}

const sideBySideRounds, sideBySideCreates = 20, 500

// createSideBySide returns each node's CPU time per create in each round, in milliseconds. The nodes work at the same
// time, because the machine's speed changes by more than their difference from one second to the next. Their metrics
// are not read meanwhile, because that computes the system status.
func (b *bench) createSideBySide(nodes [2]*world) (cpu [2][]float64) {
	const clients = 64
	for round := range sideBySideRounds + 1 {
		before := [2]time.Duration{nodes[0].cpu(b), nodes[1].cpu(b)}
		var wg sync.WaitGroup
		for _, w := range nodes {
			wg.Go(func() {
				drive(b, []*world{w}, clients, sideBySideCreates, func(c *caller, i int) (accept, done time.Duration, err error) {
					_, accept, done, err = c.create(fmt.Sprintf("s-%d-%d", round, i))
					return accept, done, err
				})
			})
		}
		wg.Wait()
		if b.Failed() {
			b.FailNow()
		}
		harness.Pause(time.Second) // The workers gather events, so their last batch comes after the last response.
		if round == 0 {
			continue // The first round warms up.
		}
		for i, w := range nodes {
			cpu[i] = append(cpu[i], milliseconds(w.cpu(b)-before[i])/sideBySideCreates)
		}
	}
	return cpu
}
