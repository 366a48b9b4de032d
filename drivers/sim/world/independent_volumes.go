package world

import (
	"slices"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// PlaceVolume checks that a host is up and has room for a volume. Volumes do not count as used space.
func (w *World) PlaceVolume(req simapi.PlaceVolumeRequest) (simapi.OK, *simapi.Error) {
	isOpen := func(h *simapi.Host) bool { return !h.Down && !h.Maintenance && !slices.Contains(req.Cordoned, h.Name) }
	if req.Near != "" {
		m, err := w.ready(simapi.Target{ID: req.Near})
		if err != nil {
			return simapi.OK{}, err
		}
		isOpen = func(h *simapi.Host) bool { return h.Name == m.Host }
	}
	if !slices.ContainsFunc(w.hosts, func(h *simapi.Host) bool { return isOpen(h) && fits(h, 0, req.GiB) }) {
		return simapi.OK{}, simapi.Errorf(simapi.CodeNoCapacity, "no host has %d GiB of disk free", req.GiB)
	}
	return simapi.OK{}, nil
}

type copyVolume struct{ simapi.CopyVolumeRequest }

func (c *copyVolume) target() simapi.Target { return simapi.Target{} }
func (c *copyVolume) adopt(string)          {}
func (c *copyVolume) abort(*World)          {}

func (c *copyVolume) begin(w *World) *simapi.Error {
	_, isCopied := w.volumes[c.Volume]
	switch from, exists := w.volumes[c.From]; {
	case c.Volume == "":
		return simapi.Errorf(simapi.CodeBadRequest, "volume is missing")
	case isCopied:
		return simapi.Errorf(simapi.CodeExists, "volume %q already exists", c.Volume)
	case !exists:
		return simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", c.From)
	case c.OnlyDetached && from.Machine != "":
		return simapi.Errorf(simapi.CodeInUse, "volume %s is attached to VM %s", from.ID, from.Machine)
	}
	return nil
}

func (c *copyVolume) effect(w *World) *simapi.Error {
	if _, isCopied := w.volumes[c.Volume]; isCopied { // An earlier task, whose response was lost, has ended meanwhile.
		return nil
	}
	if err := c.begin(w); err != nil {
		return err
	}
	from, key := w.volumes[c.From], c.From
	if from.CopyPool != "" && from.CopyPool == c.FromPool {
		from.Pool, key = from.CopyPool, copyKey(c.From)
	}
	w.volumes[c.Volume] = simapi.Volume{ID: c.Volume, GiB: from.GiB, Owner: c.Owner, Serial: c.Serial, Pool: from.Pool, Header: from.Header}
	if content, isWritten := w.contents[key]; isWritten {
		w.contents[c.Volume] = content
	}
	w.touchVolume(c.Volume)
	return nil
}
