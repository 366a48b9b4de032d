package snapshots

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
)

// SetRevision makes etcd start a snapshot at a higher revision, and refuse to watch from any before it. etcd 3.4 has no
// tool for that, but never starts below its last compaction. So this overwrites that number, which must be present.
func SetRevision(database *os.File, revision int64) error {
	// Both meta pages of a snapshot have the same root.
	var meta struct {
		_                           pageHeader
		Magic, Version, PageSize, _ uint32
		Root                        int64
	}
	f := boltFile{file: database}
	if f.read(0, &meta); meta.Magic != 0xED0CDAED || meta.Version != 2 {
		return errors.New("the snapshot is not a database of etcd")
	}
	f.pageSize = int64(meta.PageSize)

	var bucket struct{ Root, _ int64 }
	page := f.read(f.find(meta.Root*f.pageSize, "meta"), &bucket) // A small bucket has its page inline.
	if bucket.Root != 0 {
		page = bucket.Root * f.pageSize
	}
	offset := f.find(page, "finishedCompactRev")
	if f.err != nil {
		return fmt.Errorf("reading the snapshot: %w", f.err)
	}
	_, err := database.WriteAt(binary.BigEndian.AppendUint64(nil, uint64(revision)), offset)
	return err
}

// boltFile reads the B+ trees of bbolt, and does nothing after its first error.
type boltFile struct {
	file     io.ReaderAt
	pageSize int64
	err      error
}

type pageHeader struct {
	_            uint64
	Flags, Count uint16
	_            uint32
}

const branchPage = 1

// read returns the offset of what follows the value.
func (f *boltFile) read(offset int64, value any) int64 {
	size := int64(binary.Size(value))
	if f.err == nil {
		f.err = binary.Read(io.NewSectionReader(f.file, offset, size), binary.LittleEndian, value)
	}
	return offset + size
}

// find returns the offset of a key's value, in the tree whose root page is at an offset.
func (f *boltFile) find(page int64, key string) int64 {
	var header pageHeader
	var child int64
	next := f.read(page, &header)
	for range header.Count {
		element := next
		if header.Flags == branchPage {
			var branch struct {
				Position, KeySize uint32
				Page              int64
			}
			next = f.read(element, &branch)
			if first, _ := f.key(element, branch.Position, branch.KeySize); first <= key {
				child = branch.Page
			}
			continue
		}
		var leaf struct{ _, Position, KeySize, _ uint32 }
		next = f.read(element, &leaf)
		if found, value := f.key(element, leaf.Position, leaf.KeySize); found == key {
			return value
		}
	}
	if child != 0 {
		return f.find(child*f.pageSize, key)
	}
	f.err = cmp.Or(f.err, fmt.Errorf("it has no key %s", key))
	return 0
}

func (f *boltFile) key(element int64, position, size uint32) (_ string, end int64) {
	key := make([]byte, size)
	end = f.read(element+int64(position), key)
	return string(key), end
}
