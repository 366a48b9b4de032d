package backups

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

func TestChangesAreComparedThirtyDaysAfterTheLastFullRead(t *testing.T) {
	now := time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		takenAt, wholeAt time.Time
		point            string
		want             bool
	}{
		"a recent full read":         {now.Add(-29 * day), time.Time{}, "p", false},
		"an old full read":           {now.Add(-30 * day), time.Time{}, "p", true},
		"changes after a recent one": {now.Add(-day), now.Add(-29 * day), "p", false},
		"changes after an old one":   {now.Add(-day), now.Add(-30 * day), "p", true},
		"no tracking":                {now.Add(-40 * day), time.Time{}, "", false},
	} {
		disk, previous := hcp.BackupDisk{Volume: "vol", Point: c.point, WholeAt: c.wholeAt}, Backup{}
		previous.Status.Usable, previous.Status.Private.Backup = true, hcp.Backup{TakenAt: c.takenAt, Disks: []hcp.BackupDisk{disk}}
		disk.Parent = latestOf([]Backup{previous}, catalog.StoredBackup{}, disk)
		if got := isComparisonDue([]hcp.BackupDisk{disk}, now); got != c.want {
			t.Errorf("after %s, a comparison is due: %v", name, got)
		}
	}
}

func TestAComparisonMatchesOnlyIfEveryDiskWithAParentDoes(t *testing.T) {
	parent := hcp.BackupParent{Point: "p"}
	matched, differed := hcp.BackupDisk{Parent: parent, Comparison: hcp.BackupMatched}, hcp.BackupDisk{Comparison: hcp.BackupDiffered}
	for want, disks := range map[hcp.BackupComparison][]hcp.BackupDisk{
		"":                 {{}},
		hcp.BackupMatched:  {matched, {}},
		hcp.BackupSkipped:  {{Parent: parent}, matched},
		hcp.BackupDiffered: {matched, differed, {Parent: parent}},
	} {
		if got := comparisonOf(hcp.Backup{Compares: true, Disks: disks}); got != want {
			t.Errorf("the comparison is %q instead of %q", got, want)
		}
	}
}

func TestBackupsThatMayLackChangesDisplaceNoOtherAndKeepTheFinding(t *testing.T) {
	start := time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)
	var all []Backup
	for i, wholeAt := range []time.Time{{}, start, start, {}} {
		b := Backup{}
		b.ID, b.State, b.Status.Usable = fmt.Sprint(i), hcp.ResourceActive, true
		b.Status.Private.Backup = hcp.Backup{TakenAt: start.AddDate(0, 0, i), Disks: []hcp.BackupDisk{{Volume: "vol", WholeAt: wholeAt}}}
		all = append(all, b)
	}
	r := catalog.Repository{Differing: []time.Time{start}}
	if u := (ScheduleSpec{KeepLast: 2}).upkeep(all, repositories{r.ID(): r}, start.AddDate(0, 1, 0), true); len(u.expired) > 0 {
		t.Errorf("retention deletes %s", u.expired[0].ID)
	}
	for first, want := range []int{1, 1, 1, 0} {
		if forgetDifferences(&r, all[first:]); len(r.Differing) != want {
			t.Errorf("without the first %d backups, the findings are %v", first, r.Differing)
		}
	}
}

func TestAMissingSnapshotIsReportedOnlyWhileABackupHasIt(t *testing.T) {
	var b Backup
	b.Status.Private.Disks = []hcp.BackupDisk{{Snapshot: "own", Parent: hcp.BackupParent{Snapshot: "deleted"}}}
	r := catalog.Repository{Gone: []string{"deleted", "own"}}
	if forgetGone(&r, []Backup{b}); !slices.Equal(r.Gone, []string{"own"}) {
		t.Errorf("the missing snapshots are %v", r.Gone)
	}
}

// A disk whose comparisons were always skipped had its changes trusted for ever, 30 days at a time.
func TestASkippedComparisonIsRepeatedByTheNextBackup(t *testing.T) {
	for result, want := range map[hcp.BackupComparison]bool{"": true, hcp.BackupMatched: false} {
		var previous Backup
		stored := hcp.BackupDisk{Snapshot: "s", Point: "p", Parent: hcp.BackupParent{Point: "earlier"}, Comparison: result}
		previous.Status.Private.Backup = hcp.Backup{Compares: true, Disks: []hcp.BackupDisk{stored}}
		child := []hcp.BackupDisk{{Parent: hcp.BackupParent{Snapshot: "s", Point: "p"}}}
		if got := followsSkippedComparison(child, []Backup{previous}); got != want {
			t.Errorf("after the result %q, the next backup compares: %t", result, got)
		}
		later := []hcp.BackupDisk{{Parent: hcp.BackupParent{Snapshot: "later", Point: "q"}}}
		if followsSkippedComparison(later, []Backup{previous}) {
			t.Error("a comparison from before the parent counts")
		}
	}
}
