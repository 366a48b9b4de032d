package command

import (
	"context"
	"net/http"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// maxPollFailures is how many polls of one login may fail for a temporary reason.
const maxPollFailures = 5

// deviceFlow is one device authorization grant (RFC 8628). Discovery does not tell what a provider requires of one
// client, so the flow starts with the plainest request and adds what the provider's errors ask for.
type deviceFlow struct {
	client    *OIDCClient
	web       *http.Client
	deviceURL string
	verifier  string // For PKCE, if the provider requires it.
}

func (f *deviceFlow) config(ctx context.Context) (context.Context, *oauth2.Config) {
	web, secret := f.client.authenticate(f.web)
	return oidc.ClientContext(ctx, web), &oauth2.Config{ClientID: f.client.ID, ClientSecret: secret, Scopes: f.client.Scopes,
		Endpoint: oauth2.Endpoint{DeviceAuthURL: f.deviceURL, TokenURL: f.client.TokenURL, AuthStyle: oauth2.AuthStyleInParams}}
}

// requestCode gets the code for the user to confirm. Keycloak needs the client secret here, and Google does not.
func (f *deviceFlow) requestCode(ctx context.Context) (*oauth2.DeviceAuthResponse, error) {
	for sendSecret := false; ; {
		ctx, config := f.config(ctx)
		var options []oauth2.AuthCodeOption
		if sendSecret && config.ClientSecret != "" {
			options = append(options, oauth2.SetAuthURLParam("client_secret", config.ClientSecret))
		}
		if f.verifier != "" {
			options = append(options, oauth2.S256ChallengeOption(f.verifier))
		}
		device, err := config.DeviceAuth(ctx, options...)
		switch {
		case oauthErrorCode(err) == "":
			return device, err
		case f.verifier == "" && strings.Contains(err.Error(), "code_challenge"):
			f.verifier = oauth2.GenerateVerifier()
		case !sendSecret && config.ClientSecret != "":
			sendSecret = true
		case !f.switchToBasicAuth(err):
			return nil, err
		}
	}
}

// awaitToken polls until the user has confirmed or denied the code, or the code has expired.
func (f *deviceFlow) awaitToken(ctx context.Context, device *oauth2.DeviceAuthResponse) (*oauth2.Token, error) {
	var options []oauth2.AuthCodeOption
	if f.verifier != "" {
		options = append(options, oauth2.VerifierOption(f.verifier))
	}
	for failures := 0; ; failures++ {
		ctx, config := f.config(ctx)
		token, err := config.DeviceAccessToken(ctx, device, options...)
		if err == nil || failures == maxPollFailures || oauthErrorCode(err) != "" && !f.switchToBasicAuth(err) {
			return token, err
		}
	}
}

// switchToBasicAuth reports whether the request should be repeated with the secret in the Authorization header.
func (f *deviceFlow) switchToBasicAuth(err error) bool {
	if f.client.Secret == "" || f.client.BasicAuth || oauthErrorCode(err) != "invalid_client" {
		return false
	}
	f.client.BasicAuth = true
	return true
}
