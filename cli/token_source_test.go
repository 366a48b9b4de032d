package cli

import (
	"context"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// revokingServer accepts the token "old" for a number of requests, and after them only the token "new".
type revokingServer struct {
	url      string
	onRevoke func() // Runs before the first rejection.

	mu       sync.Mutex
	requests []string // The token, idempotency key and body of each request.
}

func newRevokingServer(t *testing.T, accepted int, next http.HandlerFunc) *revokingServer {
	t.Helper()
	s := &revokingServer{onRevoke: func() {}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		s.mu.Lock()
		s.requests = append(s.requests, strings.TrimSpace(fmt.Sprintf("%s %s %s", token, r.Header.Get("Idempotency-Key"), body)))
		n := len(s.requests)
		if n == accepted+1 {
			s.onRevoke()
		}
		s.mu.Unlock()
		if n > accepted && token != "new" && token != "" {
			refuse(w, hcp.Errorf(hcp.CodeUnauthorized, "token_revoked", "the token was revoked"), r.URL.Path)
			return
		}
		next(w, r)
	}))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// runWithTokenFile returns a run whose token file holds "old" until the server revokes that token.
func runWithTokenFile(t *testing.T, s *revokingServer) (r *run, file string) {
	t.Helper()
	r, file = newRun(t), filepath.Join(t.TempDir(), "token")
	r.env[command.EnvServer], r.env[command.EnvProject], r.env[command.EnvTokenFile] = s.url, "demo", file
	r.clock = noWaitClock{Clock: r.clock}
	writeTestFile(t, file, "old\n")
	s.onRevoke = func() { writeTestFile(t, file, "new\n") }
	return r, file
}

func sampleHandler(t *testing.T) http.HandlerFunc {
	t.Helper()
	s := newSampleServer(t)
	s.name = "web-1"
	return s.serve
}

// S7: a watch exited with 4 when the server ended its stream, although the token source held a valid token.
func TestEveryTokenSourceIsReadAgain(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"flag", "environment", "token_file", "login"} {
		s := newRevokingServer(t, 1, sampleHandler(t))
		r, file := runWithTokenFile(t, s)
		args := []string{"event", "watch", "--count", "3"}
		login := func(token string) {
			other := *r
			other.stdin = token
			other.hcpctl("login", "--token-stdin", "--no-check")
		}
		switch source {
		case "flag":
			args = append(args, "--token-file", file)
		case "token_file":
			r.env["HOME"] = filepath.Dir(file)
			r.hcpctl("context", "add", "a", "--token-file", "~/token").expect(t, 0, "", "")
		case "login":
			login("old")
			s.onRevoke = func() { login("new") }
		}
		if source != "environment" {
			delete(r.env, command.EnvTokenFile)
		}
		if got := r.hcpctl(args...); got.code != 0 || !slices.Equal(s.requests, []string{"old", "old", "new", "new"}) {
			t.Errorf("%s: exit %d after %q: %s", source, got.code, s.requests, got.err)
		}
	}
}

// S7: watches, waits, bulk commands and the dashboard gave up at the first 401.
func TestLongRunningCommandsContinueWithARenewedToken(t *testing.T) {
	t.Parallel()
	sample := sampleHandler(t)
	for _, command := range []string{"vm start web-1", "vm stop -l a=b --yes", "vm list --watch", "zone list --watch", "job list --watch", "ui --plain"} {
		ctx, cancel := context.WithCancel(t.Context())
		s := newRevokingServer(t, 1, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") == "Bearer new" {
				cancel()
			}
			sample(w, r)
		})
		r, _ := runWithTokenFile(t, s)
		r.ctx = ctx
		if got := r.hcpctl(strings.Fields(command)...); ctx.Err() == nil {
			t.Errorf("%s never sent the new token; exit %d: %s", command, got.code, got.err)
		}
		cancel()
	}
}

