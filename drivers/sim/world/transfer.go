package world

import "github.com/lotuscloud/hcp/drivers/sim/simapi"

// retire sets or removes the mark that keeps HCP from starting a VM.
type retire struct{ simapi.RetireRequest }

func (r *retire) target() simapi.Target { return r.Target }
func (r *retire) adopt(string)          {}
func (r *retire) abort(*World)          {}

func (r *retire) begin(w *World) *simapi.Error {
	if m, err := w.ready(r.Target); err == nil && m.Retired == r.Retired {
		return simapi.Errorf(simapi.CodeExists, "VM %s is already in this state", r.ID)
	}
	_, err := w.stoppedDisk(simapi.DiskRequest{Target: r.Target})
	return err
}

func (r *retire) effect(w *World) *simapi.Error {
	if err := r.begin(w); err != nil {
		return err
	}
	w.machines[r.ID].Retired = r.Retired
	w.touch(r.ID)
	return nil
}

type writeDisk struct{ simapi.WriteDiskRequest }

func (d *writeDisk) target() simapi.Target { return d.Target }
func (d *writeDisk) adopt(string)          {}
func (d *writeDisk) abort(*World)          {}

func (d *writeDisk) begin(w *World) *simapi.Error {
	_, err := w.stoppedDisk(d.DiskRequest)
	return err
}

func (d *writeDisk) effect(w *World) *simapi.Error {
	m, err := w.stoppedDisk(d.DiskRequest)
	if err != nil {
		return err
	}
	w.overwrite(m, d.Volume, d.DiskContent)
	return nil
}

// write replaces the content of a volume, or of the VM's boot disk if volume is empty.
func (w *World) write(m *machine, volume string, content []byte) {
	if volume == "" {
		m.Contents = map[string][]byte{"": content}
		w.touch(m.ID)
		return
	}
	w.contents[volume] = content
	w.touchVolume(volume)
}

// content returns what write has stored.
func (w *World) content(m *machine, volume string) (content []byte, isWritten bool) {
	if volume == "" {
		content, isWritten = m.Contents[""]
	} else {
		content, isWritten = w.contents[volume]
	}
	return content, isWritten
}

// ReadDisk returns what was last written to a disk of a stopped VM.
func (w *World) ReadDisk(req simapi.DiskRequest) (simapi.DiskContent, *simapi.Error) {
	m, err := w.stoppedDisk(req)
	if err != nil {
		return simapi.DiskContent{}, err
	}
	content, _ := w.content(m, req.Volume)
	return w.withHeader(req.Volume, content), nil
}

// stoppedDisk returns the VM if it is stopped and has the disk.
func (w *World) stoppedDisk(req simapi.DiskRequest) (*machine, *simapi.Error) {
	m, err := w.ready(req.Target)
	if err != nil {
		return nil, err
	}
	if m.Power != simapi.Stopped {
		return nil, simapi.Errorf(simapi.CodeNotStopped, "VM %s is %s", m.ID, m.Power)
	}
	if _, exists := w.volumes[req.Volume]; req.Volume != "" && !exists {
		return nil, simapi.Errorf(simapi.CodeNoVolume, "there is no volume %q", req.Volume)
	}
	return m, nil
}
