package cli

import (
	"context"
	"errors"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/lotuscloud/hcp"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

// signIn lets a person sign in with a browser, on this machine or another: the
// provider shows a code here that is typed there (RFC 8628).
func (a *app) signIn(ctx context.Context, name string, isOps bool) (secret, error) {
	p, client, err := a.provider(ctx, name, isOps)
	if err != nil {
		return "", err
	}
	failed := func(what string, err error) error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if e, is := errors.AsType[*oauth2.RetrieveError](err); is && e.ErrorCode != "" {
			err = errorText(e.ErrorCode)
		}
		return &failure{Code: hcp.CodeUnauthorized, Reason: "sign_in", Message: "login failed: " + what + " (" + err.Error() + ")", Cause: err,
			Try: a.commandLine("login")}
	}
	found, err := oidc.NewProvider(ctx, p.URL)
	if err != nil {
		return "", failed("identity provider "+p.Name+" is unreachable", err)
	}
	endpoint := found.Endpoint()
	endpoint.AuthStyle = oauth2.AuthStyleInParams // hcpctl has no secret of its own
	if endpoint.DeviceAuthURL == "" {
		return "", failed("identity provider "+p.Name+" does not support device code login", errorText("no device_authorization_endpoint"))
	}
	flow := oauth2.Config{ClientID: client, Endpoint: endpoint, Scopes: p.Scopes}
	device, err := flow.DeviceAuth(ctx)
	if err != nil {
		return "", failed("identity provider "+p.Name+" did not issue a device code", err)
	}
	page := device.VerificationURIComplete
	if page == "" {
		page = device.VerificationURI
	}
	a.prompt("Open %s and confirm the code %s", page, device.UserCode)
	token, err := flow.DeviceAccessToken(ctx, device)
	if err != nil {
		return "", failed("the code was not confirmed", err)
	}
	id, _ := token.Extra("id_token").(string)
	if id == "" || strings.ContainsFunc(id, isControl) {
		return "", failed("identity provider "+p.Name+" returned no id_token", errorText("the client requires the openid scope"))
	}
	return secret(id), nil
}

type errorText string

func (e errorText) Error() string { return string(e) }

// provider asks the server where to sign in, and as which client.
func (a *app) provider(ctx context.Context, name string, isOps bool) (p v1.IdentityProvider, client string, err error) {
	c, err := a.connect(*a.known)
	if err != nil {
		return p, "", err
	}
	page, err := c.IdentityProviders(ctx)
	if err != nil {
		return p, "", a.about("", "", "").failed(err)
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
		return p, "", usage("no_provider", "the server has no identity provider %q for this type of login", name)
	case len(names) == 0:
		return p, "", usage("no_provider", "the server has no identity provider configured; log in with a token").withTry(a.commandLine("login", "--token-stdin"))
	case len(names) > 1:
		return p, "", usage("which_provider", "the server has several identity providers; set --provider to one of %s", strings.Join(names, ", "))
	}
	return p, client, nil
}
