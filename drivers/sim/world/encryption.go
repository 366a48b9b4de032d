package world

import "github.com/lotuscloud/hcp/drivers/sim/simapi"

// checkKeys returns simapi.CodeEncrypted for a request that would open or close an encrypted volume unchecked.
func (w *World) checkKeys(m *machine, t simapi.Target) *simapi.Error {
	for _, id := range m.Volumes {
		if w.volumes[id].Header.Key != "" && !t.KeysChecked {
			return simapi.Errorf(simapi.CodeEncrypted, "VM %s has the encrypted volume %s", m.ID, id)
		}
	}
	return nil
}

// withHeader returns the content of a volume, or of a boot disk if volume is empty.
func (w *World) withHeader(volume string, gzip []byte) simapi.DiskContent {
	return simapi.DiskContent{Gzip: gzip, Header: w.volumes[volume].Header}
}

// overwrite is write for a whole disk, which includes the header of an encrypted one.
func (w *World) overwrite(m *machine, volume string, content simapi.DiskContent) {
	if v := w.volumes[volume]; v.Header.Key != "" && content.Header.Key != "" {
		v.Header = content.Header
		w.volumes[volume] = v
	}
	w.write(m, volume, content.Gzip)
}
