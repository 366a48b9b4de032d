package restic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/liveness"
)

// The causes of a failure that callers tell apart. Any other may pass.
var (
	ErrNotInstalled = errors.New("restic 0.14 or later is not installed")
	ErrFull         = errors.New("the storage is full")
	ErrWrongKey     = errors.New("the repository has another key")
	ErrDamaged      = errors.New("the repository lacks data or has damaged data")

	errLocked   = errors.New("the repository is locked")
	errNoLock   = errors.New("the repository cannot be locked")
	errReadOnly = errors.New("the storage is read-only")
)

const (
	briefly = 10 * time.Minute
	// longest bounds the wait for a lock, and a call that shows no progress, such as a check.
	longest = 48 * time.Hour
	// stallTimeout is how long a transfer may move no bytes. restic retries a request for up to 15 minutes.
	stallTimeout = time.Hour
	// pipeBytes is more than restic's input can buffer, so a transfer that has moved this much has its lock.
	pipeBytes = 4 << 20
	// interruptGrace is the time in which a cancelled restic removes its lock.
	interruptGrace = 10 * time.Second
	maxLockPause   = 20 * time.Second
)

// call is one command.
type call struct {
	args    []string
	tempDir string
	stdin   func(io.Writer) error
	stdout  io.Writer
	timeout time.Duration // of each try; zero for a transfer, which ends only if it stalls
}

// LockWait is what a call tells its context's liveness while another process has the repository locked.
const LockWait = "it is waiting for the lock of the backup repository, which a prune or a restic check holds"

// run waits for as long as another process has the repository locked. Backups share their lock, and a prune does not.
func (r Repository) run(ctx context.Context, c call) error {
	ctx, live := liveness.Track(ctx)
	defer live.SetWait("")
	patience, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	for pause := time.Second / 2; ; pause = min(2*pause, maxLockPause) {
		err := r.runOnce(ctx, c)
		if !errors.Is(err, errLocked) || patience.Err() != nil {
			return err
		}
		live.SetWait(LockWait)
		// This removes only the locks of processes that have ended.
		if err := r.runOnce(ctx, call{args: []string{"unlock"}, timeout: briefly}); err != nil {
			return err
		}
		waiting, done := context.WithCancel(ctx)
		stop := r.Clock.AfterFunc(rand.N(pause), done)
		<-waiting.Done()
		stop()
	}
}

func (r Repository) runOnce(ctx context.Context, c call) (err error) {
	path, err := exec.LookPath("restic")
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotInstalled, err)
	}
	ctx, cancel := c.bound(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, append([]string{"--no-cache"}, c.args...)...)
	if r.CA != "" {
		pipe, finish, err := feed(func(w io.Writer) error { _, err := io.WriteString(w, r.CA); return err }, cancel)
		if err != nil {
			return err
		}
		defer func() { _ = finish() }()
		cmd.Args, cmd.ExtraFiles = append([]string{path, "--cacert", "/dev/fd/3"}, cmd.Args[1:]...), []*os.File{pipe}
	}
	if c.stdin != nil {
		var finish func() error
		if cmd.Stdin, finish, err = feed(c.stdin, cancel); err != nil {
			return err
		}
		defer func() { err = cmp.Or(finish(), err) }()
	}
	// The environment of hcpd, which may hold secrets, is not passed on.
	cmd.Env = append([]string{"RESTIC_REPOSITORY=" + r.Location, "RESTIC_PASSWORD=" + r.Password, "RESTIC_PROGRESS_FPS=1",
		"TMPDIR=" + cmp.Or(c.tempDir, os.TempDir())}, r.Env...)
	for _, name := range []string{"SSL_CERT_FILE", "SSL_CERT_DIR"} { // restic trusts the same certificates as hcpd.
		cmd.Env = append(cmd.Env, name+"="+os.Getenv(name))
	}
	stderr := messages{stop: cancel}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = c.stdout, &stderr, endsWithParent()
	// From version 0.17, an interrupt does not end a restic that waits for input. WaitDelay kills it.
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, interruptGrace
	runtime.LockOSThread() // The kernel takes the thread that starts a process for its parent.
	defer runtime.UnlockOSThread()
	if err = cmd.Run(); err == nil {
		return nil
	}
	said, cause := stderr.result(strings.HasPrefix(r.Location, "s3:"))
	if !stderr.isStopped && ctx.Err() != nil {
		cause = ctx.Err()
	}
	return errors.Join(cause, fmt.Errorf("restic %s: %v: %s", c.args[0], err, said)) //nolint:errorlint // Only cause classifies it.
}
