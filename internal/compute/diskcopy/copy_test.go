package diskcopy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

// source delivers the layers that its function returns.
type source struct {
	drivers.DiskReader
	layers func(context.Context) []drivers.DiskLayer
}

func (s source) ReadDisk(ctx context.Context, _ drivers.Token, _ hcp.ProviderRef, _ string, receive func(drivers.DiskLayer) error) error {
	for _, l := range s.layers(ctx) {
		if err := receive(l); err != nil {
			return err
		}
	}
	return nil
}

// target stores the disk in a file.
type target struct {
	drivers.DiskWriter
	path string
}

func (w target) WriteDisk(_ context.Context, _ drivers.Token, _ hcp.ProviderRef, _ string, file drivers.DiskFile) error {
	content, err := io.ReadAll(io.NewSectionReader(file.Content, 0, file.Size))
	if err != nil {
		return err
	}
	if fmt.Sprintf("%x", sha256.Sum256(content)) != file.SHA256() {
		return drivers.ChecksumMismatch()
	}
	return os.WriteFile(w.path, content, 0o600)
}

// workshop is a directory in which a test makes disks.
type workshop struct {
	*testing.T
	dir string
}

func newWorkshop(t *testing.T) workshop {
	testenv.NeedTools(t, "qemu-img", "qemu-io")
	return workshop{t, t.TempDir()}
}

// run splits the command at spaces, and then turns double underscores into spaces.
func (w workshop) run(command string) {
	w.Helper()
	args := strings.Fields(command)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "__", " ")
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = w.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		w.Fatalf("%s: %v: %s", command, err, out)
	}
}

func (w workshop) layer(name string, format hcp.ImageFormat) drivers.DiskLayer {
	w.Helper()
	content, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil {
		w.Fatal(err)
	}
	return drivers.DiskLayer{Format: format, Size: int64(len(content)), Content: bytes.NewReader(content)}
}

// copy writes the file "out", and requires that progress only increases and that the scratch directory ends up empty.
func (w workshop) copy(format hcp.ImageFormat, layers ...drivers.DiskLayer) error {
	w.Helper()
	scratch, reported := w.TempDir(), []int{}
	_, err := New(scratch).Copy(w.Context(), Request{From: source{layers: func(context.Context) []drivers.DiskLayer { return layers }},
		To: target{path: filepath.Join(w.dir, "out")}, SizeGiB: 1, Format: format}, func(percent int) { reported = append(reported, percent) })
	if left, _ := os.ReadDir(scratch); len(left) > 0 {
		w.Errorf("the scratch directory still has %v", left)
	}
	if !slices.IsSorted(reported) || err == nil && !slices.Contains(reported, 100) {
		w.Errorf("the progress was %v", reported)
	}
	return err
}

func TestEveryFormatKeepsTheContentAndStaysSparse(t *testing.T) {
	w := newWorkshop(t)
	w.run("qemu-img create -f raw base 4M")
	w.run("qemu-io -f raw -c write__-P__1__0__1M base")
	w.run("qemu-img create -f qcow2 -b base -F raw top 1G")
	w.run("qemu-io -f qcow2 -c write__-z__0__64k -c write__-P__2__1023M__1M top")
	layers := []drivers.DiskLayer{w.layer("base", hcp.FormatRaw), w.layer("top", hcp.FormatQCOW2)}
	for _, format := range []hcp.ImageFormat{hcp.FormatVMDK, hcp.FormatVHDX, hcp.FormatQCOW2} {
		if err := w.copy(format, layers...); err != nil {
			t.Fatalf("to %s: %v", format, err)
		}
		w.run("qemu-img compare -F " + string(format) + " top out")
		layers = []drivers.DiskLayer{w.layer("out", format)}
		if size := layers[0].Size; size > 12<<20 { // HV6: a VHDX had the large blocks that qemu-img chooses.
			t.Errorf("2 MiB of data take %d bytes as %s", size, format)
		}
	}
}

func TestFormatVariantsKeepTheirLastSector(t *testing.T) {
	w := newWorkshop(t)
	w.run("qemu-img create -f raw disk 3146240") // 3 MiB and a sector
	w.run("qemu-io -f raw -c write__-P__1__0__4k -c write__-P__2__3M__512 disk")
	for _, variant := range []string{"raw", "qcow2 -o compat=0.10", "qcow2 -c -o compression_type=zstd", "qcow2 -o extended_l2=on",
		"vhdx -o subformat=fixed", "vmdk -o subformat=monolithicSparse,zeroed_grain=on", "vmdk -o subformat=streamOptimized"} {
		w.run("qemu-img convert -f raw -O " + variant + " disk in")
		if err := w.copy(hcp.FormatQCOW2, w.layer("in", hcp.ImageFormat(strings.Fields(variant)[0]))); err != nil {
			t.Fatalf("%s: %v", variant, err)
		}
		w.run("qemu-img compare -f raw disk out")
	}

	// vSphere sends a VMDK without its size, and with the real header in a footer.
	stream, _ := io.ReadAll(w.layer("in", hcp.FormatVMDK).Content)
	footer := make([]byte, 3*512)
	footer[12] = 3
	copy(footer[512:1024], stream)
	copy(stream[56:], bytes.Repeat([]byte{0xff}, 8))
	if err := w.copy(hcp.FormatQCOW2, drivers.DiskLayer{Format: hcp.FormatVMDK, Content: bytes.NewReader(stream)}); err == nil {
		t.Error("an export that ended before its footer was accepted")
	}
	if err := w.copy(hcp.FormatVHDX, drivers.DiskLayer{Format: hcp.FormatVMDK, Content: bytes.NewReader(append(stream, footer...))}); err != nil {
		t.Fatal(err)
	}
	w.run("qemu-img compare -f raw disk out")
}

