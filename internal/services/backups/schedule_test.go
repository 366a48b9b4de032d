package backups

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

func at(t *testing.T, text string) time.Time {
	when, err := time.Parse("2006-01-02T15:04", text)
	if err != nil {
		t.Fatal(err)
	}
	return when
}

func TestAScheduleRunsOncePerDayWhenTheClocksChange(t *testing.T) {
	for _, c := range []struct{ zone, from, days string }{
		{"Europe/Berlin", "2027-03-26T12:00", "27 28 29"},
		{"Europe/Berlin", "2027-10-29T12:00", "30 31 01"},
		{"America/New_York", "2027-03-12T12:00", "13 14 15"},
		{"America/New_York", "2027-11-05T12:00", "06 07 08"},
	} {
		for _, cron := range []string{"30 2 * * *", "30 1 * * *"} {
			s, next := ScheduleSpec{Cron: cron, TimeZone: c.zone}, at(t, c.from)
			var days []string
			for range 3 {
				var err error
				if next, err = s.next(next); err != nil {
					t.Fatal(err)
				}
				days = append(days, next.Format("02"))
			}
			if got := strings.Join(days, " "); got != c.days {
				t.Errorf("%q in %s runs on the days %s, want %s", cron, c.zone, got, c.days)
			}
		}
	}
}

func TestInvalidSchedulesAreRefused(t *testing.T) {
	for _, s := range []ScheduleSpec{
		{Cron: "* * * * *"}, {Cron: "0,30 * * * *"}, {Cron: "@daily"}, {Cron: "0 2 * *"}, {Cron: "0 25 * * *"}, {Cron: "0 2 30 2 *"},
		{Cron: "TZ=UTC 2 * * *"}, {Cron: "0 2 * * *", TimeZone: "Local"}, {Cron: "0 2 * * *", TimeZone: "../etc/passwd"},
	} {
		if _, err := s.next(at(t, "2027-01-01T00:00")); !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			t.Errorf("%+v gives %v", s, err)
		}
	}
}

func TestRetention(t *testing.T) {
	for _, c := range []struct {
		name string
		spec ScheduleSpec
		// Each is a date and an hour, with a letter if it is not usable: error, creating or damaged.
		backups, expired string
	}{
		{"the last", ScheduleSpec{KeepLast: 2}, "03-04T02 03-03T02 03-02T02", "03-02T02"},
		{"failures displace nothing", ScheduleSpec{KeepLast: 1}, "03-05T02e 03-04T02e 03-03T02d 03-02T02 03-01T02", "03-04T02e 03-01T02"},
		{"a running one stays", ScheduleSpec{KeepLast: 1}, "03-03T02 03-02T02c", ""},
		{"days with backups", ScheduleSpec{KeepLast: 1, KeepDaily: 2}, "03-09T20 03-09T08 03-01T20 03-01T08 02-28T20", "03-09T08 03-01T08 02-28T20"},
		{"days of the time zone", ScheduleSpec{KeepLast: 1, KeepDaily: 2, TimeZone: "Asia/Tokyo"}, "03-09T20 03-09T08 03-01T20", "03-01T20"},
		{"weeks and months", ScheduleSpec{KeepLast: 1, KeepWeekly: 2, KeepMonthly: 2}, "03-09T02 03-08T02 03-07T02 03-01T02 02-28T02 02-01T02",
			"03-08T02 03-01T02 02-01T02"},
	} {
		var all []Backup
		for _, text := range strings.Fields(c.backups) {
			b := Backup{Status: Status{Usable: text[8:] == ""}}
			b.Name, b.CreatedAt = text, at(t, "2027-"+text[:8]+":00")
			b.State = map[string]hcp.ResourceState{"": hcp.ResourceActive, "d": hcp.ResourceActive, "e": hcp.ResourceError, "c": hcp.ResourceCreating}[text[8:]]
			all = append(all, b)
		}
		var got []string
		for _, b := range c.spec.upkeep(all, nil, at(t, "2027-03-10T00:00"), true).expired {
			got = append(got, b.Name)
		}
		if strings.Join(got, " ") != c.expired {
			t.Errorf("%s: %v expire, want %s", c.name, got, c.expired)
		}
	}
}

func TestRetentionKeepsADamagedBackupThatARestoredStoreHasSpared(t *testing.T) {
	for _, c := range []struct {
		job     hcp.JobKind
		reason  string
		expires bool
	}{
		{"backup.delete", "database_restored", false},
		{"backup.verify", "backup_damaged", false},
		{"backup.delete", "unreachable", true},
	} {
		var b Backup
		b.State, b.ObservedGeneration = hcp.ResourceError, 1
		b.LastJob = &hcp.LastJob{Kind: c.job, State: hcp.JobFailed, Error: &hcp.Fault{Reason: c.reason}}
		u := ScheduleSpec{KeepLast: 1}.upkeep([]Backup{b}, nil, at(t, "2027-03-10T00:00"), false)
		if expires := len(u.expired) > 0; expires != c.expires {
			t.Errorf("after %s has failed with %s, expires is %v", c.job, c.reason, expires)
		}
	}
}

