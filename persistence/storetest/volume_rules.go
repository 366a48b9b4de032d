package storetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func volumes(w *world, sizes ...int) (list []hcp.Volume) {
	for i, gib := range sizes {
		list = append(list, hcp.Volume{ID: hcp.VolumeID(w.id(hcp.KindVolume)), Name: fmt.Sprintf("data-%d", i), SizeGiB: gib, State: hcp.VolumeAttached})
	}
	return list
}

func (s *suite) TestVolumesCountOnAfterTheirVM(t *testing.T) {
	w := s.world(t)
	w.room(clusterC)
	v := w.vm(active, func(v *hcp.VM) { v.Volumes = volumes(w, 5, 7) })
	c := w.create(v)
	c.Claims[0].Sizes.DiskGiB += 12
	w.must(c)
	w.noDrift()
	storage := func() int64 {
		return ok(w.store.Quota(w.ctx, hcp.SubjectsOf(v.Org, v.Project, v.Owner)))(w)[1].Lines[3].Used
	}
	w.same("storage", int64(v.Flavor.DiskGiB)+12, storage())
	v.Lifecycle, v.Ref = hcp.LifecycleDeleted, nil
	w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, VM: &v,
		Holds:  []persistence.QuotaChange{{VM: v.ID, Subjects: hcp.SubjectsOf(v.Org, v.Project, v.Owner), Amounts: v.KeptHolds()}},
		Claims: []persistence.CapacityChange{{Cluster: v.Cluster, VM: v.ID, Sizes: hcp.Sizes{DiskGiB: 12}}}})
	w.used(v, 0, 0, 0)
	w.same("storage of a deleted VM", int64(12), storage())
	w.noDrift()
}

func (s *suite) TestVolumesAreListedInPagesWithThoseOfDeletedVMs(t *testing.T) {
	w := s.world(t)
	var want []hcp.VolumeID
	for i := range 4 {
		v := w.vm(active, func(v *hcp.VM) {
			v.Volumes = volumes(w, make([]int, i)...)
			for n := range v.Volumes {
				v.Volumes[n].SizeGiB = 1
			}
			v.CreatedAt = w.at(i / 2) // two at one moment
		})
		if i == 2 {
			v.Lifecycle, v.Ref = hcp.LifecycleDeleted, nil
		}
		w.must(w.insert(v))
		var of []hcp.VolumeID
		for _, one := range v.Volumes {
			of = append(of, one.ID)
		}
		want = append(of, want...)
	}
	for limit := 1; limit <= 7; limit++ {
		var got []hcp.VolumeID
		f := persistence.VolumeFilter{Project: projectP, Page: page(limit)}
		for {
			rows := ok(w.store.ListVolumes(w.ctx, f))(w)
			for _, r := range rows {
				got = append(got, r.Volume.ID)
				f.Page.After = &persistence.Position{CreatedAt: r.VM.VM.CreatedAt, ID: string(r.VM.VM.ID) + "/" + string(r.Volume.ID)}
			}
			if len(rows) < limit {
				break
			}
		}
		w.same(fmt.Sprintf("volumes in pages of %d", limit), want, got)
	}
	w.same("volumes of another project", 0, len(ok(w.store.ListVolumes(w.ctx, persistence.VolumeFilter{Project: projectQ, Page: page(9)}))(w)))
}

func (s *suite) TestWhatIsDueIsFoundUntilItIsDone(t *testing.T) {
	w := s.world(t)
	now := w.at(0)
	v := w.vm(active, func(v *hcp.VM) { v.ExpiresAt, v.Expiry = now, hcp.ExpiryWarned })
	w.must(w.insert(v))
	w.must(w.insert(w.vm(active)))
	due := func(at time.Time) int { return len(ok(w.store.DueVMs(w.ctx, at, 10))(w)) }
	w.same("due before its time", 0, due(now.Add(-time.Microsecond)))
	w.same("due at its time", 1, due(now))
	v.Expiry, v.DeletionProtection = hcp.ExpiryStopped, true
	w.must(persistence.Commit{Actor: vmActor(v.ID), Epoch: 1, Seq: 1, VM: &v})
	w.same("due when it is done", 0, due(now.Add(1000*time.Hour)))
}
