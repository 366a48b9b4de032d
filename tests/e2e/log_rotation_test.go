package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

const reopenedMessage = "reopened the output files"

// daemon is an hcpd process whose stdout and stderr the test provides.
type daemon struct {
	*exec.Cmd
	t     *testing.T
	ready string
}

func startDaemon(t *testing.T, output *os.File, args ...string) daemon {
	t.Helper()
	bin, err := harness.Bin()
	ok(t, err)
	dir := t.TempDir()
	d := daemon{t: t, ready: filepath.Join(dir, "ready")}
	if len(args) == 0 || args[0] != "sim" {
		args = append(args, "--admin-listen", "127.0.0.1:0")
	}
	if !slices.Contains(args, "--ready-file") {
		args = append(args, "--ready-file", d.ready)
	}
	args = append(args, "--listen", "127.0.0.1:0", "--data", filepath.Join(dir, "data"))
	d.Cmd = exec.CommandContext(t.Context(), filepath.Join(bin, "hcpd"), args...)
	d.Env = append(harness.CleanEnv(), "OTEL_EXPORTER_OTLP_ENDPOINT=", "OTEL_RESOURCE_ATTRIBUTES=a=%zz")
	d.Stdout, d.Stderr = output, output
	d.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	ok(t, d.Start())
	ok(t, output.Close())
	t.Cleanup(func() { _ = d.Wait() })
	return d
}

// request waits until the server is ready, then sends requests that are each logged and traced.
func (d daemon) request(count int) {
	d.t.Helper()
	var ready harness.Ready
	ok(d.t, json.Unmarshal([]byte(awaitText(d.t, d.ready, "http")), &ready))
	client := http.Client{Timeout: time.Minute}
	for range count {
		resp, err := client.Get(ready.URL + "/v1/ops/clusters")
		ok(d.t, err)
		_, _ = io.Copy(io.Discard, resp.Body)
		ok(d.t, resp.Body.Close())
	}
}

func (d daemon) stop() {
	d.t.Helper()
	ok(d.t, d.Process.Signal(syscall.SIGTERM))
	ok(d.t, d.Wait())
}

func awaitText(t *testing.T, path, text string) (content string) {
	t.Helper()
	harness.Eventually(t, time.Minute, fmt.Sprintf("%s contains %q", path, text), func() string {
		raw, err := os.ReadFile(path)
		if content = string(raw); !strings.Contains(content, text) {
			return fmt.Sprintf("%q, %v", content, err)
		}
		return ""
	})
	return content
}

// createLog opens a file without O_APPEND, as the shell's > does.
func createLog(t *testing.T) (*os.File, string) {
	path := filepath.Join(t.TempDir(), "hcpd.log")
	f, err := os.Create(path)
	ok(t, err)
	return f, path
}

// S8: SIGHUP ended hcpd, and after a rename its output went to the rotated files.
func TestRotationSignalsReopenTheOutputFiles(t *testing.T) {
	t.Parallel()
	output, log := createLog(t)
	trace := log + ".trace"
	d := startDaemon(t, output, "--trace.file", trace)
	for line := range strings.Lines(awaitText(t, log, "hcpd started")) {
		if strings.Contains(line, "%zz") && !json.Valid([]byte(line)) {
			t.Errorf("a library bypassed the log format: %s", line)
		}
	}
	for _, sig := range []syscall.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2} {
		ok(t, os.Rename(log, log+".1"))
		ok(t, os.Rename(trace, trace+".1"))
		ok(t, d.Process.Signal(sig))
		awaitText(t, log, reopenedMessage)
	}
	d.request(1)
	d.stop()
	awaitText(t, log, "hcpd is shutting down")
	awaitText(t, trace, "resourceSpans")
}

// S8: SIGHUP ended the simulator.
func TestSimulatorSurvivesSIGHUP(t *testing.T) {
	t.Parallel()
	output, log := createLog(t)
	d := startDaemon(t, output, "sim")
	awaitText(t, d.ready, "http")
	ok(t, d.Process.Signal(syscall.SIGHUP))
	awaitText(t, log, reopenedMessage)
	d.stop()
}

// S8: SIGHUP ended hcpd during start-up. A named pipe as configuration file holds it there.
func TestSIGHUPDuringStartupIsHandledLater(t *testing.T) {
	t.Parallel()
	output, log := createLog(t)
	config := filepath.Join(t.TempDir(), "hcp.yaml")
	ok(t, syscall.Mkfifo(config, 0o600))
	d := startDaemon(t, output, "--config", config)
	pipe, err := os.OpenFile(config, os.O_WRONLY, 0) // returns once hcpd has opened it
	ok(t, err)
	ok(t, d.Process.Signal(syscall.SIGHUP))
	ok(t, pipe.Close())
	awaitText(t, log, reopenedMessage)
	d.request(1)
	d.stop()
}

// S8: after copytruncate, hcpd wrote at its old offset and the file began with NUL bytes.
func TestTruncatedLogHasNoHole(t *testing.T) {
	t.Parallel()
	output, log := createLog(t)
	d := startDaemon(t, output)
	awaitText(t, log, "hcpd started")
	ok(t, os.Truncate(log, 0))
	d.stop()
	if content := awaitText(t, log, "hcpd is shutting down"); strings.Contains(content, "\x00") {
		t.Errorf("the log contains NUL bytes: %q", content)
	}
}

// S8: a collector that exited ended hcpd with SIGPIPE, and one that stopped reading blocked requests.
func TestFailingLogCollectorDoesNotAffectRequests(t *testing.T) {
	t.Parallel()
	for _, failure := range []string{"exits", "stalls", "disk full"} {
		t.Run(failure, func(t *testing.T) {
			t.Parallel()
			collector, output, err := os.Pipe()
			ok(t, err)
			defer func() { _ = collector.Close() }()
			switch failure {
			case "exits":
				ok(t, collector.Close())
			case "disk full":
				ok(t, output.Close())
				output, err = os.OpenFile("/dev/full", os.O_WRONLY, 0)
				ok(t, err)
			}
			d := startDaemon(t, output)
			d.request(1000) // several times what a pipe holds
			d.stop()
		})
	}
}
