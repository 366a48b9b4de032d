package services_test

import (
	"testing"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

func withSimulatedDatabases(w *kindtest.World) {
	kindtest.WithHypervisor(w)
	enabled := servicevms.SimulateIn("local")
	w.Put(enabled.Kind, enabled.ID, struct{}{})
	providers := &backend.Registry{Store: w.Store, Seed: auth.StorageKeySeed(w.Store, w.Sealer())}
	kindtest.WithShared(servicevms.NewHub(w.Store, w.Sealer(), clock.Real()))(w)
	kindtest.WithShared(databases.Service{Providers: providers})(w)
}

func TestDatabaseJobsRollBack(t *testing.T) {
	for _, k := range databases.Kinds() {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			var updates []body
			if k.Name == databases.KindDatabase {
				updates = []body{{"flavor": "medium", "storage_gib": 2}}
			}
			kindtest.ProveRollback(t, services.All(), k.Name, nil, withSimulatedDatabases, kindtest.WithUpdates(updates...))
		})
	}
}
