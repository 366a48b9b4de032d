package drivertest

import (
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func (s *suite) prepareHasNoEffect() {
	v := s.prepared()
	s.absent(v)
}

func (s *suite) prepareAvoidsTakenIDs() {
	v := s.think()
	var taken []string
	for range 4 {
		ref, err := s.d.Prepare(s.Context(), s.tok(v.id, "prepare"), v.spec, taken)
		s.must(err, "prepare")
		if slices.Contains(taken, ref.ID) {
			s.Fatalf("prepare gave %q although %v are taken", ref.ID, taken)
		}
		taken = append(taken, ref.ID)
	}
}

func (s *suite) createLeavesTheMarker() {
	v := s.created()
	o := s.get(v)
	if o.Power != hcp.PowerStopped {
		s.Errorf("a new machine is %q, want stopped", o.Power)
	}
	if o.Name != v.spec.Name {
		s.Errorf("the machine is called %q, want %q", o.Name, v.spec.Name)
	}
}

func (s *suite) createTwice() {
	v := s.prepared()
	tok := s.tok(v.id, "create")
	for range 2 {
		task, err := s.d.Create(s.Context(), tok, v.ref, v.spec)
		s.done(s.d, task, err, "create")
	}
	s.one(v)
}

// one demands exactly one machine with the marker.
func (s *suite) one(v vm) {
	s.Helper()
	s.get(v)
	refs, err := s.d.Find(s.Context(), v.id)
	s.must(err, "find")
	if len(refs) != 1 || refs[0].ID != v.ref.ID {
		s.Fatalf("find shows %v, want only %s", refs, v.ref.ID)
	}
	if s.Hooks.Count != nil {
		if n := s.Hooks.Count(s.T, v.id); n != 1 {
			s.Fatalf("%d machines carry the marker, want 1", n)
		}
	}
}

func (s *suite) createTaken() {
	first, second := s.created(), s.think()
	second.ref = first.ref
	second.spec.Name = first.spec.Name + "b"
	s.refuse(s.createErr(s.d, second), hcp.CodeConflict, "ref_taken", "create under an id that another VM has")
	s.one(first)
}

func (s *suite) createSizes() {
	v := s.created()
	o := s.get(v)
	if o.VCPUs != v.spec.VCPUs || o.MemoryMiB != v.spec.MemoryMiB || o.DiskGiB != v.spec.DiskGiB {
		s.Errorf("the machine has %d vCPUs, %d MiB, %d GiB; asked were %d, %d, %d", o.VCPUs, o.MemoryMiB, o.DiskGiB,
			v.spec.VCPUs, v.spec.MemoryMiB, v.spec.DiskGiB)
	}
	if o.Disks < 1 {
		s.Errorf("the machine shows %d disks", o.Disks)
	}
}

func (s *suite) createUEFI() {
	image := s.Image(hcp.FirmwareUEFI)
	s.need(image != "", "UEFI image")
	v := s.prepared()
	v.spec.Image, v.spec.Firmware = image, hcp.FirmwareUEFI
	s.create(s.d, v)
	s.start(v)
}

func (s *suite) createUnknownImage() {
	v := s.prepared()
	v.spec.Image = "no-such-image-of-hcp"
	// The reason makes HCP bring the image back.
	s.refuse(s.createErr(s.d, v), hcp.CodeNoCapacity, "no_artefact", "create from an unknown image")
	s.absent(v)
}

func (s *suite) configureTwice() {
	v := s.created()
	before := s.get(v)
	for range 2 {
		task, _, err := s.d.Configure(s.Context(), s.tok(v.id, "configure"), v.ref, v.spec)
		s.done(s.d, task, err, "configure again")
	}
	after := s.get(v)
	if after.Disks != before.Disks || after.DiskGiB != before.DiskGiB || after.VCPUs != before.VCPUs || after.MemoryMiB != before.MemoryMiB {
		s.Errorf("configure again changed the machine from %+v to %+v", before, after)
	}
}

func (s *suite) concurrentCreates() {
	vms := make([]vm, s.Creates)
	for i := range vms {
		vms[i] = s.prepared()
	}
	errs := make([]error, len(vms))
	var wg sync.WaitGroup
	toks := make([]drivers.Token, len(vms))
	for i, v := range vms {
		toks[i] = s.tok(v.id, "create")
	}
	for i, v := range vms {
		wg.Go(func() {
			task, err := s.d.Create(s.Context(), toks[i], v.ref, v.spec)
			if err == nil {
				err = s.wait(s.Context(), s.d, task)
			}
			errs[i] = err
		})
	}
	wg.Wait()
	for i, err := range errs {
		s.must(err, "create beside others")
		s.one(vms[i])
	}
}

// Where a machine goes that is to be kept apart from others, placement says.
func (s *suite) prepareTakesTheHostItIsTold() {
	info, err := s.d.Probe(s.Context())
	s.must(err, "probe")
	if !info.Capabilities.Has(hcp.CapPinHost) {
		s.Skip("the driver does not take a host")
	}
	var v vm
	for _, h := range info.Hosts {
		told := s.think()
		told.spec.Host = h.Name
		told.ref, err = s.d.Prepare(s.Context(), s.tok(told.id, "prepare"), told.spec, nil)
		if hcp.IsCode(err, hcp.CodeNoCapacity) || !h.Reachable && err != nil {
			continue // it cannot have the image, or does not answer
		}
		s.must(err, "prepare")
		if told.ref.Host != h.Name {
			s.Errorf("told %s, it chose %q", h.Name, told.ref.Host)
		}
		v = told
	}
	if v.id == "" {
		s.Fatal("no host takes a machine")
	}
	s.Cleanup(func() { s.remove(v) })
	s.create(s.d, v)
	if o := s.get(v); o.Ref.Host != v.spec.Host {
		s.Errorf("told %s, the machine is on %q", v.spec.Host, o.Ref.Host)
	}
}
