// Package powerdnstest runs a private PowerDNS Authoritative Server for a test. It listens only on loopback, and
// contacts nothing. Start reading at Start.
package powerdnstest

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

const (
	program = "/usr/sbin/pdns_server"
	schema  = "/usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql"

	// Nameservers is the option of that name in Config.
	Nameservers = "ns1.example.net,ns2.example.net"
)

// Server is a pdns_server with a SQLite database.
type Server struct {
	URL     string // of the API
	APIKey  string
	Address string // for DNS queries

	t    testing.TB
	dir  string
	stop func()
}

// Start starts a server, which ends with the test. settings are additional lines of pdns.conf.
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	testenv.NeedTools(t, program, schema, "sqlite3")
	// Each server has a loopback address of its own, so its ports are still free after Stop.
	var random [3]byte
	_, _ = rand.Read(random[:]) // It never fails.
	ip := fmt.Sprintf("127.%d.%d.%d", 64+random[0]%128, random[1], 1+random[2]%254)
	s := &Server{URL: "http://" + ip + ":10081", APIKey: rand.Text(), Address: ip + ":10053", t: t}
	var err error
	s.dir, err = os.MkdirTemp("", "pdns") // The path of t.TempDir can be too long for the control socket.
	s.must(err)
	t.Cleanup(func() {
		s.Stop()
		s.must(os.RemoveAll(s.dir))
	})
	database := filepath.Join(s.dir, "pdns.db")
	if out, err := exec.Command("sqlite3", database, "pragma synchronous = off", "pragma journal_mode = wal", ".read "+schema).CombinedOutput(); err != nil {
		t.Fatalf("sqlite3: %v: %s", err, out)
	}
	settings = append([]string{
		"launch=gsqlite3", "gsqlite3-database=" + database, "gsqlite3-pragma-synchronous=0", "socket-dir=" + s.dir,
		"local-address=" + s.Address, "security-poll-suffix=", "disable-syslog=yes", "distributor-threads=1",
		"api=yes", "api-key=" + s.APIKey, "webserver-address=" + ip, "webserver-port=10081", "webserver-allow-from=127.0.0.0/8",
	}, settings...)
	s.must(os.WriteFile(filepath.Join(s.dir, "pdns.conf"), []byte(strings.Join(settings, "\n")+"\n"), 0o600))
	s.Restart()
	return s
}

// SQL changes the server's database behind its back.
func (s *Server) SQL(statement string) {
	s.t.Helper()
	if out, err := exec.Command("sqlite3", "-cmd", ".timeout 10000", filepath.Join(s.dir, "pdns.db"), statement).CombinedOutput(); err != nil {
		s.t.Fatalf("sqlite3: %v: %s", err, out)
	}
}

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("PowerDNS: %v", err)
	}
}

// Restart starts the server with its database and addresses, and returns once it answers.
func (s *Server) Restart() {
	s.t.Helper()
	s.Stop()
	var log bytes.Buffer
	cmd := exec.Command(program, "--config-dir="+s.dir)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &log, &log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	s.must(cmd.Start())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // It ends by being killed.
	}()
	s.stop = func() {
		_ = cmd.Process.Kill()
		<-ended
	}
	ticks, stopTicks := clock.Real().NewTicker(10 * time.Millisecond)
	defer stopTicks()
	for range 3000 {
		if _, err := s.call(http.MethodGet, "", ""); err == nil {
			if _, err := s.exchange("ready.invalid", "SOA"); err == nil {
				return
			}
		}
		select {
		case <-ended:
			s.t.Fatalf("pdns_server ended:\n%s", &log)
		case <-ticks:
		}
	}
	s.Stop()
	s.t.Fatalf("pdns_server does not answer:\n%s", &log)
}

// Stop kills the server.
func (s *Server) Stop() {
	if s.stop != nil {
		s.stop()
	}
}

// Config returns what the driver needs to use the server.
func (s *Server) Config(installation string) backend.Config {
	return backend.Config{Endpoint: s.URL, Options: map[string]string{"nameservers": Nameservers},
		Credentials: map[string]hcp.Secret{"api_key": hcp.Secret(s.APIKey)}, Installation: installation, Clock: clock.Real()}
}

// Call makes a request as the operator would, with a path such as /zones, and returns the response's body.
func (s *Server) Call(method, path, body string) string {
	s.t.Helper()
	response, err := s.call(method, path, body)
	s.must(err)
	return response
}

func (s *Server) call(method, path, body string) (string, error) {
	request, err := http.NewRequest(method, s.URL+"/api/v1/servers/localhost"+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header.Set("X-Api-Key", s.APIKey)
	client := http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return string(text), err
}
