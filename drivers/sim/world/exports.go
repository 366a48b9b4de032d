package world

import (
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// export is begin_export and end_export.
type export struct {
	op simapi.Op
	simapi.ExportRequest
}

func (e *export) target() simapi.Target { return e.Target }
func (e *export) adopt(string)          {}
func (e *export) abort(*World)          {}

func (e *export) begin(w *World) *simapi.Error {
	m, err := w.ready(e.Target)
	switch {
	case err != nil:
		return err
	case e.Export == "":
		return simapi.Errorf(simapi.CodeBadRequest, "export is missing")
	case e.op == simapi.OpEndExport && m.Export.Name != e.Export:
		return simapi.Errorf(simapi.CodeNoExport, "VM %s has no export with this name", m.ID)
	case e.op == simapi.OpEndExport:
		return nil
	case m.Export.Name == e.Export:
		return simapi.Errorf(simapi.CodeExists, "VM %s already has this export", m.ID)
	case m.Power != simapi.Running && m.Power != simapi.Paused:
		return simapi.Errorf(simapi.CodeNotRunning, "VM %s is %s", m.ID, m.Power)
	}
	for _, id := range e.Volumes {
		if id != "" && !slices.Contains(m.Volumes, id) {
			return simapi.Errorf(simapi.CodeNotAttached, "volume %s is not attached to VM %s", id, m.ID)
		}
	}
	return nil
}

func (e *export) effect(w *World) *simapi.Error {
	if err := e.begin(w); err != nil {
		return err
	}
	m := w.machines[e.ID]
	m.Export, m.Exported = simapi.Export{}, nil
	if e.op == simapi.OpBeginExport {
		m.Export = simapi.Export{Name: e.Export, Quiesced: m.Power == simapi.Running && w.now >= m.AddressAt}
		m.Exported = map[string][]byte{}
		for _, id := range e.Volumes {
			m.Exported[id], _ = w.content(m, id) // A write replaces the slice, so it can be shared.
		}
	}
	w.touch(m.ID)
	return nil
}

// ReadExport returns the content that a disk had when the export began.
func (w *World) ReadExport(req simapi.ExportRequest) (simapi.DiskContent, *simapi.Error) {
	m, err := w.ready(req.Target)
	if err != nil {
		return simapi.DiskContent{}, err
	}
	if len(req.Volumes) != 1 {
		return simapi.DiskContent{}, simapi.Errorf(simapi.CodeBadRequest, "volumes must have one entry")
	}
	content, isExported := m.Exported[req.Volumes[0]]
	if !isExported || m.Export.Name != req.Export {
		return simapi.DiskContent{}, simapi.Errorf(simapi.CodeNoExport, "VM %s has no export with this name and disk", m.ID)
	}
	return w.withHeader(req.Volumes[0], content), nil
}

// ReadVolume returns what was last written to a detached volume.
func (w *World) ReadVolume(req simapi.VolumeContentRequest) (simapi.DiskContent, *simapi.Error) {
	switch v, exists := w.volumes[req.Volume]; {
	case !exists:
		return simapi.DiskContent{}, simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", req.Volume)
	case v.Machine != "":
		return simapi.DiskContent{}, simapi.Errorf(simapi.CodeInUse, "volume %s is attached to VM %s", v.ID, v.Machine)
	}
	return w.withHeader(req.Volume, w.contents[req.Volume]), nil
}

type writeVolume struct{ simapi.VolumeContentRequest }

func (v *writeVolume) target() simapi.Target { return simapi.Target{} }
func (v *writeVolume) adopt(string)          {}
func (v *writeVolume) abort(*World)          {}

func (v *writeVolume) begin(w *World) *simapi.Error {
	_, err := w.ReadVolume(v.VolumeContentRequest)
	return err
}

func (v *writeVolume) effect(w *World) *simapi.Error {
	if err := v.begin(w); err != nil {
		return err
	}
	w.overwrite(nil, v.Volume, v.DiskContent)
	return nil
}

// guestDisk reads or replaces the content of a disk as its guest would, regardless of locks and faults.
func (w *World) guestDisk(req simapi.OOBRequest) (simapi.DiskContent, *simapi.Error) {
	m, volume := w.lookup(req.VM), ""
	for id := range w.volumes {
		if id == req.Volume || strings.HasSuffix(id, "."+req.Volume) {
			volume = id
		}
	}
	switch {
	case req.Volume != "" && volume == "":
		return simapi.DiskContent{}, simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", req.Volume)
	case req.Volume == "" && m == nil:
		return simapi.DiskContent{}, simapi.Errorf(simapi.CodeNotFound, "there is no VM with marker or ID %q", req.VM)
	case req.Content != nil:
		w.write(m, volume, req.Content.Gzip)
	}
	content, _ := w.content(m, volume)
	return simapi.DiskContent{Gzip: content}, nil
}
