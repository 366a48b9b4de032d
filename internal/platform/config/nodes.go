package config

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Nats says how the nodes hear each other. The zero value is one node alone: a
// server in this process that nobody else reaches.
type Nats struct {
	URL              string // comma separated
	Listen           string
	ClusterListen    string
	ClusterAdvertise string
	Routes           string // comma separated
	Credentials      NatsCredentials
}

// Servers are the servers of an external NATS.
func (n Nats) Servers() []string { return list(n.URL) }

// Peers are the route addresses of the other nodes' servers.
func (n Nats) Peers() []string { return list(n.Routes) }

// IsShared reports whether several nodes share the store.
func (c *Config) IsShared() bool { return c.Store != "" }

func list(s string) (out []string) {
	for part := range strings.SplitSeq(s, ",") {
		if part = strings.TrimSpace(part); part != "" {
			out = append(out, part)
		}
	}
	return out
}

func postgresURL(key, usage string, at func(*Config) *string) Setting {
	return Setting{Key: key, Usage: usage,
		// A password never prints: the effective configuration is shown to people.
		get: func(c *Config) string { return redacted(*at(c)) },
		set: func(c *Config, v string) error {
			if v == "" || v == "sqlite" {
				*at(c) = ""
				return nil
			}
			u, err := url.Parse(v)
			if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" {
				return errors.New("must be a URL such as postgres://hcp@db.example/hcp, or empty for SQLite")
			}
			*at(c) = v
			return nil
		}}
}

// redacted hides the secrets of one URL: its password, also as a parameter, and the token
// that NATS takes in the place of a user.
func redacted(s string) string {
	const hidden = "xxxxx"
	u, err := url.Parse(s)
	if err != nil {
		return hidden
	}
	_, hasSecret := u.User.Password()
	if u.User != nil && !hasSecret && !strings.HasPrefix(u.Scheme, "postgres") {
		u.User, hasSecret = url.User(hidden), true
	}
	for _, key := range []string{"password", "sslpassword"} {
		if q := u.Query(); q.Has(key) {
			q.Set(key, hidden)
			u.RawQuery, hasSecret = q.Encode(), true
		}
	}
	if !hasSecret {
		return s
	}
	return u.Redacted()
}

// eachRedacted is redacted for comma separated URLs.
func eachRedacted(s string) string {
	parts := list(s)
	for i, p := range parts {
		parts[i] = redacted(p)
	}
	return strings.Join(parts, ",")
}

// hasPassword reports whether a URL of the store or of NATS has a secret in it.
func (c Config) hasPassword() bool {
	return slices.ContainsFunc(append(list(c.Nats.URL), c.Store), func(u string) bool { return redacted(u) != u })
}

func natsURLs(key, usage string, at func(*Config) *string) Setting {
	return Setting{Key: key, Usage: usage, get: func(c *Config) string { return eachRedacted(*at(c)) },
		set: func(c *Config, v string) error {
			for _, s := range list(v) {
				u, err := url.Parse(s)
				if err != nil || u.Scheme != "nats" && u.Scheme != "tls" || u.Host == "" {
					return errors.New("must be comma-separated URLs such as nats://nats-1.example:4222")
				}
			}
			*at(c) = v
			return nil
		}}
}

func addresses(key, usage string, at func(*Config) *string) Setting {
	return Setting{Key: key, Usage: usage, get: func(c *Config) string { return *at(c) },
		set: func(c *Config, v string) error {
			for _, s := range list(v) {
				if _, port, err := net.SplitHostPort(s); err != nil || !isPort(port) {
					return fmt.Errorf("%q is not host:port", s)
				}
			}
			*at(c) = v
			return nil
		}}
}

// zonePattern accepts the names of HCP's zones and the values of Kubernetes labels.
var zonePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// checkNodes refuses set-ups that look like many nodes and are not.
func (c *Config) checkNodes() error {
	n := c.Nats
	embedded := n.Listen != "" || n.ClusterListen != "" || n.Routes != "" || n.ClusterAdvertise != ""
	switch {
	case c.Zone != "" && !zonePattern.MatchString(c.Zone):
		return errors.New("zone must be a zone name of at most 63 letters, digits, dots, hyphens and underscores")
	case n.URL != "" && embedded:
		return errors.New("nats.url selects an external NATS server, while nats.listen, nats.cluster_listen and nats.routes configure the embedded one; use one or the other")
	case (n.ClusterListen == "") != (n.Routes == ""):
		return errors.New("nats.cluster_listen and nats.routes must be set together")
	case n.ClusterAdvertise != "" && n.ClusterListen == "":
		return errors.New("nats.cluster_advertise requires nats.cluster_listen")
	case len(n.Peers()) == 1 || len(n.Servers()) == 2:
		return errors.New("two NATS servers are not supported, because neither can tell which one is isolated in a network partition; use one or three")
	case len(n.Peers()) > 2:
		return fmt.Errorf("nats.routes lists %d other servers; use one or three servers in total, and connect additional nodes with nats.url", len(n.Peers()))
	case !c.IsShared() && (n.Routes != "" || c.PeerListen != "" || c.PeerAdvertise != ""):
		return errors.New("nats.routes and peer.* are multi-node settings and require a shared database; set store to a postgres:// URL")
	case c.PeerAdvertise != "" && c.PeerListen == "":
		return errors.New("peer.advertise requires peer.listen")
	case c.IsShared() && c.Dev && c.Sim == "":
		return errors.New("--dev with a shared database requires --sim; start the simulated hypervisor with hcpd sim so that every node can reach it")
	}
	return n.checkCredentials()
}
