package world

import (
	"slices"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// snapshot is snapshot, revert and delete_snapshot. What is kept of a machine is its
// sizes and what was attached: a simulated disk has no content.
type snapshot struct {
	op simapi.Op
	simapi.SnapshotRequest
}

func (s *snapshot) target() simapi.Target { return s.Target }
func (s *snapshot) adopt(string)          {}
func (s *snapshot) abort(*World)          {}

func (s *snapshot) begin(w *World) *simapi.Error {
	m, err := w.ready(s.Target)
	if err != nil {
		return err
	}
	if s.Snapshot == "" {
		return simapi.Errorf(simapi.CodeBadRequest, "snapshot is missing")
	}
	at := s.index(m)
	switch {
	case s.op == simapi.OpSnapshot && at >= 0:
		return simapi.Errorf(simapi.CodeExists, "VM %s already has a snapshot with this name", m.ID)
	case s.op != simapi.OpSnapshot && at < 0:
		return simapi.Errorf(simapi.CodeNoSnapshot, "VM %s has no snapshot with this name", m.ID)
	case s.op == simapi.OpRevert && m.Snapshots[at].Marker != m.Marker:
		return simapi.Errorf(simapi.CodeForeign, "the snapshot was created while VM %s had a different marker", m.ID)
	case m.Power == simapi.Suspended:
		return simapi.Errorf(simapi.CodeSuspended, "VM %s is suspended", m.ID)
	case s.op == simapi.OpRevert && m.Power != simapi.Stopped:
		return w.checkKeys(m, s.Target)
	}
	return nil
}

func (s *snapshot) index(m *machine) int {
	return slices.IndexFunc(m.Snapshots, func(x simapi.Snapshot) bool { return x.Name == s.Snapshot })
}

// effect never changes a slice in place: an answer may still hold the old one.
func (s *snapshot) effect(w *World) *simapi.Error {
	if err := s.begin(w); err != nil {
		return err
	}
	m := w.machines[s.ID]
	at := s.index(m)
	switch s.op {
	case simapi.OpSnapshot:
		m.Snapshots = append(slices.Clone(m.Snapshots), simapi.Snapshot{Name: s.Snapshot, VCPUs: m.VCPUs, MemoryMiB: m.MemoryMiB, DiskGiB: m.DiskGiB,
			Marker: m.Marker, Volumes: slices.Clone(m.Volumes), Parent: m.Current, TakenAt: w.now, Memory: s.Memory && m.Power == simapi.Running,
			Devices: m.Devices})
		m.Current = s.Snapshot
	case simapi.OpDeleteSnapshot:
		gone := m.Snapshots[at]
		m.Snapshots = slices.Delete(slices.Clone(m.Snapshots), at, at+1)
		for i := range m.Snapshots {
			if m.Snapshots[i].Parent == gone.Name {
				m.Snapshots[i].Parent = gone.Parent
			}
		}
		if m.Current == gone.Name {
			m.Current = gone.Parent
		}
	default:
		to := m.Snapshots[at]
		if s.Spare != nil {
			to.Volumes = slices.DeleteFunc(slices.Clone(to.Volumes), func(id string) bool { return slices.Contains(*s.Spare, id) })
		}
		w.revert(m, to)
	}
	w.touch(m.ID)
	return nil
}

// revert throws away what the machine is now. Its volumes are those of the snapshot
// again: later ones are detached, and what somebody else has by now stays there.
func (w *World) revert(m *machine, x simapi.Snapshot) {
	w.halt(m)
	w.resize(m, x.VCPUs, x.MemoryMiB, x.DiskGiB)
	move := func(id, to string) {
		v := w.volumes[id]
		v.Machine = to
		w.volumes[id] = v
		w.touchVolume(id)
	}
	for _, id := range m.Volumes {
		if !slices.Contains(x.Volumes, id) {
			move(id, "")
		}
	}
	var kept []string
	for _, id := range x.Volumes {
		if v, exists := w.volumes[id]; exists && (v.Machine == m.ID || v.Machine == "") {
			move(id, m.ID)
			kept = append(kept, id)
		}
	}
	m.Volumes, m.Current, m.Devices = kept, x.Name, x.Devices
	if x.Memory {
		w.beginRun(m)
		m.AddressAt = w.now
	}
}
