package cli

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/auth/authtest"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clock"
)

// shiftedClock is the machine's clock plus an offset.
type shiftedClock struct {
	clock.Clock
	offset atomic.Int64
}

func (c *shiftedClock) Now() time.Time { return c.Clock.Now().Add(time.Duration(c.offset.Load())) }

// loginWorld is an identity provider, a server that verifies its tokens, and hcpctl's configuration.
type loginWorld struct {
	*run
	t                       *testing.T
	idp                     *authtest.Mock
	serverTime, localTime   *shiftedClock
	advertised              atomic.Pointer[v1.IdentityProvider]
	rejections, uploadBytes atomic.Int64
	revoked                 atomic.Bool
}

func newLoginWorld(t *testing.T, product authtest.Product, o authtest.Options) *loginWorld {
	t.Helper()
	w := &loginWorld{run: newRun(t), t: t, serverTime: &shiftedClock{Clock: clock.Real()}, localTime: &shiftedClock{Clock: clock.Real()}}
	o.Now, w.clock = w.serverTime.Now, w.localTime
	w.idp = authtest.StartMock(t, product, o)
	w.advertised.Store(&v1.IdentityProvider{Name: "corp", URL: w.idp.URL, ClientID: "hcp", OpsClientID: "hcp-ops", Scopes: []string{"openid"}})
	web := http.DefaultClient
	if o.TLS {
		ca := filepath.Join(w.env["HOME"], "ca.pem")
		writeTestFile(t, ca, string(w.idp.CA))
		web, _ = (&command.App{}).IdentityProviderHTTP(ca)
	}
	verifier := auth.NewProviders(t.Context(), []auth.Provider{{Name: "corp", URL: w.idp.URL, ClientID: "hcp", OpsClientID: "hcp-ops"}},
		web, slog.New(slog.DiscardHandler), w.serverTime.Now, 0)
	server := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/identity-providers" {
			answer(rw, 200, v1.Page[v1.IdentityProvider]{Items: []v1.IdentityProvider{*w.advertised.Load()}})
			return
		}
		id, _, err := verifier.Verify(r.Context(), strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
		if err == nil && w.revoked.Load() {
			err = hcp.Errorf(hcp.CodeUnauthorized, command.ReasonTokenRevoked, "the token was revoked")
		}
		if e := hcp.AsError(err); e != nil {
			w.rejections.Add(1)
			rw.Header().Set("Content-Type", "application/problem+json")
			rw.WriteHeader(http.StatusUnauthorized)
			_, _ = fmt.Fprintf(rw, `{"status": 401, "code": %q, "reason": %q, "detail": %q}`, e.Code, e.Reason, e.Message)
			return
		}
		n, _ := io.Copy(io.Discard, r.Body)
		w.uploadBytes.Add(n)
		answer(rw, 200, v1.WhoAmI{Subject: id.Subject, Scope: id.Scope, ExpiresAt: id.ExpiresAt})
	}))
	t.Cleanup(server.Close)
	w.env[command.EnvServer] = server.URL
	return w
}

func loggedIn(t *testing.T, product authtest.Product, args ...string) *loginWorld {
	t.Helper()
	w := newLoginWorld(t, product, authtest.Options{})
	w.hcpctl(append([]string{"login"}, args...)...).expect(t, 0, "", "Logged in")
	return w
}

func (w *loginWorld) advance(d time.Duration) {
	w.serverTime.offset.Add(int64(d))
	w.localTime.offset.Add(int64(d))
}

func (w *loginWorld) works(wantRefreshes int) {
	w.t.Helper()
	w.hcpctl("whoami").expect(w.t, 0, authtest.UserID, "")
	if got := w.idp.Refreshes(); got != wantRefreshes {
		w.t.Fatalf("got %d refreshes, want %d", got, wantRefreshes)
	}
}

func (w *loginWorld) loginFiles() []string {
	files, _ := filepath.Glob(w.env[command.EnvConfig] + command.LoginInfix + "*")
	return files
}

