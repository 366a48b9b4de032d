package backups

import (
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
