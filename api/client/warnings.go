package client

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

type warningKey struct{}

// OnWarning returns a context whose calls pass each of the server's warnings to warn before they return. It replaces
// the function of ctx, and nil discards the warnings.
func OnWarning(ctx context.Context, warn func(text string)) context.Context {
	return context.WithValue(ctx, warningKey{}, warn)
}

func reportWarnings(ctx context.Context, h http.Header) {
	warn, _ := ctx.Value(warningKey{}).(func(string))
	if warn == nil {
		return
	}
	for _, value := range h.Values(v1.WarningHeader) {
		text, err := url.PathUnescape(value)
		if err != nil {
			text = value
		}
		warn(text)
	}
}

// reportUnconfirmed passes on the warning that a job gets as it runs. The response that accepted it had the others.
func reportUnconfirmed(ctx context.Context, j hcp.JobView) {
	warn, _ := ctx.Value(warningKey{}).(func(string))
	if warn != nil && j.State.Final() && slices.Contains(j.Warnings, hcp.WarningUnconfirmed) {
		warn(j.Target.Name + ": " + hcp.WarningUnconfirmed)
	}
}
