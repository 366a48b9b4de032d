package drivertest

import (
	"context"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Context carries the volume records that the rule has set.
func (s *suite) Context() context.Context {
	if s.records == nil {
		return s.T.Context()
	}
	return drivers.WithVolumeRecords(s.T.Context(), s.records)
}

// record sets the volume records of the calls that follow. Without arguments, the VM has no volumes.
func (s *suite) record(records ...drivers.VolumeRecord) {
	s.records = append([]drivers.VolumeRecord{}, records...)
}

func (s *suite) keeper() (drivers.VolumeKeeper, drivers.DiskManager) {
	s.Helper()
	return can[drivers.VolumeKeeper](s, hcp.CapIndependentVolumes), can[drivers.DiskManager](s, hcp.CapDisks)
}

// newVolume names an independent volume as HCP does. If it comes to exist, it is deleted after the rule's VMs, provided
// that they are created later.
func (s *suite) newVolume() drivers.VolumeRecord {
	home := s.think().id
	r := drivers.VolumeRecord{Name: "vol_" + strings.TrimPrefix(string(home), "vm_"), Home: home}
	s.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), s.Wait)
		defer cancel()
		d := s.Open(s.T)
		defer func() { _ = d.Close() }()
		m, _ := drivers.As[drivers.DiskManager](d)
		task, err := m.DeleteVolume(ctx, s.tok(home, "cleanup"), hcp.ProviderRef{}, r.Name)
		if err == nil {
			err = s.wait(ctx, d, task)
		}
		if err != nil {
			s.Errorf("volume %s could not be removed: %v", r.Name, err)
		}
	})
	return r
}

// createNear creates the volume with 1 GiB where the VM can use it, and returns its storage.
func (s *suite) createNear(k drivers.VolumeKeeper, r drivers.VolumeRecord, near vm) string {
	s.Helper()
	storage, err := k.PlaceVolume(s.T.Context(), drivers.VolumePlacement{SizeGiB: 1, Near: near.ref})
	s.must(err, "place a volume")
	task, err := k.CreateVolumeIn(s.T.Context(), s.tok(r.Home, "create-volume"), storage, r.Name, 1)
	s.done(s.d, task, err, "create a volume without a VM")
	return storage
}

// neighbor creates a VM on the host of another one.
func (s *suite) neighbor(of vm) vm {
	s.Helper()
	host := s.get(of).Ref.Host
	return s.createdAs(func(spec *drivers.Spec) { spec.Host = host })
}

// borrow records the volume and attaches it to the VM.
func (s *suite) borrow(m drivers.DiskManager, v vm, r drivers.VolumeRecord, gib int) {
	s.Helper()
	s.record(r)
	task, err := m.AttachVolume(s.Context(), s.tok(v.id, "attach"), v.ref, r.Name)
	s.done(s.d, task, err, "attach a borrowed volume")
	s.volume(m, v, r.Name, gib, true)
}

// giveBack detaches the volume and leaves the VM without records.
func (s *suite) giveBack(m drivers.DiskManager, v vm, r drivers.VolumeRecord, gib int) {
	s.Helper()
	s.record(r)
	task, err := m.DetachVolume(s.Context(), s.tok(v.id, "detach"), v.ref, r.Name)
	s.done(s.d, task, err, "detach a borrowed volume")
	s.volume(m, v, r.Name, gib, false)
	s.record()
}

// atHome requires that the home lists the volume with that size, or nothing if gib is 0. It returns the storage.
func (s *suite) atHome(m drivers.DiskManager, r drivers.VolumeRecord, gib int) string {
	s.Helper()
	s.record(drivers.VolumeRecord{Name: r.Name, Storage: r.Storage, IsUnwanted: gib == 0})
	all := s.volumes(m, vm{id: r.Home})
	if got := all[r.Name]; len(all) != min(gib, 1) || got.SizeGiB != gib || got.IsOurs != (gib > 0) {
		s.Fatalf("the home lists %+v, want %s with %d GiB", all, r.Name, gib)
	}
	return all[r.Name].Storage
}

func (s *suite) deleteAtHome(m drivers.DiskManager, r drivers.VolumeRecord) (drivers.Task, error) {
	s.record(drivers.VolumeRecord{Name: r.Name, Storage: r.Storage, IsUnwanted: true})
	return m.DeleteVolume(s.Context(), s.tok(r.Home, "delete-volume"), hcp.ProviderRef{}, r.Name)
}

// deleteReportingNothing deletes a VM, and requires that no disk is reported as kept.
func (s *suite) deleteReportingNothing(v vm) {
	s.Helper()
	ctx := drivers.WithKeptDisks(s.Context(), func(disks []string) error {
		s.Errorf("the delete reports the kept disks %q", disks)
		return nil
	})
	task, err := s.d.Delete(ctx, s.tok(v.id, "delete"), v.ref)
	s.done(s.d, task, err, "delete the VM")
	s.absent(v)
}

