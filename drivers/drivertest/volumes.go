package drivertest

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// volumes of a VM by name; each must be there once.
func (s *suite) volumes(m drivers.DiskManager, v vm) map[string]drivers.Volume {
	s.Helper()
	all, err := m.Volumes(s.Context(), v.id, v.ref)
	s.must(err, "list the volumes")
	byName := map[string]drivers.Volume{}
	for _, one := range all {
		if _, twice := byName[one.Name]; twice || one.Name == "" {
			s.Fatalf("volume %q is listed twice: %+v", one.Name, all)
		}
		byName[one.Name] = one
	}
	return byName
}

// volume demands one of ours in that shape.
func (s *suite) volume(m drivers.DiskManager, v vm, name string, gib int, attached bool) {
	s.Helper()
	want := drivers.Volume{Name: name, SizeGiB: gib, IsAttached: attached, IsOurs: true}
	got := s.volumes(m, v)[name]
	if want.Storage = got.Storage; got != want {
		s.Fatalf("the volume is shown as %+v, want %+v", got, want)
	}
}

// withVolume is a machine with a volume that is attached. The volume goes with the rule.
func (s *suite) withVolume(m drivers.DiskManager) vm {
	s.Helper()
	v := s.prepared()
	s.Cleanup(func() { s.removeVolumes(v) }) // before the machine goes: the last one first
	s.create(s.d, v)
	task, err := m.CreateVolume(s.Context(), s.tok(v.id, "create-volume"), v.ref, firstName, 2)
	s.done(s.d, task, err, "create of a volume")
	s.volume(m, v, firstName, 2, false)
	s.attach(m, v)
	return v
}

func (s *suite) attach(m drivers.DiskManager, v vm) {
	s.Helper()
	task, err := m.AttachVolume(s.Context(), s.tok(v.id, "attach"), v.ref, firstName)
	s.done(s.d, task, err, "attach")
	s.volume(m, v, firstName, 2, true)
}

func (s *suite) detach(m drivers.DiskManager, v vm) {
	s.Helper()
	task, err := m.DetachVolume(s.Context(), s.tok(v.id, "detach"), v.ref, firstName)
	s.done(s.d, task, err, "detach")
	s.volume(m, v, firstName, 2, false)
}

func (s *suite) volumeTwice() {
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	v := s.withVolume(m)
	if o := s.get(v); o.Disks != 2 {
		s.Errorf("the machine with a volume shows %d disks", o.Disks)
	}
	task, err := m.CreateVolume(s.Context(), s.tok(v.id, "create-volume"), v.ref, firstName, 2)
	s.noted(task, err, drivers.NoteAlreadyThere, "create of a volume that is there")
	task, err = m.AttachVolume(s.Context(), s.tok(v.id, "attach"), v.ref, firstName)
	s.noted(task, err, drivers.NoteAlreadyThere, "attach of an attached volume")
	if all := s.volumes(m, v); len(all) != 1 {
		s.Errorf("the machine has volumes %+v, want one", all)
	}
	_, err = m.AttachVolume(s.Context(), s.tok(v.id, "attach"), v.ref, secondName)
	s.refuse(err, hcp.CodeNotFound, "", "attach of a volume that is not there")
	s.start(v)
}

// volumeSerial: a guest with several empty disks must know which is which.
func (s *suite) volumeSerial() {
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	s.need(s.Hooks.Serials != nil, "hook Serials")
	v := s.withVolume(m)
	if seen := s.Hooks.Serials(s.T, v.ref); !slices.Equal(seen, []string{hcp.VolumeSerial(firstName)}) {
		s.Errorf("the guest sees the serials %q, want that of %s", seen, firstName)
	}
}

