package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/lotuscloud/hcp/internal/canonical"
)

// Access says who may come in, from where, and how often.
type Access struct {
	// ProvidersFile names the identity providers; empty: HCP's own tokens only.
	ProvidersFile  string
	Leeway         time.Duration
	TrustedProxies string // comma separated addresses and networks
	ProxyHeader    string
	Origins        string // comma separated; of browsers' scripts
	ProjectRate    float64
	ProjectBurst   int
	AnonymousRate  float64
	AnonymousBurst int
}

// IdentityProvider is one entry of the file that identity_providers names.
type IdentityProvider struct {
	Name         string   `yaml:"name"`
	URL          string   `yaml:"url"`
	ClientID     string   `yaml:"client_id"`
	OpsClientID  string   `yaml:"ops_client_id"`
	SubjectClaim string   `yaml:"subject_claim"`
	GroupsClaim  string   `yaml:"groups_claim"`
	Scopes       []string `yaml:"scopes"`
	CAFile       string   `yaml:"ca_file"`
}

const maxLeeway = 300 * time.Second

func accessSettings() []Setting {
	word := func(key, usage string, at func(*Config) *string, check func(string) error) Setting {
		return Setting{Key: key, Usage: usage, get: func(c *Config) string { return *at(c) },
			set: func(c *Config, v string) error {
				if err := check(v); err != nil {
					return err
				}
				*at(c) = v
				return nil
			}}
	}
	number := func(key, usage string, at func(*Config) *float64) Setting {
		return Setting{Key: key, Usage: usage, get: func(c *Config) string { return strconv.FormatFloat(*at(c), 'g', -1, 64) },
			set: func(c *Config, v string) error {
				f, err := strconv.ParseFloat(v, 64)
				if err != nil || !(f > 0) {
					return errors.New("want a number above zero")
				}
				*at(c) = f
				return nil
			}}
	}
	whole := func(key, usage string, at func(*Config) *int) Setting {
		return Setting{Key: key, Usage: usage, get: func(c *Config) string { return strconv.Itoa(*at(c)) },
			set: func(c *Config, v string) error {
				n, err := strconv.Atoi(v)
				if err != nil || n <= 0 {
					return errors.New("want a whole number above zero")
				}
				*at(c) = n
				return nil
			}}
	}
	return []Setting{
		word("identity_providers", "YAML file of the identity providers that people sign in with", func(c *Config) *string { return &c.Access.ProvidersFile }, func(string) error { return nil }),
		{Key: "clock_leeway", Usage: "how far the clocks of HCP and of who issues tokens may differ; at most 5m",
			get: func(c *Config) string { return c.Access.Leeway.String() },
			set: func(c *Config, v string) error {
				d, err := time.ParseDuration(v)
				if err != nil || d < time.Second || d > maxLeeway {
					return errors.New("want a duration from 1s to 5m")
				}
				c.Access.Leeway = d
				return nil
			}},
		word("trusted_proxies", "addresses and networks of gateways whose proxy_header gives the client's address, comma separated",
			func(c *Config) *string { return &c.Access.TrustedProxies }, func(v string) error { _, err := prefixes(v); return err }),
		word("proxy_header", "header that the gateways write (x-forwarded-for, forwarded); a client's own must not pass them",
			func(c *Config) *string { return &c.Access.ProxyHeader }, func(v string) error {
				if v != "x-forwarded-for" && v != "forwarded" {
					return errors.New("want one of x-forwarded-for, forwarded")
				}
				return nil
			}),
		word("api.origins", "web origins whose scripts may call the API, comma separated; empty: none", func(c *Config) *string { return &c.Access.Origins }, checkOrigins),
		number("api.project_rate", "calls a second that all callers of one project may make", func(c *Config) *float64 { return &c.Access.ProjectRate }),
		whole("api.project_burst", "calls that all callers of one project may make at once", func(c *Config) *int { return &c.Access.ProjectBurst }),
		number("api.anonymous_rate", "calls a second without a good token that one address may make", func(c *Config) *float64 { return &c.Access.AnonymousRate }),
		whole("api.anonymous_burst", "calls without a good token that one address may make at once", func(c *Config) *int { return &c.Access.AnonymousBurst }),
	}
}

