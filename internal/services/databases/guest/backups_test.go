package guest

import (
	"errors"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
)

func TestAStatusHasOnlyTheOldestAndTheNewestOfManyBackups(t *testing.T) {
	v := healthy("m1")
	for i := range int64(1000) {
		v.backups = append(v.backups, contract.Backup{Bytes: i})
	}
	if got := v.status().Backups; len(got) != 250 || got[0].Bytes != 0 || got[len(got)-1].Bytes != 999 {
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
		folders := map[string][]string{"": {"0000000100000000", "00000002.history", "0000000200000000", "0000000200000001"}}
		for _, file := range []string{first + "-1f.zst", middle, last + "-2d.zst"} {
			folders[file[:16]] = append(folders[file[:16]], file)
		}
		err := findGap(first, last, func(folder string) ([]string, error) { return folders[folder], nil })
		if errors.Is(err, errGap) != isGap {
			t.Errorf("with %s: got %v", middle, err)
		}
	}
}
