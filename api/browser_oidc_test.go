package api_test

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/auth/authtest"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	corpUser = "corp:" + authtest.UserID
	// tokenLifetime is a little longer than the life of the mock's ID tokens.
	tokenLifetime = 6 * time.Minute
)

// oidcWorld has the provider corp, whose group staff may view the project demo.
func oidcWorld(t *testing.T, product authtest.Product, o authtest.Options, cfg auth.Provider) (*world, *authtest.Mock) {
	var idp *authtest.Mock
	w := newWorld(t, func(d *api.Deps) {
		o.Now, o.Groups = d.Clock.Now, []string{"staff"}
		idp = authtest.StartMock(t, product, o)
		cfg.Name, cfg.URL, cfg.ClientID, cfg.OpsClientID = "corp", idp.URL, "hcp", "hcp-ops"
		cfg.Scopes = append(cfg.Scopes, "openid")
		web := &http.Client{Transport: &http.Transport{}} // Every test server that ends closes the default transport's idle connections.
		t.Cleanup(web.CloseIdleConnections)
		d.Providers = auth.NewProviders(t.Context(), []auth.Provider{cfg}, web, d.Log, d.Clock.Now, 0)
	})
	w.bind("group:corp:staff", auth.ProjectViewer, "", w.project.ID)
	return w, idp
}

func keycloakWorld(t *testing.T) (*world, *authtest.Mock) {
	return oidcWorld(t, authtest.Keycloak, authtest.Options{}, auth.Provider{})
}

// follow returns where the target redirects to.
func (b browser) follow(target string) string {
	b.t.Helper()
	r := b.fetch("GET", target, "")
	if r.status/100 != 3 {
		b.t.Fatalf("%s responded %d: %s", target, r.status, r.body)
	}
	return r.header.Get("Location")
}

// callback begins a login, and returns the URL that the provider sends the browser back to.
func (b browser) callback(scope hcp.Scope) string {
	b.t.Helper()
	return b.follow(b.follow("/ui/auth/login?provider=corp&next=/projects/demo&scope=" + string(scope)))
}

func (b browser) logIn(scope hcp.Scope) browser {
	b.t.Helper()
	if got := b.follow(b.callback(scope)); got != "/ui/projects/demo" {
		b.t.Fatalf("the login ended at %s", got)
	}
	return b
}

func providerDown(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
	http.Error(w, "down", http.StatusBadGateway)
}

func TestBrowserLoginAndRefreshWithEachProduct(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		product authtest.Product
		options authtest.Options
		cfg     auth.Provider
	}{
		"public clients": {product: authtest.Keycloak},
		"basic authentication": {
			authtest.Keycloak,
			authtest.Options{Basic: true, Secrets: map[string]string{"hcp": "secret 1", "hcp-ops": "secret 2"}},
			auth.Provider{PublishedClientSecret: "secret 1", OpsWeb: auth.WebClient{Secret: "secret 2"}},
		},
		"scopes in a refresh": {
			product: authtest.Entra,
			cfg:     auth.Provider{SubjectClaim: "oid", Scopes: []string{"profile", "offline_access"}},
		},
		"separate web clients": {
			authtest.Google,
			authtest.Options{Secrets: map[string]string{"web": "secret 1", "ops-web": "secret 2"}},
			auth.Provider{Web: auth.WebClient{ID: "web", Secret: "secret 1"}, OpsWeb: auth.WebClient{ID: "ops-web", Secret: "secret 2"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, idp := oidcWorld(t, c.product, c.options, c.cfg)
			b := w.browser().logIn(hcp.ScopeTenant).logIn(hcp.ScopeOps)
			for round := range 3 {
				if b.subject(hcp.ScopeTenant) != corpUser || b.subject(hcp.ScopeOps) != corpUser || idp.Refreshes() != 2*round {
					t.Fatalf("round %d has another subject, or %d refreshes", round, idp.Refreshes())
				}
				w.clock.move(tokenLifetime)
			}
			if published := w.do("GET", "/v1/identity-providers", "", nil).body; strings.Contains(string(published), "secret 2") {
				t.Errorf("a web client's secret is published: %s", published)
			}
			w.clock.move(12 * time.Hour)
			wantReply(t, b.whoami(hcp.ScopeTenant), 401, "session_ended")
		})
	}
}

