package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"github.com/lotuscloud/hcp/api/auth/authtest"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// An operator signs in with a browser; the context knows from then on that the
// token is an operator's, which a provider's token does not say itself.
func TestLoginWithABrowserElsewhere(t *testing.T) {
	idp := authtest.Start(t, "hcp", "hcp-ops")
	idp.Confirm("olga", nil)
	var mu sync.Mutex
	var asked []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		asked = append(asked, r.URL.Path)
		mu.Unlock()
		switch r.URL.Path {
		case "/v1/identity-providers":
			answer(w, 200, v1.Page[v1.IdentityProvider]{Items: []v1.IdentityProvider{{Name: "corp", URL: idp.URL, ClientID: "hcp", OpsClientID: "hcp-ops", Scopes: []string{"openid"}}}})
		case "/v1/whoami":
			answer(w, 200, v1.WhoAmI{Subject: "corp:olga", Scope: hcp.ScopeOps})
		case "/v1/sign-out":
			w.WriteHeader(204)
		default:
			answer(w, 200, v1.Permissions{Allowed: []string{"ops.cluster.read"}, Denied: []string{"ops.cluster.delete"}})
		}
	}))
	defer server.Close()
	r := newRun(t)
	got := r.hcpctl("login", "--ops", "--server", server.URL).expect(t, 0, "default", "Logged in")
	if !strings.Contains(got.err, idp.Code()) || !strings.Contains(got.err, idp.URL+"/activate") {
		t.Errorf("the person saw no code: %s", got.err)
	}
	kept, err := os.ReadFile(r.env[command.EnvConfig])
	if err != nil || strings.Count(string(kept), ".") < 2 {
		t.Fatalf("no token was kept: %v", err)
	}
	r.hcpctl("auth", "can-i", "ops.cluster.read", "ops.cluster.delete").expect(t, hcp.ExitNotAllowed, "ops.cluster.delete  no", "")
	r.hcpctl("logout").expect(t, 0, "", "Logged out")
	r.hcpctl("whoami").expect(t, hcp.ExitNotAllowed, "", "not logged in")
	mu.Lock()
	defer mu.Unlock()
	if want := "/v1/identity-providers /v1/whoami /v1/ops/test-permissions /v1/sign-out"; strings.Join(asked, " ") != want {
		t.Errorf("the server was asked %v", asked)
	}
}

func TestLoginNamesTheProvidersThereAre(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer(w, 200, v1.Page[v1.IdentityProvider]{Items: []v1.IdentityProvider{{Name: "corp", ClientID: "a"}, {Name: "guests", ClientID: "b"}}})
	}))
	defer server.Close()
	r := newRun(t)
	r.hcpctl("login", "--server", server.URL).expect(t, hcp.ExitUsage, "", "corp, guests")
	r.hcpctl("login", "--server", server.URL, "--provider", "no").expect(t, hcp.ExitUsage, "", `no identity provider "no"`)
	r.hcpctl("login", "--server", server.URL, "--ops").expect(t, hcp.ExitUsage, "", "--token-stdin")
}

// A password with #, ? or & could not be given to other tools. What comes from standard
// input or a file comes back as it was.
func TestAnySecretComesThrough(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		secret := rapid.StringMatching(`[!-~]{4,40}`).Draw(rt, "secret")
		r := newRun(t)
		r.stdin = secret + "\n"
		r.hcpctl("login", "--token-stdin", "--no-check").expect(t, 0, "default", "")
		if got := r.hcpctl("token", "print"); got.out != secret+"\n" {
			rt.Fatalf("%q came back as %q\n%s", secret, got.out, got.err)
		}
	})
}
