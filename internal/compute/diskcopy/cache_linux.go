package diskcopy

import (
	"os"

	"golang.org/x/sys/unix"
)

// evict starts writing a file's changes to its disk, and frees the cache of those that are there. It is only advice.
func evict(f *os.File) { _ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED) }
