package world

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// attach is attach and detach of a volume.
type attach struct {
	op simapi.Op
	simapi.VolumeRequest
}

func (a *attach) target() simapi.Target { return a.Target }
func (a *attach) adopt(string)          {}
func (a *attach) abort(*World)          {}

func (a *attach) begin(w *World) *simapi.Error {
	m, err := w.ready(a.Target)
	if err != nil {
		return err
	}
	v, ok := w.volumes[a.Volume]
	switch {
	case !ok:
		return simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", a.Volume)
	case a.op == simapi.OpAttach && v.Machine == m.ID:
		return simapi.Errorf(simapi.CodeExists, "volume %s is already attached", v.ID)
	case a.op == simapi.OpAttach && v.Machine != "":
		return simapi.Errorf(simapi.CodeInUse, "volume %s is attached to VM %s", v.ID, v.Machine)
	case a.op == simapi.OpDetach && v.Machine != m.ID:
		return simapi.Errorf(simapi.CodeNotAttached, "volume %s is not attached to VM %s", v.ID, m.ID)
	}
	return nil
}

func (a *attach) effect(w *World) *simapi.Error {
	if err := a.begin(w); err != nil {
		return err
	}
	if v := w.volumes[a.Volume]; a.op == simapi.OpAttach && (a.Pool == v.CopyPool || a.NotPool == cmp.Or(v.Pool, simapi.DefaultPool)) {
		w.useCopyIn(v.ID, v.CopyPool)
	}
	m, v := w.machines[a.ID], w.volumes[a.Volume]
	if a.op == simapi.OpAttach {
		v.Machine = m.ID
		m.Volumes = append(slices.Clone(m.Volumes), v.ID)
	} else {
		v.Machine = ""
		m.Volumes = slices.DeleteFunc(slices.Clone(m.Volumes), func(id string) bool { return id == v.ID })
	}
	w.volumes[v.ID] = v
	w.touchVolume(v.ID)
	w.touch(m.ID)
	return nil
}

type createVolume struct{ simapi.CreateVolumeRequest }

func (c *createVolume) target() simapi.Target { return c.Target }
func (c *createVolume) adopt(string)          {}
func (c *createVolume) abort(*World)          {}

func (c *createVolume) begin(w *World) *simapi.Error {
	if c.ID != "" {
		if _, err := w.ready(c.Target); err != nil {
			return err
		}
	}
	if c.Volume == "" || c.GiB < 1 {
		return simapi.Errorf(simapi.CodeBadRequest, "volume and gib must be given, gib at least 1")
	}
	if _, ok := w.volumes[c.Volume]; ok {
		return simapi.Errorf(simapi.CodeExists, "volume %q already exists", c.Volume)
	}
	return nil
}

func (c *createVolume) effect(w *World) *simapi.Error {
	if err := c.begin(w); err != nil {
		return err
	}
	w.volumes[c.Volume] = simapi.Volume{ID: c.Volume, GiB: c.GiB, Owner: c.Owner, Serial: c.Serial, Pool: c.Pool, Header: c.Header}
	w.touchVolume(c.Volume)
	return nil
}

type deleteVolume struct{ simapi.DeleteVolumeRequest }

func (d *deleteVolume) target() simapi.Target { return simapi.Target{} }
func (d *deleteVolume) adopt(string)          {}
func (d *deleteVolume) abort(*World)          {}

func (d *deleteVolume) begin(w *World) *simapi.Error {
	v, ok := w.volumes[d.Volume]
	switch {
	case ok && d.Pool != "" && d.Pool == v.CopyPool:
		return nil
	case !ok, d.Pool != "" && d.Pool != cmp.Or(v.Pool, simapi.DefaultPool):
		return simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", d.Volume)
	}
	return w.checkUnused(v)
}

// checkUnused refuses a volume that a machine or a snapshot has.
func (w *World) checkUnused(v simapi.Volume) *simapi.Error {
	if v.Machine != "" {
		return simapi.Errorf(simapi.CodeInUse, "volume %s is attached to VM %s", v.ID, v.Machine)
	}
	for _, m := range w.machines {
		for _, s := range m.Snapshots {
			if slices.Contains(s.Volumes, v.ID) {
				return simapi.Errorf(simapi.CodeInSnapshot, "snapshot %s of VM %s uses volume %s", s.Name, m.ID, v.ID)
			}
		}
	}
	return nil
}

