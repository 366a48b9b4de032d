package patroni

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/lotuscloud/hcp/tests/harness"
)

// Server is etcd, Patroni and PostgreSQL on one loopback address.
type Server struct {
	Name string

	cluster   *Cluster
	ip, dir   string
	password  string // of the superuser
	processes []*exec.Cmd
}

func (s *Server) address() string { return net.JoinHostPort(s.ip, s.cluster.ports["5432"]) }

func (s *Server) superuserURL() string {
	return fmt.Sprintf("postgres://postgres:%s@%s/postgres?sslmode=verify-full&sslrootcert=%[3]s/ca.crt&sslcert=%[3]s/member.crt"+
		"&sslkey=%[3]s/member.key", s.password, s.address(), s.dir)
}

var superuserPassword = regexp.MustCompile(`username: postgres\s+password: "(\w+)"`)

// localize replaces the ports, the paths and the watchdog in the server's configuration.
func (s *Server) localize() {
	t := s.cluster.t
	watchdog := filepath.Join(s.dir, "watchdog")
	check(t, os.WriteFile(watchdog, nil, 0o600))
	pairs := []string{
		"/etc/hcp-db", s.dir,
		"/var/lib/postgresql", s.dir,
		"/var/run/postgresql", s.dir,
		"/var/lib/etcd", s.dir,
		"device: /dev/watchdog", "driver: testing\n  device: " + watchdog,
	}
	for shipped, free := range s.cluster.ports {
		pairs = append(pairs, ":"+shipped, ":"+free)
	}
	for _, name := range []string{"patroni.yml", "etcd.env"} {
		text := strings.NewReplacer(pairs...).Replace(s.read(name))
		if strings.Contains(text, "/dev/watchdog") {
			t.Fatalf("%s still names this machine's watchdog", name)
		}
		check(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	}
	s.password = superuserPassword.FindStringSubmatch(s.read("patroni.yml"))[1]
}

func (s *Server) read(name string) string {
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	check(s.cluster.t, err)
	return string(text)
}

// Start boots a server that is new or was killed. It does not wait.
func (s *Server) Start() {
	var settings []string
	for line := range strings.Lines(s.read("etcd.env")) {
		if !strings.HasPrefix(line, "#") {
			settings = append(settings, strings.TrimSpace(line))
		}
	}
	s.spawn(settings, "etcd")
	s.spawn(nil, "patroni", filepath.Join(s.dir, "patroni.yml"))
}

func (s *Server) command(program string, arguments ...string) *exec.Cmd {
	cmd := exec.Command(program, arguments...)
	cmd.Dir = s.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.dir, "LC_ALL=C.UTF-8"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.cluster.user.credential, Pdeathsig: syscall.SIGTERM}
	return cmd
}

func (s *Server) spawn(env []string, program string, arguments ...string) {
	t := s.cluster.t
	log, err := os.OpenFile(filepath.Join(s.dir, program+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	check(t, err)
	defer func() { _ = log.Close() }()
	cmd := s.command(program, arguments...)
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdout, cmd.Stderr = log, log
	check(t, cmd.Start())
	s.processes = append(s.processes, cmd)
}

// Freeze suspends all processes of the server. The kernel still accepts connections for them.
func (s *Server) Freeze() {
	// A process may fork before the signal arrives.
	for stopped, found := 0, signalAll(s.dir, syscall.SIGSTOP); found != stopped; {
		stopped, found = found, signalAll(s.dir, syscall.SIGSTOP)
	}
}

// Thaw lets them continue.
func (s *Server) Thaw() { signalAll(s.dir, syscall.SIGCONT) }

// shutDown stops PostgreSQL in a way that frees its shared memory, and then kills the rest.
func (s *Server) shutDown() {
	s.Thaw()
	for _, cmd := range s.processes {
		_ = cmd.Process.Kill() // Patroni would start PostgreSQL again.
	}
	_ = s.command(pgCtl, "stop", "--mode=immediate", "--pgdata", filepath.Join(s.dir, "15/hcp")).Run() // It may be down.
	s.Kill()
}

const pgCtl = "/usr/lib/postgresql/15/bin/pg_ctl"

// Kill ends all processes of the server at the same moment.
func (s *Server) Kill() {
	s.Freeze()
	harness.Eventually(s.cluster.t, Bound, "the processes of "+s.Name+" end", func() string {
		if n := signalAll(s.dir, syscall.SIGKILL); n > 0 {
			return fmt.Sprint(n, " are left")
		}
		return ""
	})
	for _, cmd := range s.processes {
		_ = cmd.Wait() // It reports the signal.
	}
	s.processes = nil
}
