package images

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/egress"
)

// guard keeps fetches out of the networks that only HCP's node reaches.
type guard struct{ allowed []netip.Prefix }

func (g guard) permits(addr netip.Addr) bool { return egress.Guard{Allowed: g.allowed}.Permits(addr) }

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
