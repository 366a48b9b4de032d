package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const sshdPath = "/usr/sbin/sshd"

// sshServer runs sshd for each connection to a loopback port, with the files in dir.
type sshServer struct {
	t   *testing.T
	dir string
}

func (s sshServer) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s sshServer) newKey(name string) {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	s.check(os.RemoveAll(path))
	s.check(exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", path).Run())
}

// start returns the path of a client configuration for the server.
func (s sshServer) start() string {
	s.t.Helper()
	if os.Geteuid() == 0 {
		s.check(os.MkdirAll("/run/sshd", 0o755)) // As root, sshd needs the directory that its service creates.
	}
	s.newKey("host")
	s.newKey("user")
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	s.check(err)
	var serving sync.WaitGroup
	s.t.Cleanup(func() { _ = listener.Close(); serving.Wait() })
	serving.Go(func() {
		for {
			conn, err := listener.AcceptTCP()
			if err != nil {
				return
			}
			sshd := exec.Command(sshdPath, "-i", "-e", "-f", os.DevNull, "-h", filepath.Join(s.dir, "host"),
				"-o", "AuthorizedKeysFile="+filepath.Join(s.dir, "user.pub"), "-o", "StrictModes=no", "-o", "PasswordAuthentication=no")
			sshd.Stdin, sshd.Stdout = conn, conn
			_ = sshd.Run() // It also fails when the client rejects the host key.
			_ = conn.Close()
		}
	})
	config := filepath.Join(s.dir, "config")
	s.check(os.WriteFile(config, fmt.Appendf(nil, "Port %d\nBatchMode yes\nIdentitiesOnly yes\nIdentityFile %[2]s/user\nUserKnownHostsFile %[2]s/known_hosts\n",
		listener.Addr().(*net.TCPAddr).Port, s.dir), 0o600))
	return config
}

func onLoopback(v *hcp.VMView) {
	v.Power, v.NICs = hcp.PowerRunning, []hcp.NICView{{Network: "lo", Address: "127.0.0.1", State: hcp.NICAttached}}
}

func TestVMSSHRecordsHostKeysByVM(t *testing.T) {
	testenv.NeedTools(t, "ssh", "ssh-keygen", sshdPath)
	server := sshServer{t, t.TempDir()}
	config := server.start()
	me, err := user.Current()
	server.check(err)
	s := newStub(t)
	first := s.addVM("first", onLoopback)
	s.addVM("second", onLoopback)
	s.addVM("rebuilt", onLoopback, func(v *hcp.VMView) { v.ID, v.Rebuilds = first.ID, 1 })
	ssh := func(vm string, more ...string) result {
		return newRun(t).against(s.url).hcpctl(append([]string{"vm", "ssh", vm, "-l", me.Username, "--", "-F", config}, more...)...)
	}
	const acceptNew = "-oStrictHostKeyChecking=accept-new"

	ssh("first", "true").expect(t, 255, "", "Host key verification failed")
	ssh("first", acceptNew, "echo hello; exit 7").expect(t, 7, "hello", string(first.ID))

	server.newKey("host") // Another VM now has the address.
	for _, vm := range []string{"second", "rebuilt"} {
		if got := ssh(vm, "true").expect(t, 255, "", "Host key verification failed"); strings.Contains(got.err, "HAS CHANGED") {
			t.Errorf("the %s VM caused a warning:\n%s", vm, got.err)
		}
	}
	ssh("first", acceptNew, "true").expect(t, 255, "", "HAS CHANGED")
}

func TestVMSSHEndsWhenInterrupted(t *testing.T) {
	testenv.NeedTools(t, "ssh")
	silent, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	ctx, interrupt := context.WithCancel(t.Context())
	go func() {
		conn, err := silent.Accept()
		if interrupt(); err == nil {
			_, _ = io.Copy(io.Discard, conn)
			_ = conn.Close()
		}
	}()
	s := newStub(t)
	s.addVM("web", onLoopback)
	r := newRun(t).against(s.url)
	r.ctx = ctx
	got := r.hcpctl("vm", "ssh", "web", "--", "-F", os.DevNull, "-p", fmt.Sprint(silent.Addr().(*net.TCPAddr).Port))
	if got.code != hcp.ExitInterrupted {
		t.Errorf("exit %d, want %d\n%s", got.code, hcp.ExitInterrupted, got.err)
	}
}
