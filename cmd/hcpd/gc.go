package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// At least this much garbage may accumulate between two collections. Go's default is the size of the live
// heap, with which a small installation collects several times a second under load.
const (
	busyHeadroom = 64 << 20
	idleHeadroom = 48 << 20
)

// gcPercent returns the GOGC for a live heap, of which the collector must scan a part. The rest has no pointers and
// costs little to mark, so it earns no headroom. The VM metrics of a large fleet are mostly of that kind.
func gcPercent(live, scannable, minHeadroom uint64) int {
	headroom := max(minHeadroom, min(2*scannable, live)) // About half of an ordinary heap is scanned.
	return int(min(max(100*headroom/max(live, 1), 33), 400))
}

const (
	// A node is busy if its collections are closer than this. Scans and VM metrics alone must not make it so, because
	// it would then release its memory and fault it in again every minute.
	busyInterval = 5 * time.Second
	// quietPeriod is the time after the last collection of a busy node at which it returns its free memory.
	quietPeriod = 30 * time.Second
)

// gcPace grants the larger headroom only while the node is busy.
type gcPace struct {
	clock clock.Clock
	// release collects at once, and returns the free memory to the system.
	release func()

	collectedAt time.Duration
	stopTimer   func() bool
	// released marks the next collection as the one that release forced, which says nothing about the load.
	released atomic.Bool
}

// collected returns the GOGC until the next collection.
func (p *gcPace) collected(live, scannable uint64) int {
	now := p.clock.Mono()
	forced := p.released.Swap(false)
	busy := !forced && now-p.collectedAt < busyInterval
	p.collectedAt = now
	if !busy {
		return gcPercent(live, scannable, idleHeadroom)
	}
	if p.stopTimer != nil {
		p.stopTimer()
	}
	p.stopTimer = p.clock.AfterFunc(quietPeriod, func() {
		p.released.Store(true)
		p.release()
	})
	return gcPercent(live, scannable, busyHeadroom)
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
