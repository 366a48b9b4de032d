package cephfs

import (
	"context"
	_ "embed"
	"errors"
	"os/exec"
	"path"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// mount uses the bindings that come with the ceph command.
//
//go:embed mount.py
var mount string

// python is the one for which Ceph's packages install their bindings.
const python = "/usr/bin/python3"

// The calls that can follow it.
const printIsEmpty, printInode = "print_is_empty()\n", "print_inode()\n"

// inMount runs a program with a directory as its root. It lets the program finish after the caller has given up, because
// the MDS holds up the writers of that directory for a minute to wait for a client that was killed. killed cleans up after that.
func inMount[T any](ctx context.Context, s storage, dir, program string, killed func(context.Context)) (T, error) {
	var result, none T
	ended := make(chan error, 1)
	go func() {
		ctx := context.WithoutCancel(ctx)
		err := s.run(ctx, &result, python, "-I", "-c", mount+program, s.fileSystem, dir, s.user)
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
