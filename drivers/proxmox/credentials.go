package proxmox

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"net/url"
	"regexp"
	"strings"

	"github.com/lotuscloud/hcp/drivers/internal/settings"
	"github.com/lotuscloud/hcp/drivers/line"
	"github.com/lotuscloud/hcp/internal/text/textfile"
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

	// Optional root access to the nodes. SSHHosts is a comma-separated list of NODE=HOST[:PORT].
	PrivateKey string `json:"private_key"`
	Passphrase string `json:"passphrase"`
	KnownHosts string `json:"known_hosts"`
	HostKey    string `json:"host_key"`
	SSHHosts   string `json:"ssh_hosts"`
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
		return c, settings.BadCredentials("expected a JSON object with token_id and token_secret (or username and password), and ca or fingerprint")
	}
	for _, file := range []*string{&c.CA, &c.PrivateKey, &c.KnownHosts, &c.HostKey} {
		*file = string(textfile.PEM([]byte(*file)))
	}
	switch {
	case c.TokenID != "" && c.Username != "":
		return c, settings.BadCredentials("give a token or a user, not both")
	case c.TokenID != "" && !tokenID.MatchString(c.TokenID):
		return c, settings.BadCredentials("token_id must have the form user@realm!name")
	case c.TokenID != "" && (c.TokenSecret == "" || strings.ContainsAny(c.TokenSecret, " \r\n")):
		return c, settings.BadCredentials("token_secret is missing or contains whitespace")
	case c.TokenID == "" && !userID.MatchString(c.Username):
		return c, settings.BadCredentials("either token_id or a username of the form user@realm is required")
	case c.TokenID == "" && c.Password == "":
		return c, settings.BadCredentials("password is missing")
	}
	if c.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(c.CA)) {
		return c, settings.BadCredentials("ca contains no PEM certificate")
	}
	if _, err := line.ParseFingerprint(c.Fingerprint); c.Fingerprint != "" && err != nil {
		return c, settings.BadCredentials("fingerprint must be a certificate's SHA-256 fingerprint: 64 hex digits, optionally with colons")
	}
	return c, nil
}

// parseEndpoints reads the comma-separated addresses of a cluster's nodes. Any one
// of them speaks for the cluster; the others are for when it is away.
func parseEndpoints(list string) ([]*url.URL, error) {
	return settings.Endpoint{Port: "8006",
		Hint: "give the URLs of one or more Proxmox nodes, separated by commas, such as https://pve1.example.com:8006"}.ParseList(list)
}