func TestADiskCannotReadFilesOfTheNode(t *testing.T) {
	w := newWorkshop(t)
	secret := filepath.Join(w.dir, "secret")
	w.run("qemu-img create -f raw secret 1M")
	w.run("qemu-io -f raw -c write__-P__7__0__1M secret")
	w.run("qemu-img create -f raw empty 1M")

	w.run("qemu-img create -f qcow2 -F raw -b " + secret + " backed 1M")
	if err := w.copy(hcp.FormatQCOW2, w.layer("empty", hcp.FormatRaw), w.layer("backed", hcp.FormatQCOW2)); err != nil {
		t.Fatal(err)
	}
	w.run("qemu-img compare empty out")

	// A guest can write an image header to its raw disk, and gets back exactly those bytes.
	if err := w.copy(hcp.FormatQCOW2, w.layer("backed", hcp.FormatRaw)); err != nil {
		t.Fatal(err)
	}
	w.run("qemu-img compare -f raw backed out")

	w.run("qemu-img create -f qcow2 -o data_file=" + filepath.Join(w.dir, "data") + " external 1M")
	w.run("qemu-img create -f vmdk -o subformat=monolithicFlat descriptor 1M")
	w.run("qemu-img create -f vmdk parent 1M")
	w.run("qemu-img create -f vmdk -F vmdk -b parent child")
	w.run("qemu-img create -f vmdk -o subformat=streamOptimized embedded 1M")
	w.run("qemu-io -f raw -c write__-P__0__12__8 embedded") // Without a capacity, QEMU follows the embedded descriptor.
	for name, format := range map[string]hcp.ImageFormat{"external": hcp.FormatQCOW2, "embedded": hcp.FormatVMDK,
		"descriptor": hcp.FormatVMDK, "child": hcp.FormatVMDK} {
		if err := w.copy(hcp.FormatQCOW2, w.layer(name, format)); err == nil || !strings.Contains(err.Error(), "another file") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestABadSourceFailsTheCopy(t *testing.T) {
	w := newWorkshop(t)
	w.run("qemu-img create -f qcow2 large 2G")
	w.run("qemu-img create -f qcow2 base 1M")
	w.run("qemu-img create -f qcow2 -F qcow2 -b base top")
	w.run("qemu-img create -f qcow2 --object secret,id=key,data=test -o encrypt.format=aes,encrypt.key-secret=key encrypted 1M")
	short := w.layer("large", hcp.FormatQCOW2)
	short.Size++
	for name, c := range map[string]struct {
		layers []drivers.DiskLayer
		reason string
	}{
		"larger than the target": {[]drivers.DiskLayer{w.layer("large", hcp.FormatQCOW2)}, "invalid_disk"},
		"another format":         {[]drivers.DiskLayer{w.layer("large", hcp.FormatVHDX)}, "invalid_disk"},
		"encrypted":              {[]drivers.DiskLayer{w.layer("encrypted", hcp.FormatQCOW2)}, "invalid_disk"},
		"without its base":       {[]drivers.DiskLayer{w.layer("top", hcp.FormatQCOW2)}, "invalid_disk"},
		"with a former base":     {[]drivers.DiskLayer{w.layer("base", hcp.FormatQCOW2), w.layer("base", hcp.FormatQCOW2)}, "invalid_disk"},
		"empty":                  {[]drivers.DiskLayer{{Format: hcp.FormatRaw, Content: strings.NewReader("")}}, "invalid_disk"},
		"no layer":               {nil, "invalid_disk"},
		"truncated":              {[]drivers.DiskLayer{short}, "transfer_interrupted"},
		"cut":                    {[]drivers.DiskLayer{{Format: hcp.FormatRaw, Content: iotest.ErrReader(io.ErrUnexpectedEOF)}}, "transfer_interrupted"},
	} {
		if err := w.copy(hcp.FormatQCOW2, c.layers...); err == nil || hcp.AsError(err).Reason != c.reason {
			t.Errorf("%s: got %v, want %s", name, err, c.reason)
		}
	}
}

// silence is a stream that carries nothing until its context ends.
type silence struct{ ctx context.Context }

func (s silence) Read([]byte) (int, error) { <-s.ctx.Done(); return 0, s.ctx.Err() }

func TestACopyEndsWhenItStallsOrSpaceRunsOut(t *testing.T) {
	for reason, free := range map[string]int64{"transfer_stalled": reservedBytes, "no_scratch_space": reservedBytes - 1} {
		synctest.Test(t, func(t *testing.T) {
			c := New(t.TempDir())
			c.free = func(string) (int64, error) { return free, nil }
			from := source{layers: func(ctx context.Context) []drivers.DiskLayer {
				return []drivers.DiskLayer{{Format: hcp.FormatRaw, Content: silence{ctx}}}
			}}
			if _, err := c.Copy(t.Context(), Request{From: from, SizeGiB: 1}, func(int) {}); err == nil || hcp.AsError(err).Reason != reason {
				t.Errorf("got %v, want %s", err, reason)
			}
		})
	}
}

func TestNewRemovesOnlyItsOwnLeftovers(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"copy-1", "other"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	New(dir)
	if left, _ := os.ReadDir(dir); len(left) != 1 || left[0].Name() != "other" {
		t.Errorf("the directory has %v", left)
	}
}