func (s *suite) unpermitted() context.Context {
	return drivers.WithPermit(s.T.Context(), func() error { return hcp.Errorf(hcp.CodeUnavailable, "no_lease", "the lease is over") })
}

func (s *suite) volumeWithoutVM() {
	k, m := s.keeper()
	r := s.newVolume()
	_, err := k.PlaceVolume(s.Context(), drivers.VolumePlacement{SizeGiB: 1 << 30})
	s.refuse(err, hcp.CodeNoCapacity, "", "placing a volume of 1 EiB")
	r.Storage, err = k.PlaceVolume(s.Context(), drivers.VolumePlacement{SizeGiB: 1})
	s.must(err, "place a volume")
	_, err = k.CreateVolumeIn(s.unpermitted(), s.tok(r.Home, "create-volume"), r.Storage, r.Name, 1)
	s.refuse(err, hcp.CodeUnavailable, "no_lease", "creating a volume without a permit")
	s.atHome(m, r, 0)
	for _, note := range []string{"", drivers.NoteAlreadyThere} {
		task, err := k.CreateVolumeIn(s.T.Context(), s.tok(r.Home, "create-volume"), r.Storage, r.Name, 1)
		s.noted(task, err, note, "creating a volume without a VM")
		if storage := s.atHome(m, r, 1); storage != r.Storage {
			s.Errorf("the volume is in %q, but was placed in %q", storage, r.Storage)
		}
	}
	_, err = m.DeleteVolume(s.unpermitted(), s.tok(r.Home, "delete-volume"), hcp.ProviderRef{}, r.Name)
	s.refuse(err, hcp.CodeUnavailable, "no_lease", "deleting a volume without a permit")
	for _, note := range []string{"", drivers.NoteAlreadyAbsent} {
		task, err := s.deleteAtHome(m, r)
		s.noted(task, err, note, "deleting a volume through its home")
		s.atHome(m, r, 0)
	}
}

func (s *suite) borrowInTurn() {
	k, m := s.keeper()
	r, a := s.newVolume(), s.created()
	b := s.neighbor(a)
	s.createNear(k, r, a)
	_, err := m.AttachVolume(s.Context(), s.tok(a.id, "attach"), a.ref, r.Name)
	s.refuse(err, hcp.CodeNotFound, "", "attaching a volume without its record")
	s.borrow(m, a, r, 1)
	task, err := m.AttachVolume(s.Context(), s.tok(a.id, "attach"), a.ref, r.Name)
	s.noted(task, err, drivers.NoteAlreadyThere, "attaching a borrowed volume again")
	task, err = m.GrowVolume(s.Context(), s.tok(a.id, "grow"), a.ref, r.Name, 2)
	s.done(s.d, task, err, "grow a borrowed volume")

	s.volume(m, b, r.Name, 2, false)
	_, err = m.AttachVolume(s.Context(), s.tok(b.id, "attach"), b.ref, r.Name)
	s.refuse(err, hcp.CodeConflict, "attached", "attaching a volume that a stopped VM has")
	_, err = s.deleteAtHome(m, r)
	s.refuse(err, hcp.CodeConflict, "attached", "deleting a volume that a stopped VM has")

	s.records = nil // as in an inventory scan
	if o := s.get(a); o.Disks != 2 || o.DiskGiB != a.spec.DiskGiB+2 {
		s.Errorf("the VM is shown with %d disks and %d GiB, want 2 and %d", o.Disks, o.DiskGiB, a.spec.DiskGiB+2)
	}
	s.record()
	all, err := m.Volumes(s.Context(), a.id, a.ref)
	if err != nil || len(all) != 1 || all[0].IsOurs || !all[0].IsAttached {
		s.Fatalf("without its record, the volume is listed as %+v (%v), want a foreign disk", all, err)
	}

	s.giveBack(m, a, r, 2)
	if all := s.volumes(m, a); len(all) != 0 {
		s.Errorf("the VM still lists %+v", all)
	}
	s.borrow(m, b, r, 2)
	if s.Hooks.Serials != nil {
		if seen := s.Hooks.Serials(s.T, b.ref); len(seen) != 1 || seen[0] != hcp.VolumeSerial(r.Name) {
			s.Errorf("the guest sees the serials %q, want that of %s", seen, r.Name)
		}
	}
	s.deleteReportingNothing(b)
	s.atHome(m, r, 2)
}

