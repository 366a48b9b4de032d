// Package qcow2 reads disk images on another host with few requests, and never opens a file that an image names.
// It follows docs/interop/qcow2.rst of QEMU. Start reading at Chain.Read.
package qcow2

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// ErrUnsupported is the cause of the errors for an image that is damaged, or uses a feature that only QEMU reads.
var ErrUnsupported = errors.New("the qcow2 image cannot be read in place")

func unsupported(why string) error { return fmt.Errorf("%w: %s", ErrUnsupported, why) }

// header is the start of an image. In version 2, it ends before Incompatible.
type header struct {
	Magic, Version                 uint32
	BackingOffset                  uint64
	BackingLength, ClusterBits     uint32
	Size                           uint64
	Encryption, L1Entries          uint32
	L1Offset                       uint64
	_                              [24]byte // Reference counts and snapshots.
	Incompatible, _, Autoclear     uint64
	RefcountOrder, ExtensionsStart uint32
	Compression                    uint8
}

const (
	magic = 0x514649fb

	// These are the incompatible features that the package reads.
	featureStaleRefcounts  = 1 << 0
	featureCompressionType = 1 << 3

	compressionZstd = 1

	entryBytes      = 8
	entryOffset     = 0x00ff_ffff_ffff_fe00
	entryZero       = 1 << 0
	entryCompressed = 1 << 62
	maxTableBytes   = 32 << 20 // This is QEMU's limit for the L1 table.
	minClusterBits  = 9
	maxClusterBits  = 21
)

// Image is a qcow2 or raw file. It is not safe for concurrent use.
type Image struct {
	file  io.ReaderAt
	isRaw bool
	header

	l1      []uint64
	l2      []uint64 // the table that was read last
	l2Index uint64
}

// Raw returns a raw file as an image.
func Raw(file io.ReaderAt, size int64) *Image {
	return &Image{file: file, isRaw: true, header: header{Size: uint64(size)}}
}

// Open reads the header of a qcow2 file.
func Open(file io.ReaderAt) (*Image, error) {
	img := &Image{file: file}
	head, err := img.bytesAt(0, binary.Size(img.header))
	if err == nil {
		err = binary.Read(bytes.NewReader(head), binary.BigEndian, &img.header)
	}
	if err != nil {
		return nil, err
	}
	if img.Version == 2 {
		img.Incompatible, img.Autoclear = 0, 0
	}
	if img.Incompatible&featureCompressionType == 0 {
		img.Compression = 0
	}
	switch {
	case img.Magic != magic || img.Version != 2 && img.Version != 3:
		return nil, unsupported("it has no header of version 2 or 3")
	case img.Encryption != 0 || img.Incompatible&^(featureStaleRefcounts|featureCompressionType) != 0 || img.Compression > compressionZstd:
		return nil, unsupported("it is encrypted or marked as corrupt, or has subclusters or a data file")
	case img.ClusterBits < minClusterBits || img.ClusterBits > maxClusterBits || img.L1Entries > maxTableBytes/entryBytes:
		return nil, unsupported("its clusters or its L1 table have an invalid size")
	case img.Size > uint64(img.L1Entries)<<img.tableBits():
		return nil, unsupported("its L1 table is too small")
	}
	return img, nil
}

// DiskBytes is the size of the disk in the image.
func (img *Image) DiskBytes() int64 { return int64(img.Size) }

// HasBacking reports whether the image is an overlay.
func (img *Image) HasBacking() bool { return img.BackingOffset != 0 && img.BackingLength != 0 }

// IsVersion3 reports whether the image can have bitmaps, and tells zeros from clusters that were never written.
func (img *Image) IsVersion3() bool { return img.Version == 3 }

func (img *Image) clusterBytes() int64 { return 1 << img.ClusterBits }

// tableBits is the logarithm of how much of the disk one L2 table covers.
func (img *Image) tableBits() uint32 { return 2*img.ClusterBits - 3 }

// readAt fills p. Like QEMU, it takes anything past the end of the file for zeros.
func (img *Image) readAt(p []byte, offset int64) error {
	n, err := img.file.ReadAt(p, offset)
	if err != io.EOF {
		return err
	}
	clear(p[n:])
	return nil
}

func (img *Image) bytesAt(offset uint64, length int) ([]byte, error) {
	p := make([]byte, length)
	return p, img.readAt(p, int64(offset))
}

func (img *Image) tableAt(offset uint64, entries int) ([]uint64, error) {
	if offset%uint64(img.clusterBytes()) != 0 || offset > entryOffset {
		return nil, unsupported("a table has an invalid offset")
	}
	raw, err := img.bytesAt(offset, entries*entryBytes)
	if err != nil {
		return nil, err
	}
	table := make([]uint64, entries)
	_, err = binary.Decode(raw, binary.BigEndian, table)
	return table, err
}

// tableOffset returns where an L2 table is in the file, or 0 if the image does not have it.
func (img *Image) tableOffset(index uint64) (_ uint64, err error) {
	if img.l1 == nil {
		if img.l1, err = img.tableAt(img.L1Offset, int(img.L1Entries)); err != nil {
			return 0, err
		}
	}
	return img.l1[index] & entryOffset, nil
}

// entry returns the L2 entry for an offset of the disk, which is 0 if the image has nothing there.
func (img *Image) entry(offset int64) (uint64, error) {
	index, entries := uint64(offset)>>img.tableBits(), img.clusterBytes()/entryBytes
	at, err := img.tableOffset(index)
	if at == 0 {
		return 0, err
	}
	if img.l2 == nil || img.l2Index != index {
		if img.l2, err = img.tableAt(at, int(entries)); err != nil {
			return 0, err
		}
		img.l2Index = index
	}
	entry := img.l2[offset>>img.ClusterBits%entries]
	if entry&entryCompressed == 0 && entry&entryOffset%uint64(img.clusterBytes()) != 0 {
		return 0, unsupported("a cluster has an invalid offset")
	}
	return entry, nil
}

func isPresent(entry uint64) bool { return entry&(entryCompressed|entryZero|entryOffset) != 0 }

// Range is a range of the disk in bytes.
type Range struct{ Offset, Length int64 }

func (r Range) end() int64 { return r.Offset + r.Length }

// extend appends r, which starts at or after the end of the last range.
func extend(ranges []Range, r Range) []Range {
	if last := len(ranges) - 1; last >= 0 && ranges[last].end() == r.Offset {
		ranges[last].Length += r.Length
		return ranges
	}
	return append(ranges, r)
}

var errNoZeros = unsupported("it does not record zeros")

// Written returns the ranges for which the image has data or zeros of its own.
func (img *Image) Written() (ranges []Range, _ error) {
	if !img.IsVersion3() {
		return nil, errNoZeros
	}
	for at := int64(0); at < img.DiskBytes(); at += img.clusterBytes() {
		entry, err := img.entry(at)
		if err != nil {
			return nil, err
		}
		if isPresent(entry) {
			ranges = extend(ranges, Range{at, min(img.clusterBytes(), img.DiskBytes()-at)})
		}
	}
	return ranges, nil
}