// failTokenRequests answers the requests that carry a token with the status and with a body that echoes the request.
func (w *loginWorld) failTokenRequests(status int, code string) {
	w.idp.Intercept(func(rw http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.Method == http.MethodGet {
			next.ServeHTTP(rw, r)
			return
		}
		form, _ := io.ReadAll(r.Body)
		answer(rw, status, map[string]string{"error": code, "error_description": "bad\r\n\x1b[2Jrequest " + string(form)})
	})
}

// ID1: the refresh token was dropped, so users had to log in every five minutes.
func TestRefreshKeepsTheLoginAlive(t *testing.T) {
	t.Parallel()
	for _, product := range []authtest.Product{authtest.Keycloak, authtest.Google} { // Only Keycloak returns new refresh tokens.
		t.Run(string(product), func(t *testing.T) {
			t.Parallel()
			w := loggedIn(t, product)
			config, _ := os.ReadFile(w.env[command.EnvConfig])
			w.works(0)
			w.advance(270 * time.Second)
			w.works(1)
			w.works(1)
			first := w.hcpctl("token", "print").out
			w.advance(time.Hour)
			if second := w.hcpctl("token", "print").expect(t, 0, "eyJ", "").out; second == first || w.rejections.Load() != 0 {
				t.Errorf("token print did not refresh, or the server rejected %d tokens", w.rejections.Load())
			}
			w.serverTime.offset.Add(int64(time.Hour)) // The local clock is now behind.
			w.works(3)
			w.localTime.offset.Add(int64(3 * time.Hour)) // It is now ahead.
			w.works(4)
			w.works(4)
			// Earlier releases reject unknown keys in the configuration file.
			if now, _ := os.ReadFile(w.env[command.EnvConfig]); string(now) != string(config) || strings.Count(string(now), "\n") != 6 {
				t.Errorf("the configuration file has changed or has new keys:\n%s", now)
			}
			w.hcpctl("context", "rename", "default", "work").expect(t, 0, "work", "")
			w.advance(time.Hour)
			w.works(5)
			w.hcpctl("logout").expect(t, 0, "", "Logged out")
			if len(w.idp.RefreshTokens())+len(w.loginFiles()) != 0 {
				t.Error("logout left the refresh token valid or on disk")
			}
		})
	}
}

// ID1: Keycloak ends the session if a rotated refresh token is used twice.
func TestRefreshByConcurrentCommandsUsesTheTokenOnce(t *testing.T) {
	t.Parallel()
	w := loggedIn(t, authtest.Keycloak)
	for round := 1; round <= 3; round++ {
		w.advance(time.Hour)
		var commands sync.WaitGroup
		for range 8 {
			commands.Go(func() {
				if got := w.hcpctl("whoami"); got.code != 0 {
					t.Error(got.err)
				}
			})
		}
		commands.Wait()
		w.works(round)
	}
}

