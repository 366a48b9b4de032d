package main

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/lotuscloud/hcp/internal/platform/logio"
)

// flushTimeout bounds how long a stalled log collector can delay the exit.
const flushTimeout = 2 * time.Second

// isDaemon reports whether the arguments start a server. The other commands keep the default signal
// handling and unbuffered output, so they end with their terminal or pipeline.
func isDaemon(args []string) bool {
	isOneShot := func(arg string) bool { return arg == "--help" || arg == "-h" || arg == "--version" }
	return len(args) == 0 || (args[0] == "sim" || strings.HasPrefix(args[0], "-")) && !slices.ContainsFunc(args, isOneShot)
}

// daemonOutput is the stderr of a server process. Log rotation and log collectors can neither end the
// process nor block it through this writer or through stdout.
type daemonOutput struct {
	*logio.Queue
	stdout  *logio.Queue
	files   []*logio.File
	rotated chan os.Signal
	// stopsOnHangup is true if the server logs to a terminal and was not started with SIGHUP ignored.
	stopsOnHangup bool
}

// openDaemonOutput must run before start-up. A rotation signal then waits until watchOutput handles it.
func openDaemonOutput() *daemonOutput {
	o := &daemonOutput{rotated: make(chan os.Signal, 1)}
	o.stopsOnHangup = isTerminal(os.Stderr) && !signal.Ignored(syscall.SIGHUP)
	signal.Notify(o.rotated, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2)
	// Catching SIGPIPE turns it into EPIPE. Unlike ignoring it, this is not inherited by child processes.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)

	stdout, stderr := logio.Inherit(os.Stdout), logio.Inherit(os.Stderr)
	o.files = []*logio.File{stdout, stderr}
	o.Queue = logio.NewQueue(context.Background(), stderr)
	o.stdout = o.Queue // one destination needs one queue to keep its lines in order
	if info, err := os.Stdout.Stat(); err != nil || !isOpenAs(os.Stderr, info) {
		o.stdout = logio.NewQueue(context.Background(), stdout)
	}
	return o
}

func (o *daemonOutput) flush() {
	ctx, cancel := context.WithTimeout(context.Background(), flushTimeout)
	defer cancel()
	o.Flush(ctx)
	o.stdout.Flush(ctx)
}

// captureLibraryLogs sends what libraries write to their global loggers to log instead.
func captureLibraryLogs(stderr io.Writer, log *slog.Logger) {
	if _, ownsProcess := stderr.(*daemonOutput); ownsProcess {
		slog.SetLogLoggerLevel(slog.LevelWarn)
		slog.SetDefault(log)
	}
}

// watchOutput reopens the output files, including those behind reopen, on each rotation signal, and
// reports dropped log lines. It runs until the process exits, so it also covers a graceful stop.
func watchOutput(stderr io.Writer, log *slog.Logger, reopen ...func() error) {
	o, ownsProcess := stderr.(*daemonOutput)
	if !ownsProcess {
		return
	}
	for _, f := range o.files {
		reopen = slices.Insert(reopen, 0, f.Reopen) // The others may name these, as /dev/stdout does.
	}
	go func() {
		for {
			select {
			case sig := <-o.rotated:
				if sig == syscall.SIGHUP && o.stopsOnHangup && !isTerminal(os.Stderr) {
					// The terminal was closed. A server left behind would keep its ports and its database.
					// Signal only once: a second SIGTERM could arrive after its handler was removed.
					o.stopsOnHangup = false
					_ = syscall.Kill(os.Getpid(), syscall.SIGTERM)
					continue
				}
				var err error
				for _, f := range reopen {
					err = errors.Join(err, f())
				}
				if err != nil {
					log.Error("cannot reopen an output file, so the rotated one stays in use; "+
						"make the path writable and send SIGHUP again", "signal", sig.String(), "err", err)
				} else {
					log.Info("reopened the output files", "signal", sig.String())
				}
			case <-o.Recovered():
				if lines := o.TakeDropped(); lines > 0 {
					log.Error("log lines were dropped because stderr was blocked, closed or full", "lines", lines)
				}
			}
		}
	}()
}

// isTerminal reports whether w writes to a terminal.
func isTerminal(w io.Writer) bool {
	if _, ownsProcess := w.(*daemonOutput); ownsProcess {
		w = os.Stderr
	}
	f, isFile := w.(*os.File)
	return isFile && term.IsTerminal(int(f.Fd()))
}
