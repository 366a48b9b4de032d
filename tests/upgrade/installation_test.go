package upgrade

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const patience = 5 * time.Minute

// release is a folder with hcpd and hcpctl. An earlier release also has its source tree there.
type release string

func current(t *testing.T) release {
	dir, err := harness.Bin()
	must(t, err)
	return release(dir)
}

func build(t *testing.T, commit string) release {
	dir := t.TempDir()
	const script = `deploy/ci/previous.sh "$1/hcpd" "$2"; git archive "$2" | tar -x -C "$1"; go build -C "$1" -buildvcs=false ./cmd/hcpctl`
	cmd := exec.Command("bash", "-eo", "pipefail", "-c", script, "build", dir, commit)
	cmd.Dir = "../.."
	run(t, cmd)
	return release(dir)
}

// installation is one node with default settings, and the home folder of its operator and its tenant.
type installation struct {
	home, address string
	flags         []string
	host          *harness.Host
	hcpd          *exec.Cmd
}

// install starts a release on a new libvirt host. An empty store is SQLite.
func install(t *testing.T, r release, store string) *installation {
	i := &installation{home: t.TempDir(), address: harness.FreePort(t), host: harness.LibvirtHost(t)}
	i.flags = []string{"--data", "data", "--listen", i.address, "--admin-listen", "127.0.0.1:0", "--ready-file", "ready"}
	if store != "" {
		i.flags = append(i.flags, "--store", store, "--node", "node-1", "--key-file", "data/hcp.key")
	}
	must(t, os.CopyFS(i.home, os.DirFS("testdata")))
	must(t, os.WriteFile(filepath.Join(i.home, "guest.qcow2"), harness.GuestImage(t), 0o600))
	t.Cleanup(func() {
		if i.hcpd != nil {
			i.stop(t)
		}
		if log, _ := os.ReadFile(filepath.Join(i.home, "hcpd.log")); t.Failed() {
			t.Logf("hcpd said last:\n%s", log[max(0, len(log)-6000):])
		}
	})
	i.start(t, r)
	return i
}

func (i *installation) start(t *testing.T, r release) {
	ready := filepath.Join(i.home, "ready")
	must(t, os.RemoveAll(ready))
	log, err := os.OpenFile(filepath.Join(i.home, "hcpd.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(t, err)
	i.hcpd = exec.Command(filepath.Join(string(r), "hcpd"), i.flags...)
	i.hcpd.Dir, i.hcpd.Env, i.hcpd.Stdout, i.hcpd.Stderr = i.home, harness.CleanEnv(), log, log
	i.hcpd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, i.hcpd.Start())
	must(t, log.Close())
	harness.Eventually(t, time.Minute, "hcpd is ready", func() string { _, err := os.Stat(ready); return textOf(err) })
}

func (i *installation) stop(t *testing.T) {
	hcpd := i.hcpd
	i.hcpd = nil
	must(t, hcpd.Process.Signal(syscall.SIGTERM))
	if err := hcpd.Wait(); err != nil {
		t.Errorf("hcpd ended with %v", err)
	}
}

// upgrade follows docs/operators/upgrade.md.
func (i *installation) upgrade(t *testing.T, from, to release) {
	i.awaitHealthy(t, from)
	i.stop(t)
	i.start(t, to)
	i.awaitHealthy(t, to)
}

// awaitHealthy accepts that the guests are emulated, and that nothing prepares for the loss of this machine.
func (i *installation) awaitHealthy(t *testing.T, r release) {
	t.Helper()
	const problems = `hcpctl system status --jq '.attention[] | select(.message | contains("cannot use KVM") | not) |
		select(.reason != "hcp_backup_only_local" and .reason != "master_key_not_exported")'`
	harness.Eventually(t, time.Minute, "nothing needs attention", func() string { return i.operator(t, r, problems) })
}

func (i *installation) shell(r release, script string) *exec.Cmd {
	cmd := exec.Command("bash", "-exo", "pipefail", "-c", script)
	cmd.Dir = i.home
	cmd.Env = append(harness.CleanEnv(), "PATH="+string(r)+":"+os.Getenv("PATH"), "HOME="+i.home, "XDG_CONFIG_HOME="+i.home,
		"SERVER=http://"+i.address)
	return cmd
}

// tenant runs a script with the hcpctl of a release, and with the context that the earlier release has saved.
func (i *installation) tenant(t *testing.T, r release, script string) string {
	t.Helper()
	return run(t, i.shell(r, script))
}

func (i *installation) operator(t *testing.T, r release, script string) string {
	t.Helper()
	cmd := i.shell(r, script)
	cmd.Env = append(cmd.Env, "XDG_CONFIG_HOME="+i.home+"/operator", "HCP_SERVER=http://"+i.address, "HCP_TOKEN_FILE=data/admin.token")
	return run(t, cmd)
}

// answer is what testdata/guest.sh serves.
type answer struct{ boot, checksum string }

type dialer func(ctx context.Context, address string) (net.Conn, error)

// ask waits until the guest at an IP address answers.
func ask(t *testing.T, dial dialer, ip string) (a answer) {
	t.Helper()
	harness.Eventually(t, patience, "the guest at "+ip+" answers", func() string {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		conn, err := dial(ctx, ip+":80")
		if err != nil {
			return err.Error()
		}
		defer func() { _ = conn.Close() }()
		must(t, conn.SetDeadline(time.Now().Add(time.Minute)))
		text, _ := io.ReadAll(conn)
		words := strings.Fields(string(text))
		if len(words) < 2 {
			return "it answers " + string(text)
		}
		a = answer{boot: words[0], checksum: words[1]}
		return ""
	})
	return a
}

// run returns the standard output of a command that must succeed.
func run(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v\n%s\n%s", cmd, err, &stdout, &stderr)
	}
	return strings.TrimSpace(stdout.String())
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