func (s *suite) detachKeeps() {
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	v := s.withVolume(m)
	s.detach(m, v)
	task, err := m.DetachVolume(s.Context(), s.tok(v.id, "detach"), v.ref, firstName)
	s.noted(task, err, drivers.NoteAlreadyDetached, "detach of a detached volume")
	if o := s.get(v); o.Disks != 1 {
		s.Errorf("the machine without its volume shows %d disks", o.Disks)
	}
	s.attach(m, v)
	s.start(v)
	task, err = m.DetachVolume(s.Context(), s.tok(v.id, "detach"), v.ref, firstName)
	if hcp.IsCode(err, hcp.CodeConflict) { // this machine keeps it while it runs
		s.refuse(err, hcp.CodeConflict, "not_stopped", "detach from a running machine")
		s.volume(m, v, firstName, 2, true)
		return
	}
	s.done(s.d, task, err, "detach from a running machine")
	s.volume(m, v, firstName, 2, false)
}

func (s *suite) growVolume() {
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	v := s.withVolume(m)
	for _, note := range []string{"", drivers.NoteAlreadyThere} {
		task, err := m.GrowVolume(s.Context(), s.tok(v.id, "grow"), v.ref, firstName, 5)
		s.noted(task, err, note, "grow of a volume")
		s.volume(m, v, firstName, 5, true)
	}
	_, err := m.GrowVolume(s.Context(), s.tok(v.id, "grow"), v.ref, firstName, 4)
	s.refuse(err, hcp.CodeConflict, "shrink", "to make a volume smaller")
	s.volume(m, v, firstName, 5, true)
	if o := s.get(v); o.DiskGiB != v.spec.DiskGiB+5 {
		s.Errorf("all disks together are shown as %d GiB, want %d", o.DiskGiB, v.spec.DiskGiB+5)
	}
}

func (s *suite) deleteVolume() {
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	v := s.withVolume(m)
	_, err := m.DeleteVolume(s.Context(), s.tok(v.id, "delete-volume"), v.ref, firstName)
	s.refuse(err, hcp.CodeConflict, "attached", "delete of an attached volume")
	s.volume(m, v, firstName, 2, true)
	s.detach(m, v)
	for _, note := range []string{"", drivers.NoteAlreadyAbsent} {
		task, err := m.DeleteVolume(s.Context(), s.tok(v.id, "delete-volume"), v.ref, firstName)
		s.noted(task, err, note, "delete of a volume")
		if all := s.volumes(m, v); len(all) != 0 {
			s.Fatalf("after the delete there are volumes %+v", all)
		}
	}
}

// volumeInSnapshot: a snapshot without one of its disks could never be reverted to.
func (s *suite) volumeInSnapshot() {
	m, t := can[drivers.DiskManager](s, hcp.CapDisks), can[drivers.Snapshotter](s, hcp.CapSnapshot)
	v := s.withVolume(m)
	s.take(t, v, firstName, false)
	s.detach(m, v)
	_, err := m.DeleteVolume(s.Context(), s.tok(v.id, "delete-volume"), v.ref, firstName)
	s.refuse(err, hcp.CodeConflict, "in_snapshot", "delete of a volume that a snapshot needs")
	s.revert(t, v, firstName)
	s.volume(m, v, firstName, 2, true)
	task, err := t.DeleteSnapshot(s.Context(), s.tok(v.id, "delete-snapshot"), v.ref, firstName)
	s.done(s.d, task, err, "delete of a snapshot")
}

// revertVolume: what came after the snapshot is not part of it, and is not lost.
func (s *suite) revertVolume() {
	m, t := can[drivers.DiskManager](s, hcp.CapDisks), can[drivers.Snapshotter](s, hcp.CapSnapshot)
	v := s.withVolume(m)
	s.detach(m, v)
	s.take(t, v, firstName, false)
	s.attach(m, v)
	s.revert(t, v, firstName)
	s.volume(m, v, firstName, 2, false)
	s.attach(m, v)
}

