package fleet

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distribution/reference"
	"oras.land/oras-go/v2/errdef"
	"oras.land/oras-go/v2/registry"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/errcode"

	"github.com/lotuscloud/hcp/internal/services/containers/activator"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// Pinned returns the reference of an image with a digest in place of its tag. hcpd has checked the image.
func Pinned(image, digest string) string {
	if name, err := reference.ParseDockerRef(image); err == nil {
		return name.Name() + "@" + digest
	}
	return image
}

func registryOf(image string) string {
	if name, err := reference.ParseDockerRef(image); err == nil {
		return reference.Domain(name)
	}
	return ""
}

// resolve asks for an image's digest where a node would: first at the mirror, and then at the image's registry.
func resolve(ctx context.Context, client *http.Client, mirror string, r workload.Revision) (digest string, problem workload.Problem) {
	name, err := reference.ParseDockerRef(r.Image)
	if err != nil {
		return "", workload.Problem{Reason: workload.ImagePullFailed, Message: err.Error(), IsFinal: true}
	}
	version := strings.TrimLeft(strings.TrimPrefix(name.String(), name.Name()), ":@")
	host := reference.Domain(name)
	if host == "docker.io" {
		host = "registry-1.docker.io"
	}
	credential := auth.EmptyCredential
	if r.Login != nil {
		credential = auth.Credential{Username: r.Login.Username, Password: r.Login.Password}
	}
	var causes []string
	for _, base := range []string{mirror, "https://" + host} {
		at, err := url.Parse(base)
		if base == "" || err != nil {
			continue
		}
		repository := remote.Repository{
			Reference: registry.Reference{Registry: at.Host, Repository: reference.Path(name)},
			PlainHTTP: at.Scheme == "http",
			Client: &auth.Client{
				Client:     &http.Client{Transport: below{client.Transport, at, reference.Domain(name), base == mirror}, Timeout: client.Timeout},
				Credential: auth.StaticCredential(at.Host, credential),
				// Its own check would resolve the token server's name in the member's other network.
				BlockedRealmPrefixes: []netip.Prefix{},
			},
		}
		if digest, err = digestIn(ctx, &repository, version); err == nil {
			return digest, workload.Problem{}
		}
		cause, isFinal := explainLookup(err)
		causes, problem.IsFinal = append(causes, at.Host+" "+cause), isFinal
	}
	problem.Reason, problem.Message = workload.ImagePullFailed, "the image "+r.Image+" cannot be pulled: "+strings.Join(causes, "; ")
	return "", problem
}

// digestIn reads the manifest if the answer to a HEAD lacks its digest or its size.
func digestIn(ctx context.Context, repository *remote.Repository, version string) (string, error) {
	found, err := repository.Resolve(ctx, version)
	_, isUnanswered := errors.AsType[*url.Error](err)
	if _, isFinal := explainLookup(err); err == nil || isUnanswered || isFinal {
		return found.Digest.String(), err
	}
	_, manifest, err := repository.FetchReference(ctx, version)
	if err != nil {
		return "", err
	}
	const maxBytes = 4 << 20
	sum := sha256.New()
	_, err = io.Copy(sum, io.LimitReader(manifest, maxBytes))
	return fmt.Sprintf("sha256:%x", sum.Sum(nil)), errors.Join(err, manifest.Close())
}

func explainLookup(err error) (cause string, isFinal bool) {
	response, isResponse := errors.AsType[*errcode.ErrorResponse](err)
	isDenied := isResponse && (response.StatusCode == http.StatusUnauthorized || response.StatusCode == http.StatusForbidden)
	if errors.Is(err, errdef.ErrNotFound) {
		return "does not have it", true
	}
	if isDenied || errors.Is(err, auth.ErrBasicCredentialNotFound) {
		return "denies access; check the image's name, registry_username and registry_secret", true
	}
	if request, isRequest := errors.AsType[*url.Error](err); isRequest {
		err = request.Err
	}
	return fmt.Sprint("gives no usable answer: ", err), false
}

// below addresses a mirror as containerd does, with its path and with the image's registry in the parameter ns.
type below struct {
	http.RoundTripper
	base     *url.URL
	registry string
	isMirror bool
}

func (b below) RoundTrip(r *http.Request) (*http.Response, error) {
	rest, isAPI := strings.CutPrefix(r.URL.Path, "/v2/")
	if isRedirect := r.Response != nil; b.isMirror && isAPI && strings.Contains(rest, "/manifests/") && !isRedirect {
		prefix := strings.TrimSuffix(b.base.Path, "/")
		if !strings.Contains(b.base.Path, "/v2/") && !strings.HasSuffix(prefix, "/v2") {
			prefix += "/v2"
		}
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawQuery = prefix+"/"+rest, url.Values{"ns": {b.registry}}.Encode()
	}
	return b.RoundTripper.RoundTrip(r)
}

// registryClient looks up names and connects only through dial, so a tenant's image name leads nowhere but into its own network.
func registryClient(dial activator.Dial, dnsServers []string) *http.Client {
	var queries atomic.Int64
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		if len(dnsServers) == 0 {
			return nil, errors.New("the subnet has no DNS server")
		}
		return dial(ctx, network, net.JoinHostPort(dnsServers[int(queries.Add(1))%len(dnsServers)], "53"))
	}}
	connect := func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		host, port, _ := net.SplitHostPort(address) // The transport has joined them.
		ips, err := resolver.LookupNetIP(ctx, "ip4", absolute(host))
		if err != nil { // The error names the server of the member's other network.
			return nil, fmt.Errorf("the subnet's DNS servers give no address for %s", host)
		}
		for _, ip := range ips {
			if !ip.IsGlobalUnicast() {
				err = fmt.Errorf("%s is not an address of another host", ip)
			} else if conn, err = dial(ctx, network, net.JoinHostPort(ip.Unmap().String(), port)); err == nil {
				break
			}
		}
		return conn, err
	}
	return &http.Client{Transport: &http.Transport{DialContext: connect, DisableKeepAlives: true}, Timeout: 15 * time.Second}
}

// absolute keeps the search domains of the member's other network from being tried.
func absolute(host string) string {
	if _, err := netip.ParseAddr(host); err == nil {
		return host
	}
	return strings.TrimSuffix(host, ".") + "."
}
