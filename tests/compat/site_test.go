package compat

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	timeout = 2 * time.Minute
	// checkDelay is longer than a recording takes and shorter than the lifetime of a token.
	checkDelay = 10 * time.Minute
	// simPassword is in the store only as part of the sealed credentials of the cluster.
	simPassword = "compat-password"
)

// recordedAt is the time on the clock of hcpd when a recording starts. A check starts the clock
// checkDelay later, so tokens, idempotency records and deadlines in a baseline never expire.
var recordedAt = time.Date(2026, time.January, 5, 12, 0, 0, 0, time.UTC)

// site is one hcpd and one simulated hypervisor, with their files in dir.
type site struct {
	t       *testing.T
	program string // see clockProgram
	dir     string
	store   string // PostgreSQL URL, or empty for SQLite
	clock   string // file that holds the offset of the clock

	url, simURL           string
	opsToken, tenantToken string
	sim                   *simctl.Client
}

func newSite(t *testing.T, program, dir, engine string, now time.Time) *site {
	s := &site{t: t, program: program, dir: dir, clock: filepath.Join(t.TempDir(), "clock")}
	if engine == "postgres" {
		s.store = postgres.Database(t)
	}
	writeFile(t, time.Until(now).String(), s.clock)
	return s
}

// clockProgram returns the path of an hcpd with an adjustable clock. If the folder of the programs
// has no hcpd-clock, it builds one in a temporary folder, so that no later run finds a stale copy.
func clockProgram(t *testing.T) string {
	program := command(t, "hcpd-clock").Path
	if _, err := os.Stat(program); err != nil {
		program = filepath.Join(t.TempDir(), "hcpd-clock")
		output(t, exec.Command("go", "build", "-o", program, "-ldflags",
			"-X github.com/lotuscloud/hcp/internal/clock.wrongBy=CLOCK_ERROR", "../../cmd/hcpd"))
	}
	return program
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// hcpd prepares an hcpd command that works on the site's store.
func (s *site) hcpd(args ...string) *exec.Cmd {
	cmd := exec.Command(s.program, append(args, "--data", s.path("data"))...)
	if s.store != "" {
		cmd.Args = append(cmd.Args, "--store", s.store)
	}
	cmd.Dir = s.dir // See targetFolder.
	cmd.Env = append(harness.CleanEnv(), "CLOCK_ERROR="+s.clock, "HCP_NOTIFY__ALLOWED_NETWORKS=127.0.0.1", "HCP_AGENTS__LISTEN=127.0.0.1:0")
	return cmd
}

// startSim starts the simulated hypervisor and makes it require simPassword.
func (s *site) startSim() (stop func()) {
	cmd := exec.Command(s.program, "sim", "--listen", "127.0.0.1:0", "--data", s.path("sim"))
	cmd.Env = append(harness.CleanEnv(), "CLOCK_ERROR="+s.clock)
	ready, stop := s.start(cmd)
	s.simURL = strings.TrimSpace(string(ready))
	s.sim = simctl.NewClient(s.simURL)
	must(s.t, s.sim.Password(s.t.Context(), simPassword))
	return stop
}

func (s *site) startServer() (stop func()) {
	ready, stop := s.start(s.hcpd("--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--provider.inventory-interval", "1s"))
	info := decode(s.t, ready)
	s.url, s.opsToken = text(info, "url"), text(info, "ops_token")
	return stop
}

// start runs a server until stop is called or the test ends, and returns its ready file.
func (s *site) start(cmd *exec.Cmd) (ready []byte, stop func()) {
	var log bytes.Buffer
	readyFile := filepath.Join(s.t.TempDir(), "ready")
	cmd.Args = append(cmd.Args, "--ready-file", readyFile)
	cmd.Stderr, cmd.SysProcAttr = &log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(s.t, cmd.Start())
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	stop = func() { _ = cmd.Process.Signal(syscall.SIGTERM); <-exited }
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-exited
		if s.t.Failed() && log.Len() > 0 {
			s.t.Logf("log of %s:\n%s", cmd, log.Bytes()[max(0, log.Len()-4000):])
		}
	})
	harness.Eventually(s.t, timeout, "the server is ready", func() string {
		var err error
		select {
		case <-exited:
			s.t.Fatalf("%s ended: %s", cmd, cmd.ProcessState)
		default:
			if ready, err = os.ReadFile(readyFile); err != nil {
				return err.Error()
			}
		}
		return ""
	})
	return ready, stop
}

// send sends a request such as "GET /v1/ops/vms". Operator routes get the operator's token and
// all others the tenant's.
func (s *site) send(request, body string, headers ...string) (status int, response []byte) {
	s.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.url+path, strings.NewReader(body))
	must(s.t, err)
	token := s.tenantToken
	if strings.HasPrefix(path, "/v1/ops/") {
		token = s.opsToken
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", rand.Text())
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Set(name, value)
	}
	resp, err := (&http.Client{Timeout: timeout}).Do(req)
	must(s.t, err)
	data, err := io.ReadAll(resp.Body)
	must(s.t, err)
	must(s.t, resp.Body.Close())
	return resp.StatusCode, data
}

// call sends a request that must succeed and returns the decoded response.
func (s *site) call(request, body string, headers ...string) any {
	s.t.Helper()
	status, data := s.send(request, body, headers...)
	if status >= 300 {
		s.t.Fatalf("%s: status %d: %s", request, status, data)
	}
	if len(data) == 0 {
		return nil
	}
	return decode(s.t, data)
}

// await polls a resource until the field at the dotted path has the wanted value.
func (s *site) await(resource, path, want string) {
	s.t.Helper()
	harness.Eventually(s.t, timeout, fmt.Sprintf("%s of %s is %s", path, resource, want), func() string {
		if got := s.call("GET "+resource, ""); text(got, path) != want {
			if text(got, path) == "failed" {
				s.t.Fatalf("%s has failed: %v", resource, got)
			}
			return fmt.Sprint(got)
		}
		return ""
	})
}

// runJob sends a tenant request that starts a job and waits until the job has succeeded.
func (s *site) runJob(request, body string, headers ...string) {
	s.t.Helper()
	s.await(jobPath(s.call(request, body, headers...)), "state", "succeeded")
}

func jobPath(accepted any) string { return project + "/jobs/" + text(accepted, "job.id") }
