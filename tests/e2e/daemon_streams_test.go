package e2e

import (
	"bufio"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lotuscloud/hcp/tests/harness"
)

// A ready file that named a redirected stdout replaced the log file.
func TestReadyFileOnStdoutKeepsTheLog(t *testing.T) {
	t.Parallel()
	output, log := createLog(t)
	d := startDaemon(t, output, "--ready-file", "/proc/self/fd/1")
	awaitText(t, log, "ops_token")
	d.stop()
	awaitText(t, log, "hcpd is shutting down")
}

// A named pipe as ready file ended the start. The server must not wait for the pipe's reader either.
func TestReadyFileCanBeANamedPipe(t *testing.T) {
	t.Parallel()
	output, log := createLog(t)
	pipe := filepath.Join(t.TempDir(), "ready")
	ok(t, syscall.Mkfifo(pipe, 0o600))
	d := startDaemon(t, output, "--ready-file", pipe)
	awaitText(t, log, "hcpd started")
	content, err := os.ReadFile(pipe)
	ok(t, err)
	if !strings.Contains(string(content), "ops_token") {
		t.Errorf("the pipe delivered %q", content)
	}
	d.stop()
}

// S8: traces that were sent to a redirected stdout stayed in the rotated file.
func TestTraceFileOnStdoutFollowsRotation(t *testing.T) {
	t.Parallel()
	output, log := createLog(t)
	d := startDaemon(t, output, "--trace.file", "/proc/self/fd/1")
	awaitText(t, log, "hcpd started")
	ok(t, os.Rename(log, log+".1"))
	ok(t, d.Process.Signal(syscall.SIGHUP))
	awaitText(t, log, reopenedMessage)
	d.request(1)
	d.stop()
	awaitText(t, log, "resourceSpans")
}

// S8: closing the terminal left a server behind that kept its ports and its database.
func TestOnlyAClosedTerminalMakesSIGHUPStopTheServer(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("hcpd would inherit an ignored SIGHUP, as under nohup")
	}
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("this test needs a pseudo-terminal: %v", err)
	}
	ok(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	ok(t, err)
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	ok(t, err)
	d := startDaemon(t, terminal)
	d.request(1)
	ok(t, d.Process.Signal(syscall.SIGHUP))
	for screen := bufio.NewScanner(master); !strings.Contains(screen.Text(), reopenedMessage); {
		if !screen.Scan() {
			t.Fatal("SIGHUP stopped a server whose terminal is open")
		}
	}
	ok(t, master.Close())
	// A process that another test is starting may briefly hold the terminal open, so the signal is repeated.
	exited := make(chan error, 1)
	go func() { exited <- d.Wait() }()
	harness.Eventually(t, time.Minute, "hcpd exits", func() string {
		if d.Process.Signal(syscall.SIGHUP) == nil {
			return "it is still running"
		}
		return ""
	})
	ok(t, <-exited)
}
