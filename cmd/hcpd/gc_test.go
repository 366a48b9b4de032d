package main

import "testing"

func TestOnlySmallHeapsGetMoreHeadroom(t *testing.T) {
	for liveMiB, want := range map[uint64]int{0: 400, 8: 400, 32: 200, 64: 100, 4096: 100} {
		if got := gcPercent(liveMiB << 20); got != want {
			t.Errorf("GOGC at %d MiB is %d, want %d", liveMiB, got, want)
		}
	}
}
