package cephfs

import (
	"context"
	"errors"
	"os/exec"
	"path"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// These programs use the bindings that come with the ceph command. They ignore the signals with which a service manager
// or a terminal stops hcpd, so that they end their session.
const (
	mount = `
import atexit, cephfs, json, signal, sys
for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
    signal.signal(number, signal.SIG_IGN)
fs = cephfs.LibCephFS(auth_id=sys.argv[3])
atexit.register(fs.shutdown)
fs.conf_set("client_permissions", "false")
fs.mount(mount_root=sys.argv[2].encode(), filesystem_name=sys.argv[1].encode())
`
	// The ceph command reports only a sum of sizes, which lags. readdir also returns None after an error.
	printIsEmpty = `
root = fs.opendir(b"/")
entries = [fs.readdir(root) for _ in (".", "..", "another")]
fs.closedir(root)
print(json.dumps(entries[-1] is None and fs.getxattr(b"/", "ceph.dir.entries") == b"0"))
`
	printInode = `print(fs.stat(b"/").st_ino)`
)

// inMount runs a program with a directory as its root. It lets the program finish after the caller has given up, because
// the MDS holds up the writers of that directory for a minute to wait for a client that was killed. killed cleans up after that.
func inMount[T any](ctx context.Context, s storage, dir, program string, killed func(context.Context)) (T, error) {
	var result, none T
	ended := make(chan error, 1)
	go func() {
		ctx := context.WithoutCancel(ctx)
		err := s.run(ctx, &result, "/usr/bin/python3", "-I", "-c", mount+program, s.fileSystem, dir, s.user)
		if wasKilled(err) {
			killed(ctx)
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		return result, err
	case <-ctx.Done():
		return none, unavailable(ctx.Err())
	}
}

func wasKilled(err error) bool {
	if err == nil {
		return false
	}
	cause := hcp.AsError(err).Err
	exit, hasExit := errors.AsType[*exec.ExitError](cause)
	return errors.Is(cause, context.DeadlineExceeded) || hasExit && !exit.Exited()
}

func (s storage) IsEmpty(ctx context.Context, volume string) (bool, error) {
	return s.ask(ctx, volume, printIsEmpty)
}

// ask mounts the volume's own directory, because the eviction finds a session by that.
func (s storage) ask(ctx context.Context, volume, program string) (bool, error) {
	i, err := s.info(ctx, volume)
	if err != nil {
		return false, err
	}
	return inMount[bool](ctx, s, i.Path, program, func(ctx context.Context) {
		_ = s.subvolume(ctx, nil, "evict", volume, s.user) // Otherwise the session times out.
	})
}

// snapshotRoot returns the inode in which Ceph takes a volume's snapshots. That is above the files, so no writer waits for this.
func (s storage) snapshotRoot(ctx context.Context, volume string) (uint64, error) {
	i, err := s.info(ctx, volume)
	if err != nil {
		return 0, err
	}
	return inMount[uint64](ctx, s, path.Dir(i.Path), printInode, func(context.Context) {})
}
