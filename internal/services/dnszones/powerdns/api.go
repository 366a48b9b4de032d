package powerdns

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// zone is a zone of the API. Names end with a dot.
type zone struct {
	ID         string  `json:"id,omitempty"`
	Name       string  `json:"name,omitempty"`
	Kind       string  `json:"kind,omitempty"`
	Account    string  `json:"account,omitempty"`
	SerialRule string  `json:"soa_edit_api,omitempty"`
	Sets       []rrset `json:"rrsets,omitempty"`
}

type rrset struct {
	Name    string   `json:"name"`
	Type    string   `json:"type"`
	TTL     int      `json:"ttl,omitempty"`
	Change  string   `json:"changetype,omitempty"`
	Records []record `json:"records,omitempty"`
}

type record struct {
	Content  string `json:"content"`
	Disabled bool   `json:"disabled"`
}

// maxBatchBytes keeps a request below the smallest webserver-max-bodysize, which is 1 MiB.
const maxBatchBytes = 1000 << 10

// firstBatch returns as many record sets as fit one request, and at least one.
func firstBatch(sets []rrset) []rrset {
	size := 0
	for i, s := range sets {
		encoded, _ := json.Marshal(s) // It has only strings and numbers.
		if size += len(encoded) + len(","); size > maxBatchBytes && i > 0 {
			return sets[:i]
		}
	}
	return sets
}

// bare returns a name of the API in the form of package dns.
func bare(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

type api struct {
	client *http.Client
	server string // the URL of the server resource
	key    hcp.Secret
}

// refusal is a response that is not a success.
type refusal struct {
	status int
	body   string
}

func (r refusal) Error() string {
	return fmt.Sprintf("PowerDNS responded with status %d: %s", r.status, r.body)
}

// statusOf returns 0 for an error without a response.
func statusOf(err error) int {
	r, _ := errors.AsType[refusal](err)
	return r.status
}

// call returns errors that only operators may see. in and out are optional.
func (a api) call(ctx context.Context, method, path string, in, out any) error {
	var body []byte
	if in != nil {
		body, _ = json.Marshal(in) // It is a zone.
	}
	request, err := http.NewRequestWithContext(ctx, method, a.server+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"X-Api-Key": {a.key.Reveal()}, "Accept": {"application/json"}, "Content-Type": {"application/json"}}
	response, err := a.client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode/100 != 2 {
		text, _ := io.ReadAll(io.LimitReader(response.Body, 4096)) // The status says enough.
		// A proxy's error page may repeat the request.
		return refusal{response.StatusCode, fmt.Sprintf("%.300q", strings.ReplaceAll(string(text), a.key.Reveal(), "[secret]"))}
	}
	if out == nil {
		return nil
	}
	return json.NewDecoder(io.LimitReader(response.Body, 256<<20)).Decode(out)
}

// list returns all zones of the server, without their records.
func (a api) list(ctx context.Context) (zones []zone, err error) {
	err = a.call(ctx, http.MethodGet, "/zones?dnssec=false", nil, &zones)
	return zones, err
}

func (a api) get(ctx context.Context, domain string) (*zone, error) {
	return a.read(ctx, pathOf(domain))
}

// read returns nil if the server has no such zone.
func (a api) read(ctx context.Context, path string) (z *zone, err error) {
	if err = a.call(ctx, http.MethodGet, path, nil, &z); statusOf(err) == http.StatusNotFound {
		return nil, nil
	}
	return z, err
}

func pathOf(domain string) string { return "/zones/" + url.PathEscape(domain) + "." }

// forTenants hides the details of an error of call in its cause.
func forTenants(err error) error {
	if statusOf(err) == http.StatusUnprocessableEntity {
		return hcp.Errorf(hcp.CodeInternal, "provider_refused", "the DNS service refused the change").WithCause(err)
	}
	return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the DNS service is unavailable").WithCause(err)
}
