package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/browser"
	"github.com/lotuscloud/hcp/tests/harness"
)

// consoleLog is what the consoles of the fake Hyper-V hosts have received.
type consoleLog struct {
	Connections []struct {
		Blob    string
		Message []byte
	}
	VMs map[string]struct {
		ID    string
		Input []string
	}
}

func readConsoleLog(t *testing.T, controlURL string) (log consoleLog) {
	t.Helper()
	resp, err := http.Post(controlURL+"/control/consoles", "application/json", strings.NewReader("{}"))
	ok(t, err)
	defer func() { _ = resp.Body.Close() }()
	ok(t, json.NewDecoder(resp.Body).Decode(&log))
	return log
}

func TestBrowserConsoleOnHyperV(t *testing.T) {
	w := system(t, harness.Options{OnHyperV: true})
	vm := w.P.Made(t, "web").ID
	if code, _, stderr := hcpctlAs(t, w, w.Ready.Token, "vm", "console", "web", "--type", "rdp"); code != 10 ||
		!strings.Contains(stderr, "only to operators") || !strings.Contains(stderr, "vnc") {
		t.Errorf("a tenant's RDP console exited with %d: %s", code, stderr)
	}
	page := browser.Open(t, askConsole(t, w.P, vm, hcp.ConsoleVNC).URL)
	harness.Eventually(t, time.Minute, "the page shows the guest's color bars", func() string {
		if state := page.Text("#state"); state != "connected" {
			return state + ": " + page.Text("#why")
		}
		if _, picture := page.Screenshot("#view"); browser.Colours(picture, 8) < 8 {
			return "it shows too few colors"
		}
		return ""
	})
	page.Click("#view canvas")
	page.Type("ls\r")
	harness.Eventually(t, time.Minute, "the click and the keys reach the guest", func() string {
		var input string
		for _, v := range readConsoleLog(t, w.HV.ControlURL).VMs {
			input += strings.Join(v.Input, " ")
		}
		if !strings.HasSuffix(input, "SetButtonState 1 true SetButtonState 1 false 26 a6 1f 9f 1c 9c") {
			return "the guest received " + input
		}
		return ""
	})
	if said := page.Troubles(); said != "" {
		t.Errorf("the browser reports: %s", said)
	}
}

// startXvfb returns the name of a private X display.
func startXvfb(t *testing.T) string {
	t.Helper()
	for _, tool := range []string{"Xvfb", "xfreerdp"} {
		if _, err := exec.LookPath(tool); err != nil && os.Getenv("HCP_REQUIRE_TOOLS") == "1" {
			t.Fatal(err)
		} else if err != nil {
			t.Skip(err)
		}
	}
	cmd := exec.Command("Xvfb", "-displayfd", "1", "-nolisten", "tcp")
	out, err := cmd.StdoutPipe()
	ok(t, err)
	ok(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Signal(syscall.SIGTERM), cmd.Wait() })
	number, err := bufio.NewReader(out).ReadString('\n')
	ok(t, err)
	return ":" + strings.TrimSpace(number)
}

// rdpTunnel is a running hcpctl vm console --type rdp.
type rdpTunnel struct {
	cmd    *exec.Cmd
	stderr bytes.Buffer
	// args are those of the xfreerdp command that it printed.
	args []string
}

func startRDPTunnel(t *testing.T, p *harness.ControlPlane, node *harness.Node, vm string) *rdpTunnel {
	t.Helper()
	bin, err := harness.Bin()
	ok(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	r := &rdpTunnel{cmd: exec.CommandContext(ctx, filepath.Join(bin, "hcpctl"), "vm", "console", vm, "--project", p.Ready.Project, "--type", "rdp")}
	r.cmd.Env = append(harness.CleanEnv(), "HCP_SERVER="+node.URL, "HCP_TOKEN="+p.Ready.OpsToken, "HCP_CONFIG="+filepath.Join(p.Dir, "hcpctl.yaml"))
	r.cmd.Stderr = &r.stderr
	out, err := r.cmd.StdoutPipe()
	ok(t, err)
	ok(t, r.cmd.Start())
	t.Cleanup(func() { cancel(); _ = r.cmd.Wait() })
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if words := strings.Fields(lines.Text()); len(words) > 0 && words[0] == "xfreerdp" {
			r.args = words[1:]
			return r
		}
	}
	t.Fatalf("hcpctl printed no xfreerdp command (%v): %s", r.cmd.Wait(), &r.stderr)
	return nil
}

// FreeRDP 2421 and 4801, guacamole GLEN-235, Remmina 623: vmconnect breaks unless the preconnection blob,
// TLS and CredSSP arrive in that order. The fake host has no sign-in, so the client gets no further.
func TestFreeRDPReachesOnlyTheAuthorizedVMThroughEveryNode(t *testing.T) {
	display := startXvfb(t)
	p := harness.StartPlane(t, harness.PlaneOptions{Sims: 2, HyperV: true})
	hv := p.Sims[1]
	for _, name := range []string{"web", "db"} {
		p.Nodes[0].P.Made(t, name, harness.With("zone", hv.Zone))
	}
	xfreerdp := func(args ...string) string {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, "xfreerdp", slices.Concat(args, []string{"/u:operator", "/p:not-checked", "/cert:ignore"})...)
		cmd.Env = []string{"DISPLAY=" + display, "HOME=" + t.TempDir()}
		out, err := cmd.CombinedOutput()
		return fmt.Sprintf("%s(%v)", out, err)
	}
	other := startRDPTunnel(t, p, p.Nodes[0], "db")
	for i, node := range p.Nodes {
		tunnel := startRDPTunnel(t, p, node, "web")
		for range 2 { // The second connection needs a new token.
			before := len(readConsoleLog(t, hv.ControlURL).Connections)
			output := xfreerdp(tunnel.args...)
			log := readConsoleLog(t, hv.ControlURL)
			if len(log.Connections) == before {
				t.Fatalf("xfreerdp did not reach the host through %s: %s", node.Name, output)
			}
			want := log.VMs[strings.TrimPrefix(tunnel.args[0], "/vmconnect:")].ID
			if c := log.Connections[before]; c.Blob != want || !bytes.Contains(c.Message, []byte("NTLMSSP")) {
				t.Fatalf("the host received the blob %q and then %q, want %q and CredSSP: %s", c.Blob, c.Message, want, output)
			}
		}

		before := len(readConsoleLog(t, hv.ControlURL).Connections)
		xfreerdp(append([]string{other.args[0]}, tunnel.args[1:]...)...)
		if err := tunnel.cmd.Wait(); tunnel.cmd.ProcessState.ExitCode() != int(hcp.ExitNotAllowed) ||
			!strings.Contains(tunnel.stderr.String(), "does not name the VM") {
			t.Errorf("after a blob for another VM, hcpctl ended with %v: %s", err, &tunnel.stderr)
		}
		if got := readConsoleLog(t, hv.ControlURL).Connections[before:]; len(got) > 0 {
			t.Errorf("a blob for another VM reached the host: %+v", got)
		}
		if rows := node.Ops.Get("/v1/ops/audit?kind=console_ended"); bytes.Count(rows.Body, []byte("does not name the VM")) <= i {
			t.Errorf("the audit log lacks the refusal: %s", rows)
		}
	}
	ok(t, other.cmd.Process.Signal(os.Interrupt))
	if err := other.cmd.Wait(); err != nil {
		t.Errorf("after Ctrl-C, hcpctl ended with %v: %s", err, &other.stderr)
	}
}
