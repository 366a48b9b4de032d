package drivertest

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func (s *suite) take(t drivers.Snapshotter, v vm, name string, withMemory bool) {
	s.Helper()
	task, err := t.TakeSnapshot(s.Context(), s.tok(v.id, "snapshot"), v.ref, name, withMemory)
	s.done(s.d, task, err, "snapshot")
	if one := s.snapshot(t, v, name); !one.IsWhole || !one.IsCurrent || one.HasMemory != withMemory {
		s.Fatalf("the new snapshot is shown as %+v", one)
	}
}

func (s *suite) revert(t drivers.Snapshotter, v vm, name string) {
	s.Helper()
	task, err := t.RevertSnapshot(s.Context(), s.tok(v.id, "revert"), v.ref, name)
	s.done(s.d, task, err, "revert")
	if one := s.snapshot(t, v, name); !one.IsCurrent {
		s.Fatalf("the snapshot that was reverted to is shown as %+v", one)
	}
}

// snapshot demands exactly one of that name.
func (s *suite) snapshot(t drivers.Snapshotter, v vm, name string) drivers.Snapshot {
	s.Helper()
	all, err := t.Snapshots(s.Context(), v.ref)
	s.must(err, "list the snapshots")
	named := slices.DeleteFunc(slices.Clone(all), func(one drivers.Snapshot) bool { return one.Name != name })
	current := 0
	for _, one := range all {
		if one.IsCurrent {
			current++
		}
	}
	if len(named) != 1 || current != 1 {
		s.Fatalf("there are %d snapshots %s and %d current ones, want 1 of each: %+v", len(named), name, current, all)
	}
	return named[0]
}

func (s *suite) snapshotTwice() {
	t := can[drivers.Snapshotter](s, hcp.CapSnapshot)
	v := s.created()
	if all, err := t.Snapshots(s.Context(), v.ref); err != nil || len(all) != 0 {
		s.Fatalf("a new machine has snapshots %+v: %v", all, err)
	}
	tok := s.tok(v.id, "snapshot")
	task, err := t.TakeSnapshot(s.Context(), tok, v.ref, firstName, false)
	s.done(s.d, task, err, "snapshot")
	task, err = t.TakeSnapshot(s.Context(), tok, v.ref, firstName, false)
	s.noted(task, err, drivers.NoteAlreadyThere, "the same snapshot again")
	s.snapshot(t, v, firstName)
	s.one(v)
	s.start(v)
}

// revertSizes: a revert brings back what the machine was, and leaves it off.
func (s *suite) revertSizes() {
	t, r := can[drivers.Snapshotter](s, hcp.CapSnapshot), can[drivers.Resizer](s, hcp.CapResize)
	v := s.created()
	s.take(t, v, firstName, false)
	s.resize(r, v, v.spec.VCPUs+1, v.spec.MemoryMiB*2)
	s.start(v)
	for range 2 { // twice ends in the same state
		s.revert(t, v, firstName)
		s.power(v, hcp.PowerStopped)
		s.sizes(v, v.spec.VCPUs, v.spec.MemoryMiB, v.spec.DiskGiB)
		s.one(v)
	}
}

func (s *suite) revertMemory() {
	t := can[drivers.Snapshotter](s, hcp.CapSnapshot)
	v := s.running()
	s.take(t, v, firstName, true)
	s.power(v, hcp.PowerRunning)
	s.stop(v)
	s.revert(t, v, firstName)
	s.power(v, hcp.PowerRunning)
	s.one(v)
}

func (s *suite) revertAbsent() {
	t := can[drivers.Snapshotter](s, hcp.CapSnapshot)
	v := s.running()
	_, err := t.RevertSnapshot(s.Context(), s.tok(v.id, "revert"), v.ref, firstName)
	s.refuse(err, hcp.CodeNotFound, "", "revert to a snapshot that is not there")
	s.power(v, hcp.PowerRunning)
	_, err = t.Snapshots(s.Context(), s.prepared().ref)
	s.refuse(err, hcp.CodeNotFound, "", "the snapshots of what is not there")
}

// revertForeign: the machine would be another VM's after it.
func (s *suite) revertForeign() {
	t := can[drivers.Snapshotter](s, hcp.CapSnapshot)
	can[drivers.Adopter](s, hcp.CapAdopt)
	first := s.created()
	s.take(t, first, firstName, false)
	s.unmark(first)
	second := s.think()
	second.ref = first.ref
	s.mark(second, "")
	s.Cleanup(func() { s.remove(second) })
	_, err := t.RevertSnapshot(s.Context(), s.tok(second.id, "revert"), second.ref, firstName)
	s.refuse(err, hcp.CodeConflict, "foreign_object", "revert to a snapshot with the marker of another VM")
	s.one(second)
}

func (s *suite) deleteSnapshot() {
	t := can[drivers.Snapshotter](s, hcp.CapSnapshot)
	v := s.created()
	s.take(t, v, firstName, false)
	s.take(t, v, secondName, false)
	tok := s.tok(v.id, "delete-snapshot")
	task, err := t.DeleteSnapshot(s.Context(), tok, v.ref, firstName)
	s.done(s.d, task, err, "delete of a snapshot")
	s.snapshot(t, v, secondName)
	all, err := t.Snapshots(s.Context(), v.ref)
	s.must(err, "list the snapshots")
	if len(all) != 1 {
		s.Errorf("after the delete there are %+v", all)
	}
	task, err = t.DeleteSnapshot(s.Context(), tok, v.ref, firstName)
	s.noted(task, err, drivers.NoteAlreadyAbsent, "delete of a snapshot that is gone")
	// The other one does not keep the machine from going.
	task, err = s.d.Delete(s.Context(), s.tok(v.id, "delete"), v.ref)
	s.done(s.d, task, err, "delete of a machine with a snapshot")
	s.absent(v)
}
