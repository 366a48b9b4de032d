package winrs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net"
	"regexp"
	"strings"
	"unicode"

	"github.com/lotuscloud/hcp/drivers/line"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

const (
	authKerberos = "kerberos"
	authNTLM     = "ntlm"
	authBasic    = "basic"
)

// Credentials are a Windows account and the certificates to trust. Copies share one count of
// rejected logins, so all hosts of a cluster must use the result of the same ParseCredentials.
type Credentials struct {
	// The pointer also keeps fmt from printing the password where it cannot call String.
	account *account
}

type account struct {
	username, password string
	auth               string
	realm              string
	kdcs               []string
	trust              line.Judge
	logins             loginLimiter
}

func (Credentials) String() string { return "[credentials]" }

// GoString hides the password from %#v.
func (Credentials) GoString() string { return "[credentials]" }

// credentialsJSON is what an operator registers.
type credentialsJSON struct {
	Username string `json:"username"` // user, DOMAIN\user or user@domain
	Password string `json:"password"`
	// Auth defaults to kerberos if Realm or KDC is set, and to ntlm otherwise.
	Auth string `json:"auth"`
	// Realm defaults to the domain of user@domain. KDC is a comma-separated list of host[:port],
	// and defaults to the realm's SRV records.
	Realm string `json:"realm"`
	KDC   string `json:"kdc"`
	// CA is PEM. Thumbprint is a comma-separated list of SHA-256 fingerprints, one for each host.
	// With neither, the system's CAs are trusted.
	CA         string `json:"ca"`
	Thumbprint string `json:"thumbprint"`
}

var (
	certificateAuth = regexp.MustCompile(`^(client[-_]?)?(cert|certificate|key)$`)
	sha1Thumbprint  = regexp.MustCompile(`^\s*([[:xdigit:]]{2}[: ]?){20}\s*$`)
)

// ParseCredentials validates the JSON of a registration. Its errors never quote a value.
func ParseCredentials(raw []byte) (Credentials, error) {
	var c credentialsJSON
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.DisallowUnknownFields()
	err := dec.Decode(&c)
	c.Auth = strings.ToLower(c.Auth)
	switch {
	case certificateAuth.MatchString(c.Auth) || hasCertificateField(raw):
		return Credentials{}, errors.New("client certificate authentication is not supported; use a username and password with auth kerberos, ntlm or basic")
	case err != nil || dec.More():
		return Credentials{}, errors.New("expected a JSON object with username and password, and optionally auth, realm, kdc, and ca or thumbprint")
	case strings.TrimSpace(c.Username) == "" || strings.ContainsFunc(c.Username, unicode.IsControl):
		return Credentials{}, errors.New(`username is missing or contains a control character; in JSON, write DOMAIN\\user with two backslashes`)
	case c.Password == "":
		return Credentials{}, errors.New("password is missing")
	}
	a := &account{username: c.Username, password: c.Password, auth: c.Auth}
	hasKerberosFields := c.Realm != "" || c.KDC != ""
	switch {
	case c.Auth == authKerberos || c.Auth == "" && hasKerberosFields:
		err = a.setKerberos(c.Realm, c.KDC)
	case c.Auth == "":
		a.auth = authNTLM
	case c.Auth != authNTLM && c.Auth != authBasic:
		err = errors.New("auth must be kerberos, ntlm or basic")
	case hasKerberosFields:
		err = errors.New("realm and kdc apply only to auth kerberos")
	}
	if err == nil {
		a.trust, err = parseTrust(c.Thumbprint, string(textfile.PEM([]byte(c.CA))))
	}
	if err != nil {
		return Credentials{}, err
	}
	return Credentials{a}, nil
}

func hasCertificateField(raw []byte) bool {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(raw, &fields) // The caller reports invalid JSON.
	for name := range fields {
		if certificateAuth.MatchString(name) {
			return true
		}
	}
	return false
}

func (a *account) setKerberos(realm, kdcs string) error {
	user, domain, _ := strings.Cut(a.username, "@")
	if _, name, ok := strings.Cut(user, `\`); ok {
		user = name
	}
	if realm == "" {
		realm = domain
	}
	if realm == "" || user == "" {
		return errors.New("auth kerberos needs a realm, or a username of the form user@domain")
	}
	a.auth, a.username, a.realm = authKerberos, user, strings.ToUpper(realm)
	if kdcs == "" {
		return nil
	}
	for kdc := range strings.SplitSeq(kdcs, ",") {
		kdc = strings.TrimSpace(kdc)
		if kdc == "" || strings.ContainsAny(kdc, "/ ") {
			return errors.New("kdc must be a comma-separated list of host names, each with an optional port")
		}
		if _, _, err := net.SplitHostPort(kdc); err != nil {
			kdc = net.JoinHostPort(strings.Trim(kdc, "[]"), "88")
		}
		a.kdcs = append(a.kdcs, kdc)
	}
	return nil
}

func parseTrust(thumbprints, ca string) (line.Judge, error) {
	if ca != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(ca)) {
		return nil, errors.New("ca contains no PEM certificate")
	}
	if thumbprints == "" {
		return line.Trust("", ca, false)
	}
	var pins []line.Judge
	for thumbprint := range strings.SplitSeq(thumbprints, ",") {
		sum, err := line.ParseFingerprint(thumbprint)
		switch {
		case sha1Thumbprint.MatchString(thumbprint):
			return nil, errors.New("thumbprint is the SHA-1 value that Windows shows; use the certificate's SHA-256 fingerprint")
		case err != nil:
			return nil, errors.New("thumbprint must be a comma-separated list of SHA-256 fingerprints: 64 hex digits each, optionally with colons")
		}
		pins = append(pins, line.Pinned(sum))
	}
	return func(state tls.ConnectionState, host string) (err error) {
		for _, pin := range pins {
			if err = pin(state, host); err == nil {
				break
			}
		}
		return err
	}, nil
}
