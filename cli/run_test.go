package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/clock"
)

// testNow is the time of every run in tests.
var testNow = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// stillClock tells one time; its timers are the machine's.
type stillClock struct{ clock.Clock }

func (stillClock) Now() time.Time { return testNow }

// timeoutAtPause fires the timer of a wait's timeout when the wait first pauses, which is
// after its first poll has been answered.
type timeoutAtPause struct {
	clock.Clock
	timeout time.Duration
	expire  func()
}

func (c *timeoutAtPause) AfterFunc(d time.Duration, f func()) func() bool {
	if d == c.timeout {
		c.expire = f
	} else {
		c.expire()
	}
	return func() bool { return false }
}

// run is one run of hcpctl in a test, with its own configuration file.
type run struct {
	env   map[string]string
	stdin string
	term  command.Terminal
	ctx   context.Context
	clock clock.Clock
	kinds []v1.Kind
}

// result is what a run left.
type result struct {
	code     int
	out, err string
}

func newRun(t *testing.T) *run {
	t.Helper()
	return &run{env: map[string]string{command.EnvConfig: filepath.Join(t.TempDir(), "config.yaml"), "HOME": t.TempDir(), "TERM": "xterm"},
		ctx: t.Context(), clock: stillClock{clock.Real()}, kinds: walkedKinds()}
}

// against points the run at a stub server, as a tenant of the project demo.
func (r *run) against(url string) *run {
	r.env[command.EnvServer], r.env[command.EnvToken], r.env[command.EnvProject] = url, "tenant-token", "demo"
	return r
}

func (r *run) hcpctl(args ...string) result {
	var out, errOut bytes.Buffer
	p := command.Program{Clock: r.clock, Term: r.term, Env: command.Environment(r.env), Kinds: r.kinds,
		IO: command.Streams{In: strings.NewReader(r.stdin), Out: &out, Err: &errOut}}
	code := execute(r.ctx, p, args)
	return result{code, out.String(), errOut.String()}
}

// expect checks exit code and what the streams contain; it returns the result.
func (r result) expect(t *testing.T, code int, inOut, inErr string) result {
	t.Helper()
	if r.code != code || !strings.Contains(r.out, inOut) || !strings.Contains(r.err, inErr) {
		t.Fatalf("exit %d, want %d; stdout must contain %q, stderr %q\nstdout:\n%s\nstderr:\n%s", r.code, code, inOut, inErr, r.out, r.err)
	}
	return r
}

// oneProblem checks that stderr is exactly one line of problem JSON and stdout is empty.
func (r result) oneProblem(t *testing.T) failure.Problem {
	t.Helper()
	if r.out != "" {
		t.Fatalf("stdout is not empty: %q", r.out)
	}
	if strings.Count(r.err, "\n") != 1 || !strings.HasSuffix(r.err, "\n") {
		t.Fatalf("stderr is not one line: %q", r.err)
	}
	var p failure.Problem
	if err := json.Unmarshal([]byte(r.err), &p); err != nil {
		t.Fatalf("stderr is not JSON: %v: %q", err, r.err)
	}
	if p.Code == "" || p.Detail == "" || p.Title == "" || p.ExitCode != r.code {
		t.Fatalf("the problem lacks something (exit %d): %s", r.code, r.err)
	}
	return p
}

func writePEM(t *testing.T, name string, certificate []byte) {
	t.Helper()
	if err := os.WriteFile(name, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), 0o600); err != nil {
		t.Fatal(err)
	}
}
