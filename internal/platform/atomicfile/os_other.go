//go:build !unix

package atomicfile

import (
	"io/fs"
	"os"
)

const noFollow = 0

// copyOwner does nothing, because a new file inherits the access control list of its directory.
func copyOwner(*os.File, fs.FileInfo) bool { return true }

// IsForeign reports false, because a replacement does not inherit the owner of a file on this platform.
func IsForeign(string, fs.FileInfo) bool { return false }

// syncDir does nothing, because Windows cannot flush a directory.
func syncDir(string) error { return nil }
