package config

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

func gatewaySettings() []Setting {
	s := text("api.public_url", "URL at which clients reach the API through a gateway, for example https://cloud.example.org/compute; if empty, it is derived from each request",
		func(c *Config) *string { return &c.PublicURL })
	s.set = func(c *Config, v string) (err error) {
		c.PublicURL, err = canonicalPublicURL(v)
		return err
	}
	return []Setting{s}
}

// canonicalPublicURL validates v and spells its origin as a browser does. The result has no trailing slash.
func canonicalPublicURL(v string) (string, error) {
	if v == "" {
		return "", nil
	}
	u, err := url.Parse(v)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || u.User != nil || strings.ContainsAny(v, "?#") ||
		u.Port() != "" && !isPort(u.Port()) {
		return "", errors.New("must be an http or https URL without a user, query or fragment, for example https://cloud.example.org/compute")
	}
	prefix := strings.TrimRight(u.EscapedPath(), "/")
	if !regexp.MustCompile(`^(/[\w~-][\w.~-]*)*$`).MatchString(prefix) {
		return "", errors.New("must have a path whose segments consist of letters, digits and the characters - _ . ~, and do not begin with a dot")
	}
	// A node serves its routes with and without the prefix, so it must be able to tell the two apart.
	if first, _, _ := strings.Cut(strings.TrimPrefix(prefix, "/"), "/"); slices.Contains([]string{"v1", "console", "docs", "openapi.json"}, first) {
		return "", fmt.Errorf("must not have a path that begins with /%s, because the API uses that path; set only the gateway's prefix, such as /compute", first)
	}
	defaultPort := ":443"
	if u.Scheme == "http" {
		defaultPort = ":80"
	}
	return u.Scheme + "://" + strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(u.Host), defaultPort), ":") + prefix, nil
}
