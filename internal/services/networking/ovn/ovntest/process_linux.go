package ovntest

import "syscall"

// dieWithTest ends a process when the test binary dies without running its cleanups.
func dieWithTest() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
