package qcow2

import "encoding/binary"

const (
	autoclearBitmaps = 1 << 0 // A program that writes without knowing of bitmaps clears it.
	extensionBitmaps = 0x23852875

	bitmapInUse    = 1 << 0
	bitmapAuto     = 1 << 1
	bitmapTypeDiff = 1
	tableAllOnes   = 1 << 0

	maxGranularityBits = 31
)

// bitmapEntry starts each entry of the bitmap directory.
type bitmapEntry struct {
	TableOffset           uint64
	TableEntries, Flags   uint32
	Type, GranularityBits uint8
	NameLength            uint16
	ExtraLength           uint32
}

// Bitmap is a persistent dirty bitmap, as QEMU last stored it.
type Bitmap struct {
	Name  string
	entry bitmapEntry
}

// IsComplete reports whether the bitmap has every write since it was added. That is not so while QEMU has the image
// open, after QEMU has crashed, or if the bitmap is disabled.
func (b Bitmap) IsComplete() bool {
	e := b.entry
	return e.Flags&(bitmapInUse|bitmapAuto) == bitmapAuto && e.Type == bitmapTypeDiff && e.ExtraLength == 0
}

func padded(length int) int { return (length + 7) &^ 7 }

// Bitmaps lists the image's bitmaps.
func (img *Image) Bitmaps() (bitmaps []Bitmap, _ error) {
	if img.Autoclear&autoclearBitmaps == 0 {
		return nil, nil
	}
	directory, err := img.bitmapDirectory()
	for len(directory) > 0 && err == nil {
		var e bitmapEntry
		n, decodeErr := binary.Decode(directory, binary.BigEndian, &e)
		end := n + int(e.ExtraLength) + int(e.NameLength)
		if decodeErr != nil || padded(end) > len(directory) {
			return nil, unsupported("its bitmap directory is damaged")
		}
		bitmaps, directory = append(bitmaps, Bitmap{string(directory[end-int(e.NameLength) : end]), e}), directory[padded(end):]
	}
	return bitmaps, err
}

func (img *Image) bitmapDirectory() ([]byte, error) {
	first, err := img.bytesAt(0, int(img.clusterBytes()))
	if err != nil {
		return nil, err
	}
	for at := int(img.ExtensionsStart); at < len(first); {
		var extension struct {
			Type, Length                   uint32
			_                              uint64
			DirectoryBytes, DirectoryStart uint64
		}
		if _, err := binary.Decode(first[at:], binary.BigEndian, &extension); err != nil || extension.Type == 0 {
			break
		}
		if extension.Type == extensionBitmaps && extension.DirectoryBytes <= maxTableBytes && extension.DirectoryStart <= entryOffset {
			return img.bytesAt(extension.DirectoryStart, int(extension.DirectoryBytes))
		}
		at += 8 + padded(int(extension.Length))
	}
	return nil, nil
}

// Dirty returns the ranges that a complete bitmap marks.
func (img *Image) Dirty(b Bitmap) (ranges []Range, _ error) {
	if !b.IsComplete() || b.entry.GranularityBits < minClusterBits || b.entry.GranularityBits > maxGranularityBits {
		return nil, unsupported("the bitmap " + b.Name + " is incomplete")
	}
	size, grain := img.DiskBytes(), int64(1)<<b.entry.GranularityBits
	covered := grain * 8 * img.clusterBytes() // by one cluster of the bitmap
	if int64(b.entry.TableEntries) != (size+covered-1)/covered {
		return nil, unsupported("the bitmap " + b.Name + " has another size than the disk")
	}
	table, err := img.tableAt(b.entry.TableOffset, int(b.entry.TableEntries))
	if err != nil {
		return nil, err
	}
	for i, entry := range table {
		start := int64(i) * covered
		end := min(start+covered, size)
		if entry&entryOffset == 0 {
			if entry&tableAllOnes != 0 {
				ranges = extend(ranges, Range{start, end - start})
			}
			continue
		}
		bits, err := img.bytesAt(entry&entryOffset, int(img.clusterBytes()))
		if err != nil {
			return nil, err
		}
		for bit, at := 0, start; at < end; bit, at = bit+1, at+grain {
			if bits[bit/8]>>(bit%8)&1 != 0 {
				ranges = extend(ranges, Range{at, min(grain, end-at)})
			}
		}
	}
	return ranges, nil
}
