package world

import (
	"cmp"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// copyKey is where World.contents has the content of a volume's second copy.
func copyKey(volume string) string { return volume + "@copy" }

type copyToPool struct{ simapi.CopyToPoolRequest }

func (c *copyToPool) target() simapi.Target { return simapi.Target{} }
func (c *copyToPool) adopt(string)          {}
func (c *copyToPool) abort(*World)          {}

func (c *copyToPool) begin(w *World) *simapi.Error {
	v, exists := w.volumes[c.Volume]
	switch pool := cmp.Or(v.Pool, simapi.DefaultPool); {
	case exists && (pool == c.To || v.CopyPool == c.To):
		return simapi.Errorf(simapi.CodeExists, "pool %s already has volume %s", c.To, v.ID)
	case !exists || v.Lost || pool != c.From:
		return simapi.Errorf(simapi.CodeNoVolume, "pool %s has no volume %q", c.From, c.Volume)
	case v.CopyPool != "":
		return simapi.Errorf(simapi.CodeBadRequest, "volume %s already has two copies", v.ID)
	}
	return w.checkUnused(v)
}

func (c *copyToPool) effect(w *World) *simapi.Error {
	v := w.volumes[c.Volume]
	if v.CopyPool == c.To { // An earlier task, whose response was lost, has ended meanwhile.
		return nil
	}
	if err := c.begin(w); err != nil {
		return err
	}
	v.CopyPool = c.To
	w.volumes[v.ID] = v
	w.setContent(copyKey(v.ID), w.contents[v.ID])
	w.touchVolume(v.ID)
	return nil
}

// useCopyIn makes the copy in that pool the one that all other operations are about.
func (w *World) useCopyIn(id, pool string) {
	v := w.volumes[id]
	if pool == "" || v.CopyPool != pool {
		return
	}
	v.Pool, v.CopyPool = v.CopyPool, cmp.Or(v.Pool, simapi.DefaultPool)
	w.volumes[id] = v
	used, other := w.contents[copyKey(id)], w.contents[id]
	w.setContent(id, used)
	w.setContent(copyKey(id), other)
}

// dropCopyIn deletes one of a volume's two copies.
func (w *World) dropCopyIn(id, pool string) {
	if v := w.volumes[id]; v.CopyPool != pool {
		w.useCopyIn(id, v.CopyPool)
	}
	v := w.volumes[id]
	v.CopyPool = ""
	w.volumes[id] = v
	w.setContent(copyKey(id), nil)
	w.touchVolume(id)
}

func (w *World) setContent(key string, content []byte) {
	if content == nil {
		delete(w.contents, key)
	} else {
		w.contents[key] = content
	}
}

type setHA struct{ simapi.SetHARequest }

func (s *setHA) target() simapi.Target { return s.Target }
func (s *setHA) adopt(string)          {}
func (s *setHA) abort(*World)          {}

func (s *setHA) begin(w *World) *simapi.Error {
	m, err := w.ready(s.Target)
	if err == nil && m.HAManaged == s.On {
		return simapi.Errorf(simapi.CodeAlreadySo, "VM %s is already in this state", s.ID)
	}
	return err
}

func (s *setHA) effect(w *World) *simapi.Error {
	m, err := w.ready(s.Target)
	if err == nil {
		m.HAManaged = s.On
		w.touch(m.ID)
	}
	return err
}
