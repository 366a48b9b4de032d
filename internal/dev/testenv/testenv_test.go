package testenv

import (
	"testing"
	"time"
)

// recorder notes a failure instead of failing the test.
type recorder struct {
	testing.TB
	failed bool
}

func (r *recorder) Errorf(string, ...any) { r.failed = true }

func TestSeedIsFixedUnlessOverridden(t *testing.T) {
	for value, want := range map[string]uint64{"": defaultSeed, "7": 7} {
		t.Setenv("HCPTEST_SEED", value)
		if got := Seed(t); got != want {
			t.Errorf("HCPTEST_SEED=%q gives %d, want %d", value, got, want)
		}
	}
}

func TestSpeedLimitsAreEnforcedOnlyOnRequest(t *testing.T) {
	for _, c := range []struct {
		setting string
		took    time.Duration
		fails   bool
	}{{"", time.Hour, false}, {"1", time.Second, false}, {"1", time.Hour, true}} {
		t.Setenv("HCPTEST_SPEED", c.setting)
		r := &recorder{TB: t}
		if CheckSpeed(r, "the call", c.took, time.Second); r.failed != c.fails {
			t.Errorf("HCPTEST_SPEED=%q, %v: failed is %v, want %v", c.setting, c.took, r.failed, c.fails)
		}
	}
}