// S7: a mutation is repeated with its idempotency key and body, also if the file is empty for a moment.
func TestRenewalWaitsForAnEmptyFileAndKeepsTheRequest(t *testing.T) {
	t.Parallel()
	s := newRevokingServer(t, 0, sampleHandler(t))
	r, file := runWithTokenFile(t, s)
	r.clock = noWaitClock{r.clock, s.onRevoke}
	s.onRevoke = func() { writeTestFile(t, file, "") }
	r.hcpctl("vm", "create", "web-1", "--image", "i", "--flavor", "f", "--no-wait").expect(t, 0, "", "")
	if len(s.requests) != 2 || len(strings.Fields(s.requests[0])) != 3 || s.requests[1] != "new"+strings.TrimPrefix(s.requests[0], "old") {
		t.Errorf("requests: %q", s.requests)
	}
}

// S7: without a usable new token, a command fails after one request.
func TestRenewalGivesUp(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"old", "", "two\nlines"} {
		s := newRevokingServer(t, 0, nil)
		r, file := runWithTokenFile(t, s)
		s.onRevoke = func() { writeTestFile(t, file, content) }
		r.hcpctl("event", "watch").expect(t, hcp.ExitNotAllowed, "", "revoked")
		if len(s.requests) != 1 {
			t.Errorf("with %q in the file: %q", content, s.requests)
		}
	}
}

// S7: logout must not revoke a newer token, and a token of another server must not be picked up.
func TestRenewalNeverMisusesAToken(t *testing.T) {
	t.Parallel()
	s := newRevokingServer(t, 0, nil)
	r, _ := runWithTokenFile(t, s)
	r.hcpctl("logout").expect(t, 0, "", "")

	moved := newRevokingServer(t, 0, nil)
	r = newRun(t)
	r.clock = noWaitClock{Clock: r.clock}
	const config = "current: a\ncontexts:\n- {name: a, server: %q, token: %s}\n"
	writeTestFile(t, r.env[command.EnvConfig], fmt.Sprintf(config, moved.url, "old"))
	moved.onRevoke = func() { writeTestFile(t, r.env[command.EnvConfig], fmt.Sprintf(config, s.url, "new")) }
	r.hcpctl("whoami").expect(t, hcp.ExitNotAllowed, "", "revoked")
	if len(s.requests) != 1 || len(moved.requests) != 1 {
		t.Errorf("requests: %q and %q", s.requests, moved.requests)
	}
}

// sendAndCloseWebSocket responds with one short message and a close frame (RFC 6455). The WebSocket library may
// not be imported in this package.
func sendAndCloseWebSocket(t *testing.T, w http.ResponseWriter, r *http.Request, message, reason string) {
	t.Helper()
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		t.Error(err)
		return
	}
	defer func() { _ = conn.Close() }()
	accept := sha1.Sum([]byte(r.Header.Get("Sec-WebSocket-Key") + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	_, _ = fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: %s\r\n\r\n",
		base64.StdEncoding.EncodeToString(accept[:]))
	_, _ = fmt.Fprintf(conn, "\x82%c%s\x88%c\x03\xf0%s", len(message), message, 2+len(reason), reason)
	_, _ = io.Copy(io.Discard, conn)
}

// S7: a serial console ended when its token was revoked, although the token file held a new one.
func TestSerialConsoleReconnectsWithARenewedToken(t *testing.T) {
	t.Parallel()
	s := newRevokingServer(t, 1, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			answer(w, http.StatusCreated, v1.Console{ID: hcp.ConsoleID(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")), Token: "x"})
			return
		}
		sendAndCloseWebSocket(t, w, r, filepath.Base(r.URL.Path)+"\n", string(hcp.ConsoleRevoked)+": the token was revoked")
	})
	r, _ := runWithTokenFile(t, s)
	r.hcpctl("vm", "console", "web-1", "--type", "serial").expect(t, hcp.ExitNotAllowed, "old\nnew\n", "revoked")
}
