package regions

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
)

// forwardTimeout leaves time within a request's own to update the copy, or to say that the home region did not answer.
const forwardTimeout = 7 * time.Second

// Forward implements region.Peers.
func (s *Service) Forward(ctx context.Context, state region.State, r region.Request) (region.Response, error) {
	call, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	response, body, err := s.exchange(call, state.Home(), r)
	if err != nil {
		return region.Response{}, homeUnreachable(state, err)
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		var p v1.Problem
		if json.Unmarshal(body, &p) != nil || p.Code == "" { // It comes from a gateway.
			return region.Response{}, homeUnreachable(state, fmt.Errorf("the server responded with %s", response.Status))
		}
		if p.Reason == "bad_token" { // The caller's token is good, and must not be discarded.
			return region.Response{}, homeUnreachable(state, fmt.Errorf("the server does not know this region: %s", p.Detail))
		}
		refusal := hcp.Error{Code: p.Code, Reason: p.Reason, Message: p.Detail, Hint: p.Hint, Details: p.Details, Fields: p.Errors}
		return region.Response{}, &refusal
	}
	out := region.Response{Status: response.StatusCode, Replayed: response.Header.Get("Idempotent-Replayed") == "true"}
	if len(body) > 0 {
		out.Body = body
	}
	for _, escaped := range response.Header.Values(v1.WarningHeader) {
		warning, _ := url.PathUnescape(escaped)
		out.Warnings = append(out.Warnings, cmp.Or(warning, escaped))
	}
	if err := s.catchUp(ctx); err != nil {
		out.Warnings = append(out.Warnings, "the home region has made the change, but it is not yet in effect in region "+state.Self)
	}
	return out, nil
}

// homeUnreachable is for tenants too, so only its cause, which is logged, has an address.
func homeUnreachable(state region.State, cause error) error {
	return hcp.Errorf(hcp.CodeUnavailable, "home_region_unreachable",
		"the home region %q does not answer, and only it can change organizations, projects, access and policies", state.Term.Home).
		WithHint("retry with the same Idempotency-Key; meanwhile an operator can lock a user out with hcpctl user update --local, " +
			"or make another region the home with hcpctl region promote").WithCause(cause)
}
