package diskimage

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math/bits"

	"github.com/lotuscloud/hcp/drivers"
)

// These follow MS-VHDX. A GUID is given as the bytes in the file.
const (
	vhdxRegionTable = 192 << 10
	vhdxTableBytes  = 64 << 10
	vhdxAlignment   = 1 << 20
	vhdxMaxBlock    = 256 << 20
	vhdxMaxBytes    = 64 << 40

	regionBAT      = "\x66\x77\xc2\x2d\x23\xf6\x00\x42\x9d\x64\x11\x5e\x9b\xfd\x4a\x08"
	regionMetadata = "\x06\xa2\x7c\x8b\x90\x47\x9a\x4b\xb8\xfe\x57\x5f\x05\x0f\x88\x6e"
	itemParameters = "\x37\x67\xa1\xca\x36\xfa\x43\x4d\xb3\xb6\x33\xf0\xaa\x44\xe7\x6b"
	itemDiskSize   = "\x24\x42\xa5\x2f\x1b\xcd\x76\x48\xb2\x11\x5d\xbe\xd8\x3b\xf4\xb8"
	itemSectorSize = "\x1d\xbf\x41\x81\x6f\xa9\x09\x47\xba\x47\xf2\x33\xa8\xfa\xab\x5f"

	vhdxIsFixed, vhdxHasParent = 1 << 0, 1 << 1

	// The states of a block up to blockUnmapped mean that the file has no data for it.
	blockState, blockUnmapped, blockPresent = 7, 3, 6

	// vhdxReadBytes is how much of a file is requested at once.
	vhdxReadBytes = 4 << 20
)

// vhdxLayout says where a VHDX has its block allocation table (BAT).
type vhdxLayout struct {
	diskBytes, blockBytes int64
	isFixed               bool
	bat, batBytes         int64
}

func bytesAt(file io.ReaderAt, offset, length int64) ([]byte, error) {
	p := make([]byte, length)
	_, err := io.ReadFull(io.NewSectionReader(file, offset, length), p)
	return p, unexpectedEOF(err)
}

// entryNamed returns what follows the GUID in an entry of the region table or the metadata table. It is zeros if there is none.
func entryNamed(entries []byte, count int, guid string) []byte {
	const entryBytes = 32
	for i := range min(count, len(entries)/entryBytes) {
		if entry := entries[i*entryBytes:][:entryBytes]; string(entry[:len(guid)]) == guid {
			return entry[len(guid):]
		}
	}
	return zeros[:entryBytes]
}

func readVHDXLayout(file io.ReaderAt) (l vhdxLayout, _ error) {
	le := binary.LittleEndian
	regions, err := bytesAt(file, vhdxRegionTable, vhdxTableBytes)
	if err != nil {
		return l, err
	}
	sum, count := le.Uint32(regions[4:]), int(le.Uint32(regions[8:]))
	clear(regions[4:8])
	if !bytes.HasPrefix(regions, []byte("regi")) || sum != crc32.Checksum(regions, crc32.MakeTable(crc32.Castagnoli)) {
		return l, unsupported("the region table of the VHDX is damaged")
	}
	bat, metadata := entryNamed(regions[16:], count, regionBAT), int64(le.Uint64(entryNamed(regions[16:], count, regionMetadata)))
	l.bat, l.batBytes = int64(le.Uint64(bat)), int64(le.Uint32(bat[8:]))
	items, err := bytesAt(file, metadata, vhdxTableBytes)
	if err != nil {
		return l, err
	}
	values := map[string][]byte{}
	for _, guid := range []string{itemParameters, itemDiskSize, itemSectorSize} {
		offset := int64(le.Uint32(entryNamed(items[32:], int(le.Uint16(items[10:])), guid)))
		if offset < vhdxTableBytes {
			return l, unsupported("the metadata of the VHDX is incomplete")
		}
		if values[guid], err = bytesAt(file, metadata+offset, 8); err != nil {
			return l, err
		}
	}
	flags := le.Uint32(values[itemParameters][4:])
	l.diskBytes, l.blockBytes = int64(le.Uint64(values[itemDiskSize])), int64(le.Uint32(values[itemParameters]))
	l.isFixed = flags&vhdxIsFixed != 0
	if flags&vhdxHasParent != 0 || le.Uint32(values[itemSectorSize]) != sectorBytes {
		return l, unsupported("the VHDX has a parent or large sectors")
	}
	if !l.hasValidSizes() {
		return l, unsupported("the VHDX has an invalid size")
	}
	return l, nil
}