// ID1: a failed refresh must keep a login that can still work, and must never print the refresh token.
func TestRefreshFailures(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		inject   func(*loginWorld) (repair func())
		exit     int
		message  string
		recovers bool
	}{
		"revoked": {func(w *loginWorld) func() { w.idp.EndSessions(); return nil },
			hcp.ExitNotAllowed, "(invalid_grant: Session not active)\nCode:  UNAUTHORIZED (token_expired)\nTry:   hcpctl login --ops\n", false},
		"echoed": {func(w *loginWorld) func() { w.failTokenRequests(400, "invalid_request"); return nil },
			hcp.ExitNotAllowed, `bad \x1b[2Jrequest client_id=hcp-ops&grant_type=refresh_token&refresh_token=[redacted]`, true},
		"down": {func(w *loginWorld) func() { w.failTokenRequests(503, ""); return nil },
			hcp.CodeUnavailable.Entry().Exit, "identity provider corp is unavailable (HTTP 503)", true},
		"redirected": {func(w *loginWorld) func() {
			other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { w.t.Error("the refresh token left its issuer") }))
			w.t.Cleanup(other.Close)
			w.advertised.Store(&v1.IdentityProvider{Name: "corp", URL: other.URL, OpsClientID: "hcp-ops"})
			w.idp.Intercept(func(rw http.ResponseWriter, r *http.Request, _ http.Handler) {
				http.Redirect(rw, r, other.URL, http.StatusTemporaryRedirect)
			})
			return nil
		}, hcp.CodeUnavailable.Entry().Exit, "HTTP 307", true},
		"no ID token": {func(w *loginWorld) func() {
			w.idp.Intercept(func(rw http.ResponseWriter, r *http.Request, next http.Handler) {
				got := httptest.NewRecorder()
				next.ServeHTTP(got, r)
				rw.Header().Set("Content-Type", "application/json")
				_, _ = io.WriteString(rw, strings.Replace(got.Body.String(), `"id_token"`, `"other"`, 1))
			})
			return nil
		}, hcp.ExitNotAllowed, "returned no ID token", true},
		"unwritable": {func(w *loginWorld) func() { // Unlike a mode, a directory in the lock's place stops root too.
			lock := filepath.Join(filepath.Dir(w.env[command.EnvConfig]), "."+filepath.Base(w.loginFiles()[0])+".lock")
			_ = os.Mkdir(lock, 0o700)
			return func() { _ = os.Remove(lock) }
		}, hcp.ExitNotAllowed, "a refreshed one cannot be saved", true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := loggedIn(t, authtest.Keycloak, "--ops")
			refreshToken := w.idp.RefreshTokens()[0]
			repair := row.inject(w)
			w.advance(270 * time.Second)
			w.hcpctl("whoami").expect(t, 0, authtest.UserID, "") // The old token is still valid.
			w.advance(time.Hour)
			for _, args := range [][]string{{"whoami", "--debug"}, {"token", "print"}} {
				if got := w.hcpctl(args...).expect(t, row.exit, "", row.message); strings.Contains(got.err, refreshToken) {
					t.Errorf("the refresh token was printed: %s", got.err)
				}
			}
			if got := w.rejections.Load(); got != 1 {
				t.Errorf("the expired token was sent %d times", got)
			}
			if w.idp.Intercept(nil); repair != nil {
				repair()
			}
			if row.recovers {
				w.hcpctl("whoami").expect(t, 0, authtest.UserID, "")
			} else if got := w.idp.Refreshes(); got != 1 {
				t.Errorf("the rejected refresh token was sent %d times", got)
			}
		})
	}
}

// ID1: the refresh token must stay secret, and must not outlive the token that it came with.
func TestRefreshTokenBelongsToItsLogin(t *testing.T) {
	t.Parallel()
	w := loggedIn(t, authtest.Keycloak)
	if info, err := os.Stat(w.loginFiles()[0]); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the login file is not private: %v, %v", info, err)
	}
	if err := os.Chmod(w.env[command.EnvConfig], 0o400); err != nil {
		t.Fatal(err)
	}
	w.advance(time.Hour)
	w.works(1)
	for _, command := range []string{"config view", "context show", "context list", "token print", "whoami", "doctor"} {
		if got := w.hcpctl(append(strings.Fields(command), "--debug", "-o", "json")...); strings.Contains(got.out+got.err, w.idp.RefreshTokens()[0]) {
			t.Errorf("%s printed the refresh token", command)
		}
	}
	w.revoked.Store(true)
	w.hcpctl("whoami").expect(t, hcp.ExitNotAllowed, "", "Try:   hcpctl login\n")
	w.revoked.Store(false)
	w.advance(time.Hour)
	w.hcpctl("whoami").expect(t, hcp.ExitNotAllowed, "", "the server has revoked it")

	w.hcpctl("login").expect(t, 0, "", "")
	w.failTokenRequests(503, "")
	w.hcpctl("logout").expect(t, 0, "", "did not revoke the refresh token (HTTP 503)")
	w.idp.Intercept(nil)
	w.hcpctl("login").expect(t, 0, "", "")
	w.hcpctl("context", "delete", "default", "--yes").expect(t, 0, "", "")
	if files := w.loginFiles(); len(files) != 0 || w.idp.Refreshes() != 1 {
		t.Errorf("left %v after %d refreshes", files, w.idp.Refreshes())
	}
}

