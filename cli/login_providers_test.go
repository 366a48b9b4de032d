package cli

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth/authtest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// ID1, ID5: login, refresh and logout must work with the requirements that differ between providers.
func TestLoginAdaptsToTheProvider(t *testing.T) {
	t.Parallel()
	secrets := map[string]string{"hcp": "s3+cr:et/%"}
	for name, row := range map[string]struct {
		product authtest.Product
		options authtest.Options
	}{
		"ID token only for a refresh with scopes": {authtest.Entra, authtest.Options{}},
		"PKCE":                        {authtest.Keycloak, authtest.Options{PKCE: true}},
		"PKCE and Basic":              {authtest.Keycloak, authtest.Options{PKCE: true, Basic: true, Secrets: secrets}},
		"Basic at the token endpoint": {authtest.Entra, authtest.Options{Basic: true, Secrets: secrets}},
		"no secret for a device code": {authtest.Google, authtest.Options{Secrets: secrets}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newLoginWorld(t, row.product, row.options)
			p := w.advertised.Load()
			if p.ClientSecret = row.options.Secrets["hcp"]; row.product == authtest.Entra {
				p.Scopes = append(p.Scopes, "offline_access")
			}
			w.hcpctl("login").expect(t, 0, "", "Logged in")
			w.advance(time.Hour)
			w.hcpctl("whoami").expect(t, 0, "corp:", "")
			if got := w.hcpctl("logout").expect(t, 0, "", "Logged out"); strings.Contains(got.err, "did not revoke") {
				t.Error(got.err)
			}
		})
	}
}

// ID1: a provider that granted fewer scopes than hcpctl requested rejects the full list in a refresh.
func TestRefreshWithScopesThatWereNotGranted(t *testing.T) {
	t.Parallel()
	w := loggedIn(t, authtest.Keycloak)
	w.idp.Intercept(func(rw http.ResponseWriter, r *http.Request, next http.Handler) {
		if r.PostFormValue("scope") != "" {
			answer(rw, 400, map[string]string{"error": "invalid_scope"})
			return
		}
		next.ServeHTTP(rw, r)
	})
	w.advance(time.Hour)
	w.works(1)
}

// One failed poll ended the login while the user was still in the browser.
func TestLoginPollsAgainAfterATemporaryFailure(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		fail    func(http.ResponseWriter)
		exit    int
		message string
	}{
		"gateway": {func(rw http.ResponseWriter) { http.Error(rw, "<html>", http.StatusBadGateway) }, 0, "Logged in"},
		"reset":   {func(http.ResponseWriter) { panic(http.ErrAbortHandler) }, 0, "Logged in"},
		"denied":  {func(rw http.ResponseWriter) { answer(rw, 400, map[string]string{"error": "access_denied"}) }, hcp.ExitNotAllowed, "hcpctl login --provider corp\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newLoginWorld(t, authtest.Keycloak, authtest.Options{})
			var failed atomic.Bool
			w.idp.Intercept(func(rw http.ResponseWriter, r *http.Request, next http.Handler) {
				if strings.HasSuffix(r.URL.Path, "/token") && !failed.Swap(true) {
					row.fail(rw)
					return
				}
				next.ServeHTTP(rw, r)
			})
			w.hcpctl("login", "--provider", "corp").expect(t, row.exit, "", row.message)
		})
	}
}

// ID1: logout must delete the refresh token even if the ID token has expired and the provider is down.
func TestLogoutWhileTheProviderIsDown(t *testing.T) {
	t.Parallel()
	w := loggedIn(t, authtest.Keycloak)
	w.failTokenRequests(503, "")
	w.advance(time.Hour)
	w.hcpctl("logout").expect(t, 0, "", "did not revoke the refresh token")
	if files := w.loginFiles(); len(files) != 0 {
		t.Errorf("logout left %v", files)
	}
}

// Google responds with an error to the revocation of a token that is already revoked.
func TestLogoutOfAnEndedSessionDoesNotWarn(t *testing.T) {
	t.Parallel()
	w := loggedIn(t, authtest.Google)
	w.idp.EndSessions()
	if got := w.hcpctl("logout").expect(t, 0, "", "Logged out"); strings.Contains(got.err, "did not revoke") {
		t.Error(got.err)
	}
}