func defaultAccess() Access {
	return Access{Leeway: 30 * time.Second, ProxyHeader: "x-forwarded-for", ProjectRate: 10000, ProjectBurst: 20000, AnonymousRate: 50, AnonymousBurst: 1000}
}

// Proxies are the trusted gateways.
func (a Access) Proxies() []netip.Prefix {
	p, _ := prefixes(a.TrustedProxies) // checked when it was set
	return p
}

// WebOrigins are those whose scripts may call.
func (a Access) WebOrigins() []string { return list(a.Origins) }

func prefixes(v string) (out []netip.Prefix, err error) {
	for _, s := range list(v) {
		p, err := netip.ParsePrefix(s)
		if err != nil {
			addr, err := netip.ParseAddr(s)
			if err != nil {
				return nil, fmt.Errorf("%q is neither an address nor a network such as 10.0.0.0/8", s)
			}
			p = netip.PrefixFrom(addr, addr.BitLen())
		}
		out = append(out, canonical.Prefix(p).Masked())
	}
	return out, nil
}

func checkOrigins(v string) error {
	for _, s := range list(v) {
		u, err := url.Parse(s)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.Scheme+"://"+u.Host != s {
			return fmt.Errorf("%q is no origin such as https://console.example.com; a wildcard is none", s)
		}
	}
	return nil
}

// IdentityProviders reads the file. Each is wrong with a sentence that names it.
func (c *Config) IdentityProviders() ([]IdentityProvider, error) {
	path := c.Access.ProvidersFile
	if path == "" {
		return nil, nil
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("the file of identity_providers cannot be read: %w", err)
	}
	var file struct {
		Providers []IdentityProvider `yaml:"providers"`
	}
	if err := yaml.UnmarshalWithOptions(raw, &file, yaml.Strict()); err != nil {
		return nil, fmt.Errorf("%s is not valid: %s", path, yaml.FormatError(err, false, true))
	}
	names, urls := map[string]bool{}, map[string]bool{}
	for i := range file.Providers {
		p := &file.Providers[i]
		if err := p.check(); err != nil {
			return nil, fmt.Errorf("%s, provider %q: %w", path, p.Name, err)
		}
		if names[p.Name] || urls[p.URL] {
			return nil, fmt.Errorf("%s, provider %q: its name or url stands there twice", path, p.Name)
		}
		names[p.Name], urls[p.URL] = true, true
		if p.CAFile != "" && !filepath.IsAbs(p.CAFile) {
			p.CAFile = filepath.Join(filepath.Dir(path), p.CAFile)
		}
	}
	return file.Providers, nil
}

// check refuses names that subjects of HCP's own have: corp:alice must be nobody else.
func (p *IdentityProvider) check() error {
	u, err := url.Parse(p.URL)
	switch {
	case p.Name == "" || strings.ContainsFunc(p.Name, func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '-' }):
		return errors.New("name has lower-case letters, digits and dashes")
	case p.Name == "sa" || p.Name == "group":
		return fmt.Errorf("the name %s is taken by HCP's own", p.Name)
	case err != nil || u.Host == "" || u.Scheme != "https" && !(u.Scheme == "http" && isLoopback(net.JoinHostPort(u.Hostname(), "0"))):
		return errors.New("url is the issuer's, with https; http only on loopback")
	case p.ClientID == "" && p.OpsClientID == "":
		return errors.New("client_id or ops_client_id is needed")
	case p.ClientID == p.OpsClientID:
		return errors.New("client_id and ops_client_id must differ: they tell operators from tenants")
	}
	return nil
}
