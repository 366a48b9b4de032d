package restic

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// endsWithParent keeps restic from running on after hcpd was killed, when it would store the part of its input that it got.
func endsWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// enlargePipe saves context switches. A pipe that keeps its default size works too.
func enlargePipe(pipe *os.File) { _, _ = unix.FcntlInt(pipe.Fd(), unix.F_SETPIPE_SZ, 1<<20) }
