package sqlitetest_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// A copied database file can be taken for a restored backup, which starts in observe mode.
func TestACopyOfTheTemplateIsNotARestoredBackup(t *testing.T) {
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Path(t), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close() }()
	freezes, err := store.ListRecords(t.Context(), persistence.RecordFreeze, "")
	if err != nil || len(freezes) != 0 {
		t.Errorf("freezes = %v, %v; want none", freezes, err)
	}
}
