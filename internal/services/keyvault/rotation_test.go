package keyvault

import (
	"testing"
	"time"
)

func TestSparesLastForAMonthOrOnePeriod(t *testing.T) {
	for days, want := range map[int]int{0: 0, 1: 30, 7: 5, 30: 1, 365: 1} {
		if got := (KeySpec{RotationDays: days}).spares(); got != want {
			t.Errorf("a rotation every %d days has %d spares, want %d", days, got, want)
		}
	}
}

// After a restore, the spares that are due may have been in use.
func TestARotationKeepsTheSparesThatAreDue(t *testing.T) {
	start := time.Unix(1_800_000_000, 0)
	k := Key{Spec: KeySpec{RotationDays: 7}, Status: KeyStatus{LatestVersion: 2, RotatedAt: stamp(start)}}
	for _, c := range []struct {
		age          time.Duration
		isScheduled  bool
		kept, latest int
	}{
		{day, false, 2, 3},
		{15 * day, false, 4, 5},
		{900 * day, false, 7, 8},
		{-day, false, 2, 3},
		{7 * day, true, 7, 3},
		{15 * day, true, 7, 4},
	} {
		if kept, latest := planRotation(k, 7, start.Add(c.age), c.isScheduled); kept != c.kept || latest != c.latest {
			t.Errorf("%+v: it keeps %d versions, and %d is the latest", c, kept, latest)
		}
	}
}
