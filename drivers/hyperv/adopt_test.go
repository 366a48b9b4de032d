package hyperv_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/ident"
)

// unmanaged creates a VM as an administrator would, and returns it with the token that may adopt it.
func (l *lab) unmanaged(r simapi.OOBRequest) labVM {
	l.t.Helper()
	r.Verb = "create"
	id := hcp.VMID(ident.Random().New(hcp.KindVM))
	return labVM{tok: drivers.Token{VM: id}, spec: drivers.Spec{VM: id, Installation: "lab"}, ref: hcp.ProviderRef{ID: l.oob(r)[0], Host: r.Host}}
}

// adopted is like unmanaged, and also marks the VM.
func (l *lab) adopted(r simapi.OOBRequest) labVM {
	l.t.Helper()
	v := l.unmanaged(r)
	l.done(l.d.Mark(l.t.Context(), v.tok, v.ref, v.spec, ""))
	return v
}

// vagrant 7906, WinRb 125: quotes broke the script, and text outside ASCII was garbled.
func TestAdoptionKeepsNamesAndNotesByteForByte(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Locale: "ja-JP"})
	const name = "é 内 😀 \"a\" 'b' `$(1) [x]* ]]>"
	v := l.unmanaged(simapi.OOBRequest{Name: name})
	for _, notes := range []string{"", "\n", "\r\nOwner: Zoë\r\n\r\n", name + "\u202e\t", "2026-01-02T03:04:05Z", "hcp/1 is our cluster\n see hcp/1 vm=x"} {
		l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.Notes = notes })
		l.done(l.d.Mark(t.Context(), v.tok, v.ref, v.spec, ""))
		if o := l.get(v); o.VM != v.tok.VM || o.Name != name {
			t.Errorf("with the notes %q, the VM is %+v", notes, o)
		}
		l.done(l.d.Unmark(t.Context(), v.tok, v.ref))
		l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
			if m.Notes != notes {
				t.Errorf("the notes %q became %q", notes, m.Notes)
			}
		})
	}
}

func TestMarkDoesNotOverwriteNotesThatWereJustEdited(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.unmanaged(simapi.OOBRequest{})
	ctx := l.beforeChange(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.Notes = "edited" })
	_, err := l.d.Mark(ctx, v.tok, v.ref, v.spec, "")
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")
	l.done(l.d.Mark(t.Context(), v.tok, v.ref, v.spec, ""))
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		if !strings.HasSuffix(m.Notes, "\nedited") {
			t.Errorf("the notes are %q", m.Notes)
		}
	})
}

func TestSomeVMsCannotBeAdopted(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	for word, change := range map[string]func(*hypervtest.World, *hypervtest.VM){
		"shielded":      func(_ *hypervtest.World, m *hypervtest.VM) { m.IsShielded = true },
		"primary VM":    func(_ *hypervtest.World, m *hypervtest.VM) { m.ReplicationMode = 2 },
		"test failover": func(_ *hypervtest.World, m *hypervtest.VM) { m.ReplicationMode = 3 },
		"critical":      (*hypervtest.World).PauseForIOError,
	} {
		v := l.unmanaged(simapi.OOBRequest{})
		l.editVM(v, change)
		d, err := l.d.Describe(t.Context(), v.ref)
		if ok(t, err); !strings.Contains(d.Obstacle, word) {
			t.Errorf("the obstacle is %q, want one with %q", d.Obstacle, word)
		}
		_, err = l.d.Mark(t.Context(), v.tok, v.ref, v.spec, "")
		wantError(t, err, hcp.CodeConflict, "not_adoptable")
	}
}

func TestDeleteRemovesOnlyTheDisksThatWereAdopted(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	const template, moved, leaf = `C:\T\base.vhdx`, `C:\New\os.vhdx`, `C:\New\os_0A1B2C3D-0000-4000-8000-000000000001.avhdx`
	const shared, ofBoth, copied, twin, laterTwin = `C:\A\quorum.vhdx`, `C:\A\both.vhdx`, `C:\A\copy.vhdx`, `C:\A\data.vhdx`, `C:\B\data.vhdx`
	attach := func(w *hypervtest.World, m *hypervtest.VM, path string) *hypervtest.File {
		m.Disks = append(m.Disks, hypervtest.Drive{Controller: "SCSI", Location: len(m.Disks), Path: path, IsShared: path == shared})
		f := w.AddDisk(m.Host, path, 1<<30)
		f.DiskID = "11111111-2222-3333-4444-555555555555" // All are copies of one file.
		return f
	}
	v := l.unmanaged(simapi.OOBRequest{})
	var os *hypervtest.File
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		m.Disks = nil
		os = attach(w, m, `C:\A\os.vhdx`)
		os.Parent = w.AddDisk(m.Host, template, 1<<30).Path
		for _, path := range []string{shared, ofBoth, twin} {
			attach(w, m, path)
		}
	})
	l.editVM(l.unmanaged(simapi.OOBRequest{}), func(w *hypervtest.World, m *hypervtest.VM) { attach(w, m, ofBoth) })
	l.done(l.d.Mark(t.Context(), v.tok, v.ref, v.spec, ""))

	// A storage migration, a checkpoint and two more disks follow.
	l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) {
		os.Path, m.Disks[0].Path = moved, leaf
		w.AddDisk(m.Host, leaf, 1<<30).Parent = moved
		attach(w, m, copied)
		attach(w, m, laterTwin)
	})
	var kept []string
	ctx := drivers.WithKeptDisks(t.Context(), func(paths []string) error { kept = paths; return nil })
	l.done(l.d.Delete(ctx, v.tok, v.ref))
	want := []string{shared, ofBoth, twin, copied, laterTwin}
	if !slices.Equal(slices.Sorted(slices.Values(kept)), slices.Sorted(slices.Values(want))) {
		t.Errorf("the disks %q are reported as kept, want %q", kept, want)
	}
	l.Edit(func(w *hypervtest.World) {
		for _, path := range append(want, template, moved, leaf) {
			if exists := w.File(w.Hosts[0], path) != nil; exists == (path == moved || path == leaf) {
				t.Errorf("%s exists: %v", path, exists)
			}
		}
	})
}

func TestARestoredMarkerClaimsNoDisks(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.unmanaged(simapi.OOBRequest{})
	v.spec.RestoresMarker = true
	l.done(l.d.Mark(t.Context(), v.tok, v.ref, v.spec, ""))
	var kept []string
	l.done(l.d.Delete(drivers.WithKeptDisks(t.Context(), func(paths []string) error { kept = paths; return nil }), v.tok, v.ref))
	if len(kept) != 1 {
		t.Errorf("the disks %q were kept, want the only one", kept)
	}
}
