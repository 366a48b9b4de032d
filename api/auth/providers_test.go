package auth_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/auth/authtest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func providers(t *testing.T, now func() time.Time, list ...auth.Provider) *auth.Providers {
	t.Helper()
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	return auth.NewProviders(t.Context(), list, &http.Client{Transport: transport}, slog.New(slog.DiscardHandler), now, 0)
}

func corp(p *authtest.Provider) auth.Provider {
	return auth.Provider{Name: "corp", URL: p.URL, ClientID: "hcp", OpsClientID: "hcp-ops"}
}

func TestATokenOfAProviderNamesItsSubjectAndGroups(t *testing.T) {
	idp := authtest.Start(t)
	p := providers(t, time.Now, corp(idp))
	id, is, err := p.Verify(t.Context(), idp.Sign(idp.Claims("alice", "hcp", map[string]any{"groups": []any{"staff", "a\u202eb", 7, "staff"}})))
	if err != nil || !is || id.Subject != "corp:alice" || id.Scope != hcp.ScopeTenant || !slices.Equal(id.Groups, []string{"group:corp:staff"}) || id.Method != "oidc:corp" {
		t.Errorf("%+v %v %v", id, is, err)
	}
	id, _, err = p.Verify(t.Context(), idp.Sign(idp.Claims("olga", "hcp-ops", map[string]any{"hcp_scope": "tenant"})))
	if err != nil || id.Scope != hcp.ScopeOps {
		t.Errorf("an operator is %+v, %v", id, err)
	}
}

func TestH12_ForgedAndForeignTokensOfProvidersAreRefused(t *testing.T) {
	idp, other := authtest.Start(t), authtest.Start(t)
	second := corp(other)
	second.Name = "guests"
	p := providers(t, time.Now, corp(idp), second)
	at := func(d time.Duration) int64 { return time.Now().Add(d).Unix() }
	tenant := func(change map[string]any) map[string]any { return idp.Claims("alice", "hcp", change) }
	good := idp.Sign(tenant(nil))
	parts := strings.Split(good, ".")
	none := part(t, map[string]any{"alg": "none"}) + "." + parts[1] + "."
	hs := part(t, map[string]any{"alg": "HS256", "kid": "key-1"}) + "." + parts[1]
	mac := hmac.New(sha256.New, idp.PublicKey())
	mac.Write([]byte(hs))
	for name, row := range map[string]struct{ token, reason string }{
		"good":                       {good, ""},
		"alg none":                   {none, "bad_token"},
		"HS256 with the public key":  {hs + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil)), "bad_token"},
		"signed by another provider": {other.Sign(tenant(nil)), "bad_token"},
		"for another client":         {idp.Sign(tenant(map[string]any{"aud": "mail"})), "bad_token"},
		"for nobody":                 {idp.Sign(tenant(map[string]any{"aud": nil})), "bad_token"},
		"for tenants and operators":  {idp.Sign(tenant(map[string]any{"aud": []string{"hcp", "hcp-ops"}})), "bad_token"},
		"made by another client":     {idp.Sign(tenant(map[string]any{"aud": []string{"hcp", "mail"}, "azp": "mail"})), "bad_token"},
		"a logout message":           {idp.Sign(tenant(map[string]any{"events": map[string]any{"x": 1}})), "bad_token"},
		"no subject":                 {idp.Sign(tenant(map[string]any{"sub": nil})), "bad_token"},
		"a blank subject":            {idp.Sign(tenant(map[string]any{"sub": " "})), "bad_token"},
		"a subject not in NFC":       {idp.Sign(tenant(map[string]any{"sub": "e\u0301va"})), "bad_token"},
		"a hidden subject":           {idp.Sign(tenant(map[string]any{"sub": "alice\u200b"})), "bad_token"},
		// It was taken, though whoever does not know an extension must refuse it (RFC 7515, 4.1.11).
		"a critical extension": {idp.SignWith(map[string]any{"crit": []string{"x"}, "x": true}, tenant(nil)), "bad_token"},
		"no end":               {idp.Sign(tenant(map[string]any{"exp": nil})), "bad_token"},
		"no date":              {idp.Sign(tenant(map[string]any{"iat": nil})), "bad_token"},
		"just expired":         {idp.Sign(tenant(map[string]any{"exp": at(-20 * time.Second)})), ""},
		"expired":              {idp.Sign(tenant(map[string]any{"exp": at(-32 * time.Second)})), "token_expired"},
		"of a clock ahead":     {idp.Sign(tenant(map[string]any{"iat": at(20 * time.Second), "nbf": at(20 * time.Second)})), ""},
		"of the future":        {idp.Sign(tenant(map[string]any{"iat": at(40 * time.Second)})), "token_not_yet_valid"},
		"not before later":     {idp.Sign(tenant(map[string]any{"nbf": at(40 * time.Second)})), "token_not_yet_valid"},
	} {
		id, is, err := p.Verify(t.Context(), row.token)
		reason := ""
		if err != nil {
			reason = hcp.AsError(err).Reason
		}
		if !is || reason != row.reason || err != nil && (id.Subject != "" || !hcp.IsCode(err, hcp.CodeUnauthorized)) {
			t.Errorf("%s: %+v %v %v", name, id, is, err)
		}
	}
	// One subject of two providers is two people.
	id, _, err := p.Verify(t.Context(), other.Sign(other.Claims("alice", "hcp", nil)))
	if err != nil || id.Subject != "guests:alice" {
		t.Errorf("%+v %v", id, err)
	}
	if _, is, _ := p.Verify(t.Context(), idp.Sign(tenant(map[string]any{"iss": "https://evil.example"}))); is {
		t.Error("a provider that nobody configured was taken")
	}
}

func TestKeysRotateAndForgersDoNotMakeUsFlood(t *testing.T) {
	idp := authtest.Start(t)
	p := providers(t, time.Now, corp(idp))
	verify := func(token string) error { _, _, err := p.Verify(t.Context(), token); return err }
	if err := verify(idp.Sign(idp.Claims("alice", "hcp", nil))); err != nil {
		t.Fatal(err)
	}
	idp.Rotate()
	if err := verify(idp.Sign(idp.Claims("alice", "hcp", map[string]any{"n": 1}))); err != nil {
		t.Errorf("after the rotation: %v", err)
	}
	before := idp.KeyReads()
	for i := range 200 {
		if err := verify(idp.SignAs(fmt.Sprintf("forged-%d", i), idp.Claims("alice", "hcp", nil))); !hcp.IsCode(err, hcp.CodeUnauthorized) {
			t.Fatalf("a token with an unknown key: %v", err)
		}
	}
	if n := idp.KeyReads() - before; n > 3 {
		t.Errorf("200 forged tokens made %d reads of the keys", n)
	}
}

func TestAProviderThatIsAwayIsFoundWhenItIsBack(t *testing.T) {
	idp, c := authtest.Start(t), &clockAt{time.Now()}
	idp.SetDown(true)
	p := providers(t, c.now, corp(idp))
	token := idp.Sign(idp.Claims("alice", "hcp", nil))
	for range 2 {
		if _, is, err := p.Verify(t.Context(), token); !is || !hcp.IsCode(err, hcp.CodeUnavailable) {
			t.Errorf("%v %v", is, err)
		}
	}
	idp.SetDown(false)
	c.t = c.t.Add(6 * time.Second)
	if _, _, err := p.Verify(t.Context(), token); err != nil {
		t.Error(err)
	}
}
