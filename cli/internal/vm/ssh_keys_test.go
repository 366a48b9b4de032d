package vm

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

const (
	widgetID  = "widget_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	widgets   = "/v1/projects/demo/widgets"
	publicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv alice@example.org"
)

func TestVMCreateTellsStoredKeysFromFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	writeTestFile(t, "laptop", publicKey+"\n")
	if err := os.Mkdir("alice", 0o700); err != nil {
		t.Fatal(err)
	}
	a := command.NewApp(command.Program{Env: command.Environment{}})
	const lrn = "lrn:lotuscloud:compute::" + string(stubProject) + ":ssh-key/sshkey_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	keys, err := readSSHKeys(a, []string{"laptop", publicKey, "alice", "bob@example.org", lrn})
	if want := []string{publicKey, publicKey, "alice", "bob@example.org", lrn}; err != nil || !slices.Equal(keys, want) {
		t.Errorf("got %q, %v; want %q", keys, err, want)
	}
	for _, path := range []string{"nope.pub", "keys/nope", "~/nope", `C:\keys\nope`} {
		if _, err := readSSHKeys(a, []string{path}); err == nil || !strings.Contains(err.Error(), "neither a public key nor an existing file") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func writeTestFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Error(err)
	}
}

const stubProject = hcp.ProjectID("prj_0193a5b2c4d87e0f9a1b2c3d4e5f6001")
