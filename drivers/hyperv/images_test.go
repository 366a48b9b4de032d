package hyperv_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const mib = 1 << 20

// rawDisk is mostly zeros. It has random bytes at the start of every fourth MiB, and at its end.
func rawDisk(size int) []byte {
	disk, random := make([]byte, size), rand.NewChaCha8([32]byte{})
	for at := 0; at+1000 < size; at += 4 * mib {
		_, _ = random.Read(disk[at : at+1000])
	}
	_, _ = random.Read(disk[size-100:])
	return disk
}

func sumOf(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// importFrom imports content, which it reads from in.
func importFrom(t *testing.T, d *hyperv.Driver, content []byte, in ...io.Reader) (string, error) {
	if len(in) == 0 {
		in = []io.Reader{bytes.NewReader(content)}
	}
	return d.ImportImage(t.Context(), "test", sumOf(content), int64(len(content)), io.MultiReader(in...))
}

// midway is an empty reader that runs a function when the import gets to it.
type midway func()

func (f midway) Read([]byte) (int, error) { f(); return 0, io.EOF }

// filesIn returns a copy of the files that a host has below a folder of HCP, by name.
func (l *lab) filesIn(host int, dir string) map[string]hypervtest.File {
	files := map[string]hypervtest.File{}
	l.Edit(func(w *hypervtest.World) {
		for _, f := range w.FilesIn(w.Hosts[host], l.Path+`\`+dir) {
			if name := f.Path[strings.LastIndex(f.Path, `\`)+1:]; name != hypervtest.Image && name != hypervtest.ImageUEFI {
				files[name] = *f
			}
		}
	})
	return files
}

// wantImage demands that the host has the image, the reference of the cluster and nothing else.
func (l *lab) wantImage(host int, artefact string) hypervtest.File {
	l.t.Helper()
	files := l.filesIn(host, "images")
	if _, has := files[artefact]; !has || len(files) != 2 {
		l.t.Fatalf("host %d has %+v, want %s and its reference", host, files, artefact)
	}
	return files[artefact]
}

// upload returns the real file behind the only file in the first host's image folder.
func (l *lab) upload() (path string) {
	l.t.Helper()
	files := l.filesIn(0, "images")
	for name, f := range files {
		if len(files) == 1 && strings.Contains(name, ".upload-") {
			return f.Content
		}
	}
	l.t.Fatalf("the host has %+v, want one upload", files)
	return ""
}

func (l *lab) cmdletsOf(f func()) int64 {
	l.t.Helper()
	count := func() int64 {
		counts, err := l.Control.Counts(l.t.Context())
		ok(l.t, err)
		return counts.Ops[hypervtest.OpCmdlet].Calls
	}
	before := count()
	f()
	return count() - before
}

func qemuImg(t *testing.T, input []byte, args ...string) []byte {
	t.Helper()
	testenv.NeedImageTools(t)
	cmd := exec.Command("qemu-img", append(args, "in", "out")...)
	cmd.Dir = t.TempDir()
	ok(t, os.WriteFile(filepath.Join(cmd.Dir, "in"), input, 0o600))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("qemu-img: %v: %s", err, out)
	}
	output, err := os.ReadFile(filepath.Join(cmd.Dir, "out"))
	ok(t, err)
	return output
}

func vhdxOf(t *testing.T, raw []byte) []byte {
	return qemuImg(t, raw, "convert", "-f", "raw", "-O", "vhdx", "-o", "block_size=1M")
}

func TestImportStoresAVHDXOnEveryStandaloneHostAndOnceOnSharedStorage(t *testing.T) {
	t.Parallel()
	content := vhdxOf(t, rawDisk(5*mib))
	var cmdlets []int64
	for _, isCluster := range []bool{false, true} {
		l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: isCluster})
		var artefact string
		cmdlets = append(cmdlets, l.cmdletsOf(func() {
			var err error
			artefact, err = importFrom(t, l.d, content)
			ok(t, err)
		}))
		for host := range 2 {
			if stored, err := os.ReadFile(l.wantImage(host, artefact).Content); err != nil || !bytes.Equal(stored, content) {
				t.Fatalf("host %d has %d other bytes: %v", host, len(stored), err)
			}
		}
		if again, err := importFrom(t, l.d, content, iotest.ErrReader(errors.New("it is read again"))); again != artefact || err != nil {
			t.Errorf("the second import returned %q, %v", again, err)
		}
	}
	if cmdlets[1] >= cmdlets[0] {
		t.Errorf("the import ran %d cmdlets on shared storage and %d on two standalone hosts", cmdlets[1], cmdlets[0])
	}
}

func TestImportUploadsARawDiskAsAValidVHD(t *testing.T) {
	t.Parallel()
	l, raw := newLab(t, hypervtest.Options{}), rawDisk(3*mib+700)
	ok(t, l.Control.Fail(t.Context(), simapi.OpImportImage, string(simapi.CodeLocked), 1))
	_, err := importFrom(t, l.d, raw)
	wantError(t, err, hcp.CodeProviderUnavailable, "busy")
	for name, f := range l.filesIn(0, "images") {
		if strings.HasSuffix(name, ".vhd") {
			vhd, err := os.ReadFile(f.Content)
			ok(t, err)
			raw = slices.Concat(raw, make([]byte, mib-700))
			if !bytes.Equal(qemuImg(t, vhd, "convert", "-f", "vpc", "-O", "raw"), raw) {
				t.Error("QEMU reads another disk from the VHD")
			}
		}
	}
	artefact, err := importFrom(t, l.d, raw[:3*mib+700])
	ok(t, err)
	if f := l.wantImage(0, artefact); f.VirtualBytes != int64(len(raw)) {
		t.Errorf("the image has %d bytes, want %d", f.VirtualBytes, len(raw))
	}
}

func TestImportResumesAndRepairsAnInterruptedUpload(t *testing.T) {
	t.Parallel()
	l, raw := newLab(t, hypervtest.Options{}), rawDisk(33*mib)
	_, err := importFrom(t, l.d, raw, bytes.NewReader(raw[:32*mib+1]), iotest.ErrReader(io.ErrUnexpectedEOF))
	wantError(t, err, hcp.CodeUnavailable, "image_source")
	path := l.upload()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	ok(t, err)
	_, err = f.WriteAt([]byte("garbage where the image has zeros"), 18*mib)
	ok(t, errors.Join(err, f.Close()))

	restarted, writes := openDriver(t, l.Cluster), 0
	ctx := drivers.WithPermit(t.Context(), func() error { writes++; return nil })
	artefact, err := restarted.ImportImage(ctx, "test", sumOf(raw), int64(len(raw)), io.MultiReader(
		bytes.NewReader(raw[:16*mib+1]), midway(func() {
			if writes != 1 {
				t.Errorf("%d changes were sent for the intact segment, want only the rename", writes)
			}
		}), bytes.NewReader(raw[16*mib+1:32*mib+1]), midway(func() {
			if stored, _ := os.ReadFile(path); !bytes.Equal(stored, raw[:32*mib]) {
				t.Error("the damaged segment was not repaired")
			}
		}), bytes.NewReader(raw[32*mib+1:])))
	ok(t, err)
	l.wantImage(0, artefact)
}

func TestImportSkipsZeros(t *testing.T) {
	t.Parallel()
	l, raw, writes := newLab(t, hypervtest.Options{}), make([]byte, 48*mib), 0
	ctx := drivers.WithPermit(t.Context(), func() error { writes++; return nil })
	_, err := l.d.ImportImage(ctx, "test", sumOf(raw), int64(len(raw)), bytes.NewReader(raw))
	if err != nil || writes > 10 {
		t.Errorf("48 chunks of zeros took %d changes: %v", writes, err)
	}
}

func TestImportGoesOnWithoutHostsThatAreDownOrFull(t *testing.T) {
	t.Parallel()
	l, raw := newLab(t, hypervtest.Options{Hosts: 4}), rawDisk(17*mib)
	setDown := func(host int, isDown bool) {
		ok(t, l.Control.Host(t.Context(), simapi.HostRequest{Name: l.Hosts[host], Down: &isDown}))
	}
	setDown(0, true)
	l.Edit(func(w *hypervtest.World) { w.Hosts[3].DiskBytes = 30 * mib })
	artefact, err := importFrom(t, l.d, raw, bytes.NewReader(raw[:16*mib+1]), midway(func() { setDown(1, true) }), bytes.NewReader(raw[16*mib+1:]))
	ok(t, err)
	l.wantImage(2, artefact)
	ok(t, l.d.CheckArtefact(t.Context(), artefact))
	for name := range l.filesIn(3, "images") {
		if strings.HasSuffix(name, ".vhd") {
			t.Errorf("the full host keeps %s", name)
		}
	}
	if err := l.d.CheckArtefact(t.Context(), "other.vhdx"); !drivers.IsLocal(err) {
		t.Errorf("a host that is down may have the image, but the check says %v", err)
	}
	setDown(0, false)
	setDown(1, false)
	_, err = importFrom(t, l.d, raw)
	ok(t, err)
	l.wantImage(0, artefact)
	l.wantImage(1, artefact)
}

// Both importers write to one folder. One has the wrong content, which must not get into the other's file.
func TestConcurrentImportsDoNotDamageEachOther(t *testing.T) {
	t.Parallel()
	raw := rawDisk(17 * mib)
	wrong := bytes.Repeat([]byte{1}, len(raw))
	for _, cluster := range []hcp.ClusterID{"cl_hypervtest", "cl_other"} {
		l := newLab(t, hypervtest.Options{})
		other := openDriver(t, l.Cluster, func(c *drivers.Config) { c.Cluster = cluster })
		artefact, err := importFrom(t, l.d, raw, bytes.NewReader(raw[:16*mib+1]), midway(func() {
			_, err := importFrom(t, other, raw, bytes.NewReader(wrong))
			wantError(t, err, hcp.CodeInvalidRequest, "invalid_image")
		}), bytes.NewReader(raw[16*mib+1:]))
		if cluster == "cl_hypervtest" { // The cluster's new owner has taken the upload over.
			wantError(t, err, hcp.CodeProviderUnavailable, "busy")
			artefact, err = importFrom(t, l.d, raw)
		}
		ok(t, err)
		l.wantImage(0, artefact)
	}
}

func TestImportRefusesUnusableImagesAndLeavesNothing(t *testing.T) {
	t.Parallel()
	l, vhdx := newLab(t, hypervtest.Options{}), vhdxOf(t, rawDisk(3*mib))
	differencing := slices.Clone(vhdx)
	differencing[0x310004] = 2
	for says, content := range map[string][]byte{
		"differencing":  differencing,
		"cannot open":   vhdx[:mib],
		"VHDX or a raw": qemuImg(t, rawDisk(mib), "convert", "-f", "raw", "-O", "qcow2"),
		"empty":         {},
	} {
		_, err := importFrom(t, l.d, content)
		if wantError(t, err, hcp.CodeInvalidRequest, "invalid_image"); !strings.Contains(hcp.AsError(err).Message, says) {
			t.Errorf("got %v, want %q", err, says)
		}
		if files := l.filesIn(0, "images"); len(files) > 0 {
			t.Errorf("%s: the host keeps %+v", says, files)
		}
	}
}

func TestAnOfflineStorageIsNotAMissingImage(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{Hosts: 2, Cluster: true})
	for _, artefact := range []string{"", "*.vhdx", `..\x.vhdx`, `\\server\share\x.vhdx`, "missing.vhdx"} {
		wantError(t, l.d.CheckArtefact(t.Context(), artefact), hcp.CodeInvalidRequest, "invalid_artefact")
	}
	ok(t, l.d.CheckArtefact(t.Context(), l.Path+`\images\`+hypervtest.Image))
	l.Edit(func(w *hypervtest.World) { w.Hosts[0].StorageOffline, w.Hosts[1].StorageOffline = true, true })
	wantError(t, l.d.CheckArtefact(t.Context(), hypervtest.Image), hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
	_, err := importFrom(t, l.d, rawDisk(mib))
	wantError(t, err, hcp.CodeProviderUnavailable, drivers.ReasonStorageOffline)
}

func TestPruneDeletesAnImageWithItsLastReference(t *testing.T) {
	t.Parallel()
	l, raw := newLab(t, hypervtest.Options{}), rawDisk(mib)
	artefact, err := importFrom(t, l.d, raw)
	ok(t, err)
	asOther := func(c *drivers.Config) { c.Cluster = "cl_other" }
	_, err = importFrom(t, openDriver(t, l.Cluster, asOther), raw)
	ok(t, err)
	restarted, other := openDriver(t, l.Cluster), openDriver(t, l.Cluster, asOther)
	for _, step := range []struct {
		d      *hyperv.Driver
		dryRun bool
		kept   string
		files  int
	}{
		{l.d, false, "it was imported less than two minutes ago", 3},
		{restarted, false, "another cluster also imported it", 2},
		{restarted, false, "it was imported by another cluster", 2},
		{other, true, "", 2},
		{other, false, "", 0},
	} {
		if unused, err := step.d.PruneImages(t.Context(), []string{artefact}, false); err != nil || len(unused) > 0 {
			t.Fatalf("an image to keep is listed: %+v, %v", unused, err)
		}
		unused, err := step.d.PruneImages(t.Context(), nil, step.dryRun)
		if files := l.filesIn(0, "images"); err != nil || len(unused) != 1 || unused[0].KeptBecause != step.kept || len(files) != step.files {
			t.Fatalf("got %+v, %v and %d files, want %q and %d files", unused, err, len(files), step.kept, step.files)
		}
	}
}

// largeDisk yields a disk in which every MiB starts with 64 KiB of random bytes.
type largeDisk struct {
	random *rand.ChaCha8
	at     int
}

func (d *largeDisk) Read(p []byte) (int, error) {
	p = p[:min(len(p), 64<<10-d.at%(64<<10))]
	if clear(p); d.at%mib < 64<<10 {
		_, _ = d.random.Read(p)
	}
	d.at += len(p)
	return len(p), nil
}

func TestImportOf2GiBTakesConstantMemory(t *testing.T) {
	const size, part = 2 << 30, 128 * mib
	sum := sha256.New()
	_, err := io.CopyN(sum, &largeDisk{random: rand.NewChaCha8([32]byte{})}, size)
	ok(t, err)
	l := newLab(t, hypervtest.Options{}, func(c *drivers.Config) { c.CallTimeout = 2 * time.Minute })
	var heaps []int
	measure := midway(func() {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		heaps = append(heaps, int(stats.HeapAlloc/mib))
	})
	disk, parts := &largeDisk{random: rand.NewChaCha8([32]byte{})}, []io.Reader{}
	for range size / part {
		parts = append(parts, measure, io.LimitReader(disk, part))
	}
	artefact, err := l.d.ImportImage(t.Context(), "large", fmt.Sprintf("%x", sum.Sum(nil)), size, io.MultiReader(append(parts, measure)...))
	ok(t, err)
	t.Logf("live heap in MiB after each 128 MiB: %v", heaps)
	if growth := slices.Max(heaps) - heaps[0]; growth > 48 || l.wantImage(0, artefact).VirtualBytes != size {
		t.Errorf("the heap grew by %d MiB, and the image is %+v", growth, l.wantImage(0, artefact))
	}
}
