//go:build !linux

package restic

import (
	"os"
	"syscall"
)

func endsWithParent() *syscall.SysProcAttr { return nil }

func enlargePipe(*os.File) {}
