// Package settings validates what an operator gives when registering a cluster: its
// endpoint, options and credentials. Start reading at Parse.
package settings

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Option stores the value of one option. It returns why the value is not valid, or "".
type Option func(value string) (problem string)

// Parse passes each given value to its Option and reports all problems in one error.
func Parse(given map[string]string, known map[string]Option) error {
	var fields []hcp.FieldError
	for _, key := range slices.Sorted(maps.Keys(given)) {
		why := fmt.Sprintf("unknown option; valid options are %s", strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		if set, ok := known[key]; ok {
			why = set(given[key])
		}
		if why != "" {
			fields = append(fields, OptionField(key, why))
		}
	}
	if len(fields) == 0 {
		return nil
	}
	return badOptions(fields...)
}

// Yes is an option that is either "yes" or omitted.
func Yes(dst *bool) Option {
	return func(v string) string {
		if *dst = v == "yes"; !*dst {
			return `it must be "yes" or omitted`
		}
		return ""
	}
}

// OneOf is an option that takes one of the words.
func OneOf(dst *string, words ...string) Option {
	return func(v string) string {
		if !slices.Contains(words, v) {
			return "it must be one of " + strings.Join(words, ", ")
		}
		*dst = v
		return ""
	}
}

// BadOption is the error for one option.
func BadOption(key, why string) error { return badOptions(OptionField(key, why)) }

// OptionField describes what is wrong with one option.
func OptionField(key, why string) hcp.FieldError {
	return hcp.FieldError{Pointer: "/options/" + key, Reason: "invalid_option", Detail: why}
}

func badOptions(fields ...hcp.FieldError) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_option",
		Message: "a cluster option is not valid: " + fields[0].Detail, Fields: fields}
}

// BadCredentials is the error for credentials that cannot be used.
func BadCredentials(why string) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_credentials", Message: "the credentials are not valid: " + why,
		Fields: []hcp.FieldError{{Pointer: "/credentials", Reason: "invalid_credentials", Detail: why}}}
}

// Endpoint describes the HTTPS endpoint of a driver.
type Endpoint struct {
	// Port is used for a URL that has none.
	Port string
	// Path is the path of the API, without slashes. A URL may include or omit it.
	Path string
	// Hint shows the operator a valid endpoint.
	Hint string
}

// ParseList reads comma-separated URLs.
func (e Endpoint) ParseList(list string) ([]*url.URL, error) {
	var urls []*url.URL
	for raw := range strings.SplitSeq(list, ",") {
		if strings.TrimSpace(raw) == "" {
			continue
		}
		u, err := e.Parse(raw)
		if err != nil {
			return nil, err
		}
		urls = append(urls, u)
	}
	if len(urls) == 0 {
		return nil, e.Bad("it has no host")
	}
	return urls, nil
}

// Parse reads one URL. The result has a port and the path of the API.
func (e Endpoint) Parse(raw string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimSpace(raw))
	switch {
	case err != nil || u.Host == "":
		return nil, e.Bad("it is not a URL")
	case u.Scheme != "https":
		return nil, e.Bad("its scheme must be https")
	case u.User != nil:
		return nil, e.Bad("it contains a user name; put that in the credentials")
	case !slices.Contains([]string{"", e.Path}, strings.Trim(u.Path, "/")) || u.RawQuery != "" || u.Fragment != "":
		return nil, e.Bad("it must contain only a host and a port")
	}
	if u.Port() == "" {
		u.Host = net.JoinHostPort(u.Hostname(), e.Port)
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimSuffix("/"+e.Path, "/")}, nil
}

// Bad is the error for an endpoint that cannot be used.
func (e Endpoint) Bad(why string) error {
	return &hcp.Error{Code: hcp.CodeInvalidRequest, Reason: "invalid_endpoint", Message: "the endpoint is not valid: " + why,
		Hint: e.Hint, Fields: []hcp.FieldError{{Pointer: "/endpoint", Reason: "invalid_endpoint", Detail: why}}}
}
