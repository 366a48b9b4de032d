package drivertest

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

func (s *suite) setRetired(r drivers.Retirer, v vm, isRetired bool) {
	s.Helper()
	s.until(drivers.NoteAlreadyThere, v, "retire", func(ctx context.Context, tok drivers.Token) (drivers.Task, error) {
		return r.SetRetired(ctx, tok, v.ref, isRetired)
	})
	s.listed(v, func(o drivers.Observation) bool { return o.Retired == isRetired })
	if o := s.get(v); o.Retired != isRetired || isRetired && o.HAManaged {
		s.Fatalf("the VM is shown as %+v, want retired %v", o, isRetired)
	}
}

func (s *suite) retire() {
	r := can[drivers.DiskReader](s, hcp.CapDiskExport)
	v := s.running()
	_, err := r.SetRetired(s.Context(), s.tok(v.id, "retire"), v.ref, true)
	s.refuse(err, hcp.CodeConflict, "not_stopped", "retiring a running VM")
	discard := func(drivers.DiskLayer) error { return nil }
	s.refuse(r.ReadDisk(s.Context(), s.tok(v.id, "read"), v.ref, drivers.BootDisk, discard), hcp.CodeConflict, "not_stopped", "reading a running VM")

	s.stop(v)
	other := s.think().id
	_, err = r.SetRetired(s.Context(), s.tok(other, "retire"), v.ref, true)
	s.refuse(err, hcp.CodeConflict, "foreign_object", "retiring with another VM's token")
	s.refuse(r.ReadDisk(s.Context(), s.tok(other, "read"), v.ref, drivers.BootDisk, discard), hcp.CodeConflict, "foreign_object", "reading with another VM's token")

	s.setRetired(r, v, true)
	_, err = s.d.Start(s.Context(), s.tok(v.id, "start"), v.ref)
	s.refuse(err, hcp.CodeConflict, drivers.ReasonRetired, "starting a retired VM")
	s.readDisk(r, v, drivers.BootDisk) // A clone of an image may be an overlay.
	s.setRetired(r, v, false)
	s.start(v)
}

// disksKeepTheirBytes does what a move does to its target, and reads the disks back.
func (s *suite) disksKeepTheirBytes() {
	r, w := can[drivers.DiskReader](s, hcp.CapDiskExport), can[drivers.DiskWriter](s, hcp.CapDiskImport)
	disks := can[drivers.DiskManager](s, hcp.CapDisks)
	const mac = "52:54:00:12:ab:cd"
	v := s.createdAs(func(spec *drivers.Spec) { spec.BlankDisk, spec.Image, spec.NICs = true, "", []hcp.NIC{{MAC: mac}} })
	target, err := w.CheckTarget(s.Context(), v.spec)
	s.must(err, "check the target")
	s.setRetired(w, v, true)
	task, err := disks.CreateVolume(s.Context(), s.tok(v.id, "create-volume"), v.ref, firstName, 2)
	s.done(s.d, task, err, "create a volume")
	s.attach(disks, v)

	hardware, err := r.Hardware(s.Context(), v.id, v.ref)
	s.must(err, "read the hardware")
	if hardware.Firmware != hcp.FirmwareBIOS || hardware.Bus != target.Bus || !slices.Equal(hardware.MACs, []string{mac}) ||
		len(hardware.Blockers)+len(hardware.OverwriteBlockers)+len(target.Blockers) > 0 {
		s.Errorf("the VM has %+v, and was announced as %+v", hardware, target)
	}

	want := map[string]string{}
	for volume, gib := range map[string]int{drivers.BootDisk: v.spec.DiskGiB, firstName: 2} {
		raw, file := s.diskFile(gib, "content of "+volume, target.Format)
		wrong := file
		wrong.SHA256 = func() string { return strings.Repeat("0", 64) }
		s.refuse(w.WriteDisk(s.Context(), s.tok(v.id, "write"), v.ref, volume, wrong), hcp.CodeVerificationFailed, "checksum_mismatch", "writing a damaged disk")
		s.must(w.WriteDisk(s.Context(), s.tok(v.id, "write"), v.ref, volume, file), "write a disk")
		want[volume] = raw
	}
	s.detach(disks, v)
	s.sizes(v, v.spec.VCPUs, v.spec.MemoryMiB, v.spec.DiskGiB)
	for volume, raw := range want {
		s.qemuImg("compare", raw, s.readDisk(r, v, volume))
	}
	if s.Streams {
		stored := s.backUp(v.spec.DiskGiB, func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
			return r.ReadDisk(ctx, s.tok(v.id, "read"), v.ref, drivers.BootDisk, receive)
		})
		s.qemuImg("compare", want[drivers.BootDisk], stored)
	}
	s.setRetired(w, v, false)
	s.start(v)
}

// diskFile returns a sparse raw disk with text at both ends, and the same disk in the format.
func (s *suite) diskFile(gib int, text string, format hcp.ImageFormat) (raw string, file drivers.DiskFile) {
	s.Helper()
	raw = filepath.Join(s.TempDir(), "disk")
	f, err := os.Create(raw)
	s.must(err, "create a disk")
	for _, offset := range []int64{0, int64(gib)<<30 - int64(len(text))} {
		_, err = f.WriteAt([]byte(text), offset)
		s.must(err, "fill the disk")
	}
	s.must(f.Close(), "close the disk")
	args := []string{"convert", "-f", "raw", "-O", string(format)}
	if format == hcp.FormatVMDK {
		args = append(args, "-o", "subformat=streamOptimized")
	}
	s.qemuImg(append(args, raw, raw+".converted")...)
	converted, err := os.Open(raw + ".converted")
	s.must(err, "open the disk")
	s.Cleanup(func() { _ = converted.Close() })
	sum := sha256.New()
	size, err := io.Copy(sum, converted)
	s.must(err, "read the disk")
	return raw, drivers.DiskFile{Format: format, Size: size, Content: converted, SHA256: func() string { return fmt.Sprintf("%x", sum.Sum(nil)) }}
}

// readDisk stores the layers of a disk as a backing chain, and returns its top.
func (s *suite) readDisk(r drivers.DiskReader, v vm, volume string) (top string) {
	s.Helper()
	return s.receiveLayers(func(receive func(drivers.DiskLayer) error) error {
		return r.ReadDisk(s.Context(), s.tok(v.id, "read"), v.ref, volume, receive)
	})
}

func (s *suite) receiveLayers(read func(receive func(drivers.DiskLayer) error) error) (top string) {
	s.Helper()
	var below hcp.ImageFormat
	s.must(read(func(layer drivers.DiskLayer) error {
		f, err := os.Create(filepath.Join(s.TempDir(), "layer"))
		s.must(err, "create a layer")
		s.must(copySparse(f, layer.Content), "receive a layer")
		s.must(f.Close(), "close a layer")
		if top != "" {
			s.qemuImg("rebase", "-u", "-f", string(layer.Format), "-b", top, "-F", string(below), f.Name())
		}
		top, below = f.Name(), layer.Format
		return nil
	}), "read a disk")
	s.qemuImg("info", "--backing-chain", "-f", string(below), top)
	return top
}

func (s *suite) qemuImg(args ...string) {
	s.Helper()
	testenv.NeedTools(s.T, "qemu-img")
	if out, err := exec.CommandContext(s.Context(), "qemu-img", args...).CombinedOutput(); err != nil {
		s.Fatalf("qemu-img %v: %v: %s", args, err, out)
	}
}
