package load

import (
	"fmt"
	"net/http"
	"time"
)

// million measures a node that knows 1,000,000 VMs on 50 hypervisors. The hypervisors are
// looked at each five minutes: at 100,000 machines a second there would be time for nothing
// else.
func million(b *bench) {
	const n = 1_000_000
	w := start(b)
	m := newModel(b, w)
	began := now()
	ready := w.grow(b, m, n, "--provider.inventory-interval", "5m")
	b.say("%d VMs on %d hypervisors, filled in %.0f s; hcpd was ready %.1f s after its start", n, len(w.sims), (now().Sub(began) - ready).Seconds(), ready.Seconds())
	began = now()
	id, _, _, err := newCaller(w).create("first")
	if err != nil {
		b.Fatal(err)
	}
	b.say("the first create was done %.1f s later", now().Sub(began).Seconds())
	actors := w.metrics(b)["hcp_actors"]
	b.aim(aimMillion, actors)
	rest := b.rest(w, time.Minute)
	present, most := w.resident(b)
	b.say("in the next minute hcpd used %.0f %% of a core; resident %.0f MiB, %.0f MiB at peak, %.0f actors in memory", 100*rest, present, most, actors)
	get, no := paced(b, w, 100, 1000, func(i int) string { return fmt.Sprint("/vms/vm-", i*(n/1000)) })
	list, none := paced(b, w, 100, 1000, func(int) string { return "/vms?page_size=100" })
	b.say("at 100 requests/s: get p50 %s, p95 %s, CPU %.2f ms; list of 100 p50 %s, p95 %s, CPU %.2f ms; %d refused",
		ms(get.done, .5), ms(get.done, .95), get.CPU, ms(list.done, .5), ms(list.done, .95), list.CPU, no+none)
	if _, _, _, err := newCaller(w).verb(http.MethodDelete, "/vms/"+id, "", ""); err != nil {
		b.Fatal(err)
	}
	lives(b, w, 16, 500, nil, func(verb string, f figures) {
		b.say("%-7s by 16 clients: %.0f/s, CPU %.2f ms, %.2f flushes, %.0f objects", verb, f.rate, f.CPU, f.Flushes, f.Objects)
	})
	b.page(w, "newest first", "", n)
}
