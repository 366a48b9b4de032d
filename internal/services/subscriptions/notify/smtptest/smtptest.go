// Package smtptest runs aiosmtpd, a real SMTP server, for tests. Start reading at Start.
package smtptest

import (
	"crypto/x509"
	_ "embed" // for the server's script
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

//go:embed server.py
var script string

// The login that the server accepts.
const (
	User     = "hcp"
	Password = "pass wörd"
)

// Mail is a message that the server has accepted.
type Mail struct {
	Helo, From, Body string
	TLS              bool
	To               []string
	Headers          [][2]string
}

// Server listens on a loopback port until the test ends. It rejects the recipients that server.py lists.
type Server struct {
	Address, CAFile string
	t               *testing.T
	output          *json.Decoder
}

// Start starts a server. tls is "starttls", "implicit" or "none", and mechanism is "PLAIN", "LOGIN" or empty for no login.
func Start(t *testing.T, tls, mechanism string) *Server {
	t.Helper()
	const python = "/usr/bin/python3"
	testenv.NeedTools(t, python, "/usr/lib/python3/dist-packages/aiosmtpd")
	cert, key := Certificate(t)
	server := exec.CommandContext(t.Context(), python, "-c", script, "--tls", tls, "--cert", cert, "--key", key,
		"--mechanism", mechanism, "--user", User, "--password", Password)
	stdout, err := server.StdoutPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	output := json.NewDecoder(stdout)
	var port int
	if err := output.Decode(&port); err != nil {
		t.Fatalf("aiosmtpd did not start: %v", err)
	}
	return &Server{Address: fmt.Sprintf("127.0.0.1:%d", port), CAFile: cert, t: t, output: output}
}

// Next waits for the next message.
func (s *Server) Next() (m Mail) {
	s.t.Helper()
	if err := s.output.Decode(&m); err != nil {
		s.t.Fatal(err)
	}
	return m
}

// Certificate writes the certificate of httptest, which is for example.com and 127.0.0.1, and its key.
func Certificate(t *testing.T) (certFile, keyFile string) {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	write := func(kind string, der []byte) string {
		path := filepath.Join(t.TempDir(), "file.pem")
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	return write("CERTIFICATE", server.Certificate().Raw), write("PRIVATE KEY", key)
}
