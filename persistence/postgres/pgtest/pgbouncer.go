package pgtest

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const pgBouncer = "/usr/sbin/pgbouncer"

// Pooler is a PgBouncer on loopback in front of a Server.
type Pooler struct{ addr string }

// StartPooler runs PgBouncer until the test ends. Each of settings is a line of its configuration.
func (s *Server) StartPooler(tb testing.TB, settings ...string) *Pooler {
	tb.Helper()
	testenv.NeedTools(tb, pgBouncer)
	root, err := makeRoot(s.as)
	need(tb, err)
	tb.Cleanup(func() { _ = os.RemoveAll(root) })
	port, err := freePort()
	need(tb, err)
	need(tb, os.WriteFile(filepath.Join(root, "users"), fmt.Appendf(nil, "%q \"\"\n", Superuser), 0o644))
	need(tb, os.WriteFile(filepath.Join(root, "pgbouncer.ini"), fmt.Appendf(nil, "[databases]\n* = host=%s port=%d\n"+
		"[pgbouncer]\nlisten_addr = %s\nlisten_port = %d\nunix_socket_dir =\nauth_type = trust\nauth_file = users\nlogfile = log\n%s\n",
		s.opts.Host, s.port, loopback, port, strings.Join(settings, "\n")), 0o644))

	cmd, attr := exec.Command(pgBouncer, "pgbouncer.ini"), *s.as
	attr.Pdeathsig = syscall.SIGKILL
	cmd.Dir, cmd.SysProcAttr = root, &attr
	process := &Server{root: root, port: port, opts: Options{Host: loopback, In: func(start func() error) error { return start() }}}
	need(tb, process.run(cmd))
	tb.Cleanup(func() { _ = cmd.Process.Kill(); <-process.exited })
	need(tb, process.poll("PgBouncer answers", func(ctx context.Context) error { return process.Do(ctx, "postgres", "select 1") }))
	return &Pooler{addr: net.JoinHostPort(loopback, strconv.Itoa(port))}
}

// URL returns the URL of a database of the Server through the pooler.
func (p *Pooler) URL(direct string) string {
	u, err := url.Parse(direct)
	if err != nil {
		return direct
	}
	u.Host = p.addr
	return u.String()
}