// ST11: crontab accepts 7 for Sunday.
func TestSundayIsAlsoSeven(t *testing.T) {
	for days, want := range map[string]string{"7": "Sun Sun Sun", "5-7": "Fri Sat Sun", "1-7/3": "Mon Thu Sun", "mon,7": "Mon Sun Mon"} {
		var got []string
		for next, err := at(t, "2027-03-01T00:00"), error(nil); len(got) < 3; got = append(got, next.Format("Mon")) {
			if next, err = (ScheduleSpec{Cron: "0 2 * * " + days}).next(next); err != nil {
				t.Fatal(err)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s runs on %v, want %s", days, got, want)
		}
	}
}

func TestUpkeep(t *testing.T) {
	now := at(t, "2027-03-10T02:00")
	for _, c := range []struct {
		name      string
		spec      ScheduleSpec
		damagedOn int // the day on which damage was found in the repository
		// Each is a day of March with letters: verified then, reverified today, locked, manual, of another VM, with an extra volume,
		// taken today by a retry, dated in the future.
		backups, expired, unverified string
	}{
		{"each source counts alone", ScheduleSpec{KeepLast: 1}, 0, "9 8 7a 6a", "8 6a", ""},
		{"AU2: manual ones displace none", ScheduleSpec{KeepLast: 1}, 0, "9m 8m 7", "8m", ""},
		{"a retried one has the newest data", ScheduleSpec{KeepLast: 1}, 0, "9 8t", "9", ""},
		{"one from a wrong clock displaces none", ScheduleSpec{KeepLast: 1}, 0, "9 8f 7", "7", ""},
		{"a lock outlasts the rules", ScheduleSpec{KeepLast: 1}, 0, "9 8l 7", "7", ""},
		{"the last verified one waits for another", ScheduleSpec{KeepLast: 1}, 0, "9 8 7v 6v", "8 6v", "9"},
		{"the last copy of a volume stays", ScheduleSpec{KeepLast: 1}, 0, "9 8x 7x", "7x", ""},
		{"ST1: doubtful ones neither count nor go", ScheduleSpec{KeepLast: 1}, 8, "9 7v 6r 5r 4", "5r", ""},
		{"old ones are verified again", ScheduleSpec{KeepLast: 4, VerifyDays: 7}, 0, "9 5v 2r 1v", "", "1v"},
		{"one per period is verified", ScheduleSpec{KeepLast: 2, VerifyDays: 7}, 0, "9 8", "", "9"},
	} {
		var all []Backup
		for _, text := range strings.Fields(c.backups) {
			has := func(letter string) bool { return strings.Contains(text, letter) }
			b := Backup{Status: Status{Usable: true}}
			b.Name, b.State, b.ObservedGeneration, b.CreatedAt = text, hcp.ResourceActive, 1, at(t, "2027-03-0"+text[:1]+"T02:00")
			p := &b.Status.Private
			p.VM, p.IsManual = &hcp.VM{ID: hcp.VMID(fmt.Sprint(has("a")))}, has("m")
			if has("v") || has("r") {
				b.Status.VerifiedAt, p.VerifiedFrom = "yes", map[bool]time.Time{false: b.CreatedAt, true: now}[has("r")]
			}
			if has("t") || has("f") {
				p.TakenAt = map[bool]time.Time{false: now, true: now.Add(49 * time.Hour)}[has("f")]
			}
			if has("l") {
				b.Spec.LockedUntil = "2027-03-11"
			}
			if has("x") {
				p.Disks = []hcp.BackupDisk{{Volume: "extra"}}
			}
			all = append(all, b)
		}
		in := repositories{}
		if c.damagedOn > 0 {
			in["/"] = catalog.Repository{DamagedAt: now.AddDate(0, 0, c.damagedOn-10)}
		}
		names := func(all []Backup) (text string) {
			for _, b := range all {
				text += " " + b.Name
			}
			return strings.TrimSpace(text)
		}
		if u := c.spec.upkeep(all, in, now, true); names(u.expired) != c.expired || names(u.unverified) != c.unverified {
			t.Errorf("%s: %q expire and %q are verified, want %q and %q", c.name, names(u.expired), names(u.unverified), c.expired, c.unverified)
		}
	}
}
