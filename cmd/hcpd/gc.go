package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// minHeadroom is the least garbage that may accumulate between two collections. Go's default is the size of the live
// heap, with which a small installation collects several times a second under load.
const minHeadroom = 64 << 20

// gcPercent returns the GOGC for a live heap, of which the collector must scan a part. The rest has no pointers and
// costs little to mark, so it earns no headroom. The VM metrics of a large fleet are mostly of that kind.
func gcPercent(live, scannable uint64) int {
	headroom := max(minHeadroom, min(2*scannable, live)) // About half of an ordinary heap is scanned.
	return int(min(max(100*headroom/max(live, 1), 33), 400))
}

// quietPeriod is the time without a collection after which a node counts as idle.
const quietPeriod = 30 * time.Second

// gcPace grants the extra headroom only while collections are frequent.
type gcPace struct {
	clock clock.Clock
	// release collects at once, and returns the free memory to the system.
	release func()

	collectedAt time.Duration
	stopTimer   func() bool
}

// collected returns the GOGC until the next collection.
func (p *gcPace) collected(live, scannable uint64) int {
	const goDefault = 100
	percent, now := gcPercent(live, scannable), p.clock.Mono()
	if now-p.collectedAt >= quietPeriod {
		percent = min(percent, goDefault)
	}
	p.collectedAt = now
	if p.stopTimer != nil {
		p.stopTimer()
	}
	if percent > goDefault {
		p.stopTimer = p.clock.AfterFunc(quietPeriod, p.release)
	}
	return percent
}

// tuneGC adjusts GOGC after every collection, unless the operator has set it. GOMEMLIMIT still applies.
func tuneGC() {
	if os.Getenv("GOGC") != "" {
		return
	}
	pace := &gcPace{clock: clock.Real(), release: debug.FreeOSMemory}
	pace.collectedAt = pace.clock.Mono()
	pace.follow()
}

func (p *gcPace) follow() {
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(heap)
	debug.SetGCPercent(p.collected(heap[0].Value.Uint64(), heap[1].Value.Uint64()))
	runtime.AddCleanup(new(*byte), (*gcPace).follow, p)
}
