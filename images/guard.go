package images

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// guard keeps fetches out of the networks that only HCP's node reaches.
type guard struct{ allowed []netip.Prefix }

// special are no addresses of the public Internet, besides those that netip knows: shared
// and test networks, and those of IPv6 that carry an IPv4 address within.
func special() []netip.Prefix {
	var list []netip.Prefix
	for _, p := range []string{"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "198.18.0.0/15", "198.51.100.0/24",
		"203.0.113.0/24", "240.0.0.0/4", "::/96", "64:ff9b::/96", "64:ff9b:1::/48", "100::/64", "2001::/23", "2001:db8::/32", "2002::/16", "fec0::/10"} {
		list = append(list, netip.MustParsePrefix(p))
	}
	return list
}

// permits judges one address.
func (g guard) permits(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	has := func(p netip.Prefix) bool { return p.Contains(addr) }
	if slices.ContainsFunc(g.allowed, has) {
		return true
	}
	return addr.IsGlobalUnicast() && !addr.IsPrivate() && !slices.ContainsFunc(special(), has)
}

func forbiddenAddress() *hcp.Error {
	return hcp.Errorf(hcp.CodeInvalidRequest, "forbidden_address", "downloads from private networks are not allowed").
		WithHint("add the network to images.networks, or upload the file")
}

// checkURL refuses what can be refused without a connection.
func checkURL(u *url.URL) error {
	switch {
	case u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "":
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_url", "the URL must start with https:// or http://")
	case u.User != nil:
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_url", "the URL must not contain a user name or password")
	}
	return nil
}

// client connects to permitted addresses only. The address is judged when the connection
// is made, after the name was resolved: what a name meant a moment ago, or what a redirect
// says, does not count. A proxy would connect for us unjudged, so there is none.
func (g guard) client() *http.Client {
	dialer := &net.Dialer{Timeout: 15 * time.Second, ControlContext: func(_ context.Context, _, address string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(address)
		if err != nil || !g.permits(at.Addr()) {
			return forbiddenAddress().WithCause(errors.New("refused to connect to " + address))
		}
		return nil
	}}
	const mostRedirects = 5
	return &http.Client{
		Transport: &http.Transport{DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}, TLSHandshakeTimeout: 15 * time.Second,
			ResponseHeaderTimeout: time.Minute, DisableCompression: true, MaxResponseHeaderBytes: 64 << 10, DisableKeepAlives: true},
		CheckRedirect: func(next *http.Request, via []*http.Request) error {
			if len(via) > mostRedirects {
				return hcp.Errorf(hcp.CodeInvalidRequest, "too_many_redirects", "the URL redirects more than 5 times")
			}
			if via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
				return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_url", "the URL redirects from HTTPS to HTTP")
			}
			return checkURL(next.URL)
		},
	}
}
