package world

import "github.com/lotuscloud/hcp/drivers/sim/simapi"

// size is configure: vCPUs, memory and boot disk of a machine that is off. Those of a
// machine with a history are changed by resize.
type size struct{ simapi.SizeRequest }

func (s *size) target() simapi.Target { return s.Target }
func (s *size) adopt(string)          {}
func (s *size) abort(*World)          {}

// want is the sizes after the request; absent ones stay.
func want(s simapi.SizeRequest, m *machine) (vcpus, memoryMiB, diskGiB int) {
	or := func(v, old int) int {
		if v == 0 {
			return old
		}
		return v
	}
	return or(s.VCPUs, m.VCPUs), or(s.MemoryMiB, m.MemoryMiB), or(s.DiskGiB, m.DiskGiB)
}

func (s *size) begin(w *World) *simapi.Error {
	m, err := w.ready(s.Target)
	if err != nil {
		return err
	}
	c, mem, disk := want(s.SizeRequest, m)
	if c == m.VCPUs && mem == m.MemoryMiB && disk == m.DiskGiB {
		return nil
	}
	switch {
	case c < 1 || mem < 1 || disk < 1:
		return simapi.Errorf(simapi.CodeBadRequest, "sizes must be at least 1")
	case m.Power != simapi.Stopped:
		return simapi.Errorf(simapi.CodeNotStopped, "VM %s is %s", m.ID, m.Power)
	case disk < m.DiskGiB:
		return simapi.Errorf(simapi.CodeBadRequest, "a disk cannot shrink")
	}
	if h := w.host(m.Host); h != nil && !fits(h, mem-m.MemoryMiB, disk-m.DiskGiB) {
		return simapi.Errorf(simapi.CodeNoCapacity, "host %s has insufficient capacity for the new size", h.Name)
	}
	return nil
}

func (s *size) effect(w *World) *simapi.Error {
	if err := s.begin(w); err != nil {
		return err
	}
	m := w.machines[s.ID]
	c, mem, disk := want(s.SizeRequest, m)
	w.resize(m, c, mem, disk)
	return nil
}

func (w *World) resize(m *machine, vcpus, memoryMiB, diskGiB int) {
	w.account(m, -1)
	m.VCPUs, m.MemoryMiB, m.DiskGiB = vcpus, memoryMiB, diskGiB
	w.account(m, 1)
	w.touch(m.ID)
}
