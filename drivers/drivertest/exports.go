package drivertest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"reflect"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// GuestWriteBytes is how much of a disk Hooks.GuestWrite overwrites.
const GuestWriteBytes = 64 << 10

const (
	firstExport  = "bak_0193a5b2c4d87e0f9a1b2c3d4e5f6073"
	secondExport = "bak_0193a5b2c4d87e0f9a1b2c3d4e5f6074"
)

func (s *suite) beginExport(r drivers.LiveReader, v vm, e drivers.Export) {
	s.Helper()
	s.until(drivers.NoteAlreadyThere, v, "begin-export", func(ctx context.Context, tok drivers.Token) (drivers.Task, error) {
		task, err := r.BeginExport(ctx, tok, v.ref, e)
		return task.Task, err
	})
}

func (s *suite) endExport(r drivers.LiveReader, v vm, e drivers.Export) {
	s.Helper()
	s.until(drivers.NoteAlreadyAbsent, v, "end-export", func(ctx context.Context, tok drivers.Token) (drivers.Task, error) {
		return r.EndExport(ctx, tok, v.ref, e)
	})
}

func (s *suite) exportIsLost(r drivers.LiveReader, v vm, e drivers.Export, what string) {
	s.Helper()
	s.refuse(r.ReadExport(s.Context(), s.tok(v.id, "read"), v.ref, e, drivers.BootDisk, skipLayer), hcp.CodeConflict, "export_lost", what)
}

func skipLayer(drivers.DiskLayer) error { return nil }

// exportContent exports the boot disk and a borrowed volume of a VM whose guest goes on writing.
func (s *suite) exportContent() {
	r := can[drivers.LiveReader](s, hcp.CapLiveExport)
	reader, writer := can[drivers.DiskReader](s, hcp.CapDiskExport), can[drivers.DiskWriter](s, hcp.CapDiskImport)
	k, m := s.keeper()
	borrowed := s.newVolume()
	v := s.createdAs(func(spec *drivers.Spec) { spec.BlankDisk, spec.Image = true, "" })
	target, err := writer.CheckTarget(s.Context(), v.spec)
	s.must(err, "check the target")
	borrowed.Storage = s.createNear(k, borrowed, v)
	s.borrow(m, v, borrowed, 1)
	want := map[string]string{}
	for volume, gib := range map[string]int{drivers.BootDisk: v.spec.DiskGiB, borrowed.Name: 1} {
		raw, file := s.diskFile(gib, "content of "+volume, target.Format)
		s.must(writer.WriteDisk(s.Context(), s.tok(v.id, "write"), v.ref, volume, file), "write a disk")
		want[volume] = raw
	}
	s.start(v)

	e := drivers.Export{Name: firstExport, Volumes: []string{drivers.BootDisk, borrowed.Name}}
	s.beginExport(r, v, e)
	const pattern = 0xa5
	for _, volume := range e.Volumes {
		if s.Hooks.GuestWrite != nil {
			s.Hooks.GuestWrite(s.T, v.ref, volume, pattern)
		}
	}
	other, _ := drivers.As[drivers.LiveReader](s.open())
	s.beginExport(other, v, e)
	for volume, raw := range want {
		s.qemuImg("compare", raw, s.receiveLayers(func(receive func(drivers.DiskLayer) error) error {
			return other.ReadExport(s.Context(), s.tok(v.id, "read"), v.ref, e, volume, receive)
		}))
	}
	if s.Streams {
		stored := s.backUp(v.spec.DiskGiB, func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
			return other.ReadExport(ctx, s.tok(v.id, "read"), v.ref, e, drivers.BootDisk, receive)
		})
		s.qemuImg("compare", want[drivers.BootDisk], stored)
	}
	s.endExport(other, v, e)

	s.stop(v)
	for volume, raw := range want {
		if s.Hooks.GuestWrite != nil {
			f, err := os.OpenFile(raw, os.O_WRONLY, 0)
			s.must(err, "open the expected disk")
			_, err = f.Write(bytes.Repeat([]byte{pattern}, GuestWriteBytes))
			s.must(errors.Join(err, f.Close()), "change the expected disk")
		}
		s.qemuImg("compare", raw, s.readDisk(reader, v, volume))
	}
}

