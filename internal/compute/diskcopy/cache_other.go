//go:build !linux

package diskcopy

import "os"

func evict(*os.File) {}
