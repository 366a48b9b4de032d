package proxmox

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheUploadCommandCreatesItsDirectoryAndStopsAtAnError(t *testing.T) {
	const size = 8 << 20
	dir, content := t.TempDir(), make([]byte, size)
	write := func(target string) (said string, unread int, _ error) {
		cmd, input := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", hashedWrite, target), bytes.NewReader(content)
		cmd.Stdin = input
		out, err := cmd.Output()
		return string(out), input.Len(), err
	}
	target := filepath.Join(dir, "import", "a b.qcow2")
	said, _, err := write(target)
	stored, _ := os.ReadFile(target)
	if err != nil || !strings.HasPrefix(said, fmt.Sprintf("%x ", sha256.Sum256(content))) || len(stored) != size {
		t.Errorf("it stored %d bytes and said %q: %v", len(stored), said, err)
	}
	if _, unread, err := write(filepath.Join(dir, "unmounted", "import", "a.qcow2")); err == nil || unread == 0 {
		t.Errorf("without the storage, it left %d bytes unread: %v", unread, err)
	}
}
