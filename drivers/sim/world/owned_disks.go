package world

import "slices"

// recordDisks makes the present disks of an adopted machine its own. A marker that is
// only restored, as when an unmanage job is undone, keeps the earlier record.
func (w *World) recordDisks(m *machine, marker string) {
	if marker != m.LastMarker {
		m.OwnedDisks = slices.Clone(m.Volumes)
	}
}

// foreignDisks returns the attached disks that are neither recorded as the machine's own
// nor data volumes of its VM. A machine without a marker has none.
func (w *World) foreignDisks(m *machine) []string {
	return slices.DeleteFunc(slices.Clone(m.Volumes), func(id string) bool {
		owner := w.volumes[id].Owner
		return m.Marker == "" || owner == m.Marker || owner == "" && slices.Contains(m.OwnedDisks, id)
	})
}

// detachForeignDisks detaches the disks that must outlive the machine.
func (w *World) detachForeignDisks(m *machine) {
	for _, id := range w.foreignDisks(m) {
		v := w.volumes[id]
		v.Machine = ""
		w.volumes[id] = v
		w.touchVolume(id)
		m.Volumes = slices.DeleteFunc(slices.Clone(m.Volumes), func(other string) bool { return other == id })
	}
}
