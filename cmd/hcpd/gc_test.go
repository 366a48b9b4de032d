package main

import "testing"

func TestOnlySmallHeapsGetMoreHeadroom(t *testing.T) {
	for liveMiB, want := range map[uint64]int{0: 400, 8: 400, 32: 200, 64: 100, 4096: 100} {
		if got := gcPercent(liveMiB<<20, liveMiB<<19); got != want {
			t.Errorf("GOGC at %d MiB is %d, want %d", liveMiB, got, want)
		}
	}
}

func TestMemoryWithoutPointersGetsLessHeadroom(t *testing.T) {
	for scannableMiB, want := range map[uint64]int{0: 33, 256: 50, 1024: 100} {
		if got := gcPercent(1<<30, scannableMiB<<20); got != want {
			t.Errorf("GOGC with %d of 1,024 MiB to scan is %d, want %d", scannableMiB, got, want)
		}
	}
}