// exportLifecycle checks that an export is invisible, is replaced by the next one, and never outlives its VM.
func (s *suite) exportLifecycle() {
	r, t := can[drivers.LiveReader](s, hcp.CapLiveExport), can[drivers.Snapshotter](s, hcp.CapSnapshot)
	m := can[drivers.DiskManager](s, hcp.CapDisks)
	v := s.withVolume(m)
	s.take(t, v, firstName, false)
	s.start(v)
	first := drivers.Export{Name: firstExport, Volumes: []string{drivers.BootDisk, firstName}}
	second := drivers.Export{Name: secondExport, Volumes: []string{drivers.BootDisk}}
	visible := func() []any {
		o := s.get(v)
		snapshots, err := t.Snapshots(s.Context(), v.ref)
		s.must(err, "list the snapshots")
		return []any{o.Power, o.Disks, o.DiskGiB, snapshots, s.volumes(m, v)}
	}
	before := visible()
	unchanged := func(when string) {
		s.Helper()
		if now := visible(); !reflect.DeepEqual(now, before) {
			s.Fatalf("%s, the VM is shown as %+v, want %+v", when, now, before)
		}
	}

	_, err := r.BeginExport(s.unpermitted(), s.tok(v.id, "begin-export"), v.ref, first)
	s.refuse(err, hcp.CodeUnavailable, "no_lease", "beginning an export without a permit")
	s.exportIsLost(r, v, first, "reading an export that never began")
	s.beginExport(r, v, first)
	unchanged("during an export")

	foreign := s.tok(s.think().id, "export")
	_, err = r.BeginExport(s.Context(), foreign, v.ref, second)
	s.refuse(err, hcp.CodeConflict, "foreign_object", "beginning an export with another VM's token")
	s.refuse(r.ReadExport(s.Context(), foreign, v.ref, first, drivers.BootDisk, skipLayer), hcp.CodeConflict, "foreign_object",
		"reading an export with another VM's token")
	_, err = r.EndExport(s.Context(), foreign, v.ref, first)
	s.refuse(err, hcp.CodeConflict, "foreign_object", "ending an export with another VM's token")

	s.beginExport(r, v, second)
	s.exportIsLost(r, v, first, "reading an export that was replaced")
	s.endExport(r, v, first) // This must leave the second one.
	full := errors.New("the receiver is full")
	err = r.ReadExport(s.Context(), s.tok(v.id, "read"), v.ref, second, drivers.BootDisk, func(drivers.DiskLayer) error { return full })
	if !errors.Is(err, full) {
		s.Fatalf("a read whose receiver failed returned %v", err)
	}
	s.stop(v)
	s.endExport(r, v, second)
	s.start(v)
	s.exportIsLost(r, v, second, "reading an export that has ended")
	unchanged("after an export")

	s.beginExport(r, v, first)
	s.stop(v)
	s.deleteReportingNothing(v)
	s.volume(m, v, firstName, 2, false)
}

func (s *suite) transferVolume() {
	t := can[drivers.VolumeTransferrer](s, hcp.CapVolumeTransfer)
	k, m := s.keeper()
	r, v := s.newVolume(), s.created()
	read := func(receive func(drivers.DiskLayer) error) error {
		return t.ReadVolume(s.T.Context(), s.tok(r.Home, "read"), r, receive)
	}
	write := func(file drivers.DiskFile) error {
		return t.WriteVolume(s.T.Context(), s.tok(r.Home, "write"), r, file)
	}
	s.refuse(read(skipLayer), hcp.CodeNotFound, "", "reading a volume that does not exist")
	storage := s.createNear(k, r, v)
	format, err := t.VolumeFormat(s.Context(), r)
	s.must(err, "read the volume's format")
	raw, file := s.diskFile(1, "content of a volume", format)
	wrong := file
	wrong.SHA256 = func() string { return strings.Repeat("0", 64) }
	s.refuse(write(wrong), hcp.CodeVerificationFailed, "checksum_mismatch", "writing a damaged volume")
	s.refuse(t.WriteVolume(s.unpermitted(), s.tok(r.Home, "write"), r, file), hcp.CodeUnavailable, "no_lease", "writing without a permit")
	s.must(write(file), "write a volume")
	r.Storage = storage
	s.qemuImg("compare", raw, s.receiveLayers(read))
	if s.Streams {
		raw, _ = s.diskFile(1, "streamed content of a volume", format)
		s.restore(raw, format, write)
		s.qemuImg("compare", raw, s.backUp(1, func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
			return t.ReadVolume(ctx, s.tok(r.Home, "read"), r, receive)
		}))
	}
	s.atHome(m, r, 1)

	s.borrow(m, v, r, 1)
	s.refuse(read(skipLayer), hcp.CodeConflict, "attached", "reading a volume that a stopped VM has")
	s.refuse(write(file), hcp.CodeConflict, "attached", "writing a volume that a stopped VM has")
	s.qemuImg("compare", raw, s.readDisk(can[drivers.DiskReader](s, hcp.CapDiskExport), v, r.Name))
}
