package backups

import (
	"strings"
	"testing"
)

func TestATimeZoneIsTakenInLowerCase(t *testing.T) {
	for _, zone := range []string{"Europe/Berlin", "US/Eastern", "Africa/Dar_es_Salaam", "America/Port-au-Prince", "Antarctica/McMurdo"} {
		if got := spellTimeZone(strings.ToLower(zone)); got != zone {
			t.Errorf("got %s, want %s", got, zone)
		}
	}
}
