package storetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

func isVolume(r *resource.Resource) { r.Kind = "volume" }

// borrowing stores a new VM, and returns the commit in which it borrows a volume.
func (w *world) borrowing(volume resource.Resource) persistence.Commit {
	v := w.vm(active)
	w.must(w.create(v))
	id := hcp.VolumeID(volume.ID)
	v.Volumes = []hcp.Volume{{ID: id, SizeGiB: 1, State: hcp.VolumeDetached, Home: "vm_home"}}
	return persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, VM: &v, Loans: []persistence.Loan{{Volume: id, Generation: volume.Generation}}}
}

func (s *suite) TestOneOfManyCommitsGetsAVolume(t *testing.T) {
	w := s.world(t)
	w.room(clusterC)
	volume := w.stored("data", isVolume)
	commits := []persistence.Commit{w.borrowing(volume), w.borrowing(volume), w.borrowing(volume), w.remove(volume, 1)}
	outcomes := w.outcomes(commits...)
	winner := slices.Index(outcomes, "ok")
	if winner < 0 || slices.Contains(outcomes[winner+1:], "ok") {
		t.Fatalf("three loans and a delete ended as %v, want one success", outcomes)
	}
	w.noDrift()
}

func (s *suite) TestAVolumeIsLentOnlyWhileItIsIdle(t *testing.T) {
	w := s.world(t)
	w.room(clusterC)
	volume := w.stored("data", isVolume)
	first, second := w.borrowing(volume), w.borrowing(volume)
	refused := fmt.Sprint([]persistence.RefusalKind{persistence.RefusedReference})
	ends := func(what, want string, c persistence.Commit) {
		t.Helper()
		w.same(what, want, fmt.Sprint(w.outcomes(c)))
	}

	snapshot := w.stored("copy", edgeTo(volume, false), func(r *resource.Resource) { r.State = hcp.ResourceCreating })
	ends("a loan during a copy", refused, first)
	w.must(w.remove(snapshot, 1))
	volume.Activity = "volume.update"
	w.must(w.save(volume, 1))
	ends("a loan during a job", refused, first)
	volume.Activity, volume.Generation = "", 2
	w.must(w.save(volume, 2))
	ends("a loan of an older generation", refused, first)
	first.Loans[0].Generation, second.Loans[0].Generation = 2, 2
	w.must(first)

	// A change of the volume's own edges leaves the one that its VM maintains.
	edgeTo(w.stored("other"), false)(&volume)
	w.must(w.save(volume, 3))
	ends("a second loan", refused, second)
	ends("a delete", refused, w.remove(volume, 4))
	first.Seq, first.VM.Volumes, first.Loans[0].IsReturn = 2, nil, true
	w.must(first)
	w.must(second)
}

func (s *suite) TestTheLocationOfAReturnedVolumeIsKeptUntilItsDelete(t *testing.T) {
	w := s.world(t)
	w.room(clusterC)
	volume := w.stored("data", isVolume)
	for i, storage := range []string{"first", "second"} {
		c := w.borrowing(volume)
		w.must(c)
		c.Seq, c.VM.Volumes = 2, nil
		c.Loans[0].IsReturn, c.Loans[0].Location.Storage = true, storage
		w.must(c)
		r, err := w.store.GetRecord(w.ctx, persistence.RecordVolumeLocation, volume.ID)
		if err != nil || r.Version != int64(i+1) || !strings.Contains(string(r.Body), storage) {
			t.Fatalf("the return from %s left %s in version %d: %v", storage, r.Body, r.Version, err)
		}
	}
	w.must(w.remove(volume, 1))
	_, err := w.store.GetRecord(w.ctx, persistence.RecordVolumeLocation, volume.ID)
	w.same("the record is gone", true, hcp.IsCode(err, hcp.CodeNotFound))
}

func (s *suite) TestASpawnedResourceIsStoredWithItsVMOrNotAtAll(t *testing.T) {
	w := s.world(t)
	w.room(clusterC)
	v := w.vm(active)
	w.must(w.create(v))
	w.stored("taken", isVolume)
	spawning := func(name string) persistence.Commit {
		spawn := w.save(w.widget(name, isVolume), 0)
		spawn.Holds = nil
		return persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, VM: &v, Spawn: &spawn}
	}
	for _, c := range []struct{ name, want string }{{"taken", string(persistence.RefusedName)}, {"free", "ok"}, {"late", string(persistence.RefusedFenced)}} {
		w.same(c.name, []string{c.want}, w.outcomes(spawning(c.name)))
		_, err := w.resources().GetResource(w.ctx, projectP, "volume", c.name)
		w.same(c.name+" exists", c.name != "late", err == nil)
	}
}
