package diskimage

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/zlib"
)

// vmdkHeader is the first sector of a sparse extent in VMware's Virtual Disk Format 5.0. Its sizes and offsets count sectors.
type vmdkHeader struct {
	Magic                     [4]byte
	Version, Flags            uint32
	Capacity, GrainSize       int64
	_                         [16]byte
	GrainsPerTable            uint32
	SpareDirectory, Directory int64
	Overhead                  int64
	_                         [5]byte
	Compression               uint16
	_                         [433]byte
}

const (
	vmdkIsStream       = 1<<16 | 1<<17 // The grains are compressed and have markers.
	vmdkDeflate        = 1
	vmdkDirectoryAtEnd = -1
	vmdkMaxSectors     = 1 << 40
	vmdkMaxGrain       = 2048

	// A marker has a sector and a size. Without a size, it has the length of the metadata that follows, and then its type.
	markerBytes       = 12
	markerEndOfStream = 0

	// longGap is a run of zeros for which restic needs some ten seconds.
	longGap = 4 << 30
)

func readVMDKHeader(r io.Reader) (h vmdkHeader, _ error) {
	if err := binary.Read(r, binary.LittleEndian, &h); err != nil {
		return h, unexpectedEOF(err)
	}
	if string(h.Magic[:]) != "KDMV" || h.Flags&vmdkIsStream != vmdkIsStream || h.Compression != vmdkDeflate {
		return h, unsupported("it is not a stream-optimized VMDK")
	}
	if min(h.Capacity, h.GrainSize, h.Overhead) < 1 || max(h.Capacity, h.Overhead) > vmdkMaxSectors || h.GrainSize > vmdkMaxGrain {
		return h, unsupported("the header of the VMDK has an invalid size")
	}
	return h, nil
}

func unexpectedEOF(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// readVMDK follows the markers and ignores the tables, as a host does when it imports the file.
func readVMDK(file io.Reader, visit func(int64, []byte) error) error {
	r, disk := bufio.NewReaderSize(file, partBytes), &partWriter{visit: visit}
	h, err := readVMDKHeader(r)
	if err == nil {
		_, err = io.CopyN(io.Discard, r, (h.Overhead-1)*sectorBytes)
	}
	grains := grainReader{header: h}
	for isOver := false; err == nil && !isOver; {
		isOver, err = grains.next(r, disk)
	}
	if err != nil && grains.hasPaused && !disk.hasFailed {
		return errors.Join(unsupported("the download of the VMDK broke off after it had waited for a long run of zeros"), err)
	} else if err != nil {
		return unexpectedEOF(err)
	}
	return writeZeros(disk, h.Capacity*sectorBytes-disk.at)
}

// grainReader keeps its memory from one grain to the next.
type grainReader struct {
	header       vmdkHeader
	stored, data bytes.Buffer
	inflater     io.ReadCloser
	// hasPaused is set once the file has been left unread for so long that its sender may have hung up.
	hasPaused bool
}

// next reads one marker with what follows it.
func (g *grainReader) next(r *bufio.Reader, disk *partWriter) (isOver bool, _ error) {
	marker, err := r.Peek(sectorBytes)
	if err != nil { // QEMU, which puts the tables first, may leave out the last marker.
		if len(marker) == 0 && err == io.EOF && g.header.Directory != vmdkDirectoryAtEnd {
			return true, nil
		}
		return false, err
	}
	sector, size := int64(binary.LittleEndian.Uint64(marker)), int64(binary.LittleEndian.Uint32(marker[8:]))
	switch {
	case size == 0 && binary.LittleEndian.Uint32(marker[markerBytes:]) == markerEndOfStream:
		return true, mustBeZeros(r)
	case sector < 0 || sector > vmdkMaxSectors || size > 2*g.header.GrainSize*sectorBytes:
		return false, unsupported("the VMDK has an invalid marker")
	case size == 0:
		_, err = io.CopyN(io.Discard, r, (1+sector)*sectorBytes)
		return false, err
	case sector*sectorBytes < disk.at || sector >= g.header.Capacity:
		return false, unsupported("the grains of the VMDK are not in the order of the disk")
	}
	g.stored.Reset()
	if _, err := io.CopyN(&g.stored, r, divideUp(markerBytes+size, sectorBytes)*sectorBytes); err != nil {
		return false, err
	}
	data, err := g.inflate(g.stored.Bytes()[markerBytes:][:size], min(g.header.GrainSize, g.header.Capacity-sector)*sectorBytes)
	if gap := sector*sectorBytes - disk.at; err == nil {
		g.hasPaused = g.hasPaused || gap >= longGap
		err = writeZeros(disk, gap)
	}
	if err == nil {
		_, err = disk.Write(data)
	}
	return false, err
}

// inflate reads to the end of the compressed data, where its checksum is.
func (g *grainReader) inflate(compressed []byte, length int64) (_ []byte, err error) {
	if resetter, isOpen := g.inflater.(zlib.Resetter); isOpen {
		err = resetter.Reset(bytes.NewReader(compressed), nil)
	} else {
		g.inflater, err = zlib.NewReader(bytes.NewReader(compressed))
	}
	g.data.Reset()
	if err == nil {
		_, err = g.data.ReadFrom(io.LimitReader(g.inflater, g.header.GrainSize*sectorBytes+1))
	}
	if n := int64(g.data.Len()); err != nil || n < length || n > g.header.GrainSize*sectorBytes {
		return nil, unsupported("a grain of the VMDK cannot be decompressed")
	}
	return g.data.Bytes()[:length], nil
}

// mustBeZeros keeps padding between two grains from being taken for the end of the disk.
func mustBeZeros(r io.Reader) error {
	_, err := io.Copy(&partWriter{visit: func(_ int64, data []byte) error {
		if !isZero(data) {
			return unsupported("the VMDK has data after its end")
		}
		return nil
	}}, r)
	return err
}
