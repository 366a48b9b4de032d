package proxmox

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers/line"
	"github.com/lotuscloud/hcp/internal/textfile"
)

// credentials of a cluster: an API token, or a user with a password.
type credentials struct {
	TokenID     string `json:"token_id"` // user@realm!name
	TokenSecret string `json:"token_secret"`
	Username    string `json:"username"` // user@realm
	Password    string `json:"password"`
	// CA is the cluster's authority as PEM (/etc/pve/pve-root-ca.pem); Fingerprint the
	// SHA-256 of the certificate that the endpoint shows. With neither the machine's own
	// authorities count.
	CA          string `json:"ca"`
	Fingerprint string `json:"fingerprint"`
}

func (credentials) String() string   { return "[credentials]" }
func (credentials) GoString() string { return "[credentials]" }

var (
	userID  = regexp.MustCompile(`^[^\s:/!]+@[A-Za-z][A-Za-z0-9._-]+$`)
	tokenID = regexp.MustCompile(`^[^\s:/!]+@[A-Za-z][A-Za-z0-9._-]+![A-Za-z][A-Za-z0-9._-]+$`)
)

func parseCredentials(raw []byte) (credentials, error) {
	var c credentials
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.DisallowUnknownFields()
	if len(raw) == 0 || dec.Decode(&c) != nil {
		return c, badCredentials("expected a JSON object with token_id and token_secret (or username and password), and ca or fingerprint")
	}
	c.CA = string(textfile.PEM([]byte(c.CA)))
	switch {
	case c.TokenID != "" && c.Username != "":
		return c, badCredentials("give a token or a user, not both")
	case c.TokenID != "" && !tokenID.MatchString(c.TokenID):
		return c, badCredentials("token_id must have the form user@realm!name")
	case c.TokenID != "" && (c.TokenSecret == "" || strings.ContainsAny(c.TokenSecret, " \r\n")):
		return c, badCredentials("token_secret is missing or contains whitespace")
	case c.TokenID == "" && !userID.MatchString(c.Username):
		return c, badCredentials("either token_id or a username of the form user@realm is required")
	case c.TokenID == "" && c.Password == "":
		return c, badCredentials("password is missing")
	}
	if c.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(c.CA)) {
		return c, badCredentials("ca contains no PEM certificate")
	}
	if _, err := line.ParseFingerprint(c.Fingerprint); c.Fingerprint != "" && err != nil {
		return c, badCredentials("fingerprint must be a certificate's SHA-256 fingerprint: 64 hex digits, optionally with colons")
	}
	return c, nil
}

func badCredentials(why string) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_credentials", Message: "the credentials are not valid: " + why,
		Fields: []hcp.FieldError{{Pointer: "/credentials", Reason: "invalid_credentials", Detail: why}}}
}

// parseEndpoints reads the comma-separated addresses of a cluster's nodes. Any one
// of them speaks for the cluster; the others are for when it is away.
func parseEndpoints(list string) ([]*url.URL, error) {
	var out []*url.URL
	for raw := range strings.SplitSeq(list, ",") {
		raw = strings.TrimSpace(raw)
		if raw == "" {
			continue
		}
		u, err := url.Parse(raw)
		switch {
		case err != nil || u.Host == "":
			return nil, badEndpoint("it is not a URL")
		case u.Scheme != "https":
			return nil, badEndpoint("its scheme must be https")
		case u.User != nil:
			return nil, badEndpoint("it contains a user name; put that in the credentials")
		case u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.Fragment != "":
			return nil, badEndpoint("it must contain only a host and a port")
		}
		if u.Port() == "" {
			u.Host = net.JoinHostPort(u.Hostname(), "8006")
		}
		out = append(out, &url.URL{Scheme: u.Scheme, Host: u.Host})
	}
	if len(out) == 0 {
		return nil, badEndpoint("it has no host")
	}
	return out, nil
}

func badEndpoint(why string) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_endpoint", Message: "the endpoint is not valid: " + why,
		Hint:   "give the URLs of one or more Proxmox nodes, separated by commas, such as https://pve1.example.com:8006",
		Fields: []hcp.FieldError{{Pointer: "/endpoint", Reason: "invalid_endpoint", Detail: why}}}
}