// ID1: the one client of a long command outlives many tokens and an outage of the provider. An upload cannot be
// replayed, so it needs a refresh beforehand or an error after which it resumes.
func TestRefreshInALongCommand(t *testing.T) {
	t.Parallel()
	w := loggedIn(t, authtest.Keycloak, "--ops")
	ops, err := command.NewApp(command.Program{Clock: w.clock, Env: w.env}).Ops()
	if err != nil {
		t.Fatal(err)
	}
	upload := func() error {
		_, err := ops.UploadImage(t.Context(), "img", 0, io.LimitReader(strings.NewReader("disk"), 4), 4)
		return err
	}
	w.advance(time.Hour)
	if err := upload(); err != nil || w.rejections.Load() != 0 {
		t.Fatalf("got %v after %d rejections", err, w.rejections.Load())
	}
	w.serverTime.offset.Add(int64(time.Hour))
	if err := upload(); !command.IsPassing(err) || upload() != nil {
		t.Fatalf("an upload cannot resume after %v", err)
	}
	w.failTokenRequests(503, "")
	w.advance(time.Hour)
	if err := upload(); !command.IsPassing(err) {
		t.Fatalf("a wait would end with %v", err)
	}
	w.idp.Intercept(nil)
	w.advance(command.RefreshBackoff)
	if err := upload(); err != nil || w.uploadBytes.Load() != 12 {
		t.Fatalf("got %v after %d bytes", err, w.uploadBytes.Load())
	}
	w.idp.EndSessions()
	w.advance(time.Hour)
	if err := upload(); !hcp.IsCode(err, hcp.CodeUnauthorized) {
		t.Fatalf("a wait would go on after %v", err)
	}
	w.hcpctl("login", "--ops").expect(t, 0, "", "")
	if err := upload(); err != nil {
		t.Fatalf("the new login was not used: %v", err)
	}
}

// ID4: --ca-file did not count for the identity provider.
func TestLoginTrustsTheContextsCA(t *testing.T) {
	t.Parallel()
	w := newLoginWorld(t, authtest.Keycloak, authtest.Options{TLS: true})
	w.hcpctl("login").expect(t, hcp.ExitNotAllowed, "", "identity provider's certificate to the file of --ca-file")
	w.hcpctl("login", "--ca-file", filepath.Join(w.env["HOME"], "ca.pem")).expect(t, 0, "", "Logged in")
	w.advance(time.Hour)
	w.works(1)
	if w.hcpctl("logout").expect(t, 0, "", ""); len(w.idp.RefreshTokens()) != 0 {
		t.Error("the refresh token was not revoked")
	}
}

// ID5: there was no way to pass a client secret, and the provider's error description was dropped.
func TestLoginWithAClientSecret(t *testing.T) {
	t.Parallel()
	for product, refusal := range map[authtest.Product]string{
		authtest.Google: "(invalid_request: Missing required parameter: client_secret)", authtest.Keycloak: "(invalid_client: Invalid client credentials)",
	} {
		t.Run(string(product), func(t *testing.T) {
			t.Parallel()
			w := newLoginWorld(t, product, authtest.Options{Secrets: map[string]string{"hcp": "s3cret"}})
			w.hcpctl("login").expect(t, hcp.ExitNotAllowed, "", refusal).expect(t, hcp.ExitNotAllowed, "", "--client-secret-stdin")
			w.stdin = "s3cret\n"
			w.hcpctl("login", "--client-secret-stdin", "--token-stdin").expect(t, hcp.ExitUsage, "", "cannot be combined")
			w.hcpctl("login", "--client-secret-stdin").expect(t, 0, "", "Logged in")
			w.hcpctl("login").expect(t, 0, "", "Logged in") // The secret is remembered.
			w.advance(time.Hour)
			w.works(1)
			other := authtest.StartMock(t, authtest.Keycloak, authtest.Options{Secrets: map[string]string{"hcp": "s3cret"}})
			w.advertised.Store(&v1.IdentityProvider{Name: "corp", URL: other.URL, ClientID: "hcp"})
			w.hcpctl("login").expect(t, hcp.ExitNotAllowed, "", "invalid_client") // Another issuer does not get it.
		})
	}
}
