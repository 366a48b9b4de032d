package scalar

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// expect compares a result as text. A want that starts with ! is the start of the error.
func expect[T any](t *testing.T, parse func(string) (T, error), cases map[string]string) {
	t.Helper()
	for in, want := range cases {
		v, err := parse(in)
		got := fmt.Sprint(v)
		if err != nil {
			got = "!" + err.Error()
		}
		if got != want && (want[0] != '!' || !strings.HasPrefix(got, want)) {
			t.Errorf("%q: got %s, want %s", in, got, want)
		}
	}
}

// 010 was read as octal.
func TestIntegersAreDecimal(t *testing.T) {
	expect(t, Int, map[string]string{
		"010": "10", "0512": "512", "08": "8", "-010": "-10", "+7": "7", " 7\r": "7", "1_000": "1000", "0": "0",
		"0x1F": "31", "0o17": "15", "0b11": "3",
		"": "!expected an integer", "1.5": "!expected an integer", "1,024": "!expected an integer", "0x": "!expected an integer",
		"9223372036854775808": "!the number is too large",
	})
}

func TestSizesAreConvertedToTheUnitOfTheField(t *testing.T) {
	in := func(name string) func(string) (int64, error) {
		return func(s string) (int64, error) { return Quantity(name, s) }
	}
	expect(t, in("memory-mib"), map[string]string{
		"0512": "512", "4GiB": "4096", "4 gib": "4096", "4Gi": "4096", "4G": "4096", "1.5G": "1536", "512MiB": "512", "010G": "10240",
		"4GB": "!GB can mean a power of 1000 or of 1024; write GiB", "100K": "!the size is not a whole number of MiB",
		"lots": "!expected a whole number of MiB", "-1G": "!expected", "99999999999999999T": "!the number is too large",
	})
	expect(t, in("size_gib"), map[string]string{"2TiB": "2048", "2048M": "2", "1500M": "!the size is not a whole number of GiB"})
	expect(t, in("bin-hours"), map[string]string{"3d": "72", "072": "72", "90m": "!expected a whole number of hours"})
	expect(t, in("vcpus"), map[string]string{"4": "4", "4G": "!expected an integer"})
}

func TestDurationsHaveDaysAndWeeks(t *testing.T) {
	expect(t, Duration, map[string]string{
		"7d": "168h0m0s", "2w": "336h0m0s", "1d12h": "36h0m0s", "1.5d": "36h0m0s", "90m": "1h30m0s", "0": "0s", "-1d": "-24h0m0s", "010s": "10s",
		"7": "!expected a duration", "d": "!expected a duration", "1y": "!expected a duration", "999999999d": "!expected a duration",
	})
}

func TestTimesNeedAZoneAndDatesAreUTC(t *testing.T) {
	expect(t, func(s string) (string, error) {
		at, err := Time(s)
		return at.UTC().Format(time.RFC3339Nano), err
	}, map[string]string{
		"2026-12-01":                     "2026-12-01T00:00:00Z",
		"2026-12-01T08:30:00.123456789Z": "2026-12-01T08:30:00.123456789Z",
		"2026-12-01t08:30z":              "2026-12-01T08:30:00Z",
		"2026-12-01 08:30:00 UTC":        "2026-12-01T08:30:00Z",
		"2026-12-01 08:30:00+01:00":      "2026-12-01T07:30:00Z",
		"2026-12-01T08:30:00-0530":       "2026-12-01T14:00:00Z",
		"2026-12-01 8:30+01":             "2026-12-01T07:30:00Z",
		"2026-12-01T08:30:00":            "!the time has no time zone",
		"2026-02-30":                     "!that date or time does not exist",
		"01/02/2026":                     "!expected a date or time",
	})
}

func TestBooleans(t *testing.T) {
	expect(t, Bool, map[string]string{"True": "true", "yes": "true", "1": "true", "OFF": "false", "f": "false", "": "!expected", "maybe": "!expected"})
}