func TestTabsLogInAtOnceAndFinishOnAnotherNode(t *testing.T) {
	t.Parallel()
	w, _ := keycloakWorld(t)
	b, second := w.browser(), w.secondGateway()
	var callbacks []string
	for range 60 { // Without a bound, abandoned logins would exceed the limit for headers.
		callbacks = append(callbacks, b.callback(hcp.ScopeTenant))
	}
	if got := b.follow(callbacks[0]); got != "/ui/login?error=expired" {
		t.Errorf("the oldest login ended at %s", got)
	}
	for _, callback := range callbacks[48:] {
		r := b.fetch("GET", strings.Replace(callback, w.url, second, 1), "")
		if got := r.header.Get("Location"); got != "/ui/projects/demo" {
			t.Errorf("a login ended at %s", got)
		}
		w.oneCallRow(r, "the callback", corpUser, "ok")
	}
	wantReply(t, b.fetch("GET", "/v1/projects/demo/vms", "", v1.SessionScopeHeader, "tenant"), 200, "")
}

// A cookie of another application that has JSON in it turned off the bound on abandoned logins.
func TestAbandonedLoginsAreDroppedBesideAnyCookie(t *testing.T) {
	t.Parallel()
	w, _ := keycloakWorld(t)
	b := w.browser()
	for range 100 {
		wantReply(t, b.fetch("GET", "/ui/auth/login?provider=corp", "", "Cookie", `consent={"ads":false}`), http.StatusSeeOther, "")
	}
}

func TestALoginMovesToThePublicHost(t *testing.T) {
	t.Parallel()
	w, _ := keycloakWorld(t)
	w.deps.Edge.PublicURL = "https://cloud.example/compute"
	node := w.secondGateway()
	b := w.browser()
	moved, isPublic := strings.CutPrefix(b.follow(node+"/ui/auth/login?provider=corp&next=/x"), "https://cloud.example/compute/")
	if !isPublic || !strings.Contains(moved, "next=%2Fx") {
		t.Fatalf("the login moved to %s", moved)
	}
	// A gateway that rewrites the Host header must not cause a loop.
	if got := b.follow(b.follow(node + "/" + moved)); !strings.HasPrefix(got, "https://cloud.example/compute/ui/auth/callback?") {
		t.Errorf("the provider redirects to %s", got)
	}
	if got := b.follow(node + "/ui/auth/callback"); got != "/compute/ui/login?error=expired" {
		t.Errorf("a failure leads to %s", got)
	}
}