func (l vhdxLayout) hasValidSizes() bool {
	return bits.OnesCount64(uint64(l.blockBytes)) == 1 && l.blockBytes >= vhdxAlignment && l.blockBytes <= vhdxMaxBlock &&
		l.diskBytes > 0 && l.diskBytes <= vhdxMaxBytes && l.entryOf(l.blocks()-1) < l.batBytes
}

func (l vhdxLayout) blocks() int64 { return divideUp(l.diskBytes, l.blockBytes) }

// entryOf returns the offset of a block's entry in the BAT. The entry of a sector bitmap follows each 2^23 sectors.
func (l vhdxLayout) entryOf(block int64) int64 {
	return (block + block*l.blockBytes/(sectorBytes<<23)) * 8
}

// run is a range of the disk that the file has in one piece at stored, or not at all if that is 0.
type run struct {
	drivers.DiskRange
	stored int64
}

func (l vhdxLayout) readRuns(file io.ReaderAt) (runs []run, _ error) {
	bat, err := bytesAt(file, l.bat, l.entryOf(l.blocks()-1)+8)
	if err != nil {
		return nil, err
	}
	for block := range l.blocks() {
		r := run{DiskRange: drivers.DiskRange{Offset: block * l.blockBytes, Length: min(l.blockBytes, l.diskBytes-block*l.blockBytes)}}
		if entry := int64(binary.LittleEndian.Uint64(bat[l.entryOf(block):])); entry&blockState > blockUnmapped {
			r.stored = entry &^ (vhdxAlignment - 1)
			if entry&blockState != blockPresent || r.stored <= 0 {
				return nil, unsupported("the VHDX has an invalid block")
			}
		}
		if last := len(runs) - 1; last >= 0 && runs[last].isContinuedBy(r) {
			runs[last].Length += r.Length
		} else {
			runs = append(runs, r)
		}
	}
	return runs, nil
}

func (r run) isContinuedBy(next run) bool {
	return r.stored == 0 && next.stored == 0 || r.stored != 0 && next.stored == r.stored+r.Length
}

// OpenVHDX returns the disk in a VHDX whose log is empty.
func OpenVHDX(file io.ReaderAt) (drivers.RawDisk, error) {
	l, err := readVHDXLayout(file)
	if err != nil {
		return drivers.RawDisk{}, err
	}
	runs, err := l.readRuns(file)
	disk := drivers.RawDisk{Size: l.diskBytes, Read: func(visit func(int64, []byte) error) (err error) {
		w, buffer := &partWriter{visit: visit}, make([]byte, vhdxReadBytes)
		for i := 0; i < len(runs) && err == nil; i++ {
			err = runs[i].copy(w, file, buffer)
		}
		return err
	}}
	if l.isFixed { // It has all of its blocks, whatever is in them.
		return disk, err
	}
	disk.Holes = []drivers.DiskRange{}
	for _, r := range runs {
		if r.stored == 0 {
			disk.Holes = append(disk.Holes, r.DiskRange)
		}
	}
	return disk, err
}

func (r run) copy(w io.Writer, file io.ReaderAt, buffer []byte) error {
	if r.stored == 0 {
		return writeZeros(w, r.Length)
	}
	n, err := io.CopyBuffer(w, io.NewSectionReader(file, r.stored, r.Length), buffer)
	if err == nil && n < r.Length {
		return unsupported("a block lies beyond the end of the VHDX")
	}
	return err
}

// VHDX returns a disk as a dynamic VHDX. The blank image has blankBytes.
func VHDX(blank Blank, blankBytes int64, disk drivers.RawDisk) (File, error) {
	l, err := readVHDXLayout(blank)
	if err != nil {
		return File{}, err
	}
	used, err := usedClusters(disk)
	start, clusters := divideUp(blankBytes, vhdxAlignment)*vhdxAlignment, l.blockBytes/clusterBytes
	end := start
	for block := int64(0); block < l.blocks() && err == nil; block++ {
		if used.hasAny(block*clusters, clusters) {
			_, err = blank.WriteAt(binary.LittleEndian.AppendUint64(nil, uint64(end|blockPresent)), l.bat+l.entryOf(block))
			end += l.blockBytes
		}
	}
	return File{Size: end, Write: func(w io.Writer) error {
		tables := io.MultiReader(io.NewSectionReader(blank, 0, blankBytes), bytes.NewReader(make([]byte, start-blankBytes)))
		if _, err := io.Copy(w, tables); err != nil {
			return err
		}
		return used.writeUsed(w, disk.Read, clusters)
	}}, err
}
