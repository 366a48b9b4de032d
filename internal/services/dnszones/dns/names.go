package dns

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"
)

// MaxName is the length of the longest name, without its trailing dot.
const MaxName = 253

// ParseName returns a name in lower case, with internationalized labels in Punycode, and without a trailing dot.
// Labels may have underscores. The error completes a sentence that begins with what the name is.
func ParseName(text string) (string, error) {
	profile := idna.New(idna.MapForLookup(), idna.BidiRule(), idna.StrictDomainName(false), idna.CheckHyphens(false))
	name, err := profile.ToASCII(strings.TrimSpace(text))
	if err != nil || !utf8.ValidString(text) {
		return "", errors.New("is not a valid internationalized domain name")
	}
	if name = strings.TrimSuffix(name, "."); len(name) > MaxName {
		return "", errors.New("is longer than 253 characters")
	}
	for label := range strings.SplitSeq(name, ".") {
		switch {
		case label == "" || len(label) > 63:
			return "", errors.New("must have 1 to 63 characters in each label")
		case strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "":
			return "", errors.New("can contain only letters, digits, hyphens, underscores and dots")
		case label[0] == '-' || label[len(label)-1] == '-':
			return "", errors.New("has a label that begins or ends with a hyphen")
		}
	}
	return name, nil
}

// ParseDomain is ParseName for a fully qualified name.
func ParseDomain(text string) (string, error) {
	name, err := ParseName(text)
	if dot := strings.LastIndexByte(name, '.'); err == nil && (dot < 0 || strings.Trim(name[dot+1:], "0123456789") == "") {
		return "", errors.New("must be a fully qualified domain name, such as shop.example.com")
	}
	return name, err
}

// ParseHostname is ParseDomain for the name of a server.
func ParseHostname(text string) (string, error) {
	name, err := ParseDomain(text)
	if strings.Contains(name, "_") {
		return "", errors.New("cannot contain an underscore")
	}
	return name, err
}

// IsBelow reports whether name is a subdomain of parent, at any depth.
func IsBelow(name, parent string) bool { return strings.HasSuffix(name, "."+parent) }

// IsWithin reports whether name is domain or below it.
func IsWithin(name, domain string) bool { return name == domain || IsBelow(name, domain) }

// Topmost returns those of the domains that are below parent and not below each other, in order.
func Topmost(domains []string, parent string) (children []string) {
	for _, d := range domains {
		isBetween := func(other string) bool { return IsBelow(d, other) && IsBelow(other, parent) }
		if IsBelow(d, parent) && !slices.ContainsFunc(domains, isBetween) {
			children = append(children, d)
		}
	}
	slices.Sort(children)
	return children
}
