package vsphere

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"net/url"
	"strings"

	"github.com/lotuscloud/hcp/drivers/internal/settings"
	"github.com/lotuscloud/hcp/drivers/line"
	"github.com/lotuscloud/hcp/internal/text/textfile"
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
		return c, settings.BadCredentials("expected a JSON object with username and password, and ca or thumbprint")
	}
	c.CA = string(textfile.PEM([]byte(c.CA)))
	switch {
	case c.Username == "" || strings.ContainsAny(c.Username, " \r\n"):
		return c, settings.BadCredentials("username is missing or contains whitespace")
	case c.Password == "":
		return c, settings.BadCredentials("password is missing")
	case c.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(c.CA)):
		return c, settings.BadCredentials("ca contains no PEM certificate")
	}
	if _, err := line.ParseFingerprint(c.Thumbprint); c.Thumbprint != "" && err != nil {
		return c, settings.BadCredentials("thumbprint must be a certificate's SHA-256 fingerprint: 64 hex digits, optionally with colons")
	}
	return c, nil
}

// parseEndpoint reads the address of the vCenter. There is one: its high availability
// keeps the address.
func parseEndpoint(raw string) (*url.URL, error) {
	return settings.Endpoint{Port: "443", Path: "sdk", Hint: "give the URL of the vCenter, such as https://vcenter.example.com"}.Parse(raw)
}
