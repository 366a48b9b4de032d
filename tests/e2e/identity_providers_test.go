package e2e

import (
	"bufio"
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth/authtest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// recipe is a server that is configured as docs/operators/identity-providers.md says, with a mock as its provider.
type recipe struct {
	*harness.World
	t   *testing.T
	idp *authtest.Mock
}

const operatorClientSecret = "operator-client-secret"

func startRecipe(t *testing.T, product authtest.Product, o authtest.Options, leeway string) recipe {
	t.Helper()
	page, err := os.ReadFile("../../docs/operators/identity-providers.md")
	ok(t, err)
	found := regexp.MustCompile("(?s)```yaml\n(providers:\n  - name: " + string(product) + "\n.*?)```.*?role-binding create (\\S+) (\\S+)").FindSubmatch(page)
	if found == nil {
		t.Fatalf("the page has no recipe for %s", product)
	}
	if product == authtest.Google {
		o.Secrets = map[string]string{"TENANT_CLIENT.apps.googleusercontent.com": "TENANT_CLIENT_SECRET", "OPERATOR_CLIENT.apps.googleusercontent.com": operatorClientSecret}
	}
	idp := authtest.StartMock(t, product, o)
	file := filepath.Join(t.TempDir(), "providers.yaml")
	ok(t, os.WriteFile(file, regexp.MustCompile(`url: \S+`).ReplaceAll(found[1], []byte("url: "+idp.URL)), 0o600))
	w := system(t, harness.Options{Env: map[string]string{"HCP_IDENTITY_PROVIDERS": file, "HCP_CLOCK_LEEWAY": leeway}})
	if r := w.Ops.Post("/v1/ops/role-bindings", "", map[string]any{"subject": string(found[2]), "role": string(found[3]), "project": "demo"}); r.Status != http.StatusCreated {
		t.Fatal(r)
	}
	return recipe{w, t, idp}
}

func (r recipe) run(code int, want string, args ...string) {
	r.t.Helper()
	cmd := command(r.t, r.World, "", args...)
	cmd.Stdin = strings.NewReader(operatorClientSecret)
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
		r.t.Errorf("%v: got exit code %d, want %d and %q:\n%s", args, cmd.ProcessState.ExitCode(), code, want, out)
	}
}

// makeRefreshDue has the effect on hcpctl of waiting until its tokens are about to expire.
func (r recipe) makeRefreshDue() {
	files, err := filepath.Glob(filepath.Join(r.Dir, "hcpctl.yaml.login-*"))
	ok(r.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		ok(r.t, err)
		ok(r.t, os.WriteFile(file, bytes.Replace(text, []byte(`"refresh_at":"2`), []byte(`"refresh_at":"1`), 1), 0o600))
	}
}

// ID6: the documented example worked with neither Entra ID nor a new Keycloak realm.
func TestIdentityProviderRecipes(t *testing.T) {
	t.Parallel()
	for product, row := range map[authtest.Product]struct {
		subject  string
		groups   []string
		opsLogin []string
		revokes  bool
	}{
		authtest.Keycloak: {"keycloak:" + authtest.UserID, []string{"/staff"}, nil, true},
		authtest.Entra:    {"entra:" + authtest.UserID, authtest.GUIDs(200), nil, false},
		authtest.Google:   {"google:alice@example.com", nil, []string{"--client-secret-stdin"}, true},
	} {
		t.Run(string(product), func(t *testing.T) {
			t.Parallel()
			r := startRecipe(t, product, authtest.Options{Groups: row.groups}, "30s")
			r.run(0, "Logged in", append([]string{"login", "--ops", "--context", "ops"}, row.opsLogin...)...)
			r.run(0, row.subject, "whoami")
			r.run(0, "Logged in", "login", "--context", "tenant")
			r.run(0, row.subject, "whoami")
			r.makeRefreshDue()
			parallel(4, func(int) { r.run(0, "yes", "auth", "can-i", "vm.list") })
			if got := r.idp.Refreshes(); got != 1 {
				t.Errorf("four processes refreshed %d times, want once", got)
			}
			r.run(0, "Logged out", "logout")
			if left := len(r.idp.RefreshTokens()); (left <= 1) != row.revokes {
				t.Errorf("%d refresh tokens are valid after one of two logouts", left)
			}
		})
	}
}