func TestEveryFailedLoginIsExplained(t *testing.T) {
	t.Parallel()
	with := func(target, key, value string) string {
		u, err := url.Parse(target)
		must(t, err)
		q := u.Query()
		q.Set(key, value)
		u.RawQuery = q.Encode()
		return u.String()
	}
	const begin = "/ui/auth/login?provider=corp"
	changed := func(key, value string) func(*world, *authtest.Mock, browser) string {
		return func(_ *world, _ *authtest.Mock, b browser) string {
			return with(b.callback(hcp.ScopeTenant), key, value)
		}
	}
	for name, c := range map[string]struct {
		code, cause string
		last        func(*world, *authtest.Mock, browser) string // It returns the request that fails.
	}{
		"the user declines": {"denied", "denied access", changed("error", "access_denied")},
		"another error":     {"provider_refused", "invalid_scope", changed("error", "invalid_scope")},
		"a wrong code":      {"provider_refused", "Code not valid", changed("code", "wrong")},
		"another issuer":    {"provider_refused", "other.example", changed("iss", "https://other.example")},
		"no issuer":         {"provider_refused", "lacks the parameter iss", changed("iss", "")},
		"a wrong state":     {"expired", "no cookie", changed("state", "wrong")},
		"another browser": {"expired", "no cookie", func(w *world, _ *authtest.Mock, _ browser) string {
			return w.browser().callback(hcp.ScopeTenant)
		}},
		"too late": {"expired", "has expired", func(w *world, _ *authtest.Mock, b browser) string {
			defer w.clock.move(16 * time.Minute)
			return b.callback(hcp.ScopeTenant)
		}},
		"a wrong nonce": {"bad_token", "nonce", func(_ *world, _ *authtest.Mock, b browser) string {
			return b.follow(with(b.follow(begin), "nonce", "wrong"))
		}},
		"an unknown provider": {"unknown_provider", "corporate", func(*world, *authtest.Mock, browser) string { return begin + "orate" }},
		"an unknown scope":    {"unknown_provider", "all", func(*world, *authtest.Mock, browser) string { return begin + "&scope=all" }},
		"down at first": {"provider_unreachable", "502", func(_ *world, idp *authtest.Mock, _ browser) string {
			idp.Intercept(providerDown)
			return begin
		}},
		"down at the callback": {"provider_unreachable", "502", func(_ *world, idp *authtest.Mock, b browser) string {
			defer idp.Intercept(providerDown)
			return b.callback(hcp.ScopeTenant)
		}},
		"a disabled user": {"disabled", "disabled", func(w *world, _ *authtest.Mock, b browser) string {
			w.do("POST", "/v1/ops/users", w.ops, `{"subject":"`+corpUser+`","disabled":true,"reason":"left"}`)
			return b.callback(hcp.ScopeTenant)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, idp := keycloakWorld(t)
			b := w.browser()
			r := b.fetch("GET", c.last(w, idp, b), "")
			if got := r.header.Get("Location"); got != "/ui/login?error="+c.code {
				t.Errorf("the login ended with %d at %s", r.status, got)
			}
			if rows := w.auditOf(r); len(rows) != 1 || !strings.Contains(rows[0].Reason, c.cause) || strings.Contains(rows[0].Path, "?") {
				t.Errorf("the audit rows are %+v", rows)
			}
			if !strings.Contains(w.logs.String(), `msg="browser sign-in failed" error=`+c.code) {
				t.Errorf("the log is %s", w.logs)
			}
			wantReply(t, b.whoami(hcp.ScopeTenant), 401, "no_session")
		})
	}
}

// The mock ends a login whose refresh token is used twice.
func TestTabsOnTwoNodesRefreshOnce(t *testing.T) {
	t.Parallel()
	w, idp := keycloakWorld(t)
	b, nodes := w.browser().logIn(hcp.ScopeTenant), []string{w.url, w.secondGateway()}
	for round := 1; round <= 3; round++ {
		w.clock.move(tokenLifetime)
		var tabs sync.WaitGroup
		for i := range 12 {
			tabs.Go(func() {
				if r := b.at(nodes[i%2]).whoami(hcp.ScopeTenant); r.status != 200 {
					t.Errorf("a tab got %s", r.body)
				}
			})
		}
		tabs.Wait()
		if idp.Refreshes() != round {
			t.Fatalf("%d expiries caused %d refreshes", round, idp.Refreshes())
		}
	}
	if strings.Contains(fmt.Sprint(w.tables())+w.logs.String(), idp.RefreshTokens()[0]) || w.sessionSecrets() != 1 {
		t.Error("the refresh token is not stored as one sealed value")
	}
}

// sessionSecrets counts the refresh tokens among the values that a key rotation seals again.
func (w *world) sessionSecrets() (n int) {
	values, err := w.store.ListSealed(w.t.Context(), persistence.SealedValue{}, 1000)
	must(w.t, err)
	for _, v := range values {
		if _, err := (plainSealer{}).Open(v.Sealed, v.Context); err == nil && strings.HasPrefix(v.ID, "browser-session/") {
			n++
		}
	}
	return n
}

