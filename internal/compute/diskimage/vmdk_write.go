package diskimage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"

	"github.com/klauspost/compress/zlib"

	"github.com/lotuscloud/hcp/drivers"
)

// grainsPerSign has the last grain of each GiB stored even if it is empty, so that an upload is never idle for long.
const grainsPerSign = 1 << 14

// VMDK reads and compresses the disk once more, because the tables and the size of the file depend on the compression.
func VMDK(blank Blank, disk drivers.DiskParts) (File, error) {
	h, err := readVMDKHeader(io.NewSectionReader(blank, 0, sectorBytes))
	if err != nil {
		return File{}, err
	}
	end := h.Overhead
	err = h.eachGrain(disk, func(grain int64, stored []byte) error {
		if end > math.MaxUint32 {
			return unsupported("a VMDK holds at most 2 TiB of compressed data")
		}
		err := errors.Join(h.link(blank, h.Directory, grain, end), h.link(blank, h.SpareDirectory, grain, end))
		end += int64(len(stored)) / sectorBytes
		return err
	})
	return File{Size: (end + 1) * sectorBytes, Write: func(w io.Writer) error {
		if _, err := io.Copy(w, io.NewSectionReader(blank, 0, h.Overhead*sectorBytes)); err != nil {
			return err
		}
		at := h.Overhead
		if err := h.eachGrain(disk, func(grain int64, stored []byte) error {
			if linked, err := h.sectorOf(blank, grain); err != nil || linked != at {
				return errors.Join(errChanged, err)
			}
			at += int64(len(stored)) / sectorBytes
			_, err := w.Write(stored)
			return err
		}); err != nil {
			return err
		}
		return writeZeros(w, sectorBytes) // This is the marker for the end of the stream.
	}}, err
}

// eachGrain visits the grains that have data as they are stored: compressed, after a marker, and in whole sectors.
func (h vmdkHeader) eachGrain(disk drivers.DiskParts, visit func(grain int64, stored []byte) error) error {
	var out bytes.Buffer
	deflater, _ := zlib.NewWriterLevel(&out, zlib.BestSpeed) // The level is valid, and a buffer takes every write.
	return eachBlock(disk, int(h.GrainSize*sectorBytes), func(grain int64, data []byte) error {
		if isZero(data) && (grain+1)%grainsPerSign != 0 {
			return nil
		}
		out.Reset()
		out.Write(zeros[:markerBytes])
		deflater.Reset(&out)
		_, _ = deflater.Write(data)
		_ = deflater.Close()
		binary.LittleEndian.PutUint64(out.Bytes(), uint64(grain*h.GrainSize))
		binary.LittleEndian.PutUint32(out.Bytes()[8:], uint32(out.Len()-markerBytes))
		out.Write(zeros[:-out.Len()&(sectorBytes-1)])
		return visit(grain, out.Bytes())
	})
}

// entryOf returns the offset of a grain's entry in the tables of a directory.
func (h vmdkHeader) entryOf(file io.ReaderAt, directory, grain int64) (int64, error) {
	table, err := sectorAt(file, directory*sectorBytes+grain/int64(h.GrainsPerTable)*4)
	return table*sectorBytes + grain%int64(h.GrainsPerTable)*4, err
}

func (h vmdkHeader) link(blank Blank, directory, grain, sector int64) error {
	entry, err := h.entryOf(blank, directory, grain)
	if err == nil {
		_, err = blank.WriteAt(binary.LittleEndian.AppendUint32(nil, uint32(sector)), entry)
	}
	return err
}

func (h vmdkHeader) sectorOf(file io.ReaderAt, grain int64) (int64, error) {
	entry, err := h.entryOf(file, h.Directory, grain)
	if err != nil {
		return 0, err
	}
	return sectorAt(file, entry)
}

func sectorAt(file io.ReaderAt, offset int64) (int64, error) {
	var entry [4]byte
	_, err := file.ReadAt(entry[:], offset)
	return int64(binary.LittleEndian.Uint32(entry[:])), err
}
