package rest

import (
	"encoding/json"
	"mime"
	"net/http"
	"net/url"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/api/wire"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// POST /v1/token also takes the OAuth 2.0 client credentials grant (RFC 6749, section 4.4), with which programs such
// as Prometheus renew their tokens. The client secret is an access key. It identifies its account, so the client ID
// is ignored.

// oauthToken is the response to that grant.
type oauthToken struct {
	AccessToken string `json:"access_token"`
	TokenType   string `json:"token_type"`
	ExpiresIn   int    `json:"expires_in" doc:"Lifetime in seconds"`
}

func NewOAuthToken(token string, ttl time.Duration) oauthToken {
	return oauthToken{token, "Bearer", max(int(ttl.Seconds()), 1)} // Clients take 0 for a token that never expires.
}

// oauthForm returns the request's form, or nil if it is not an OAuth token request.
func (c *Call) oauthForm(body []byte) url.Values {
	if c.Route.Action != auth.TokenIssue {
		return nil
	}
	media, _, _ := mime.ParseMediaType(c.HTTP.Get(fiber.HeaderContentType))
	form, err := url.ParseQuery(string(body))
	if media != fiber.MIMEApplicationForm || err != nil || !form.Has("grant_type") {
		return nil
	}
	return form
}

// readClientCredentials gives the call the body of the equivalent JSON request.
func (c *Call) readClientCredentials(form url.Values) (err error) {
	if form.Get("grant_type") != "client_credentials" {
		return hcp.Errorf(hcp.CodeInvalidRequest, "unsupported_grant_type", "grant_type must be client_credentials")
	}
	if form.Get("scope") != "" { // A client must not take a token with all of the account's rights for a narrower one.
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_scope", "OAuth scopes are not supported").
			WithHint("omit scope; the token has the roles of the service account")
	}
	key := form.Get("client_secret")
	basic := http.Request{Header: http.Header{fiber.HeaderAuthorization: {c.HTTP.Get(fiber.HeaderAuthorization)}}}
	if _, password, ok := basic.BasicAuth(); ok && key == "" {
		key, _ = url.QueryUnescape(password) // A malformed key becomes an empty one, which is not valid.
	}
	c.IsOAuth = true
	if c.raw, err = json.Marshal(v1.ExchangeKey{AccessKey: key}); err != nil {
		return err
	}
	c.Body, err = wire.Parse(c.raw, c.Server.Limits.Nesting)
	return err
}

func describeClientCredentials(s *wire.Schemas, op *huma.Operation) {
	op.RequestBody.Content[fiber.MIMEApplicationForm] = &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeObject,
		Description: "The OAuth 2.0 client credentials grant", Required: []string{"grant_type"}, Properties: map[string]*huma.Schema{
			"grant_type":    {Type: huma.TypeString, Enum: []any{"client_credentials"}},
			"client_secret": {Type: huma.TypeString, Description: "An access key. It may instead be the password of HTTP Basic authentication"}}}}
	op.Responses["200"] = jsonResponse("The response to the client credentials grant", s.Of(oauthToken{}))
}
