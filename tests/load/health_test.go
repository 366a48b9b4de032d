package load

import (
	"net/http"
	"time"
)

// healthCosts times the two requests that derive the health of every VM, in a small and a large installation.
func healthCosts(b *bench) {
	const rounds = 11
	b.say("%6s %20s %22s", "VMs", "system unhealthy", "filter on health")
	for _, vms := range []int{100, 10_000} {
		w := start(b)
		w.grow(b, newModel(b, w), vms)
		w.awaitFirstLooks(b)
		c := newCaller(w)
		var surveys, lists []time.Duration
		for range rounds {
			began := now()
			w.ops(b, http.MethodGet, "/system/unhealthy", nil)
			between := now()
			_, err := c.read("/vms?filter=health%3Dfailing")
			check(b, err)
			surveys, lists = append(surveys, between.Sub(began)), append(lists, now().Sub(between))
		}
		b.say("%6d %20s %22s", vms, ms(surveys, 0.5), ms(lists, 0.5))
	}
}
