package seed

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

// Where ISO 9660 keeps things, in bytes.
const (
	sector = 2048
	// rootRecord is in the primary volume descriptor.
	rootRecord = 16*sector + 156
	// These are within a directory record, which starts with its length.
	extentAt, sizeAt, nameLengthAt, nameAt = 2, 10, 32, 33
)

var errNotISO = errors.New("it is not an ISO 9660 image")

// readISO returns the entries in the first sector of the root directory. It needs no file system in the kernel.
func readISO(iso io.ReaderAt) (map[string][]byte, error) {
	root := make([]byte, nameAt)
	if _, err := iso.ReadAt(root, rootRecord); err != nil {
		return nil, err
	}
	directory, err := readExtent(iso, root)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for len(directory) > nameAt && directory[0] != 0 {
		length, nameEnd := int(directory[0]), nameAt+int(directory[nameLengthAt])
		if nameEnd > length || length > len(directory) {
			return nil, errNotISO
		}
		name := strings.TrimSuffix(string(directory[nameAt:nameEnd]), ";1")
		if files[name], err = readExtent(iso, directory); err != nil {
			return nil, err
		}
		directory = directory[length:]
	}
	return files, nil
}

func readExtent(iso io.ReaderAt, record []byte) ([]byte, error) {
	start, size := binary.LittleEndian.Uint32(record[extentAt:]), binary.LittleEndian.Uint32(record[sizeAt:])
	if size > maxBytes {
		return nil, errNotISO
	}
	content := make([]byte, size)
	_, err := iso.ReadAt(content, int64(start)*sector)
	return content, err
}
