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
