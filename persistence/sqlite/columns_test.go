package sqlite_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// CP1: jobs.cluster kept its first value while the body changed.
func TestColumnsEqualBodies(t *testing.T) {
	storetest.RunColumns(t, func(t *testing.T) (persistence.Store, sqlstore.Querier) {
		s := open(t, sqlitetest.Path(t), true)
		return s, s.DB
	})
}
