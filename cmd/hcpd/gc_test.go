package main

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

func TestOnlySmallHeapsGetMoreHeadroom(t *testing.T) {
	for liveMiB, want := range map[uint64]int{0: 400, 8: 400, 32: 200, 64: 100, 4096: 100} {
		if got := gcPercent(liveMiB<<20, liveMiB<<19, busyHeadroom); got != want {
			t.Errorf("GOGC at %d MiB is %d, want %d", liveMiB, got, want)
		}
	}
}

func TestMemoryWithoutPointersGetsLessHeadroom(t *testing.T) {
	for scannableMiB, want := range map[uint64]int{0: 33, 256: 50, 1024: 100} {
		if got := gcPercent(1<<30, scannableMiB<<20, busyHeadroom); got != want {
			t.Errorf("GOGC with %d of 1,024 MiB to scan is %d, want %d", scannableMiB, got, want)
		}
	}
}

func TestAnIdleNodeGivesItsHeadroomBackOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var releases atomic.Int64
		pace := gcPace{clock: clock.Real(), release: func() { releases.Add(1) }}
		pace.collectedAt = pace.clock.Mono()
		for i, step := range []struct {
			after             time.Duration
			percent, releases int
		}{
			{0, 320, 0}, {time.Second, 320, 0}, {quietPeriod - time.Second, 240, 0}, {busyInterval, 240, 1},
			// Background work collects more often than once in the quiet period, and releases nothing.
			{quietPeriod / 2, 240, 1}, {quietPeriod / 2, 240, 1}, {2 * quietPeriod, 240, 1},
			{time.Second, 320, 1}, {quietPeriod, 240, 2},
		} {
			time.Sleep(step.after)
			synctest.Wait()
			if percent := pace.collected(20<<20, 10<<20); percent != step.percent || int(releases.Load()) != step.releases {
				t.Errorf("collection %d: GOGC is %d after %d releases, want %+v", i, percent, releases.Load(), step)
			}
		}
	})
}

func TestAReleaseThatFollowsABackgroundCollectionIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var releases atomic.Int64
		pace := gcPace{clock: clock.Real(), release: func() { releases.Add(1) }}
		pace.collectedAt = pace.clock.Mono()
		pace.collected(20<<20, 10<<20)
		time.Sleep(quietPeriod - time.Second)
		pace.collected(20<<20, 10<<20)
		time.Sleep(time.Second)
		synctest.Wait()
		if percent := pace.collected(20<<20, 10<<20); percent != 240 {
			t.Errorf("GOGC after the release's own collection is %d, want that of an idle node, 240", percent)
		}
		time.Sleep(2 * quietPeriod)
		if releases.Load() != 1 {
			t.Errorf("the node released its memory %d times, want once", releases.Load())
		}
	})
}
