package harness

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// DebianImage returns a Debian cloud image with the QEMU guest agent, and builds it if it is not cached.
func DebianImage(t testing.TB) []byte {
	t.Helper()
	cmd := exec.Command(filepath.Join(repository, "deploy", "guest", "debian.sh"), "qemu-guest-agent")
	cmd.Env = append(CleanEnv(), "HCP_CACHE="+os.Getenv("HCP_CACHE"))
	path, err := capture(cmd)
	if err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// Reboot cuts the host's power, which ends its guests and empties its /run, and boots it again.
func (h *Host) Reboot(t testing.TB) { t.Helper(); h.must(t, "stop"); h.must(t, "start") }

// RestartDaemon kills libvirtd and starts it again. The guests keep running.
func (h *Host) RestartDaemon(t testing.TB) { t.Helper(); h.must(t, "restart") }

func (h *Host) must(t testing.TB, verb string) {
	t.Helper()
	if _, err := h.script(verb, h.Name); err != nil {
		t.Fatal(err)
	}
}

// Dial opens a TCP connection from the host's network namespace, where its guests are.
func (h *Host) Dial(ctx context.Context, address string) (net.Conn, error) {
	space, err := h.openNamespace()
	if err != nil {
		return nil, err
	}
	defer func() { _ = space.Close() }()
	return (&Machine{space: space}).Dial(ctx, "tcp", address)
}

func (h *Host) openNamespace() (*os.File, error) {
	first, err := os.ReadFile(filepath.Join(h.dir, "first"))
	if err != nil {
		return nil, err
	}
	pid, _, _ := strings.Cut(string(first), " ")
	return os.Open(filepath.Join("/proc", pid, "ns", "net"))
}
