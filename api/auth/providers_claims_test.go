package auth_test

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/auth/authtest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// ID2: a token that a portal had obtained for HCP was refused.
func TestAllowedAZPIsSeparateForTenantsAndOperators(t *testing.T) {
	idp := authtest.Start(t)
	entry := corp(idp)
	entry.AllowedAZP, entry.OpsAllowedAZP = []string{"portal"}, []string{"noc"}
	p := providers(t, time.Now, entry)
	for _, row := range []struct {
		aud  string
		azp  any
		want string // Part of the error message.
	}{
		{"hcp", "hcp", ""}, {"hcp", "portal", ""}, {"hcp-ops", "hcp-ops", ""}, {"hcp-ops", "noc", ""},
		{"hcp", "noc", "provider's allowed_azp"}, {"hcp-ops", "portal", "ops_allowed_azp"}, {"hcp-ops", "hcp", "ops_allowed_azp"},
		{"hcp", "", "allowed_azp"}, {"hcp", []string{"portal"}, "allowed_azp"}, {"portal", "portal", "audience"},
	} {
		_, _, err := p.Verify(t.Context(), idp.Sign(idp.Claims("alice", "", map[string]any{"aud": []string{row.aud, "account"}, "azp": row.azp})))
		if (err == nil) != (row.want == "") || err != nil && !strings.Contains(hcp.AsError(err).Message, row.want) {
			t.Errorf("aud %s, azp %v: got %v, want %q", row.aud, row.azp, err, row.want)
		}
	}
}

// ID3: 150 groups made a token invalid, and groups that HCP could not use were dropped silently.
func TestIgnoredGroupsAreReported(t *testing.T) {
	idp := authtest.Start(t)
	for name, row := range map[string]struct {
		claims  map[string]any
		groups  int
		warning string
	}{
		"none":       {nil, 0, ""},
		"one string": {map[string]any{"groups": "staff"}, 1, ""},
		"200":        {map[string]any{"groups": authtest.GUIDs(200)}, 200, ""},
		"duplicates": {map[string]any{"groups": append(authtest.GUIDs(50), authtest.GUIDs(200)...)}, 200, ""},
		"201":        {map[string]any{"groups": authtest.GUIDs(201)}, 200, "has 201 groups"},
		"invalid":    {map[string]any{"groups": []any{"staff", 7, "a\u200b"}}, 1, "ignores 2 of the values"},
		"an object":  {map[string]any{"groups": map[string]any{"a": 1}}, 0, "ignores 1 of the values"},
		"overage":    {map[string]any{"_claim_names": map[string]any{"groups": "src1"}}, 0, "groups overage"},
		"hasgroups":  {map[string]any{"hasgroups": true}, 0, "groups overage"},
	} {
		var log bytes.Buffer
		p := auth.NewProviders(t.Context(), []auth.Provider{corp(idp)}, http.DefaultClient, slog.New(slog.NewTextHandler(&log, nil)), time.Now, 0)
		id, is, err := p.Verify(t.Context(), idp.Sign(idp.Claims("alice", "hcp", row.claims)))
		if !is || err != nil || len(id.Groups) != row.groups {
			t.Errorf("%s: got %d groups and %v, want %d groups", name, len(id.Groups), err, row.groups)
		}
		for _, text := range []string{id.GroupsWarning, log.String()} {
			if !strings.Contains(text, row.warning) || (text == "") != (row.warning == "") {
				t.Errorf("%s: got the warning %q, want %q", name, text, row.warning)
			}
		}
	}
}

// handlerTransport serves every request in memory.
type handlerTransport struct{ http.HandlerFunc }

func (h handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Result(), nil
}

// ID6: Google's tokens may name their issuer without the scheme.
func TestGoogleIssuerWithoutScheme(t *testing.T) {
	idp := authtest.Start(t)
	for host, accepted := range map[string]bool{"accounts.google.com": true, "login.example.com": false} {
		client := &http.Client{Transport: handlerTransport{func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/keys" {
				_, _ = w.Write([]byte(`{"issuer": "https://` + host + `", "jwks_uri": "` + idp.URL + `/keys"}`))
				return
			}
			keys, err := http.Get(idp.URL + "/keys")
			if err != nil {
				t.Error(err)
				return
			}
			defer func() { _ = keys.Body.Close() }()
			_, _ = w.(*httptest.ResponseRecorder).Body.ReadFrom(keys.Body)
		}}}
		p := auth.NewProviders(t.Context(), []auth.Provider{{Name: "corp", URL: "https://" + host, ClientID: "hcp"}}, client, slog.New(slog.DiscardHandler), time.Now, 0)
		if _, is, err := p.Verify(t.Context(), idp.Sign(idp.Claims("alice", "hcp", map[string]any{"iss": host}))); is != accepted || err != nil {
			t.Errorf("%s: recognized %v, error %v", host, is, err)
		}
	}
}

// Some providers send email_verified as a string.
func TestEmailVerifiedAsAString(t *testing.T) {
	idp := authtest.Start(t)
	entry := corp(idp)
	entry.SubjectClaim = "email"
	p := providers(t, time.Now, entry)
	for verified, accepted := range map[any]bool{true: true, "true": true, false: false, "false": false, "": false, 1: false} {
		token := idp.Sign(idp.Claims("alice", "hcp", map[string]any{"email": "alice@example.com", "email_verified": verified}))
		if _, _, err := p.Verify(t.Context(), token); (err == nil) != accepted {
			t.Errorf("email_verified %#v: got %v", verified, err)
		}
	}
}

// ID3: a nested groups claim, such as Keycloak's realm roles, silently gave no groups.
func TestNestedGroupsClaim(t *testing.T) {
	idp := authtest.Start(t)
	token := idp.Sign(idp.Claims("alice", "hcp", map[string]any{"realm_access": map[string]any{"roles": []string{"nested"}},
		"https://example.com/groups": []string{"namespaced"}, "a.b": "literal", "a": map[string]any{"b": "shadowed"}}))
	for claim, want := range map[string]string{
		"realm_access.roles": "group:corp:nested", "https://example.com/groups": "group:corp:namespaced", "a.b": "group:corp:literal",
		"realm_access.missing": "", "sub.roles": "", "realm_access.": "",
	} {
		entry := corp(idp)
		entry.GroupsClaim = claim
		id, _, err := providers(t, time.Now, entry).Verify(t.Context(), token)
		if got := strings.Join(id.Groups, " "); err != nil || got != want {
			t.Errorf("%s: got %q and %v, want %q", claim, got, err, want)
		}
	}
}
