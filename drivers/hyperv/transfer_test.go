package hyperv_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

func blankDisk(s *drivers.Spec) { s.BlankDisk, s.Image = true, "" }

func (l *lab) setRetired(v labVM, isRetired bool) {
	l.t.Helper()
	l.until(drivers.NoteAlreadyThere, func() (drivers.Task, error) { return l.d.SetRetired(l.t.Context(), v.tok, v.ref, isRetired) })
}

func runQemuImg(t *testing.T, args ...string) {
	t.Helper()
	testenv.NeedImageTools(t)
	if out, err := exec.CommandContext(t.Context(), "qemu-img", args...).CombinedOutput(); err != nil {
		t.Fatalf("qemu-img %v: %v: %s", args, err, out)
	}
}

// diskFileOf returns a raw disk that starts with data, and the same disk as a VHDX.
func diskFileOf(t *testing.T, data []byte, gib int64) (raw string, file drivers.DiskFile) {
	raw = filepath.Join(t.TempDir(), "disk")
	ok(t, os.WriteFile(raw, data, 0o600))
	ok(t, os.Truncate(raw, gib<<30))
	runQemuImg(t, "convert", "-f", "raw", "-O", "vhdx", raw, raw+".vhdx")
	content, err := os.ReadFile(raw + ".vhdx")
	ok(t, err)
	return raw, drivers.DiskFile{Format: hcp.FormatVHDX, Size: int64(len(content)), Content: bytes.NewReader(content), SHA256: func() string { return sumOf(content) }}
}

func (l *lab) wantNoTransferFiles() {
	l.t.Helper()
	for name := range l.filesIn(0, "vms") {
		if strings.HasPrefix(name, "hcp-") {
			l.t.Errorf("the host still has %s", name)
		}
	}
}

func TestRetiringTurnsOffAutostartAndRestoresIt(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Cluster: true})
	v := l.created(blankDisk, func(s *drivers.Spec) { s.Firmware = hcp.FirmwareUEFI })
	var notes string
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		m.Notes, m.StartAction, m.RolePriority, m.HasTPM, m.HostDevice = m.Notes+"\r\nmine", "Start", 3000, true, "Msvm_GpuPartitionSettingData"
		if m.SecureBootTemplate != "" {
			t.Error("the blank VM has Secure Boot, which the guest that is copied into it may not support")
		}
		notes, m.SecureBootTemplate, m.NICs[0].MAC = m.Notes, "any", "000000000000"
	})
	h, err := l.d.Hardware(t.Context(), v.spec.VM, v.ref)
	if ok(t, err); h.Bus != drivers.BusHyperV || !h.SecureBoot || !h.TPM || !slices.Equal(h.Blockers, []string{"the VM has a GPU partition"}) {
		t.Errorf("the hardware is %+v", h)
	}
	if _, err := net.ParseMAC(h.MACs[0]); err != nil {
		t.Errorf("a dynamic NIC that has never started has no usable address: %v", err)
	}
	l.setRetired(v, true)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		if m.StartAction != "Nothing" || m.RolePriority != 0 || !strings.Contains(m.Notes, "Do not start this VM") {
			t.Errorf("the retired VM is %+v", m)
		}
	})
	l.d = openDriver(t, l.Cluster)
	l.setRetired(v, false)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) {
		if m.StartAction != "Start" || m.RolePriority != 3000 || m.Notes != notes {
			t.Errorf("the restored VM is %+v", m)
		}
	})
	v.spec.Networks = []string{"Missing"}
	target, err := l.d.CheckTarget(t.Context(), v.spec)
	if ok(t, err); len(target.Blockers) != 1 || !strings.Contains(target.Blockers[0], "Missing") {
		t.Errorf("a target without the switch is %+v", target)
	}
}

func TestAnExportMergesCheckpointsAndDetectsAChangedFile(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.created(blankDisk), t.Context()
	raw, file := diskFileOf(t, rawDisk(mib), 1)
	ok(t, l.d.WriteDisk(ctx, v.tok, v.ref, drivers.BootDisk, file))
	read := func(receive func(io.Reader) error) error {
		return l.d.ReadDisk(ctx, v.tok, v.ref, drivers.BootDisk, func(layer drivers.DiskLayer) error { return receive(layer.Content) })
	}

	wantError(t, read(func(io.Reader) error { return nil }), hcp.CodeOutcomeUnknown, "interrupted")
	wantError(t, read(func(r io.Reader) error {
		l.editVM(v, func(w *hypervtest.World, m *hypervtest.VM) { w.File(m.Host, m.Disks[0].Path).Modified = w.Now() })
		_, _ = io.Copy(io.Discard, r) // ReadDisk must fail even if the receiver ignores the error.
		return nil
	}), hcp.CodeConflict, "not_stopped")

	l.take(v, "snap_1", false)
	full := errors.New("the receiver's disk is full")
	if err := read(func(io.Reader) error { return full }); !errors.Is(err, full) {
		t.Errorf("got %v, want the receiver's error", err)
	}
	l.wantNoTransferFiles()
	ok(t, read(func(r io.Reader) error {
		l.wantPower(v, hcp.PowerStopped) // Other calls go on meanwhile.
		content, err := io.ReadAll(r)
		return errors.Join(err, os.WriteFile(raw+".read", content, 0o600))
	}))
	runQemuImg(t, "compare", "-f", "raw", "-F", "vhdx", raw, raw+".read")
	l.wantNoTransferFiles()
}

// cutAt is a file whose reads fail from an offset on.
type cutAt struct {
	io.ReaderAt
	offset int64
}

func (c cutAt) ReadAt(p []byte, offset int64) (int, error) {
	if offset >= c.offset {
		return 0, io.ErrUnexpectedEOF
	}
	return c.ReaderAt.ReadAt(p, offset)
}

func TestAnInterruptedImportResumesAndKeepsTheDisksIdentity(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v, ctx := l.withVolume(l.created(blankDisk)), t.Context()
	write := func(file drivers.DiskFile) error { return l.d.WriteDisk(ctx, v.tok, v.ref, volume, file) }
	_, small := diskFileOf(t, nil, 1)
	wantError(t, write(small), hcp.CodeInvalidRequest, "refused")
	l.wantNoTransferFiles()

	_, file := diskFileOf(t, rawDisk(12*mib), 2)
	cut := file
	cut.Content = cutAt{file.Content, 17 * mib}
	interrupt := func() {
		if err := write(cut); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("got %v, want the error of the file", err)
		}
	}
	whole := l.cmdletsOf(func() { ok(t, write(file)) })
	interrupt()
	if rest := l.cmdletsOf(func() { ok(t, write(file)) }); rest >= whole {
		t.Errorf("the resumed import took %d cmdlets, and a whole one %d", rest, whole)
	}
	l.wantData(v, "")
	l.done(l.d.Start(ctx, v.tok, v.ref)) // It fails unless the VM may open the new file.
	l.done(l.d.Stop(ctx, v.tok, v.ref, hcp.StopForce))
	seed, err := os.ReadFile(l.filesIn(0, "vms")["seed.iso"].Content)
	if ok(t, err); !bytes.Contains(seed, []byte(`instance-id: "`+v.spec.VM+`"`)) {
		t.Error("the seed has another instance ID than the VM's ID")
	}

	interrupt()
	l.deleteKeeping(v)
	l.wantFiles(l.Path + `\vms`)
}