// ID3: a user in more than 200 groups of Entra ID lost all roles without an explanation.
func TestGroupsOverageIsExplained(t *testing.T) {
	t.Parallel()
	r := startRecipe(t, authtest.Entra, authtest.Options{Groups: authtest.GUIDs(201)}, "30s")
	r.run(0, "groups overage", "login")
	r.run(hcp.CodeNotFound.Entry().Exit, "groups overage", "vm", "list")
	if !strings.Contains(r.Log(), "groups overage") {
		t.Error("the log does not name the overage")
	}
}

// ID1: a watch ended with its first token.
func TestWatchOutlivesItsTokens(t *testing.T) {
	t.Parallel()
	r := startRecipe(t, authtest.Keycloak, authtest.Options{Groups: []string{"/staff"}, Lifetime: 2 * time.Second}, "30s")
	r.run(0, "Logged in", "login")
	refreshed := make(chan struct{}, 100)
	r.idp.Intercept(func(w http.ResponseWriter, req *http.Request, next http.Handler) {
		if next.ServeHTTP(w, req); req.Method == http.MethodPost {
			refreshed <- struct{}{}
		}
	})
	watch := command(t, r.World, "", "event", "watch", "-o", "jsonl")
	out, err := watch.StdoutPipe()
	ok(t, err)
	ok(t, watch.Start())
	defer func() { _, _ = watch.Process.Kill(), watch.Wait() }()
	defer time.AfterFunc(time.Minute, func() { _ = watch.Process.Kill() }).Stop()
	seen := make(chan bool, 1)
	go func() {
		lines := bufio.NewScanner(out)
		for lines.Scan() && !strings.Contains(lines.Text(), "after-refresh") {
		}
		seen <- strings.Contains(lines.Text(), "after-refresh")
	}()
	for range 2 {
		select {
		case <-refreshed:
		case <-seen:
			t.Fatal("the watch has ended")
		}
	}
	if r.P.Made(t, "after-refresh"); !<-seen {
		t.Error("the watch did not print the new VM")
	}
}

// ID1: a refreshed token is newer than a logout of all the user's tokens, which must still end the login.
func TestRefreshDoesNotUndoASignOut(t *testing.T) {
	t.Parallel()
	r := startRecipe(t, authtest.Keycloak, authtest.Options{}, "1s")
	r.run(0, "Logged in", "login")
	if code, _, stderr := hcpctlAs(t, r.World, r.Ready.OpsToken, "user", "update", "keycloak:"+authtest.UserID, "--sign-out", "--reason", "test"); code != 0 {
		t.Fatal(stderr)
	}
	// Refresh until the token is new enough to be accepted on its own.
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for attempt := 0; ; attempt++ {
		r.makeRefreshDue()
		_, token, stderr := hcpctlAs(t, r.World, "", "token", "print")
		got := r.P.Do(t.Context(), harness.Request{Method: http.MethodGet, Path: "/v1/whoami", Token: strings.TrimSpace(token)})
		if got.Status == http.StatusOK {
			break
		}
		if <-tick.C; attempt == 120 {
			t.Fatal(got, stderr)
		}
	}
	r.run(hcp.ExitNotAllowed, "token_revoked", "whoami")
	r.run(0, "Logged in", "login")
	r.run(0, authtest.UserID, "whoami")
}

// ID4: hcpd trusted the ca_file of one provider for all providers. Both mocks have the same certificate.
// ID6: a list of scopes without openid let the user confirm a login that could not return an ID token.
func TestProviderSettingsApplyToTheirProvider(t *testing.T) {
	t.Parallel()
	trusted := authtest.StartMock(t, authtest.Keycloak, authtest.Options{TLS: true})
	other := authtest.StartMock(t, authtest.Keycloak, authtest.Options{TLS: true})
	dir := t.TempDir()
	ca, file := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "providers.yaml")
	ok(t, os.WriteFile(ca, trusted.CA, 0o600))
	ok(t, os.WriteFile(file, []byte("providers:\n"+
		"  - {name: trusted, client_id: hcp, ca_file: ca.pem, scopes: [offline_access], url: '"+trusted.URL+"'}\n"+
		"  - {name: other, client_id: hcp, url: '"+other.URL+"'}\n"), 0o600))
	r := recipe{World: system(t, harness.Options{Env: map[string]string{"HCP_IDENTITY_PROVIDERS": file}}), t: t}
	r.run(0, "Logged in", "login", "--provider", "trusted", "--ca-file", ca)
	r.run(hcp.CodeUnavailable.Entry().Exit, "identity provider other is unreachable", "login", "--provider", "other", "--ca-file", ca)
	if !strings.Contains(r.Log(), "unknown authority") {
		t.Error("the log does not name the cause")
	}
}
