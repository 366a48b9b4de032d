package diskcopy

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

// store passes a raw disk of 1 GiB to use. The files are its layers, whose extensions are their formats.
func (w workshop) store(files []string, use func(Stream) error) error {
	var layers []drivers.DiskLayer
	for _, name := range files {
		layers = append(layers, w.layer(name, hcp.ImageFormat(filepath.Ext(name)[1:])))
	}
	_, err := New(w.TempDir()).Copy(w.Context(), Request{From: source{layers: func(context.Context) []drivers.DiskLayer { return layers }},
		SizeGiB: 1, Format: hcp.FormatRaw, Store: func(_ context.Context, s Stream) (string, error) { return "", use(s) }}, func(int) {})
	return err
}

func TestAStreamHasWhatQEMUReads(t *testing.T) {
	const (
		compress = "qemu-img convert -c -O qcow2 a.raw a.qcow2;"
		overlay  = "qemu-img create -f qcow2 -F qcow2 -b "
		change   = ";qemu-io -c write__-P__3__7M__513k -c write__-z__64k__64k -c write__-P__4__4k__512 "
	)
	for name, c := range map[string]struct {
		commands, files string
		isConverted     bool
	}{
		"raw":                    {"true", "a.raw", false},
		"ending inside a sector": {"truncate -s 3145828 a.raw", "a.raw", false},
		"version 2":              {"qemu-img convert -O qcow2 -o compat=0.10 a.raw a.qcow2", "a.qcow2", false},
		"preallocated":           {"qemu-img create -f qcow2 -o preallocation=metadata a.qcow2 8M" + change + "a.qcow2", "a.qcow2", false},
		"on a compressed image":  {compress + overlay + "a.qcow2 b.qcow2 1G" + change + "-c write__1023M__1M b.qcow2", "a.qcow2 b.qcow2", false},
		"subclusters":            {compress + overlay + "a.qcow2 -o extended_l2=on b.qcow2 8M" + change + "b.qcow2", "a.qcow2 b.qcow2", false},
		"smaller than its image": {compress + overlay + "a.qcow2 b.qcow2 2M", "a.qcow2 b.qcow2", false},
		"three layers and a snapshot": {compress + overlay + "a.qcow2 b.qcow2 2M;" + overlay + "b.qcow2 c.qcow2 8M;" +
			"qemu-io -c write__0__256k c.qcow2;qemu-img snapshot -c old c.qcow2" + change + "c.qcow2", "a.qcow2 b.qcow2 c.qcow2", false},
		"a compressed cluster":  {compress + overlay + "a.qcow2 b.qcow2 8M" + change + "-c write__-c__5M__64k b.qcow2", "a.qcow2 b.qcow2", true},
		"on an oversized image": {compress + "qemu-img resize a.qcow2 2G;" + overlay + "a.qcow2 b.qcow2 1G", "a.qcow2 b.qcow2", true},
		"VHDX":                  {"qemu-img convert -O vhdx a.raw a.vhdx", "a.vhdx", true},
	} {
		t.Run(name, func(t *testing.T) {
			w, files := newWorkshop(t), strings.Fields(c.files)
			w.run("qemu-img create -f raw a.raw 3146240") // 3 MiB and a sector
			w.run("qemu-io -f raw -c write__-P__1__0__1M -c write__-P__2__3M__512 a.raw")
			for command := range strings.SplitSeq(c.commands, ";") {
				w.run(command)
			}
			f, err := os.Create(filepath.Join(w.dir, "out"))
			if err != nil {
				t.Fatal(err)
			}
			out := &diskfile.SparseWriter{File: f}
			err = w.store(files, func(s Stream) error {
				if _, err := os.Stat(filepath.Join(s.TempDir, "disk")); (err == nil) != c.isConverted {
					t.Errorf("the disk has a second copy: %t", err == nil)
				}
				closed, broken := io.Pipe()
				_ = closed.Close()
				if err := s.Send(broken); err != io.ErrClosedPipe {
					t.Errorf("a closed pipe gives %v", err)
				}
				return s.Send(out)
			})
			if err := errors.Join(err, f.Truncate(out.Size), f.Close()); err != nil || out.Size != 1<<30 {
				t.Fatalf("got %d bytes: %v", out.Size, err)
			}
			w.run("qemu-img compare -F raw " + files[len(files)-1] + " out")
		})
	}
}

func TestAStreamIsNeverPartOfADisk(t *testing.T) {
	w := newWorkshop(t)
	w.run("qemu-img create -f qcow2 large.qcow2 1025M")
	err := w.store([]string{"large.qcow2"}, func(Stream) error { return nil })
	if err == nil || hcp.AsError(err).Reason != "invalid_disk" {
		t.Errorf("a disk that exceeds its recorded size gives %v", err)
	}

	w.run("qemu-img create -f qcow2 small.qcow2 1M")
	err = w.store([]string{"small.qcow2"}, func(s Stream) error {
		w.run("truncate -s -2 " + filepath.Join(s.TempDir, extentsFile))
		return s.Send(io.Discard)
	})
	if err == nil || hcp.AsError(err).Reason != "scratch_dir" {
		t.Errorf("a list of extents that breaks off gives %v", err)
	}
}
