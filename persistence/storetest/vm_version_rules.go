package storetest

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// TestEveryCommitChangesTheVersionOfItsVM checks the reads that let inventory scans skip VMs.
func (s *suite) TestEveryCommitChangesTheVersionOfItsVM(t *testing.T) {
	w := s.world(t)
	store, has := w.store.(persistence.VMVersions)
	if !has {
		return
	}
	changed, unchanged := w.vm(active), w.vm(active)
	elsewhere := w.vm(active, func(v *hcp.VM) { v.Cluster = clusterD })
	deleted := w.vm(func(v *hcp.VM) { v.Lifecycle = hcp.LifecycleDeleted })
	var ids []hcp.VMID
	for _, v := range []hcp.VM{changed, unchanged, elsewhere, deleted} {
		w.must(w.insert(v))
		ids = append(ids, v.ID)
		for range 30 { // These spread the VMs over several queries.
			ids = append(ids, hcp.VMID(w.id(hcp.KindVM)))
		}
	}
	w.must(persistence.Commit{Actor: vmActor(changed.ID), Epoch: 1, Seq: 1, VM: &changed})

	versions := map[hcp.VMID]persistence.VMVersion{}
	w.check(store.ScanVMVersions(w.ctx, clusterC, func(id hcp.VMID, v persistence.VMVersion) { versions[id] = v }), "scan")
	w.same("versions", map[hcp.VMID]persistence.VMVersion{changed.ID: {Epoch: 1, Seq: 2}, unchanged.ID: {Epoch: 1, Seq: 1}}, versions)
	rows := ok(store.VMsByID(w.ctx, ids))(w)
	w.same("number of rows", 4, len(rows))
	for _, k := range rows {
		w.same("row", ok(w.store.GetVM(w.ctx, "", string(k.VM.ID)))(w), k)
	}
	if counter, counts := w.store.(persistence.VMCommitCounter); counts {
		w.room(clusterC)
		w.same("VM commits", int64(5), counter.VMCommits())
	}
}
