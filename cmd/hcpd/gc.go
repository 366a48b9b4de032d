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

// gcPercent returns the GOGC that gives a live heap that headroom.
func gcPercent(live uint64) int { return int(min(max(100*minHeadroom/max(live, 1), 100), 400)) }

// tuneGC adjusts GOGC after every collection, unless the operator has set it. GOMEMLIMIT still applies.
func tuneGC() {
	if os.Getenv("GOGC") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetGCPercent(gcPercent(live[0].Value.Uint64()))
	runtime.AddCleanup(new(*byte), func(struct{}) { tuneGC() }, struct{}{})
}
