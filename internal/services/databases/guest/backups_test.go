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
