package powerdns

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Check implements backend.Backend.
func (p *provider) Check(ctx context.Context) (version string, warnings []string, err error) {
	var server struct {
		Daemon  string `json:"daemon_type"`
		Version string `json:"version"`
	}
	if err := p.call(ctx, http.MethodGet, "", nil, &server); err != nil {
		return "", nil, forOperators(err)
	}
	if server.Daemon != "authoritative" {
		return "", nil, unusable("not_authoritative", "the endpoint is not a PowerDNS Authoritative Server", "use the API of pdns_server; the Recursor cannot host zones")
	}
	var major, minor int
	_, _ = fmt.Sscanf(server.Version, "%d.%d", &major, &minor) // What cannot be read counts as too old.
	if major < 4 || major == 4 && minor < 7 {
		return "", nil, unusable("unsupported_version", fmt.Sprintf("PowerDNS %.40q is not supported", server.Version), "upgrade to version 4.7 or later")
	}
	if err := p.call(ctx, http.MethodGet, "/zones?zone=hcp.invalid.", nil, new([]zone)); err != nil { // This reads its database.
		return "", nil, forOperators(err)
	}
	if p.kind == kindPrimary {
		warnings, err = p.checkNotifies(ctx)
	}
	return server.Version, warnings, err
}

func (p *provider) checkNotifies(ctx context.Context) (warnings []string, err error) {
	type setting struct{ Name, Value string }
	var settings []setting
	if err := p.call(ctx, http.MethodGet, "/config", nil, &settings); err != nil {
		return nil, forOperators(err)
	}
	if slices.ContainsFunc(settings, func(s setting) bool {
		return (s.Name == "primary" || s.Name == "master") && s.Value != "no" && s.Value != "off"
	}) {
		return nil, nil
	}
	return []string{"zone_kind is primary, but PowerDNS does not notify its secondaries; set primary=yes in pdns.conf"}, nil
}

func unusable(reason, message, hint string) *hcp.Error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, reason, "%s", message).WithHint(hint)
}

// forOperators explains an error of call.
func forOperators(err error) error {
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch status := statusOf(err); {
	case isUntrusted:
		return unusable("untrusted_certificate", "the certificate of the PowerDNS API is not trusted",
			"set the credential ca to its certificate authority, and use a host name that the certificate has").WithCause(err)
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return unusable("credentials_refused", "PowerDNS refused the API key", "set the credential api_key to the api-key of pdns.conf").WithCause(err)
	case status/100 == 3:
		return unusable("redirected", "the endpoint responded with a redirect, which HCP does not follow", "use the final URL as the endpoint").WithCause(err)
	case status == http.StatusNotFound:
		return unusable("no_api", "there is no PowerDNS API at the endpoint", "check the URL, and set api=yes in pdns.conf").WithCause(err)
	case status != 0:
		return unusable("unreachable", fmt.Sprintf("the PowerDNS API responded with status %d", status), "check the log of PowerDNS and its database").WithCause(err)
	}
	return unusable("unreachable", "the PowerDNS API is unreachable",
		"check the URL, that pdns_server runs, and its settings webserver-address and webserver-allow-from").WithCause(err)
}