func (s *suite) borrowFromVM() {
	_, m := s.keeper()
	a := s.withVolume(m)
	b := s.neighbor(a)
	own, r := drivers.VolumeRecord{Name: firstName}, drivers.VolumeRecord{Name: firstName, Home: a.id}
	s.giveBack(m, a, own, 2)
	s.borrow(m, b, r, 2)

	s.record(own)
	s.volume(m, a, firstName, 2, false)
	_, err := m.AttachVolume(s.Context(), s.tok(a.id, "attach"), a.ref, firstName)
	s.refuse(err, hcp.CodeConflict, "attached", "attaching a lent volume to its home VM")
	_, err = m.DeleteVolume(s.Context(), s.tok(a.id, "delete-volume"), a.ref, firstName)
	s.refuse(err, hcp.CodeConflict, "attached", "deleting a lent volume through its home VM")

	s.record()
	s.deleteReportingNothing(a)
	s.giveBack(m, b, r, 2)
	s.borrow(m, b, r, 2)
	s.giveBack(m, b, r, 2)
	s.record(r)
	task, err := m.DeleteVolume(s.Context(), s.tok(b.id, "delete-volume"), b.ref, firstName)
	s.noted(task, err, "", "deleting a volume through the VM that borrowed it")
	s.atHome(m, r, 0)
}

func (s *suite) borrowAcrossRebuild() {
	k, m := s.keeper()
	t := can[drivers.Snapshotter](s, hcp.CapSnapshot)
	r, v := s.newVolume(), s.created()
	r.Storage = s.createNear(k, r, v)
	s.borrow(m, v, r, 1)
	s.take(t, v, firstName, false)
	s.giveBack(m, v, r, 1)
	s.record(r)
	_, err := m.DeleteVolume(s.Context(), s.tok(v.id, "delete-volume"), v.ref, r.Name)
	s.refuse(err, hcp.CodeConflict, "in_snapshot", "deleting a borrowed volume that a snapshot needs")
	s.revert(t, v, firstName)
	s.volume(m, v, r.Name, 1, true)
	task, err := t.DeleteSnapshot(s.Context(), s.tok(v.id, "delete-snapshot"), v.ref, firstName)
	s.done(s.d, task, err, "delete the snapshot")

	s.deleteReportingNothing(v)
	s.volume(m, v, r.Name, 1, false)
	s.create(s.d, v)
	s.borrow(m, v, r, 1)
}

func (s *suite) borrowAfterLoss() {
	k, m := s.keeper()
	s.need(s.Hooks.DeleteKeepingVolumes != nil || s.Hooks.DeleteWithVolumes != nil, "hook that deletes a machine")
	lose := func(deleteMachine func(testing.TB, hcp.ProviderRef)) (r drivers.VolumeRecord, lost, next vm) {
		r, lost = s.newVolume(), s.created()
		next, r.Storage = s.neighbor(lost), s.createNear(k, r, lost)
		s.borrow(m, lost, r, 1)
		deleteMachine(s.T, lost.ref)
		s.deleteReportingNothing(lost)
		return r, lost, next
	}
	if s.Hooks.DeleteKeepingVolumes != nil {
		r, lost, next := lose(s.Hooks.DeleteKeepingVolumes)
		s.volume(m, lost, r.Name, 1, false)
		s.borrow(m, next, r, 1)
	}
	if s.Hooks.DeleteWithVolumes != nil {
		r, lost, next := lose(s.Hooks.DeleteWithVolumes)
		_, err := m.AttachVolume(s.Context(), s.tok(next.id, "attach"), next.ref, r.Name)
		s.refuse(err, hcp.CodeNotFound, "", "attaching a volume that was deleted with its VM")
		if all := s.volumes(m, lost); len(all) != 0 {
			s.Errorf("the lost VM still lists %+v", all)
		}
	}
}

// migrateBorrowed migrates a VM that has borrowed one volume and lent another.
func (s *suite) migrateBorrowed() {
	k, m := s.keeper()
	g := can[drivers.Migrator](s, hcp.CapMigrate)
	r, v := s.newVolume(), s.withVolume(m)
	away, other := s.otherHost(v), s.neighbor(v)
	lent := drivers.VolumeRecord{Name: firstName, Home: v.id, Storage: s.volumes(m, v)[firstName].Storage}
	s.detach(m, v)
	s.createNear(k, r, v)
	s.borrow(m, v, r, 1)
	s.start(v)
	s.migrate(g, v, away)
	if v.ref.Host = s.onlyOn(v, hcp.PowerRunning); v.ref.Host != away {
		s.Fatalf("the VM is on %s, want %s", v.ref.Host, away)
	}
	s.volume(m, v, r.Name, 1, true)
	s.stop(v)
	s.giveBack(m, v, r, 1)
	s.atHome(m, r, 1)
	s.borrow(m, v, r, 1)
	s.borrow(m, other, lent, 2)
}
