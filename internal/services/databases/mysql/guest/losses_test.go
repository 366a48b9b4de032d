package guest

import (
	"testing"
	"time"
)

func TestAWrongClockDoesNotExpireTheLogOfLostCommits(t *testing.T) {
	const day, year = 24 * time.Hour, 365 * 24 * time.Hour
	// The ages are by the wall clock, when the agent first sees the folder and after some time.
	for name, c := range map[string]struct {
		firstAge, elapsed, age time.Duration
		want                   bool
	}{
		"the retention has passed":            {0, 8 * day, 8 * day, true},
		"it has passed, across a restart":     {5 * day, 3 * day, 8 * day, true},
		"the clock jumps ahead":               {0, 6 * day, year, false},
		"the agent starts with a wrong clock": {year, time.Hour, year, false},
		"that clock is corrected":             {year, 2 * day, 3 * day, false},
		"the clock was behind":                {-year, 8 * day, 8 * day, true},
	} {
		r := reprieves{}
		if r.hasExpired("lost", c.firstAge, 0) || r.hasExpired("lost", c.age, c.elapsed) != c.want {
			t.Errorf("%s: want the expiry to be %t", name, c.want)
		}
	}
}

// CV12: with synchronous durability, replicas that had dropped their relay logs replaced a primary that had lost its volume.
func TestAFailoverThatMayLoseCommitsWaitsForConsent(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*view)
		mayAbdicate bool
		want        string
	}{
		"by default":                    {func(*view) {}, false, "primary no_data failover_blocked"},
		"the owner accepts the loss":    {func(v *view) { v.spec.IsSynchronous = false }, true, "primary no_data"},
		"no replica has restarted":      {func(v *view) { v.stalledTerm, v.spec.IsSynchronous = "", false }, false, "primary no_data"},
		"the wait was in an old term":   {func(v *view) { v.topology.term = "two" }, false, "primary no_data"},
		"another member has taken over": {func(v *view) { v.topology.primary = "m2" }, false, ""},
	} {
		v := healthy("m1")
		v.server, v.isEmpty, v.stalledTerm, v.spec.IsSynchronous = server{}, true, "one", true
		c.change(&v)
		if got := describe(v); got != c.want || v.mayAbdicate() != c.mayAbdicate {
			t.Errorf("%s: got %q and %t, want %q and %t", name, got, v.mayAbdicate(), c.want, c.mayAbdicate)
		}
	}
}
