package command

import (
	"cmp"
	"context"
	"errors"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/config"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// SignIn lets a person sign in with a browser, on this machine or another: the
// provider shows a code here that is typed there (RFC 8628).
func (a *App) SignIn(ctx context.Context, x config.Context, name string, isOps bool, clientSecret config.Secret) (*SavedLogin, error) {
	p, id, err := a.provider(ctx, name, isOps)
	if err != nil {
		return nil, err
	}
	published, scope := p.ClientSecret, hcp.ScopeTenant
	if isOps {
		published, scope = p.OpsClientSecret, hcp.ScopeOps
	}
	client := OIDCClient{Provider: p.Name, Issuer: p.URL, ID: id, Scopes: p.Scopes, Secret: cmp.Or(clientSecret.Reveal(), published)}
	if last, _ := a.loginOf(x); last.Client.Issuer == client.Issuer && last.Client.ID == client.ID {
		client.Secret = cmp.Or(client.Secret, last.Client.Secret)
	}
	failed := func(what string, err error) error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		f := &failure.Error{Code: hcp.CodeUnauthorized, Reason: "sign_in", Hint: identityProviderHint(err),
			Message: "login failed: identity provider " + p.Name + " " + what + " (" + client.explain(err, "") + ")"}
		if f.Hint == "" {
			f.Try = a.browserLoginCommand(scope)
			if name != "" {
				f.Try += " --provider " + name
			}
		}
		return f
	}
	web, err := a.IdentityProviderHTTP(x.CAFile)
	if err != nil {
		return nil, err
	}
	deviceURL, err := client.discover(ctx, web)
	if err != nil {
		return nil, failed("is unreachable", err)
	}
	if deviceURL == "" {
		return nil, failed("does not support device code login", errorText("no device_authorization_endpoint"))
	}
	flow := deviceFlow{client: &client, web: web, deviceURL: deviceURL}
	device, err := flow.requestCode(ctx)
	if err != nil {
		return nil, failed("did not issue a device code", err)
	}
	a.prompt("Open %s and confirm the code %s", cmp.Or(device.VerificationURIComplete, device.VerificationURI), device.UserCode)
	token, err := flow.awaitToken(ctx, device)
	if errors.Is(err, context.DeadlineExceeded) && !a.Clock.Now().Before(device.Expiry) {
		err = errorText("the code was not confirmed in time")
	}
	if err != nil {
		return nil, failed("did not issue a token", err)
	}
	if idTokenOf(token) == "" {
		return nil, failed("returned no id_token", errorText("the client requires the openid scope"))
	}
	issued, _ := Target{Token: config.Secret(idTokenOf(token))}.claims()
	l := &SavedLogin{Server: x.Server, Client: client, LoginTime: int64(issued.IssuedAt), RefreshToken: token.RefreshToken}
	l.setIDToken(idTokenOf(token), a.Clock.Now())
	if l.RefreshToken == "" {
		l.EndedBecause = "identity provider " + p.Name + " issued no refresh token; your operator may need to add the scope offline_access"
	}
	return l, nil
}

type errorText string

func (e errorText) Error() string { return string(e) }

// provider asks the server where to sign in, and as which client.
func (a *App) provider(ctx context.Context, name string, isOps bool) (p v1.IdentityProvider, client string, err error) {
	c, err := a.Connect(*a.Known)
	if err != nil {
		return p, "", err
	}
	page, err := c.IdentityProviders(ctx)
	if err != nil {
		return p, "", a.About("", "", "").Failed(err)
	}
	var names []string
	for _, candidate := range page.Items {
		id := candidate.ClientID
		if isOps {
			id = candidate.OpsClientID
		}
		if id == "" || name != "" && candidate.Name != name {
			continue
		}
		p, client = candidate, id
		names = append(names, candidate.Name)
	}
	switch {
	case len(names) == 0 && name != "":
		return p, "", failure.Usage("no_provider", "the server has no identity provider %q for this type of login", name)
	case len(names) == 0:
		return p, "", failure.Usage("no_provider", "the server has no identity provider configured; log in with a token").
			WithTry(a.CommandLine("login", "--token-stdin"))
	case len(names) > 1:
		return p, "", failure.Usage("which_provider", "the server has several identity providers; set --provider to one of %s",
			strings.Join(names, ", "))
	}
	return p, client, nil
}