func (d *deleteVolume) effect(w *World) *simapi.Error {
	if err := d.begin(w); err != nil {
		return err
	}
	if d.Pool != "" && w.volumes[d.Volume].CopyPool != "" {
		w.dropCopyIn(d.Volume, d.Pool)
		return nil
	}
	delete(w.volumes, d.Volume)
	w.touchVolume(d.Volume)
	return nil
}

type growVolume struct{ simapi.GrowVolumeRequest }

func (g *growVolume) target() simapi.Target { return g.Target }
func (g *growVolume) adopt(string)          {}
func (g *growVolume) abort(*World)          {}

func (g *growVolume) begin(w *World) *simapi.Error {
	m, err := w.ready(g.Target)
	if err != nil {
		return err
	}
	v, ok := w.volumes[g.Volume]
	switch {
	case !ok:
		return simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", g.Volume)
	case v.Machine != m.ID:
		return simapi.Errorf(simapi.CodeNotAttached, "volume %s is not attached to VM %s", v.ID, m.ID)
	case g.GiB < v.GiB:
		return simapi.Errorf(simapi.CodeVolumeShrink, "volume %s has %d GiB", v.ID, v.GiB)
	case g.GiB == v.GiB:
		return simapi.Errorf(simapi.CodeExists, "volume %s already has this size", v.ID)
	}
	return nil
}

func (g *growVolume) effect(w *World) *simapi.Error {
	if err := g.begin(w); err != nil {
		return err
	}
	v := w.volumes[g.Volume]
	v.GiB = g.GiB
	w.volumes[v.ID] = v
	w.touchVolume(v.ID)
	return nil
}

// Volumes lists what was made for one VM of HCP, by id.
func (w *World) Volumes(req simapi.VolumesRequest) (simapi.VolumesAnswer, *simapi.Error) {
	a := simapi.VolumesAnswer{Volumes: []simapi.Volume{}}
	if req.Owner == "" {
		return a, simapi.Errorf(simapi.CodeBadRequest, "owner is missing")
	}
	for _, v := range w.volumes {
		if v.Owner == req.Owner && !v.Lost {
			a.Volumes = append(a.Volumes, v)
		}
	}
	slices.SortFunc(a.Volumes, func(x, y simapi.Volume) int { return cmp.Compare(x.ID, y.ID) })
	return a, nil
}

// AllVolumes lists what was made for any VM of HCP, by id.
func (w *World) AllVolumes(struct{}) (simapi.VolumesAnswer, *simapi.Error) {
	a := simapi.VolumesAnswer{Volumes: []simapi.Volume{}}
	for _, v := range w.volumes {
		if v.Owner != "" && !v.Lost {
			a.Volumes = append(a.Volumes, v)
		}
	}
	slices.SortFunc(a.Volumes, func(x, y simapi.Volume) int { return cmp.Compare(x.ID, y.ID) })
	return a, nil
}

// setLost loses the volume that HCP knows by that name, or brings it back.
func (w *World) setLost(name string, isLost bool) *simapi.Error {
	for id, v := range w.volumes {
		if id == v.Owner+"."+name {
			v.Lost = isLost
			w.volumes[id] = v
			w.touchVolume(id)
			return nil
		}
	}
	return simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", name)
}

// moveVolume detaches the volume that HCP knows by that name, and attaches it to a VM unless that is empty.
func (w *World) moveVolume(name, vm string) *simapi.Error {
	to := w.lookup(vm)
	if vm != "" && to == nil {
		return simapi.Errorf(simapi.CodeNotFound, "there is no VM with marker or ID %q", vm)
	}
	for id, v := range w.volumes {
		if id != v.Owner+"."+name {
			continue
		}
		if from := w.machines[v.Machine]; from != nil {
			from.Volumes = slices.DeleteFunc(slices.Clone(from.Volumes), func(other string) bool { return other == id })
			w.touch(from.ID)
		}
		v.Machine = ""
		if to != nil {
			v.Machine, to.Volumes = to.ID, append(slices.Clone(to.Volumes), id)
			w.touch(to.ID)
		}
		w.volumes[id] = v
		w.touchVolume(id)
		return nil
	}
	return simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", name)
}

// leave lets go of a machine's volumes when it is removed: HCP's stay, its own go.
func (w *World) leave(m *machine) {
	for _, id := range m.Volumes {
		if v := w.volumes[id]; v.Owner != "" {
			v.Machine = ""
			w.volumes[id] = v
		} else {
			delete(w.volumes, id)
		}
		w.touchVolume(id)
	}
}
