package backups

import "testing"

func TestTheCursorOfADryRunCarriesItsQuota(t *testing.T) {
	want := forecast{backups: 100, gib: 4000}
	cursor := want.cursor("backup_0a")
	if got := forecastOf(cursor); got != want || cursor <= "backup_0a" || cursor >= "backup_0b" {
		t.Errorf("the cursor %s gives %+v", cursor, got)
	}
	if got := forecastOf("backup_0a"); got != (forecast{}) {
		t.Errorf("an ID gives %+v", got)
	}
}
