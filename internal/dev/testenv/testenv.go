// Package testenv holds the settings that keep tests deterministic by default: a fixed seed,
// and speed limits that only benchmark runs enforce. Only tests may import it. Start reading
// at Seed and CheckSpeed.
package testenv

import (
	"os"
	"strconv"
	"testing"
	"time"
)

const defaultSeed = 20261225

// Seed returns the seed for a test's random choices. HCPTEST_SEED overrides the fixed default.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(defaultSeed)
	if v := os.Getenv("HCPTEST_SEED"); v != "" {
		var err error
		if seed, err = strconv.ParseUint(v, 10, 64); err != nil {
			t.Fatalf("HCPTEST_SEED must be an unsigned integer: %v", err)
		}
	}
	t.Logf("HCPTEST_SEED=%d repeats this run", seed)
	return seed
}

// CheckSpeed logs a duration beside its limit. It fails the test above the limit only if
// HCPTEST_SPEED=1, because elapsed time depends on what else the machine is doing.
func CheckSpeed(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	report := t.Logf
	if took > limit && os.Getenv("HCPTEST_SPEED") == "1" {
		report = t.Errorf
	}
	report("%s took %v; the limit on an idle machine is %v", what, took.Round(time.Millisecond), limit.Round(time.Millisecond))
}
