package load

import (
	"fmt"
	"time"
)

// million runs the first release and then this version on the same 1,000,000 VMs.
func million(b *bench) {
	const n = 1_000_000
	began := now()
	w := fillRelease(b, n)
	b.say("%d VMs on %d hypervisors, filled in %.0f s", n, len(w.sims), now().Sub(began).Seconds())
	w.bin = currentBin(b) // The release's simulator would drop the data from which it derives statistics.
	w.simulate(b, w.sims...)
	b.peakAtRest(w, versionName(0), firstReleaseBin(b), time.Minute)
	w.kill(b)
	b.peakAtRest(w, "current without VM metrics", currentBin(b), time.Minute, "--vm-metrics.disabled")
	w.kill(b)
	b.peakAtRest(w, versionName(1), currentBin(b), idleWindow)
	b.say("  %.0f actors in memory", w.metrics(b)["hcp_actors"])
	get, no := paced(b, w, 100, 1000, func(i int) string { return fmt.Sprint("/vms/vm-", i*(n/1000)) })
	list, none := paced(b, w, 100, 1000, func(int) string { return "/vms?page_size=100" })
	b.say("at 100 requests/s: get p50 %s, p95 %s, CPU %.2f ms; list of 100 p50 %s, p95 %s, CPU %.2f ms; %d refused",
		ms(get.done, .5), ms(get.done, .95), get.CPU, ms(list.done, .5), ms(list.done, .95), list.CPU, no+none)
	lives(b, w, 16, 500, nil, func(verb string, f figures) {
		b.say("%-7s by 16 clients: %.0f/s, CPU %.2f ms, %.2f flushes, %.0f objects", verb, f.rate, f.CPU, f.Flushes, f.Objects)
	})
	b.page(w, "newest first", "", n)
}

// peakAtRest starts hcpd, and reports its load during a window after the first scans, and its memory at the end.
func (b *bench) peakAtRest(w *world, name, bin string, window time.Duration, flags ...string) {
	w.bin = bin
	ready, began := w.serve(b, flags...), now()
	w.awaitFirstLooks(b)
	b.say("%s: ready after %.1f s; all clusters were scanned %.0f s later", name, ready.Seconds(), now().Sub(began).Seconds())
	if bin == currentBin(b) && !w.awaitMetering(b) {
		b.say("  metering was still reading the existing VMs during the following measurements")
	}
	rest := b.rest(w, window)
	present, peak := w.resident(b)
	b.say("  idle CPU %.0f %% of a core; resident %.0f MiB, %.0f MiB at peak", 100*rest, present, peak)
}
