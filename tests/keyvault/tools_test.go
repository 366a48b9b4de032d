package keyvault

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// runClient runs a script of testdata against a listener with TLS. prepare returns more variables for it.
func runClient(t *testing.T, interpreter, script string, prepare func(listener) []string) {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("testdata", script))
	if err != nil {
		t.Fatal(err)
	}
	certificate, address := harness.NewCertificate(t), harness.FreeAddress(t)
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true, TLS: certificate, Env: map[string]string{"HCP_KEYVAULT__LISTEN": address}})
	l := listener{World: &harness.World{Ready: p.Ready, P: p.Nodes[0].P, Ops: p.Nodes[0].Ops}}
	cmd := exec.CommandContext(t.Context(), interpreter, path)
	cmd.Dir = t.TempDir()
	cmd.Env = append(prepare(l), "PATH="+os.Getenv("PATH"), "HOME="+cmd.Dir,
		"VAULT_ADDR=https://"+address, "VAULT_CACERT="+certificate.CertFile, "OWNER_TOKEN="+p.Ready.Token)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func TestVaultCLI(t *testing.T) {
	t.Parallel()
	harness.NeedTool(t, "vault", "version")
	runClient(t, "bash", "vault.sh", func(l listener) []string {
		succeed(t, l.P.Post("/secrets", "", map[string]string{"name": "app:token", "value": marker}), nil)
		return []string{"ACCESS_KEY=" + l.accessKey(t, "app", "project-operator", "secret/app:token")}
	})
}

func TestSOPS(t *testing.T) {
	t.Parallel()
	harness.NeedTool(t, "sops", "--help")
	runClient(t, "bash", "sops.sh", func(l listener) []string {
		var token struct{ Token string }
		for _, name := range []string{"sops", "foreign"} {
			succeed(t, l.P.Post("/keys", "", map[string]string{"name": name}), nil)
		}
		key := map[string]string{"access_key": l.accessKey(t, "ci", "project-operator", "key/sops")}
		succeed(t, l.P.Post("/v1/token", "", key), &token)
		return []string{"VAULT_TOKEN=" + token.Token}
	})
}

func TestHvac(t *testing.T) {
	t.Parallel()
	const python = "/usr/bin/python3" // Only Debian's own Python has its packages.
	harness.NeedTool(t, python, "-c", "import hvac")
	runClient(t, python, "hvac_client.py", func(l listener) []string {
		return []string{"ACCESS_KEY=" + l.accessKey(t, "app", "project-operator", "")}
	})
}
