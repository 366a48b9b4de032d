package drivertest

import (
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// equipped is a machine that is off and has what verbs change, as far as the
// driver can: a snapshot, and a volume that is not attached.
func (s *suite) equipped(verbs map[string]verb) vm {
	s.Helper()
	v := s.prepared()
	s.Cleanup(func() { s.removeVolumes(v) })
	s.create(s.d, v)
	if _, has := verbs["snapshot"]; has {
		t, _ := drivers.As[drivers.Snapshotter](s.d)
		s.take(t, v, firstName, false)
	}
	if _, has := verbs["attach"]; has {
		m, _ := drivers.As[drivers.DiskManager](s.d)
		task, err := m.CreateVolume(s.Context(), s.tok(v.id, "create-volume"), v.ref, firstName, 2)
		s.done(s.d, task, err, "create of a volume")
	}
	return v
}

// verbsWithoutPermit puts a machine into each state in which some verb would have
// an effect, and lets none of them go out.
func (s *suite) verbsWithoutPermit() {
	verbs := s.verbs()
	if len(verbs) == 0 {
		s.Skip("the driver has no optional verb")
	}
	ctx := drivers.WithPermit(s.Context(), func() error { return hcp.Errorf(hcp.CodeUnavailable, "no_lease", "the lease is over") })
	v, left := s.equipped(verbs), maps.Clone(verbs)
	try := func() {
		s.Helper()
		before := s.get(v)
		for what, do := range verbs {
			task, err := do(ctx, s.tok(v.id, "verb"), v)
			switch {
			case err == nil && (!task.Done || task.Note == ""):
				s.Errorf("%s without a permit succeeded", what)
			case err != nil && hcp.AsError(err).Reason == "no_lease":
				delete(left, what)
			case hcp.IsCode(err, hcp.CodeOutcomeUnknown):
				s.Errorf("%s without a permit has an unknown outcome, though nothing was sent: %v", what, err)
			}
		}
		after := s.get(v)
		if after.Power != before.Power || after.VCPUs != before.VCPUs || after.DiskGiB != before.DiskGiB || after.Disks != before.Disks {
			s.Errorf("without a permit the machine was changed from %+v to %+v", before, after)
		}
	}
	try()
	for _, what := range []string{"attach", "start", "pause"} {
		if what == "start" {
			s.start(v)
		} else if do, has := verbs[what]; has {
			task, err := do(s.Context(), s.tok(v.id, what), v)
			s.done(s.d, task, err, what)
		}
		try()
	}
	if len(left) > 0 {
		s.Errorf("no state was found in which %v ask for the permit", slices.Sorted(maps.Keys(left)))
	}
}

// verbsCutAfter: the answer of each verb is lost; the same call again ends where
// one call would have ended.
func (s *suite) verbsCutAfter() {
	s.need(s.Hooks.CutAfter != nil, "hook CutAfter")
	verbs := s.verbs()
	if len(verbs) == 0 {
		s.Skip("the driver has no optional verb")
	}
	v := s.equipped(verbs)
	cut := func(what string, call Call) {
		s.Helper()
		do, has := verbs[what]
		if !has {
			return
		}
		tok := s.tok(v.id, what)
		s.Hooks.CutAfter(s.T, call)
		_, err := do(s.Context(), tok, v)
		s.refuse(err, hcp.CodeOutcomeUnknown, "", what+" cut after its effect")
		// The first call may be under way still: then the second one is told to wait.
		if !s.eventually(s.Wait, func() bool {
			var task drivers.Task
			if task, err = do(s.Context(), tok, v); err == nil {
				err = s.wait(s.Context(), s.d, task)
			}
			return err == nil
		}) {
			s.Fatalf("%s does not end well when it is repeated: %v", what, err)
		}
	}
	cut("resize", CallResize)
	cut("grow of the disk", CallGrow)
	cut("snapshot", CallSnapshot)
	cut("create of a volume", CallCreateVolume)
	cut("attach", CallAttach)
	cut("grow of a volume", CallGrowVolume)
	o, want := s.get(v), v.spec
	if _, has := verbs["resize"]; has {
		want.VCPUs, want.MemoryMiB, want.DiskGiB = want.VCPUs+1, want.MemoryMiB*2, want.DiskGiB+7
	}
	if _, has := verbs["attach"]; has {
		want.DiskGiB += 9
	}
	if o.VCPUs != want.VCPUs || o.MemoryMiB != want.MemoryMiB || o.DiskGiB != want.DiskGiB {
		s.Errorf("after verbs with one effect each the machine is %+v, want %d vCPUs, %d MiB, %d GiB", o, want.VCPUs, want.MemoryMiB, want.DiskGiB)
	}
	cut("detach", CallDetach)
	cut("delete of a snapshot", CallDeleteSnapshot)
	s.start(v)
	cut("pause", CallPause)
	cut("resume", CallResume)
	cut("suspend", CallSuspend)
	s.one(v)
}