// volumeOutlives: whether a tenant's data go with the machine is never the
// provider's choice.
func (s *suite) volumeOutlives() {
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	v := s.withVolume(m)
	task, err := s.d.Delete(s.Context(), s.tok(v.id, "delete"), v.ref)
	s.done(s.d, task, err, "delete of a machine with a volume")
	s.absent(v)
	s.volume(m, v, firstName, 2, false)
	v.ref = hcp.ProviderRef{} // nobody knows it any more
	s.volume(m, v, firstName, 2, false)
	task, err = m.DeleteVolume(s.Context(), s.tok(v.id, "delete-volume"), v.ref, firstName)
	s.noted(task, err, "", "delete of a volume whose machine is gone")
	if all := s.volumes(m, v); len(all) != 0 {
		s.Errorf("after the delete there are volumes %+v", all)
	}
}

func (s *suite) volumeForeign() {
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	owner, other := s.withVolume(m), s.created()
	s.detach(m, owner)
	_, err := m.AttachVolume(s.Context(), s.tok(other.id, "attach"), other.ref, firstName)
	s.refuse(err, hcp.CodeNotFound, "", "attach of the volume of another VM")
	task, err := m.DeleteVolume(s.Context(), s.tok(other.id, "delete-volume"), other.ref, firstName)
	s.noted(task, err, drivers.NoteAlreadyAbsent, "delete of the volume of another VM")
	if all := s.volumes(m, other); len(all) != 0 {
		s.Errorf("a VM without volumes shows %+v", all)
	}
	s.volume(m, owner, firstName, 2, false)
}

// strangeDisk: somebody put a disk on our machine by hand.
func (s *suite) strangeDisk() {
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	s.need(s.Hooks.StrangeDisk != nil, "hook StrangeDisk")
	v := s.created()
	s.Hooks.StrangeDisk(s.T, v.ref, 3)
	all, err := m.Volumes(s.Context(), v.id, v.ref)
	s.must(err, "list the volumes")
	if len(all) != 1 || all[0].IsOurs || !all[0].IsAttached || all[0].SizeGiB != 3 {
		s.Fatalf("the disk of a stranger is shown as %+v", all)
	}
	name := all[0].Name
	for what, do := range map[string]func(drivers.Token) (drivers.Task, error){
		"delete": func(tok drivers.Token) (drivers.Task, error) { return m.DeleteVolume(s.Context(), tok, v.ref, name) },
		"detach": func(tok drivers.Token) (drivers.Task, error) { return m.DetachVolume(s.Context(), tok, v.ref, name) },
		"grow":   func(tok drivers.Token) (drivers.Task, error) { return m.GrowVolume(s.Context(), tok, v.ref, name, 9) },
	} {
		_, err := do(s.tok(v.id, what))
		s.refuse(err, hcp.CodeConflict, "foreign_object", what+" of the disk of a stranger")
	}
	if after, err := m.Volumes(s.Context(), v.id, v.ref); err != nil || !slices.Equal(after, all) {
		s.Errorf("the disk of a stranger was changed from %+v to %+v: %v", all, after, err)
	}
}

// removeVolumes takes away what a rule left: the machine's own end does not.
func (s *suite) removeVolumes(v vm) {
	d := s.Env.Open(s.T)
	defer d.Close()
	m, ok := drivers.As[drivers.DiskManager](d)
	if !ok {
		return
	}
	s.remove(v)
	ctx, cancel := context.WithTimeout(context.Background(), s.Wait)
	defer cancel()
	all, err := m.Volumes(ctx, v.id, v.ref)
	for _, one := range all {
		if !one.IsOurs {
			continue
		}
		task, derr := m.DeleteVolume(ctx, s.tok(v.id, "cleanup"), v.ref, one.Name)
		if derr == nil {
			derr = s.wait(ctx, d, task)
		}
		err = derr
	}
	if err != nil {
		s.Errorf("volumes of %s could not be removed: %v", v.id, err)
	}
}
