package sagatest

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Stranger puts a machine on the hypervisor that nobody of HCP made. It must stand
// there as it is until a VM that has adopted it is deleted.
func (w *World) Stranger() hcp.Machine {
	w.t.Helper()
	m, err := w.ground.Stranger()
	w.must(err)
	all, err := w.ground.Machines()
	w.must(err)
	i := slices.IndexFunc(all, func(o Machine) bool { return o.ID == m.Ref.ID })
	if i < 0 {
		w.fatalf("the stranger %s is not there", m.Ref.ID)
	}
	w.strangers = append(w.strangers, all[i])
	return m
}

// NewAdoption is a VM that is to take a machine over.
func (w *World) NewAdoption(name string, m hcp.Machine) hcp.VM {
	v := w.NewVM(name)
	v.Ref, v.ProviderName, v.Power, v.Image = &m.Ref, m.Name, m.Power, hcp.ImagePin{Name: hcp.AdoptedWord}
	v.Flavor = hcp.FlavorPin{Name: hcp.AdoptedWord, VCPUs: m.VCPUs, MemoryMiB: m.MemoryMiB, DiskGiB: m.DiskGiB}
	v.Adoption = &hcp.Adoption{By: "tester"}
	w.asked[v.ID] = v
	return v
}

// AdoptOf is the command that takes it over.
func AdoptOf(v hcp.VM) hcp.Command {
	return hcp.Command{Verb: hcp.VerbAdopt, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes()}}
}

// stranger is a VM that is to adopt a machine.
func stranger(w *World) hcp.VMID { return w.NewAdoption("web", w.Stranger()).ID }

// adopted is a VM that has adopted one.
func adopted(w *World) hcp.VMID {
	id := stranger(w)
	w.expect(w.Command(AdoptOf(w.asked[id])))
	w.Settle()
	if e := w.EndOf(id); e.Machines != 1 || e.Lifecycle != hcp.LifecycleActive {
		w.fatalf("the machine was not adopted: %+v", e)
	}
	return id
}

// residueOfMark is a VM whose adoption failed, and whose marker could not be taken off.
func residueOfMark(w *World) hcp.VMID {
	w.OnCall = func(c Call) Strike {
		if c.Op == "Unmark" || c.Op == "Get" && !c.Undo {
			return Refused
		}
		return Pass
	}
	id := stranger(w)
	w.expect(w.Command(AdoptOf(w.asked[id])))
	w.Settle()
	w.OnCall = nil
	if e := w.EndOf(id); e.Machines != 1 || e.Lifecycle != hcp.LifecycleError || !e.Holding {
		w.fatalf("no marker was left: %+v", e)
	}
	return id
}

// lateMarker is a VM whose adoption was given up, and whose marker came later.
func lateMarker(w *World) hcp.VMID {
	return late(w, "Mark", func() hcp.Command { return AdoptOf(w.asked[stranger(w)]) }, hcp.LifecycleDeleted)
}

// checkStrangers says which machine that was there before HCP is not as it was. Our
// marker may be on it; it may be gone only where a VM that had it was deleted.
func (w *World) checkStrangers(all []Machine) (wrong []string) {
	for _, was := range w.strangers {
		n := 0
		for _, m := range all {
			if m.ID != was.ID {
				continue
			}
			n++
			if m.Power != was.Power || m.Disks != was.Disks || m.Marker != was.Marker && !slices.Contains(w.vms, m.Marker) {
				wrong = append(wrong, fmt.Sprintf("the stranger was %+v and is %+v", was, m))
			}
		}
		may := []int{1}
		switch w.deleteOf(was.ID) {
		case "":
		case hcp.JobSucceeded:
			may = []int{0}
		default:
			may = []int{0, 1}
		}
		if !slices.Contains(may, n) {
			wrong = append(wrong, fmt.Sprintf("of the stranger %s there are %d machines and not %d", was.ID, n, may))
		}
	}
	return wrong
}

// deleteOf is how the delete stands that a VM was asked for while it had the machine;
// empty where none has begun, or where the machine was let go before it.
func (w *World) deleteOf(machine string) (state hcp.JobState) {
	for _, id := range w.vms {
		if v := w.asked[id]; v.Ref == nil || v.Ref.ID != machine {
			continue
		}
		adopted := false
		for _, j := range w.JobsOf(id) {
			switch {
			case j.Kind == hcp.JobAdopt && j.State == hcp.JobSucceeded:
				adopted = true
			case j.Kind == hcp.JobUnmanage && j.State == hcp.JobSucceeded:
				return ""
			case j.Kind == hcp.JobDelete && adopted && !j.StartedAt.IsZero():
				state = j.State
			}
		}
	}
	return state
}

// dismiss takes the strangers away that are still there, after a World.
func (w *World) dismiss() {
	all, err := w.ground.Machines()
	w.must(err)
	for _, m := range all {
		if w.isStranger(m.ID) {
			w.must(w.ground.Act("delete", m.ID))
		}
	}
}

// isStranger reports whether a machine was there before HCP.
func (w *World) isStranger(id string) bool {
	return slices.ContainsFunc(w.strangers, func(m Machine) bool { return m.ID == id })
}

var _ drivers.Adopter = (*spy)(nil)

// adopter is the driver under test; a ground with strangers has one that can adopt.
func (s *spy) adopter() drivers.Adopter { return s.inner.(drivers.Adopter) }

func (s *spy) Describe(ctx context.Context, ref hcp.ProviderRef) (drivers.Description, error) {
	return through(s, s.w.now.vm, "Describe", false, nil, nil, func() (drivers.Description, error) { return s.adopter().Describe(ctx, ref) })
}

func (s *spy) Mark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, spec drivers.Spec, was hcp.VMID) (drivers.Task, error) {
	return s.task(tok, "Mark", func() (drivers.Task, error) { return s.adopter().Mark(free(ctx), tok, ref, spec, was) })
}

func (s *spy) Unmark(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return s.task(tok, "Unmark", func() (drivers.Task, error) { return s.adopter().Unmark(free(ctx), tok, ref) })
}
