package diskcopy

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

// Stream is a converted disk that is read from start to end.
type Stream struct {
	Size int64
	// Send writes the whole disk, and can be called again. It returns the errors of w unchanged, and others as *hcp.Error.
	Send func(w io.Writer) error
	// TempDir is removed when the copy ends.
	TempDir string
	// Passphrase is that of the source's drivers.DiskLayer.
	Passphrase drivers.WrappedPassphrase

	// These are as in drivers.RawDisk, and Changes returns errors as Send does. Send is nil if only they can be read.
	Point, Since string
	Changes      drivers.DiskParts
}

const (
	// extentsFile has the output of qemu-img map, which is too large for memory if a disk is fragmented.
	extentsFile = "extents.json"
	// sendSize is a quarter of the largest pipe, so that the writer and the reader rarely wait for each other.
	sendSize = 256 << 10
)

// extent is a range of the disk, as qemu-img map describes it.
type extent struct {
	Start, Length int64
	Zero, Data    bool
	Depth         int    // 0 is the top layer
	Offset        *int64 // in that layer's file; nil if the data is compressed
}

// stream reads a raw disk straight from its layers where it can, which saves the time and space of a second copy.
func (t *transfer) stream(ctx context.Context) (Stream, error) {
	size, extents := t.size(), t.eachExtent
	if t.Format != hcp.FormatRaw || !t.mapLayers(ctx) {
		if err := t.convert(ctx, layer{"disk", t.Format}); err != nil {
			return Stream{}, err
		}
		info, err := os.Stat(filepath.Join(t.dir, t.layers[0].name))
		if err != nil {
			return Stream{}, scratchError(err)
		}
		size = info.Size()
		extents = func(visit func(extent) error) error { return visit(extent{Length: size, Offset: new(int64)}) }
	}
	send := func(w io.Writer) error { return t.sendExtents(w, size, extents) }
	return Stream{Size: size, TempDir: t.dir, Send: send, Passphrase: t.passphrase}, nil
}

// mapLayers writes extentsFile, and reports whether that locates all of the disk's data. It leaves every error to the
// conversion that follows, which either copes with the cause or reports it.
func (t *transfer) mapLayers(ctx context.Context) bool {
	top := len(t.layers) - 1
	if top < 0 || t.layers[top].format != hcp.FormatQCOW2 && t.layers[top].format != hcp.FormatRaw {
		return false
	}
	if top > 0 { // The layers below are an image, which is small and often compressed.
		base := *t
		if base.layers = t.layers[:top]; base.convert(ctx, layer{"base", hcp.FormatRaw}) != nil {
			return false
		}
		t.layers = []layer{base.layers[0], t.layers[top]}
	}
	out, err := os.Create(filepath.Join(t.dir, extentsFile))
	if err != nil {
		return false
	}
	err = t.runTool(ctx, diskfile.Tool{Path: qemuImg, Memory: qemuImgMemory, Stdout: out},
		invalidDisk("qemu-img cannot map it"), "map", "--output=json", imageSpec(t.layers))
	return errors.Join(err, out.Close()) == nil && t.eachExtent(func(extent) error { return nil }) == nil
}

// eachExtent visits the extents of extentsFile, and then the zeros that round the disk up to its recorded size.
func (t *transfer) eachExtent(visit func(extent) error) error {
	f, err := os.Open(filepath.Join(t.dir, extentsFile))
	if err != nil {
		return scratchError(err)
	}
	defer func() { _ = f.Close() }()
	list, at, size := json.NewDecoder(f), int64(0), t.size()
	if _, err := list.Token(); err != nil {
		return scratchError(err)
	}
	for list.More() {
		var e extent
		if err := list.Decode(&e); err != nil {
			return scratchError(err)
		}
		isLocated := e.Zero || e.Data && e.Offset != nil && e.Depth < len(t.layers)
		if !isLocated || e.Start != at || e.Length > size-at {
			return invalidDisk("its data cannot be read in place")
		}
		if err := visit(e); err != nil {
			return err
		}
		at += e.Length
	}
	if _, err := list.Token(); err != nil { // A list that breaks off must not end in zeros.
		return scratchError(err)
	}
	return visit(extent{Start: at, Length: size - at, Zero: true})
}

func (t *transfer) sendExtents(w io.Writer, size int64, extents func(visit func(extent) error) error) error {
	files := make([]*os.File, len(t.layers)) // by depth
	for i, l := range t.layers {
		f, err := os.Open(filepath.Join(t.dir, l.name))
		if err != nil {
			return scratchError(err)
		}
		defer func() { _ = f.Close() }()
		files[len(files)-1-i] = f
	}
	buffer, zeros := make([]byte, sendSize), make([]byte, sendSize)
	return extents(func(e extent) error {
		for done := int64(0); done < e.Length; {
			part := zeros[:min(sendSize, e.Length-done)]
			if !e.Zero {
				part = buffer[:len(part)]
				n, err := files[e.Depth].ReadAt(part, *e.Offset+done)
				if err != nil && err != io.EOF {
					return scratchError(err)
				}
				clear(part[n:]) // QEMU reads anything past the end of a file as zeros.
			}
			if _, err := w.Write(part); err != nil {
				return err
			}
			done += int64(len(part))
			t.monitor.report(sending, e.Start+done, size)
		}
		return nil
	})
}
