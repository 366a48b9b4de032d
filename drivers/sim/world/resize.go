package world

import "github.com/lotuscloud/hcp/drivers/sim/simapi"

// resize changes the sizes of a machine that has been in use. Its disk only grows,
// and does so while it runs, too.
type resize struct{ simapi.SizeRequest }

func (r *resize) target() simapi.Target { return r.Target }
func (r *resize) adopt(string)          {}
func (r *resize) abort(*World)          {}

func (r *resize) begin(w *World) *simapi.Error {
	m, err := w.ready(r.Target)
	if err != nil {
		return err
	}
	c, mem, disk := want(r.SizeRequest, m)
	isSized := c == m.VCPUs && mem == m.MemoryMiB
	switch {
	case isSized && disk == m.DiskGiB:
		return simapi.Errorf(simapi.CodeAlreadySo, "VM %s already has this size", m.ID)
	case c < 1 || mem < 1 || disk < 1:
		return simapi.Errorf(simapi.CodeBadRequest, "sizes must be at least 1")
	case disk < m.DiskGiB:
		return simapi.Errorf(simapi.CodeShrink, "a disk cannot shrink")
	case m.Power == simapi.Suspended:
		return simapi.Errorf(simapi.CodeSuspended, "VM %s is suspended", m.ID)
	case !isSized && m.Power != simapi.Stopped && !r.Live:
		return simapi.Errorf(simapi.CodeNotStopped, "VM %s is %s", m.ID, m.Power)
	}
	if h := w.host(m.Host); h != nil && !fits(h, max(mem-m.MemoryMiB, 0), disk-m.DiskGiB) {
		return simapi.Errorf(simapi.CodeNoCapacity, "host %s has insufficient capacity for the new size", h.Name)
	}
	return nil
}

func (r *resize) effect(w *World) *simapi.Error {
	if err := r.begin(w); err != nil {
		return err
	}
	m := w.machines[r.ID]
	c, mem, disk := want(r.SizeRequest, m)
	w.resize(m, c, mem, disk)
	return nil
}
