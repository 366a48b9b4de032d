package load

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
	"github.com/lotuscloud/hcp/tests/harness/patroni"
)

// patroniFailovers compares the time until HCP accepts a create again with the time that Patroni needs to promote.
func patroniFailovers(b *bench) {
	const rounds = 3
	db := patroni.Start(b)
	db.CreateDatabase("hcp")
	w := startPlane(b, currentBin(b), &database{url: db.URL("hcp", db.Servers...)}, 1).nodes[0]
	b.say("%-10s %9s %11s %13s  %-21s %s", "", "promoted", "can commit", "HCP accepts", "HCP / promoted", "HCP / can commit")
	for _, fault := range patroni.Faults() {
		var promoted, writable, accepted []float64
		for round := range rounds {
			name := fmt.Sprint(fault.Name, "-", round)
			roles := db.AwaitHealthy()
			firstAccepted(b, w, name+"-before", func() bool { return true })
			promotion := make(chan struct{})
			var resumed time.Time
			var client sync.WaitGroup
			repair := fault.Inject(roles)
			began := now()
			client.Go(func() { resumed = firstAccepted(b, w, name, func() bool { return isClosed(promotion) }) })
			roles.Synchronous.AwaitPromotion()
			promoted = append(promoted, now().Sub(began).Seconds())
			close(promotion)
			roles.Synchronous.AwaitStandby()
			writable = append(writable, now().Sub(began).Seconds())
			client.Wait()
			accepted = append(accepted, resumed.Sub(began).Seconds())
			repair()
		}
		b.say("%-10s %7.1f s %9.1f s %11.1f s  %-21s %s", fault.Name, quantile(promoted, 0.5), quantile(writable, 0.5),
			quantile(accepted, 0.5), ratioWithRange(accepted, promoted), ratioWithRange(accepted, writable))
	}
}

// ratioWithRange prints the median, the lowest and the highest ratio of the rounds.
func ratioWithRange(measured, base []float64) string {
	var ratios []float64
	for i := range measured {
		ratios = append(ratios, measured[i]/base[i])
	}
	return fmt.Sprintf("%.2fx (%.2f to %.2f)", quantile(ratios, 0.5), quantile(ratios, 0), quantile(ratios, 1))
}

// firstAccepted creates one VM after the other, and returns the time of the first 202 for which counts is true.
func firstAccepted(b *bench, w *world, prefix string, counts func() bool) (at time.Time) {
	c, n := newCaller(w), 0
	why := harness.Poll(patroni.Bound, func() string {
		name := fmt.Sprint(prefix, "-", n)
		status, body, err := c.do(http.MethodPost, "/vms", name, newVMIn("local", name))
		at = now()
		if status == http.StatusAccepted {
			if counts() {
				return ""
			}
			n++
		}
		return fmt.Sprint(status, string(body), err)
	})
	if why != "" {
		b.Errorf("no create of %s was accepted: %s", prefix, why)
	}
	return at
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
