package command

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/lotuscloud/hcp/internal/clients/display"
)

// identityProviderTimeout bounds one request to an identity provider.
const identityProviderTimeout = 15 * time.Second

// OIDCClient is hcpctl's registration at an identity provider. Its endpoints are fixed at login, so a refresh token
// goes only to the provider that issued it.
type OIDCClient struct {
	Provider      string `json:"provider"`
	Issuer        string `json:"issuer"`
	ID            string `json:"id"`
	Secret        string `json:"secret,omitempty"`
	TokenURL      string `json:"token_url"`
	RevocationURL string `json:"revocation_url,omitempty"`

	Scopes []string `json:"scopes,omitempty"`
	// BasicAuth is set if the provider takes the secret in the Authorization header instead of the request body.
	BasicAuth bool `json:"basic_auth,omitempty"`
}

// authenticate returns the HTTP client for requests that identify the client, and the secret for their bodies, if any.
func (c OIDCClient) authenticate(web *http.Client) (*http.Client, string) {
	if !c.BasicAuth {
		return web, c.Secret
	}
	basic := *web
	basic.Transport = RoundTrip(func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		r.SetBasicAuth(url.QueryEscape(c.ID), url.QueryEscape(c.Secret)) // RFC 6749, section 2.3.1.
		return web.Transport.RoundTrip(r)
	})
	return &basic, ""
}

// IdentityProviderHTTP returns a client that trusts the system's certificate authorities and those in CAFile.
func (a *App) IdentityProviderHTTP(caFile string) (*http.Client, error) {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	if caFile != "" {
		roots, err := x509.SystemCertPool()
		if err != nil {
			roots = x509.NewCertPool()
		}
		if err := a.addAuthorities(roots, caFile); err != nil {
			return nil, err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	}
	return &http.Client{Transport: transport, Timeout: identityProviderTimeout, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if via[0].Method != http.MethodGet || next.URL.Scheme != "https" && via[0].URL.Scheme == "https" || len(via) >= 10 {
			return http.ErrUseLastResponse // A redirect must not take credentials elsewhere, or leave TLS.
		}
		return nil
	}}, nil
}

// discover fills in the client's endpoints and returns the device authorization endpoint, if there is one.
func (c *OIDCClient) discover(ctx context.Context, web *http.Client) (string, error) {
	found, err := oidc.NewProvider(oidc.ClientContext(ctx, web), c.Issuer)
	if err != nil {
		return "", err
	}
	var doc struct {
		RevocationURL string `json:"revocation_endpoint"`
	}
	if err := found.Claims(&doc); err != nil {
		return "", err
	}
	c.TokenURL, c.RevocationURL = found.Endpoint().TokenURL, doc.RevocationURL
	device := found.Endpoint().DeviceAuthURL
	for _, endpoint := range []string{c.TokenURL, c.RevocationURL, device} {
		if endpoint != "" && strings.HasPrefix(c.Issuer, "https:") && !strings.HasPrefix(endpoint, "https:") {
			return "", fmt.Errorf("its endpoint %s does not use https", endpoint)
		}
	}
	return device, nil
}

// refresh repeats the login's scopes, because Entra ID may otherwise omit the ID token. The library's own refresh
// cannot send scopes, but its clientcredentials package accepts any grant type.
func (c OIDCClient) refresh(ctx context.Context, web *http.Client, refreshToken string) (*oauth2.Token, error) {
	web, secret := c.authenticate(web)
	ctx = oidc.ClientContext(ctx, web)
	grant := clientcredentials.Config{ClientID: c.ID, ClientSecret: secret, TokenURL: c.TokenURL, AuthStyle: oauth2.AuthStyleInParams,
		Scopes: c.Scopes, EndpointParams: url.Values{"grant_type": {"refresh_token"}, "refresh_token": {refreshToken}}}
	token, err := grant.Token(ctx)
	if oauthErrorCode(err) == "invalid_scope" { // The provider granted only some of them.
		grant.Scopes = nil
		return grant.Token(ctx)
	}
	return token, err
}

// revoke invalidates a refresh token (RFC 7009).
func (c OIDCClient) revoke(ctx context.Context, web *http.Client, refreshToken string) error {
	form := url.Values{"client_id": {c.ID}, "token": {refreshToken}, "token_type_hint": {"refresh_token"}}
	web, secret := c.authenticate(web)
	if secret != "" {
		form.Set("client_secret", secret)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.RevocationURL, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := web.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	var body struct {
		Code        string `json:"error"`
		Description string `json:"error_description"`
	}
	_ = json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&body) // Without a body, the status is reported.
	// Google responds with invalid_token if the token has already expired or been revoked.
	if resp.StatusCode/100 == 2 || body.Code == "invalid_token" {
		return nil
	}
	return &oauth2.RetrieveError{Response: resp, ErrorCode: body.Code, ErrorDescription: body.Description}
}

func idTokenOf(token *oauth2.Token) string {
	id, _ := token.Extra("id_token").(string)
	if strings.ContainsFunc(id, display.IsControl) {
		return ""
	}
	return id
}

// explain returns the cause of a failed request as one line of plain text, without any credentials that the
// provider has echoed.
func (c OIDCClient) explain(err error, refreshToken string) string {
	text := err.Error()
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		text = strings.TrimSuffix(e.ErrorCode+": "+e.ErrorDescription, ": ")
		if e.ErrorCode == "" {
			text = fmt.Sprintf("HTTP %d", e.Response.StatusCode)
		}
	}
	for _, credential := range []string{refreshToken, c.Secret} {
		if credential != "" {
			text = strings.NewReplacer(credential, string(redacted), url.QueryEscape(credential), string(redacted)).Replace(text)
		}
	}
	return display.Shorten(display.Printable(strings.Join(strings.Fields(text), " ")), 600)
}

// oauthErrorCode returns the code with which the provider rejected a request, or "" if the failure is temporary.
func oauthErrorCode(err error) string {
	e, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok || e.Response.StatusCode >= 500 || e.Response.StatusCode == http.StatusTooManyRequests ||
		e.ErrorCode == "temporarily_unavailable" || e.ErrorCode == "server_error" {
		return ""
	}
	return e.ErrorCode
}

// identityProviderHint returns the remedy for a failed request to an identity provider, if there is a known one.
func identityProviderHint(err error) string {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "add the CA certificate that signed the identity provider's certificate to the file of --ca-file or " + EnvCAFile
	}
	e, ok := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !ok:
	case e.ErrorCode == "invalid_scope":
		return "ask your operator to correct the identity provider's scopes in HCP's configuration"
	case e.ErrorCode == "invalid_client" || e.ErrorCode == "unauthorized_client" || strings.Contains(e.ErrorDescription, "client_secret"):
		return "ask your operator to allow the device flow for this client; if it has a client secret, log in with --client-secret-stdin"
	}
	return ""
}
