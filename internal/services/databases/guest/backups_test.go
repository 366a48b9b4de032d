package guest

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
)

func TestAStatusHasOnlyTheOldestAndTheNewestOfManyBackups(t *testing.T) {
	v := healthy("m1")
	for i := range int64(1000) {
		v.backups = append(v.backups, postgres.Backup{Bytes: i})
	}
	if got := v.status().Backups; len(got) != maxReportedBackups || got[0].Bytes != 0 || got[len(got)-1].Bytes != 999 {
		t.Errorf("the status has the backups %v", got)
	}
}

func TestGapsInTheArchivedLog(t *testing.T) {
	const first, last = "0000000100000000000000FE", "000000020000000100000000"
	for middle, isGap := range map[string]bool{
		"0000000100000000000000FF-5e.zst":          false,
		"0000000200000000000000FF-5e.zst":          false,
		"0000000100000000000000FF.partial-5e.zst":  true,
		"0000000100000000000000FF.00000028.backup": true,
		"00000002.history":                         true,
	} {
		files := "15-1\n15-1/a/" + first + "-1f.zst\n15-1/a/" + middle + "\n15-1/b/" + last + "-2d.zst\n"
		if got := hasGap([]byte(files), first, last); got != isGap {
			t.Errorf("with %s, a gap is %v", middle, got)
		}
	}
}