func TestAProviderThatIsDownSignsNobodyOut(t *testing.T) {
	t.Parallel()
	w, idp := keycloakWorld(t)
	stays, leaves := w.browser().logIn(hcp.ScopeTenant), w.browser().logIn(hcp.ScopeTenant)
	idp.Intercept(providerDown)
	stays.subject(hcp.ScopeTenant)
	w.clock.move(tokenLifetime)
	wantReply(t, stays.whoami(hcp.ScopeTenant), 503, "identity_provider")
	wantReply(t, leaves.signOut(hcp.ScopeTenant), 204, "")
	idp.Intercept(nil)
	w.clock.move(time.Minute)
	stays.subject(hcp.ScopeTenant)

	idp.EndSessions()
	w.clock.move(tokenLifetime)
	wantReply(t, stays.whoami(hcp.ScopeTenant), 401, "session_ended")
	if len(w.sessionRecords()) != 0 || w.sessionSecrets() != 0 {
		t.Error("the store still has a session or a refresh token")
	}
}

// A login that Dex had ended looked like an outage, so its user got 503 for the rest of the 12 hours.
func TestOnlyAVerdictOnTheLoginEndsASession(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status       int
		body, logged string
		want         int
	}{
		"expired at Dex": {400, `{"error":"invalid_request"}`, "the login has ended", 401},
		"denied":         {403, `{"error":"access_denied"}`, "the login has ended", 401},
		"no ID token":    {200, `{"access_token":"a","token_type":"Bearer"}`, "returned no ID token", 401},
		"a fault of Dex": {500, `{"error":"invalid_request"}`, "is unreachable", 503},
		"a rate limit":   {429, `{"error":"too_many_requests"}`, "is unreachable", 503},
		"overload":       {400, `{"error":"temporarily_unavailable"}`, "is unreachable", 503},
		"a wrong secret": {401, `{"error":"unauthorized_client"}`, "refused the token request", 503},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, idp := keycloakWorld(t)
			b := w.browser().logIn(hcp.ScopeTenant)
			idp.Intercept(func(rw http.ResponseWriter, _ *http.Request, _ http.Handler) {
				rw.Header().Set("Content-Type", "application/json")
				rw.WriteHeader(c.status)
				_, _ = rw.Write([]byte(c.body))
			})
			w.clock.move(tokenLifetime)
			wantReply(t, b.whoami(hcp.ScopeTenant), c.want, "")
			if !strings.Contains(w.logs.String(), c.logged) {
				t.Errorf("the log is %s", w.logs)
			}
		})
	}
}

func TestARefreshDoesNotUndoASignOutByAnOperator(t *testing.T) {
	t.Parallel()
	w, idp := keycloakWorld(t)
	b := w.browser().logIn(hcp.ScopeTenant)
	idp.Intercept(func(rw http.ResponseWriter, r *http.Request, next http.Handler) { // The sign-out comes during the refresh.
		w.do("POST", "/v1/ops/users", w.ops, `{"subject":"`+corpUser+`","sign_out":true,"reason":"lost"}`)
		w.clock.move(time.Minute)
		next.ServeHTTP(rw, r)
	})
	w.clock.move(tokenLifetime)
	wantReply(t, b.whoami(hcp.ScopeTenant), 401, "token_revoked")
}

func TestASessionEndsWithoutARefreshTokenOrItsProvider(t *testing.T) {
	t.Parallel()
	w, _ := oidcWorld(t, authtest.Entra, authtest.Options{}, auth.Provider{}) // It issues no refresh token without offline_access.
	b := w.browser().logIn(hcp.ScopeTenant)
	w.deps.Providers = nil
	wantReply(t, b.at(w.secondGateway()).whoami(hcp.ScopeTenant), 401, "session_ended")
	b.subject(hcp.ScopeTenant)
	w.clock.move(tokenLifetime)
	wantReply(t, b.whoami(hcp.ScopeTenant), 401, "session_ended")
}
