package backend

import (
	"crypto/tls"
	"crypto/x509"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// S3Credentials validates the credentials access_key and secret_key, and the optional ca.
func (c Config) S3Credentials() (access, secret string, trust *tls.Config, err error) {
	for _, name := range []string{"access_key", "secret_key"} {
		if len(strings.Fields(c.Credentials[name].Reveal())) != 1 {
			return "", "", nil, hcp.InvalidField("/credentials/"+name, "invalid_credentials", "the credential "+name+" is required, and must be one word")
		}
	}
	trust = &tls.Config{MinVersion: tls.VersionTLS12}
	if ca := c.Credentials["ca"]; ca != "" {
		if trust.RootCAs = x509.NewCertPool(); !trust.RootCAs.AppendCertsFromPEM([]byte(ca.Reveal())) {
			return "", "", nil, hcp.InvalidField("/credentials/ca", "invalid_credentials", "the credential ca contains no PEM certificate")
		}
	}
	return strings.TrimSpace(c.Credentials["access_key"].Reveal()), strings.TrimSpace(c.Credentials["secret_key"].Reveal()), trust, nil
}
