package storetest

import (
	"strconv"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// owner stores an empty record, and returns a reference to it and the commit that deletes it if it is unused.
func (w *world) owner(kind persistence.RecordKind, id string) ([]persistence.Reference, persistence.Commit) {
	r := persistence.Record{Kind: kind, ID: id, Body: []byte(`{}`)}
	w.must(persistence.Commit{Records: []persistence.RecordChange{{Record: r}}})
	r.Version = 1
	ref := []persistence.Reference{{Kind: kind, ID: id}}
	return ref, persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}, Unused: ref}
}

// CP9: the refusal to delete a resource did not say how many others use it.
func (s *suite) TestADeleteIsRefusedWithCounts(t *testing.T) {
	w := s.world(t)
	w.room(clusterC)
	w.must(w.create(w.vm()))
	w.must(w.create(w.vm()))
	w.must(w.insert(w.vm(func(v *hcp.VM) {
		v.Lifecycle, v.Volumes = hcp.LifecycleDeleted, []hcp.Volume{{ID: "vol_1", SizeGiB: 1, State: hcp.VolumeDetached}}
	})))
	cluster := persistence.Commit{Unused: []persistence.Reference{{Kind: persistence.RecordCluster, ID: string(clusterC)}}}
	w.same("counts", map[string]any{"vms": int64(2), "volumes": int64(1), "jobs": int64(2), "reservations": int64(0), "moves": int64(0),
		"independent_volumes": int64(0)},
		w.refused(cluster, persistence.RefusedReference).Err.Details)
	for _, kind := range []persistence.RecordKind{persistence.RecordOrg, persistence.RecordProject, persistence.RecordZone,
		persistence.RecordImage, persistence.RecordPlacementGroup, persistence.RecordNetwork, persistence.RecordRole} {
		ref, drop := w.owner(kind, w.id(hcp.KindImage))
		w.must(drop)
		w.wantCode(w.refused(persistence.Commit{Needs: ref}, persistence.RefusedReference).Err, hcp.CodeNotFound, string(kind))
	}
}

func (s *suite) TestAClosedProjectTakesNothingNew(t *testing.T) {
	w := s.world(t)
	w.room(clusterC)
	v := w.vm(func(v *hcp.VM) { v.Project = hcp.ProjectID(w.id(hcp.KindProject)) })
	create := w.insert(v)
	create.Needs, _ = w.owner(persistence.RecordProject, string(v.Project))
	mark := persistence.Record{Kind: persistence.RecordClosedProject, ID: string(v.Project), Body: []byte(`{}`)}
	closing := persistence.Commit{Records: []persistence.RecordChange{{Record: mark}}, Unused: create.Needs}
	w.must(closing)
	w.wantCode(w.refused(create, persistence.RefusedReference).Err, hcp.CodeNotFound, "a create in a closed project")

	mark.Version = 1
	w.must(persistence.Commit{Records: []persistence.RecordChange{{Record: mark, Delete: true}}})
	w.must(create)
	w.wantCode(w.refused(closing, persistence.RefusedReference).Err, hcp.CodeConflict, "closing a project with a VM")
}

// CP2: a VM could be created in a project or zone that was being deleted.
func (s *suite) TestOfACreateAndTheDeleteOfItsOwnerOneIsRefused(t *testing.T) {
	w := s.world(t)
	w.raceCreateAndDelete(w.store, w.store)
}

// CP2: the same race between two nodes.
func (s *together) deleteRace(t *testing.T) {
	stores := s.pair(t)
	w := &world{t: t, ctx: t.Context(), store: stores[0]}
	w.raceCreateAndDelete(stores[0], stores[1])
}

func (w *world) raceCreateAndDelete(creator, deleter persistence.Store) {
	w.room(clusterC)
	for i := range 40 {
		v := w.vm(func(v *hcp.VM) {
			v.Project, v.Zone = hcp.ProjectID(w.id(hcp.KindProject)), hcp.ZoneID(w.id(hcp.KindZone))
		})
		kind, id := persistence.RecordProject, string(v.Project)
		if i%2 == 0 {
			kind, id = persistence.RecordZone, string(v.Zone)
		}
		create := w.insert(v)
		needs, drop := w.owner(kind, id)
		create.Needs = needs
		var created, deleted error
		var both sync.WaitGroup
		both.Go(func() { created = creator.Commit(w.ctx, create) })
		both.Go(func() { deleted = deleter.Commit(w.ctx, drop) })
		both.Wait()
		lost := created
		if created == nil {
			lost = deleted
		}
		if r, refused := persistence.RefusalOf(lost); !refused || r.Kind != persistence.RefusedReference || created != nil && deleted != nil {
			w.t.Fatal("round "+strconv.Itoa(i), created, deleted)
		}
	}
}
