package harness

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// NeedTool skips the test unless the command succeeds. If HCP_REQUIRE_TOOLS is 1, it fails the test instead.
func NeedTool(t testing.TB, command ...string) {
	t.Helper()
	err := exec.Command(command[0], command[1:]...).Run()
	if err == nil {
		return
	}
	report := t.Skipf
	if os.Getenv("HCP_REQUIRE_TOOLS") == "1" {
		report = t.Fatalf
	}
	report("a tool is missing; see docs/testing.md: %s: %v", strings.Join(command, " "), err)
}

// Vault is the development server of HashiCorp Vault.
type Vault struct {
	URL, Token string
	PID        int
}

// StartVault starts one on loopback, with the mounts that HCP has for a project. It ends with the test.
func StartVault(t testing.TB, project string) Vault {
	t.Helper()
	NeedTool(t, "vault", "version")
	address := FreeAddress(t)
	v := Vault{URL: "http://" + address, Token: "test-root-token"}
	server := exec.CommandContext(t.Context(), "vault", "server", "-dev", "-dev-no-store-token", "-dev-root-token-id="+v.Token,
		"-dev-listen-address="+address)
	server.Env = []string{"HOME=" + t.TempDir()}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // The end of the context has killed it.
	v.PID = server.Process.Pid
	v.await(t, http.MethodPost, "sys/mounts/"+project+"/transit", `{"type":"transit"}`)
	v.await(t, http.MethodPost, "sys/mounts/"+project+"/kv", `{"type":"kv","options":{"version":"2"}}`)
	v.await(t, http.MethodGet, project+"/kv/config", "")
	return v
}

// await repeats a request until it succeeds.
func (v Vault) await(t testing.TB, method, path, body string) {
	t.Helper()
	for range 600 {
		req, err := http.NewRequestWithContext(t.Context(), method, v.URL+"/v1/"+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("X-Vault-Token", v.Token)
		if res, err := http.DefaultClient.Do(req); err == nil {
			_ = res.Body.Close()
			if res.StatusCode < http.StatusMultipleChoices {
				return
			}
		}
		Pause(100 * time.Millisecond)
	}
	t.Fatalf("Vault did not accept %s %s within a minute", method, path)
}
