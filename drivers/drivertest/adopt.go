package drivertest

import (
	"reflect"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// adopter is the driver as one; the rule is skipped where it is none.
func (s *suite) adopter() drivers.Adopter {
	s.Helper()
	a, is := drivers.As[drivers.Adopter](s.d)
	if !is {
		s.Skip("the driver is no Adopter")
	}
	return a
}

// strange is a VM that is only thought of, over a machine of somebody else.
func (s *suite) strange() vm {
	s.Helper()
	s.need(s.Hooks.Stranger != nil, "hook Stranger")
	v := s.prepared()
	s.Hooks.Stranger(s.T, v.ref)
	return v
}

func (s *suite) mark(v vm, was hcp.VMID) drivers.Task {
	s.Helper()
	task, err := s.adopter().Mark(s.Context(), s.tok(v.id, "mark"), v.ref, v.spec, was)
	s.done(s.d, task, err, "mark")
	return task
}

func (s *suite) unmark(v vm) drivers.Task {
	s.Helper()
	task, err := s.adopter().Unmark(s.Context(), s.tok(v.id, "unmark"), v.ref)
	s.done(s.d, task, err, "unmark")
	return task
}

// look reads the machine and leaves out what may differ between two looks: the
// time, and the marker.
func (s *suite) look(v vm) drivers.Description {
	s.Helper()
	d, err := s.adopter().Describe(s.Context(), v.ref)
	s.must(err, "describe")
	d.At, d.VM, d.Locked, d.Addresses = time.Time{}, "", false, nil
	d.Installation, d.LockedBy, d.HostBoot = "", "", hcp.HostBoot{}
	return d
}

func (s *suite) unmarked(v vm) {
	s.Helper()
	o, err := s.d.Get(s.Context(), v.ref)
	s.must(err, "get of a machine without our marker")
	if o.VM != "" {
		s.Fatalf("the machine carries marker %q, want none", o.VM)
	}
	refs, err := s.d.Find(s.Context(), v.id)
	s.must(err, "find")
	if len(refs) != 0 {
		s.Fatalf("find shows %v for a marker that nothing carries", refs)
	}
}

func (s *suite) describe() {
	a, v := s.adopter(), s.created()
	d, err := a.Describe(s.Context(), v.ref)
	s.must(err, "describe")
	if d.VM != v.id || d.Power != hcp.PowerStopped || d.VCPUs != v.spec.VCPUs || d.MemoryMiB != v.spec.MemoryMiB || d.DiskGiB != v.spec.DiskGiB ||
		d.Firmware != v.spec.Firmware || d.Ref.ID != v.ref.ID || d.Obstacle != "" {
		s.Errorf("our machine is described as %+v", d)
	}
	sum := 0
	for _, disk := range d.Volumes {
		sum += disk.SizeGiB
	}
	if len(d.Volumes) == 0 || sum != d.DiskGiB {
		s.Errorf("the disks %+v are described as %d GiB together", d.Volumes, d.DiskGiB)
	}
	_, err = a.Describe(s.Context(), s.prepared().ref)
	s.refuse(err, hcp.CodeNotFound, "", "describe of what is not there")
}

func (s *suite) markStranger() {
	v := s.strange()
	before := s.look(v)
	s.mark(v, "")
	s.one(v)
	if after := s.look(v); !reflect.DeepEqual(before, after) {
		s.Errorf("the machine was changed from %+v to %+v", before, after)
	}
	s.unmark(v)
	s.unmarked(v)
	if after := s.look(v); !reflect.DeepEqual(before, after) {
		s.Errorf("the machine was changed from %+v to %+v", before, after)
	}
}

func (s *suite) markTwice() {
	v := s.strange()
	s.mark(v, "")
	if task := s.mark(v, ""); task.Note != drivers.NoteAlreadyThere {
		s.Errorf("the second mark has note %q, want %q", task.Note, drivers.NoteAlreadyThere)
	}
	s.one(v)
	s.unmark(v)
}

func (s *suite) markForeign() {
	a, owner := s.adopter(), s.created()
	thief := s.think()
	thief.ref = owner.ref
	for _, was := range []hcp.VMID{"", thief.id, s.think().id} {
		_, err := a.Mark(s.Context(), s.tok(thief.id, "mark"), thief.ref, thief.spec, was)
		s.refuse(err, hcp.CodeConflict, "foreign_object", "mark of the machine of another VM")
	}
	s.get(owner)
	// Who knows the marker that is there takes the machine over.
	s.mark(thief, owner.id)
	s.one(thief)
	s.mark(owner, thief.id)
	s.one(owner)
}

// copied makes what a clone by hand is: another machine with the marker of ours.
func (s *suite) copied() {
	a := s.adopter()
	v, kept := s.created(), s.strange()
	task, err := a.Mark(s.Context(), s.tok(v.id, "mark"), kept.ref, v.spec, "")
	s.done(s.d, task, err, "mark of a second machine")
	refs, err := s.d.Find(s.Context(), v.id)
	s.must(err, "find")
	listed := map[string]bool{}
	_, err = s.d.Inventory(s.Context(), func(o drivers.Observation) error {
		if o.VM == v.id {
			listed[o.Ref.ID] = true
		}
		return nil
	})
	s.must(err, "inventory")
	if len(refs) != 2 || refs[0].ID == refs[1].ID || len(listed) != 2 || !listed[v.ref.ID] || !listed[kept.ref.ID] {
		s.Errorf("of two machines with one marker find shows %v, the inventory %v", refs, listed)
	}
	task, err = s.d.Delete(s.Context(), s.tok(v.id, "delete"), v.ref)
	s.done(s.d, task, err, "delete of the machine beside its copy")
	_, err = s.d.Get(s.Context(), v.ref)
	s.refuse(err, hcp.CodeNotFound, "", "get of the machine that was deleted")
	o, err := s.d.Get(s.Context(), kept.ref)
	s.must(err, "get of the copy")
	if o.VM != v.id {
		s.Errorf("the copy carries marker %q, want it as it was", o.VM)
	}
	task, err = a.Unmark(s.Context(), s.tok(v.id, "unmark"), kept.ref)
	s.done(s.d, task, err, "unmark of the copy")
}

func (s *suite) markAbsent() {
	a, v := s.adopter(), s.prepared()
	_, err := a.Mark(s.Context(), s.tok(v.id, "mark"), v.ref, v.spec, "")
	s.refuse(err, hcp.CodeNotFound, "", "mark of what is not there")
	if task := s.unmark(v); task.Note != drivers.NoteAlreadyUnmarked {
		s.Errorf("unmark of what is not there has note %q, want %q", task.Note, drivers.NoteAlreadyUnmarked)
	}
}

func (s *suite) unmarkRunning() {
	s.adopter()
	v := s.running()
	before := s.look(v)
	s.unmark(v)
	s.unmarked(v)
	if after := s.look(v); !reflect.DeepEqual(before, after) || after.Power != hcp.PowerRunning {
		s.Errorf("the machine was changed from %+v to %+v", before, after)
	}
	s.force(v) // nothing of ours can hurt it any more
	s.mark(v, "")
	s.one(v)
	if after := s.look(v); !reflect.DeepEqual(before, after) {
		s.Errorf("the machine was changed from %+v to %+v", before, after)
	}
	s.stop(v)
	s.one(v) // the marker outlives the power
}

func (s *suite) unmarkTwice() {
	s.adopter()
	v := s.created()
	s.unmark(v)
	if task := s.unmark(v); task.Note != drivers.NoteAlreadyUnmarked {
		s.Errorf("the second unmark has note %q, want %q", task.Note, drivers.NoteAlreadyUnmarked)
	}
	s.unmarked(v)
	s.mark(v, "")
}

func (s *suite) unmarkForeign() {
	a, owner, thief := s.adopter(), s.created(), s.think()
	_, err := a.Unmark(s.Context(), s.tok(thief.id, "unmark"), owner.ref)
	s.refuse(err, hcp.CodeConflict, "foreign_object", "unmark of the machine of another VM")
	s.get(owner)
}

// deleteAdopted takes a machine that we made over as another VM: its disks bear
// the name of the first.
func (s *suite) deleteAdopted() {
	s.adopter()
	first := s.created()
	s.unmark(first)
	second := s.think()
	second.ref = first.ref
	s.mark(second, "")
	s.one(second)
	task, err := s.d.Delete(s.Context(), s.tok(second.id, "delete"), second.ref)
	s.done(s.d, task, err, "delete of an adopted machine")
	if task.Note != "" {
		s.Errorf("the delete has note %q", task.Note)
	}
	s.absent(second)
}
