package config

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"path"
	"strings"

	"golang.org/x/net/idna"
)

// serverURL holds the parts of a server's URL in canonical form.
type serverURL struct {
	scheme string
	host   string // A lower-case ASCII name, or an IP address without brackets.
	port   string // Empty for the scheme's default port.
	path   string // Without trailing slashes.
}

// parseServerURL reports false for a URL that CheckServer refuses.
func parseServerURL(raw string) (serverURL, bool) {
	u, err := url.Parse(raw)
	if err != nil || defaultPort(u.Scheme) == "" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return serverURL{}, false
	}
	s := serverURL{scheme: u.Scheme, host: strings.ToLower(u.Hostname()), port: u.Port(), path: strings.TrimRight(u.Path, "/")}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil {
		s.host = ip.Unmap().String()
	} else if ascii, err := idna.Lookup.ToASCII(u.Hostname()); err == nil {
		s.host = ascii
	}
	for len(s.port) > 1 && s.port[0] == '0' {
		s.port = s.port[1:]
	}
	if s.port == defaultPort(s.scheme) {
		s.port = ""
	}
	return s, true
}

func defaultPort(scheme string) string {
	return map[string]string{"http": "80", "https": "443"}[scheme]
}

// CanonicalServer returns the form of a server's URL that hcpctl stores, prints and connects to. It keeps a
// trailing dot, which turns off the resolver's search list. An invalid URL is returned unchanged.
func CanonicalServer(raw string) string {
	s, ok := parseServerURL(raw)
	if !ok {
		return raw
	}
	u := url.URL{Scheme: s.scheme, Host: strings.TrimSuffix(net.JoinHostPort(s.host, s.port), ":"), Path: s.path}
	return u.String()
}

// SameServer reports whether two URLs provably name one server, so that the token of one may be used for the
// other. It does not equate http with https, or localhost with 127.0.0.1: another process may listen there.
func SameServer(a, b string) bool {
	x, okA := parseServerURL(a)
	y, okB := parseServerURL(b)
	if name := strings.TrimSuffix(x.host, "."); strings.Contains(name, ".") && name == strings.TrimSuffix(y.host, ".") {
		x.host = y.host // A single label is excluded, because "hcp" depends on the search list and "hcp." does not.
	}
	return okA && okB && x == y
}

// MaybeSameServer reports whether two URLs could name one server, which is enough for a context's guards to
// apply. It ignores the scheme, and equates all loopback addresses and a short host name with its long form.
func MaybeSameServer(a, b string) bool {
	x, okA := parseServerURL(a)
	y, okB := parseServerURL(b)
	samePort := x.port == y.port || cmp.Or(x.port, defaultPort(x.scheme)) == cmp.Or(y.port, defaultPort(y.scheme))
	hostA, hostB := strings.TrimSuffix(x.host, "."), strings.TrimSuffix(y.host, ".")
	shortA, _, _ := strings.Cut(hostA, ".")
	shortB, _, _ := strings.Cut(hostB, ".")
	sameHost := hostA == hostB || hostA == shortB || shortA == hostB || IsLoopbackHost(hostA) && IsLoopbackHost(hostB)
	return okA && okB && sameHost && samePort && path.Clean("/"+x.path) == path.Clean("/"+y.path)
}

// IsLoopbackHost reports whether a connection to the host stays on this machine.
func IsLoopbackHost(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	return strings.HasSuffix("."+strings.TrimSuffix(host, "."), ".localhost")
}
