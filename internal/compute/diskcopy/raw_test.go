package diskcopy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
	"github.com/lotuscloud/hcp/internal/compute/diskimage"
)

// rawSource answers a drivers.RawRead with a file, and counts how often that is read.
type rawSource struct {
	path  string
	holes []drivers.DiskRange
	end   func() error // ends each read
	reads int
}

func (s *rawSource) ReadDisk(ctx context.Context, _ drivers.Token, _ hcp.ProviderRef, _ string,
	receive func(drivers.DiskLayer) error) error {
	content, err := os.ReadFile(s.path)
	if _, isAsked := drivers.RawReadOf(ctx); !isAsked || err != nil {
		return errors.Join(errors.New("no raw disk is available"), err)
	}
	return receive(drivers.DiskLayer{Raw: &drivers.RawDisk{Size: int64(len(content)), Holes: s.holes,
		Read: func(visit func(int64, []byte) error) error {
			s.reads++
			const step = 100_000 // It is no multiple of a cluster.
			for at := 0; at < len(content); at += step {
				if err := visit(int64(at), content[at:min(at+step, len(content))]); err != nil {
					return err
				}
			}
			return s.end()
		}}})
}

func (w workshop) rawSource() *rawSource {
	w.run("qemu-img create -f raw in 9437696") // 9 MiB and a sector
	w.run("qemu-io -f raw -c write__-P__1__4k__1M -c write__-P__2__9M__512 in")
	return &rawSource{path: filepath.Join(w.dir, "in"), end: func() error { return nil }}
}

// stream writes the file "out", and requires that nothing but before puts data into the scratch directory.
func (w workshop) stream(from Source, format hcp.ImageFormat, before func(drivers.DiskFile)) error {
	scratch := w.TempDir()
	to := WriteFunc(func(_ context.Context, file drivers.DiskFile) error {
		files := func() []string {
			names, _ := filepath.Glob(filepath.Join(scratch, "*", "*"))
			return slices.DeleteFunc(names, func(name string) bool { return filepath.Base(name) == "blank" })
		}
		atFirst := files()
		before(file)
		spooled := files()
		f, err := os.Create(filepath.Join(w.dir, "out"))
		if err != nil {
			return err
		}
		out, sum := &diskfile.SparseWriter{File: f}, sha256.New()
		_, err = io.CopyBuffer(io.MultiWriter(out, sum), io.NewSectionReader(file.Content, 0, file.Size), make([]byte, 1<<20))
		if used := files(); len(atFirst) > 0 || len(used) > len(spooled) {
			w.Errorf("the scratch directory has %v", used)
		}
		if err := errors.Join(err, f.Truncate(out.Size), f.Close()); err != nil {
			return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the upload broke off")
		}
		if fmt.Sprintf("%x", sum.Sum(nil)) != file.SHA256() {
			return drivers.ChecksumMismatch()
		}
		return nil
	})
	_, err := New(scratch).Copy(w.Context(), Request{From: from, To: to, SizeGiB: 1, Format: format, Raw: &drivers.RawRead{}}, func(int) {})
	return err
}

