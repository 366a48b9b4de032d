package services_test

import (
	"testing"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

func withSimulatedServices(w *kindtest.World) {
	kindtest.WithHypervisor(w)
	enabled := servicevms.SimulateIn("local")
	w.Put(enabled.Kind, enabled.ID, struct{}{})
	providers := &backend.Registry{Store: w.Store, Seed: auth.StorageKeySeed(w.Store, w.Sealer())}
	kindtest.WithShared(servicevms.NewHub(w.Store, w.Sealer(), clock.Real()))(w)
	kindtest.WithShared(databases.Service{Providers: providers})(w)
	kindtest.WithShared(kubernetes.Service{Providers: providers})(w)
}

func TestDatabaseJobsRollBack(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	for _, k := range databases.Kinds() {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			var updates []body
			if k.Name == databases.KindDatabase {
				updates = []body{{"flavor": "medium", "storage_gib": 2}}
			}
			kindtest.ProveRollback(t, services.All(), k.Name, nil, withSimulatedServices, kindtest.WithUpdates(updates...))
		})
	}
}

func TestADatabaseIsRepaired(t *testing.T) {
	t.Parallel()
	w := kindtest.NewWorld(t, services.All(), withSimulatedServices)
	run := func(kindName, verb, target string, b body) {
		t.Helper()
		answer, err := w.Submit(kindName, verb, target, b)
		bucketWorld{w, t}.expectAnswer("", answer, err)
	}
	orders := func() databases.Database {
		st, _ := w.Store.GetResource(t.Context(), w.Project.ID, databases.KindDatabase, "orders")
		d, _ := kind.Decode[databases.Spec, databases.Status](st.Resource)
		return d
	}
	run("vpc", "create", "", body{"name": "prod", "cidr": "10.0.0.0/16"})
	run("subnet", "create", "", body{"name": "db", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	run("database", "create", "", body{"name": "orders", "engine": "postgres", "subnet": "db", "flavor": "small", "storage_gib": 1})
	before := orders()

	for _, member := range []kind.Slot{"m1", "m2"} {
		if _, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: before.PartID(member)}); err != nil {
			t.Fatal(err)
		}
	}
	w.Await("both members are replaced", func() bool {
		d := orders()
		return d.PartID("m1") != before.PartID("m1") && d.PartID("m2") != before.PartID("m2") && d.Activity == "" && len(d.Conditions) == 0
	})
	if d := orders(); d.PartID("m1-data0") != before.PartID("m1-data0") || d.Status.Endpoint != before.Status.Endpoint {
		t.Errorf("the repair has changed a volume or the endpoint: %+v", d.Status)
	}

	run("database", "replace", "orders", body{"member": orders().Status.Primary, "new_volume": true})
	if list, err := w.Sim.List(t.Context()); err != nil || len(list.Volumes) != 3 || len(orders().Conditions) > 0 {
		t.Errorf("after a new volume: %+v, %v, %v", list.Volumes, orders().Conditions, err)
	}
}
