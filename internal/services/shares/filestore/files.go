package filestore

import (
	"io"
	"time"
)

// EntryType says what an Entry is.
type EntryType string

// The types. Sockets have none, because tar cannot store them.
const (
	Directory   EntryType = "directory"
	File        EntryType = "file"
	HardLink    EntryType = "hard_link" // a further name of an earlier File
	Symlink     EntryType = "symlink"
	FIFO        EntryType = "fifo"
	CharDevice  EntryType = "char_device"
	BlockDevice EntryType = "block_device"
)

// Root is the Path of the first Entry.
const Root = "."

// Entry is a name in a volume. Its strings are bytes, and need not be UTF-8.
type Entry struct {
	Path string // below the root, such as a/b
	Type EntryType
	// Link is the target of a Symlink, or the Path of a HardLink's file.
	Link string
	Size int64 // of a File

	Mode                uint32 // with the setuid, setgid and sticky bits
	UID, GID            uint32
	Major, Minor        uint32 // of a device
	ModTime, AccessTime time.Time
	// Xattrs are the extended attributes, which include the POSIX ACLs.
	Xattrs map[string]string
}

// Visit takes an entry, and the content of a File, which it must read to its end.
type Visit func(e Entry, content io.Reader) error

// Walk visits a tree, and returns the first error of visit unchanged. Each directory is followed by what it contains, in the
// order of the names' bytes.
type Walk func(visit Visit) error