func TestARawDiskIsStreamed(t *testing.T) {
	holes := []drivers.DiskRange{{Offset: 0, Length: 100}, {Offset: 2<<20 + 7, Length: 6 << 20}}
	for name, c := range map[string]struct {
		format hcp.ImageFormat
		holes  []drivers.DiskRange
		before func(drivers.DiskFile)
		reads  int
	}{
		"raw":                    {hcp.FormatRaw, nil, func(drivers.DiskFile) {}, 1},
		"qcow2":                  {hcp.FormatQCOW2, nil, func(drivers.DiskFile) {}, 2},
		"qcow2 with known holes": {hcp.FormatQCOW2, holes, func(drivers.DiskFile) {}, 1},
		"vmdk":                   {hcp.FormatVMDK, holes, func(drivers.DiskFile) {}, 2},
		"vhdx":                   {hcp.FormatVHDX, holes, func(drivers.DiskFile) {}, 1},
		"the checksum first":     {hcp.FormatQCOW2, holes, func(f drivers.DiskFile) { f.SHA256() }, 1},
		"a part first":           {hcp.FormatQCOW2, holes, func(f drivers.DiskFile) { _, _ = f.Content.ReadAt(make([]byte, 9), 1<<19) }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorkshop(t)
			from := w.rawSource()
			from.holes = c.holes
			if err := w.stream(from, c.format, c.before); err != nil || from.reads != c.reads {
				t.Fatalf("the source was read %d times: %v", from.reads, err)
			}
			w.run("qemu-img compare -f raw -F " + string(c.format) + " in out")
			if c.format == hcp.FormatRaw {
				return
			}
			most := int64(4 << 20)
			if c.format == hcp.FormatVHDX { // It has 8 MiB when it is empty, and larger blocks.
				most += 9 << 20
			}
			if info, err := os.Stat(filepath.Join(w.dir, "out")); err != nil || info.Size() > most {
				t.Errorf("the image is not sparse: %+v, %v", info, err)
			}
			w.run("qemu-img check out")
			if c.format == hcp.FormatVMDK { // Its grains cannot be overwritten.
				return
			}
			w.run("qemu-io -c write__1023M__1M -c write__0__3M out")
			w.run("qemu-img check out")
		})
	}
}

func TestAFileThatOnlyQEMUReadsIsStoredAfterAll(t *testing.T) {
	w := newWorkshop(t)
	w.rawSource()
	w.run("qemu-img convert -O vmdk -o subformat=monolithicSparse in sparse")
	from := ReadFunc(func(ctx context.Context, receive func(drivers.DiskLayer) error) error {
		content, err := os.ReadFile(filepath.Join(w.dir, "sparse"))
		if err != nil {
			return err
		}
		file := drivers.DiskLayer{Format: hcp.FormatVMDK, Content: bytes.NewReader(content)}
		if _, isAsked := drivers.RawReadOf(ctx); !isAsked {
			return receive(file)
		}
		read := func(visit func(int64, []byte) error) error { return diskimage.Decode(file, visit) }
		return receive(drivers.DiskLayer{Raw: &drivers.RawDisk{Read: read}})
	})
	to := target{path: filepath.Join(w.dir, "out")}
	request := Request{From: from, To: to, SizeGiB: 1, Format: hcp.FormatQCOW2, Raw: &drivers.RawRead{}}
	if _, err := New(t.TempDir()).Copy(t.Context(), request, func(int) {}); err != nil {
		t.Fatal(err)
	}
	w.run("qemu-img compare -f raw -F qcow2 in out")
}

func TestAStreamedCopyNeverSucceedsWithPartOfADisk(t *testing.T) {
	damaged := hcp.Errorf(hcp.CodeVerificationFailed, "backup_damaged", "it is damaged")
	for name, c := range map[string]struct {
		change func(*rawSource)
		reason string
	}{
		"an error after the last byte": {func(s *rawSource) { s.end = func() error { return damaged } }, "backup_damaged"},
		"data in a hole":               {func(s *rawSource) { s.holes[0].Offset = 0 }, "transfer_interrupted"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorkshop(t)
			from := w.rawSource()
			from.holes = []drivers.DiskRange{{Offset: 2 << 20, Length: 1 << 20}}
			c.change(from)
			var size int64
			err := w.stream(from, hcp.FormatQCOW2, func(f drivers.DiskFile) { size = f.Size })
			if err == nil || hcp.AsError(err).Reason != c.reason {
				t.Errorf("the error is %v", err)
			}
			if info, err := os.Stat(filepath.Join(w.dir, "out")); err != nil || info.Size() >= size {
				t.Errorf("the target got the whole file: %v", err)
			}
		})
	}
}
