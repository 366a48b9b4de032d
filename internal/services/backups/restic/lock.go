package restic

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/lotuscloud/hcp/internal/platform/liveness"
)

// WhileLocked calls work while restic holds a shared lock, which keeps a prune waiting. The lock is that of a dump
// whose output is not read, so the file must be larger than a pipe. If restic ends early, the context of work ends too,
// and WhileLocked fails.
func (r Repository) WhileLocked(ctx context.Context, snapshot, name string, work func(context.Context)) error {
	output, pipe, err := os.Pipe()
	if err != nil {
		return err
	}
	defer func() { _ = output.Close() }()
	ctx, live := liveness.Track(ctx)
	locked, release := context.WithCancel(ctx)
	defer release()
	ended := make(chan error, 1)
	go func() {
		defer release()
		defer func() { _ = pipe.Close() }()
		ended <- r.run(locked, call{args: []string{"dump", "--", snapshot, "/" + name}, stdout: pipe, timeout: longest})
	}()
	_, err = output.Read(make([]byte, 1))
	if err == nil {
		live.SetWait("")
		work(locked)
	}
	isHeld := err == nil && locked.Err() == nil
	release()
	_, _ = io.Copy(io.Discard, output) // From version 0.17, an interrupt does not end a restic that waits to write.
	if runErr := <-ended; !isHeld {
		return errors.Join(errors.New("restic did not keep the lock of the repository"), runErr)
	}
	return nil
}
