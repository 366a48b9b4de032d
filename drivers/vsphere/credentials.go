package vsphere

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"net"
	"net/url"
	"strings"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/drivers/line"
	"github.com/lotuscloud/hcp/internal/textfile"
)

// credentials of a vCenter or an ESXi host.
type credentials struct {
	Username string `json:"username"` // user@domain, or root of a lone host
	Password string `json:"password"`
	// CA is the vCenter's authority as PEM; Thumbprint the SHA-256 of the certificate that
	// the endpoint shows. With neither the machine's own authorities count.
	CA         string `json:"ca"`
	Thumbprint string `json:"thumbprint"`
}

func (credentials) String() string   { return "[credentials]" }
func (credentials) GoString() string { return "[credentials]" }

func parseCredentials(raw []byte) (credentials, error) {
	var c credentials
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.DisallowUnknownFields()
	if len(raw) == 0 || dec.Decode(&c) != nil {
		return c, badCredentials("expected a JSON object with username and password, and ca or thumbprint")
	}
	c.CA = string(textfile.PEM([]byte(c.CA)))
	switch {
	case c.Username == "" || strings.ContainsAny(c.Username, " \r\n"):
		return c, badCredentials("username is missing or contains whitespace")
	case c.Password == "":
		return c, badCredentials("password is missing")
	case c.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(c.CA)):
		return c, badCredentials("ca contains no PEM certificate")
	}
	if _, err := line.ParseFingerprint(c.Thumbprint); c.Thumbprint != "" && err != nil {
		return c, badCredentials("thumbprint must be a certificate's SHA-256 fingerprint: 64 hex digits, optionally with colons")
	}
	return c, nil
}

func badCredentials(why string) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_credentials", Message: "the credentials are not valid: " + why,
		Fields: []hcp.FieldError{{Pointer: "/credentials", Reason: "invalid_credentials", Detail: why}}}
}

// parseEndpoint reads the address of the vCenter. There is one: its high availability
// keeps the address.
func parseEndpoint(raw string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(raw))
	switch {
	case err != nil || u.Host == "":
		return nil, badEndpoint("it is not a URL")
	case u.Scheme != "https":
		return nil, badEndpoint("its scheme must be https")
	case u.User != nil:
		return nil, badEndpoint("it contains a user name; put that in the credentials")
	case strings.Trim(u.Path, "/") != "" && strings.Trim(u.Path, "/") != "sdk" || u.RawQuery != "" || u.Fragment != "":
		return nil, badEndpoint("it must contain only a host and a port")
	}
	if u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), "443")
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: "/sdk"}, nil
}

func badEndpoint(why string) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_endpoint", Message: "the endpoint is not valid: " + why,
		Hint:   "give the URL of the vCenter, such as https://vcenter.example.com",
		Fields: []hcp.FieldError{{Pointer: "/endpoint", Reason: "invalid_endpoint", Detail: why}}}
}
