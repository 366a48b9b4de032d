// Package powerdns is the DNS provider for the HTTP API of the PowerDNS Authoritative Server. It changes only the zones
// whose account has this installation's marker. Start reading at provider.Sync.
package powerdns

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

const (
	optionZoneKind  = "zone_kind"
	optionAllowHTTP = "allow_http"

	kindNative  = "Native"
	kindPrimary = "Master" // The API of version 4.7 reports no other word for it.
)

// Driver returns the driver powerdns.
func Driver() backend.Driver { return backend.Driver{Service: dns.Service, Open: open} }

type provider struct {
	api
	dns.Options
	kind   string
	marker marker
	clock  clock.Clock
	// turns keep one node's Syncs of a zone from undoing each other's writes. The zone's ID selects one.
	turns [64]chan struct{}
	// sample is the domain of one zone that the server had; see MayHaveDrifted.
	sample atomic.Pointer[string]
}

func open(c backend.Config) (_ backend.Backend, err error) {
	p := &provider{marker: markerOf(c.Installation), clock: c.Clock}
	known := []string{dns.OptionNameservers, dns.OptionParentDomains, dns.OptionOnlyParentDomains, optionZoneKind, optionAllowHTTP}
	if err := c.RefuseUnknown(known, []string{"api_key", "ca"}); err != nil {
		return nil, err
	}
	if p.Options, err = dns.ParseOptions(c.Options); err != nil {
		return nil, err
	}
	if len(p.Nameservers) == 0 {
		return nil, dns.InvalidOption(dns.OptionNameservers, "is required, such as ns1.example.net,ns2.example.net")
	}
	if p.kind = map[string]string{"": kindNative, "native": kindNative, "primary": kindPrimary}[c.Options[optionZoneKind]]; p.kind == "" {
		return nil, dns.InvalidOption(optionZoneKind, "must be native or primary")
	}
	if p.server, err = serverURL(c); err != nil {
		return nil, err
	}
	if p.key, p.client, err = clientOf(c.Credentials); err != nil {
		return nil, err
	}
	for i := range p.turns {
		p.turns[i] = make(chan struct{}, 1)
	}
	return p, nil
}

func serverURL(c backend.Config) (string, error) {
	allowsHTTP, err := dns.ParseBool(c.Options, optionAllowHTTP)
	if err != nil {
		return "", err
	}
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.ContainsAny(c.Endpoint, "?#") {
		return "", hcp.InvalidField("/endpoint", "invalid_endpoint", "endpoint must be the URL of the PowerDNS API without a user or a query, such as https://dns.example.net:8443")
	}
	if u.Scheme == "http" {
		if ip, _ := netip.ParseAddr(u.Hostname()); !allowsHTTP && !ip.IsLoopback() && u.Hostname() != "localhost" {
			return "", hcp.AsError(hcp.InvalidField("/endpoint", "insecure_endpoint", "an http endpoint would send the API key over the network unencrypted")).
				WithHint("put a TLS proxy in front of PowerDNS and use https, or set the option allow_http=true")
		}
		if c.Credentials["ca"] != "" {
			return "", hcp.InvalidField("/credentials/ca", "invalid_credentials", "the credential ca needs an https endpoint")
		}
	}
	return strings.TrimSuffix(strings.TrimRight(u.String(), "/"), "/api/v1") + "/api/v1/servers/localhost", nil
}

func clientOf(credentials map[string]hcp.Secret) (hcp.Secret, *http.Client, error) {
	invalid := func(pointer, message string) (hcp.Secret, *http.Client, error) {
		return "", nil, hcp.InvalidField("/credentials"+pointer, "invalid_credentials", message)
	}
	key := strings.TrimSpace(credentials["api_key"].Reveal())
	if key == "" || !httpguts.ValidHeaderFieldValue(key) {
		return invalid("/api_key", "the credential api_key is required, and must be one line of text")
	}
	trust := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca := credentials["ca"]; ca != "" {
		if trust.RootCAs = x509.NewCertPool(); !trust.RootCAs.AppendCertsFromPEM([]byte(ca.Reveal())) {
			return invalid("/ca", "the credential ca contains no PEM certificate")
		}
	}
	return hcp.Secret(key), &http.Client{
		Timeout:   30 * time.Second,
		Transport: &http.Transport{TLSClientConfig: trust, IdleConnTimeout: time.Minute},
		// A redirect would take the API key with it.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// Close implements backend.Backend.
func (p *provider) Close() error {
	p.client.CloseIdleConnections()
	return nil
}
