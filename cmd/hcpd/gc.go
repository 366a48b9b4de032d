package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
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

// tuneGC adjusts GOGC after every collection, unless the operator has set it. GOMEMLIMIT still applies.
func tuneGC() {
	if os.Getenv("GOGC") != "" {
		return
	}
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	metrics.Read(heap)
	debug.SetGCPercent(gcPercent(heap[0].Value.Uint64(), heap[1].Value.Uint64()))
	runtime.AddCleanup(new(*byte), func(struct{}) { tuneGC() }, struct{}{})
}
