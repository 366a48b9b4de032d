package cli

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// isLimited reports whether the server refused a request with 429 because of a limit on its load.
func isLimited(err error) bool { return hcp.IsCode(err, hcp.CodeRateLimited) }

func limitedNotice(err error) string {
	return "the server is busy, retrying: " + hcp.AsError(err).Message
}

// awaitRetryAfter waits as long as a 429 response asks. It returns at once after any other error.
func (a *app) awaitRetryAfter(ctx context.Context, err error) {
	if isLimited(err) {
		a.pause(ctx, max(hcp.AsError(err).RetryAfter, time.Second))
	}
}
