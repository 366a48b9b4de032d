package atomicfile

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// sandbox restricts the rest of the test as the packaged systemd unit does: it has no capabilities, and fchown
// fails with EPERM. The restrictions apply to one thread, which ends with the test.
func sandbox(t *testing.T) {
	t.Helper()
	runtime.LockOSThread()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // Load the number of the system call.
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FCHOWN, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	var none [2]unix.CapUserData
	must(t, unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]))
	must(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		t.Skipf("this test needs seccomp: %v", errno)
	}
}

// Under the systemd unit, every rewrite removed the group's access.
func TestModeIsKeptWhenChownIsDenied(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	must(t, WriteFile(path, nil, AnyMode))
	must(t, os.Chmod(path, 0o640))
	sandbox(t)
	must(t, WriteFile(path, []byte("token"), NotWorldReadable))
	wantFile(t, path, "token", 0o640)
}

// A write failed after its rename if the directory could not be listed.
func TestWriteInAnUnreadableDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o300))
	t.Cleanup(func() { _ = os.Chmod(dir, 0o700) })
	sandbox(t)
	must(t, WriteFile(dir+"/file", []byte("new"), AnyMode))
	wantFile(t, dir+"/file", "new", 0o600)
}
