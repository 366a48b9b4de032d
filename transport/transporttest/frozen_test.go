package transporttest

import (
	"io"
	"log/slog"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/transport"
)

const frozenEnv = "TRANSPORTTEST_ROUTE"

// A frozen process keeps its connections open and answers nothing.
func TestAFrozenNodeIsNoticedAndComesBack(t *testing.T) {
	cfg := transport.Config{Node: "a", ClusterListen: "127.0.0.1:0", User: "hcp", Password: "of-the-two"}
	if route := os.Getenv(frozenEnv); route != "" {
		cfg.Node, cfg.Routes = "b", []string{route}
		serveUntilStdinEnds(t, cfg)
		return
	}
	a, err := transport.Open(t.Context(), cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	m := &Mesh{Conns: []*transport.Conn{a}}

	other := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	other.Env = append(os.Environ(), frozenEnv+"="+a.ClusterAddr())
	stdin, err := other.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = other.Process.Signal(syscall.SIGCONT)
		_ = stdin.Close()
		if err := other.Wait(); err != nil {
			t.Errorf("the other node: %v", err)
		}
	})
	if err := m.Await(0, 1, nil, time.Minute); err != nil {
		t.Fatal(err)
	}
	if err := other.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	if err := m.Await(0, 1, transport.ErrNoResponders, time.Minute); err != nil {
		t.Fatal(err)
	}
	testenv.CheckSpeed(t, "noticing the freeze", time.Since(began), 4*time.Second)
	if err := other.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	began = time.Now()
	if err := m.Await(0, 1, nil, time.Minute); err != nil {
		t.Fatal(err)
	}
	testenv.CheckSpeed(t, "reconnecting", time.Since(began), 3*time.Second)
}

func serveUntilStdinEnds(t *testing.T, cfg transport.Config) {
	b, err := transport.Open(t.Context(), cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if _, err := b.Serve(echo(1), func(p []byte, reply func([]byte)) { reply(p) }); err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, os.Stdin) // until the parent ends, however it ends
}
