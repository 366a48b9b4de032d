package wsman_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/masterzen/winrm"

	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest/internal/wsman"
	"github.com/lotuscloud/hcp/drivers/line"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

// pywinrm is proven against Windows, so it shows that the endpoint and our client do not merely
// share a mistake. That includes the NTLM channel binding.
func TestPywinrmAcceptsTheEndpoint(t *testing.T) {
	const python, asciiPassword = "/usr/bin/python3", "Passw0rd"
	testenv.NeedTools(t, python, "/usr/lib/python3/dist-packages/winrm", "/usr/lib/python3/dist-packages/requests_ntlm")
	h := startHost(t, wsman.Config{
		Username: username, Password: asciiPassword, RequireChannelBinding: true, Limits: wsman.Limits{OutputChunk: 3},
		Run: func(_ context.Context, p wsman.Process) int {
			_, _ = io.Copy(p.Stdout, p.Stdin)
			_, _ = fmt.Fprint(p.Stderr, p.Command, p.Args, p.User)
			return 7
		},
	})
	// NTLM needs MD4, which is in OpenSSL's legacy provider.
	const openSSL = "openssl_conf=init\n[init]\nproviders=all\n[all]\ndefault=on\nlegacy=on\n[on]\nactivate=1\n"
	dir := t.TempDir()
	for name, text := range map[string]string{"ca.pem": h.CA(), "openssl.cnf": openSSL} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	type result struct {
		Stdout, Stderr string
		Code           int
		Rejected       bool
	}
	ran := result{Stdout: "é内🙂", Stderr: "cat[-a -b]" + username, Code: 7}
	for _, tc := range []struct {
		transport, password string
		want                result
	}{{"basic", asciiPassword, ran}, {"ntlm", asciiPassword, ran}, {"ntlm", "wrong", result{Rejected: true}}} {
		cmd := exec.CommandContext(t.Context(), python, "testdata/client.py", h.URL().String()+"/wsman", tc.transport,
			filepath.Join(dir, "ca.pem"), username, tc.password)
		cmd.Env, cmd.Stderr = []string{"OPENSSL_CONF=" + filepath.Join(dir, "openssl.cnf")}, t.Output()
		var got result
		if out, err := cmd.Output(); err != nil || json.Unmarshal(out, &got) != nil || got != tc.want {
			t.Errorf("%s with %s: %s (%v), want %+v", tc.transport, tc.password, out, err, tc.want)
		}
	}
	if s := h.Stats(); s.ShellsCreated != 2 || s.Shells != 0 {
		t.Errorf("stats = %+v", s)
	}
}

// post sends a request without our client.
func (h *host) post(t *testing.T, body string) string {
	t.Helper()
	trust, _ := line.Trust("", h.CA(), false)
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, h.URL().String()+"/wsman", strings.NewReader(body))
	req.SetBasicAuth(username, password)
	req.Header.Set("Content-Type", "application/soap+xml;charset=UTF-8")
	resp, err := line.Transport(trust, line.Options{ForChanges: true}).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

func TestEndpointReportsWhatItDoesNotKnow(t *testing.T) {
	var reports atomic.Int64
	h := startHost(t, wsman.Config{Fail: func(string, ...any) { reports.Add(1) }})
	for known, unknown := range map[string]string{
		"WINRS_NOPROFILE": "WINRS_OTHER", "shell/cmd": "shell/other", "rsp:InputStreams": "rsp:Other",
		"rsp:Shell": "w:Shell", "</env:Envelope>": "",
	} {
		text := h.post(t, strings.ReplaceAll(winrm.NewOpenShellRequest("", nil).String(), known, unknown))
		if reports.Swap(0) != 1 || !strings.Contains(text, "<s:Fault>") {
			t.Errorf("%q in place of %q was accepted", unknown, known)
		}
	}
}

func TestEndpointLimitsTheCommandLineAndExpiresShells(t *testing.T) {
	h := startHost(t, wsman.Config{})
	shell, _ := winrm.ParseOpenShellResponse(h.post(t, winrm.NewOpenShellRequest("", nil).String()))
	command, _ := winrm.ParseExecuteCommandResponse(h.post(t, winrm.NewExecuteCommandRequest("", shell, strings.Repeat("x", 8192), nil, nil).String()))
	var stderr strings.Builder
	_, _, err := winrm.ParseSlurpOutputErrResponse(h.post(t, winrm.NewGetOutputRequest("", shell, command, "stdout stderr", nil).String()), io.Discard, &stderr)
	if err != nil || !strings.Contains(stderr.String(), "zu lang") {
		t.Errorf("stderr = %q (%v), want the message of cmd.exe", stderr.String(), err)
	}

	h.SetLimits(wsman.Limits{IdleTimeout: time.Millisecond})
	h.post(t, winrm.NewOpenShellRequest("", nil).String())
	eventually(t, "the second shell has expired", func() bool { return h.Stats().Shells == 1 })
}
