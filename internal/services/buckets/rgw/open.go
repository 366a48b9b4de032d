// Package rgw is the object storage provider for the Ceph RADOS Gateway. One user of the gateway owns all buckets of an
// installation. Each key is a user of its own, who owns nothing and has only what HCP's policies grant, so that
// it cannot change what HCP has set. Start reading at gateway.Sync.
package rgw

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

const optionAllowHTTP = "allow_http"

// Driver returns the driver rgw.
func Driver() backend.Driver { return backend.Driver{Service: objectstore.Service, Open: open} }

type gateway struct {
	endpoint string
	client   *http.Client
	admin    keyPair
	owner    string // the user who owns the buckets; the names of the keys' users begin with it
	seed     func(context.Context) ([]byte, error)
	clock    clock.Clock
}

func open(c backend.Config) (backend.Backend, error) {
	options := []string{objectstore.OptionPublicEndpoint, objectstore.OptionShared, optionAllowHTTP}
	if err := cmp.Or(c.RefuseUnknown(options, []string{"access_key", "secret_key", "ca"}), objectstore.CheckShared(c.Options)); err != nil {
		return nil, err
	}
	if _, err := objectstore.PublicEndpoint(c.Endpoint, c.Options); err != nil {
		return nil, err
	}
	if err := checkEndpoint(c); err != nil {
		return nil, err
	}
	access, secret, trust, err := c.S3Credentials()
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256([]byte(c.Installation))
	return &gateway{endpoint: strings.TrimSuffix(c.Endpoint, "/"), owner: "hcp-" + hex.EncodeToString(sum[:6]), seed: c.Seed, clock: c.Clock,
		admin: keyPair{Access: access, Secret: secret},
		client: &http.Client{
			Timeout:       20 * time.Second,
			Transport:     &http.Transport{TLSClientConfig: trust, IdleConnTimeout: 30 * time.Second, MaxIdleConnsPerHost: parallel},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}}, nil
}

func checkEndpoint(c backend.Config) error {
	allowsHTTP, isSet := c.Options[optionAllowHTTP]
	if isSet && allowsHTTP != "true" && allowsHTTP != "false" {
		return hcp.InvalidField("/options/"+optionAllowHTTP, "invalid_option", "the option allow_http must be true or false")
	}
	if !objectstore.IsEndpoint(c.Endpoint) {
		return hcp.InvalidField("/endpoint", "invalid_endpoint", "endpoint must be the URL of the RADOS Gateway without a user or a path, such as https://s3.example.net")
	}
	u, _ := url.Parse(c.Endpoint) // IsEndpoint has parsed it.
	switch ip, _ := netip.ParseAddr(u.Hostname()); {
	case u.Scheme == "https":
	case allowsHTTP != "true" && !ip.IsLoopback() && u.Hostname() != "localhost":
		return hcp.AsError(hcp.InvalidField("/endpoint", "insecure_endpoint", "an http endpoint would send the secrets of S3 keys over the network unencrypted")).
			WithHint("use https, or set the option allow_http=true")
	case c.Credentials["ca"] != "":
		return hcp.InvalidField("/credentials/ca", "invalid_credentials", "the credential ca needs an https endpoint")
	}
	return nil
}

// Close implements backend.Backend.
func (g *gateway) Close() error {
	g.client.CloseIdleConnections()
	return nil
}

const capsHint = `run radosgw-admin caps add --uid USER --caps "users=*;buckets=*;metadata=*"`

// Check implements backend.Backend. The gateway does not tell its version; newer ones name their release.
func (g *gateway) Check(ctx context.Context) (version string, warnings []string, err error) {
	var self user
	header, err := g.send(ctx, g.admin, request{method: http.MethodGet, path: "/admin/user", query: url.Values{"access-key": {g.admin.Access}}, out: &self})
	if err != nil {
		return "", nil, forOperators(err)
	}
	for _, name := range []string{"users", "buckets", "metadata"} {
		if !slices.Contains(self.Caps, capability{name, "*"}) {
			return "", nil, unusable("missing_capability", "the gateway's admin user lacks the capability "+name+"=*", capsHint)
		}
	}
	// The gateway may have answered from its cache. A list reads from the OSDs.
	if err := g.callAdmin(ctx, http.MethodGet, "metadata/user", url.Values{"max-entries": {"1"}}, nil, nil); err != nil {
		return "", nil, forOperators(err)
	}
	if warnings, err = g.checkOwner(ctx); err != nil {
		return "", nil, forOperators(err)
	}
	return cmp.Or(header.Get("Server"), "RADOS Gateway"), warnings, nil
}

func unusable(reason, message, hint string) *hcp.Error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, reason, "%s", message).WithHint(hint)
}

// forOperators explains an error of send.
func forOperators(err error) error {
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	explained := unusable("unreachable", "the RADOS Gateway is unreachable or does not respond", "check the URL, that radosgw runs, and ceph status")
	switch r := refusalOf(err); {
	case isUntrusted:
		explained = unusable("untrusted_certificate", "the certificate of the RADOS Gateway is not trusted",
			"set the credential ca to its certificate authority, and use a host name that the certificate has")
	case r.Code == "RequestTimeTooSkewed":
		explained = unusable("clock_skew", "the clocks of hcpd and the RADOS Gateway differ too much", "synchronize both with NTP")
	case r.Code == "AccessDenied":
		explained = unusable("missing_capability", "the gateway's user may not use the admin API", capsHint)
	case r.status == http.StatusForbidden:
		explained = unusable("credentials_refused", "the RADOS Gateway refused the credentials",
			"check the credentials access_key and secret_key, and that no proxy changes the Host header")
	case r.status >= 500:
		explained = unusable("unreachable", fmt.Sprintf("the RADOS Gateway responded with status %d", r.status), "check its log and ceph status")
	case r.status != 0:
		explained = unusable("no_api", "there is no admin API of a RADOS Gateway at the endpoint",
			"check the URL, that rgw_enable_apis has admin, and that rgw_dns_name matches the endpoint's host")
	}
	return explained.WithCause(hcp.AsError(err).Err)
}
