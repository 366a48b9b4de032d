//go:build unix

package cli

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// pipeWith returns the path of a pipe that holds the text, as the shell's <(...) does.
func pipeWith(t *testing.T, text string) string {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	_, err = w.WriteString(text)
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("/dev/fd/", r.Fd())
}

// S3: an empty variable made hcpctl read a piped configuration twice. The second read was empty, so
// the command ran without the context's guards.
func TestAPipedConfigurationIsReadOnce(t *testing.T) {
	t.Parallel()
	c := newChangeRecorder(t)
	c.env[command.EnvContext] = ""
	config := "current: ro\ncontexts:\n- {name: ro, read_only: true, token: ops, server: '" + c.env[command.EnvServer] + "'}\n"
	c.hcpctl("--config", pipeWith(t, config), "vm", "stop", "web-1").expect(t, hcp.ExitNotAllowed, "", "is read-only")
	c.wantRefusal("is not valid", "--config", pipeWith(t, config+"typo: true\n"), "vm", "stop", "web-1")
	c.stdin = relabeledVM
	c.hcpctl("--config", pipeWith(t, config), "diff", "-f", "-", "--operator-context", "ro").expect(t, 0, "labels.a", "")
}
