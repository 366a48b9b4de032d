package patroni

import (
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// account is who runs the servers. Without a credential, it is the user of the test.
type account struct{ credential *syscall.Credential }

// serverAccount returns postgres for root, because PostgreSQL refuses to run as root.
func serverAccount(t testing.TB) account {
	if os.Geteuid() != 0 {
		return account{}
	}
	u, err := user.Lookup("postgres")
	check(t, err)
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	check(t, err)
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	check(t, err)
	return account{&syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
}

// own gives the account a directory and its contents.
func (a account) own(t testing.TB, dir string) {
	if a.credential == nil {
		return
	}
	check(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Chown(path, int(a.credential.Uid), int(a.credential.Gid))
	}))
}

// signalAll signals the processes that work in a server's private directory, and counts them. No process group or
// parent has them all: Patroni detaches PostgreSQL, and each backend is a session of its own.
func signalAll(dir string, signal syscall.Signal) (count int) {
	entries, _ := os.ReadDir("/proc") // It returns those that it could read.
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		cwd, err := os.Readlink(filepath.Join("/proc", entry.Name(), "cwd"))
		if err == nil && strings.HasPrefix(cwd+"/", dir+"/") && syscall.Kill(pid, signal) == nil {
			count++
		}
	}
	return count
}
