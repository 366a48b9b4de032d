package backups

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // The container image has no time zones.

	"github.com/robfig/cron/v3"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func (s ScheduleSpec) location() (*time.Location, error) {
	zone, err := time.LoadLocation(s.TimeZone)
	if err != nil || zone == time.Local {
		return nil, hcp.InvalidField("/time_zone", "unknown_time_zone", "time_zone must be an IANA time zone, such as Europe/Berlin")
	}
	return zone, nil
}

// next returns the first run after a time. It evaluates cron on the wall clock, so that a change to or from daylight
// saving time neither skips nor repeats a run.
func (s ScheduleSpec) next(after time.Time) (time.Time, error) {
	zone, err := s.location()
	if err != nil {
		return time.Time{}, err
	}
	invalid := func(why string) error {
		return hcp.AsError(hcp.InvalidField("/cron", "invalid_cron", "cron "+why)).
			WithHint(`for example, "30 1 * * mon-fri" runs at 01:30 on weekdays`)
	}
	fields := strings.Fields(s.Cron)
	if len(fields) != 5 || strings.Trim(fields[0], "0123456789") != "" {
		return time.Time{}, invalid("must have five fields, of which the first is a single minute")
	}
	fields[4] = withSundayAsZero(fields[4])
	times, err := cron.ParseStandard("TZ=UTC " + strings.Join(fields, " "))
	if err != nil {
		return time.Time{}, invalid(fmt.Sprintf("is invalid: %v", err))
	}
	for wall := sameWallTime(after.In(zone), time.UTC); ; {
		if wall = times.Next(wall); wall.IsZero() {
			return wall, invalid("matches no day")
		}
		if at := sameWallTime(wall, zone); at.After(after) {
			return at, nil
		}
	}
}

func sameWallTime(t time.Time, in *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, in)
}

// latestDue returns the latest run that is due, given the first one that is, and the run after it.
func (s ScheduleSpec) latestDue(first, now time.Time) (last, next time.Time, err error) {
	for next = first; err == nil && !next.After(now); {
		last = next
		next, err = s.next(last)
	}
	return last, next, err
}

var rangeToSeven = regexp.MustCompile(`^(?:([0-7])-)?7(?:/([1-7]))?$`)

// withSundayAsZero rewrites the days of the week, because crontab also accepts 7 for Sunday and the parser does not.
func withSundayAsZero(field string) string {
	var days []string
	for item := range strings.SplitSeq(field, ",") {
		parts := rangeToSeven.FindStringSubmatch(item)
		if parts == nil {
			days = append(days, item)
			continue
		}
		first, _ := strconv.Atoi(cmp.Or(parts[1], "7")) // Both are one digit.
		step, _ := strconv.Atoi(cmp.Or(parts[2], "1"))
		for n := first; n <= 7; n += step {
			days = append(days, strconv.Itoa(n%7))
		}
	}
	return strings.Join(days, ",")
}

// hasSundayAsSeven reports whether release 48b4a5ad would reject the cron expression.
func (s ScheduleSpec) hasSundayAsSeven() bool {
	fields := strings.Fields(s.Cron)
	return len(fields) == 5 && withSundayAsZero(fields[4]) != fields[4]
}
