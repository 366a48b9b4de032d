package command

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// IsLimited reports whether the server refused a request with 429 because of a limit on its load.
func IsLimited(err error) bool { return hcp.IsCode(err, hcp.CodeRateLimited) }

func LimitedNotice(err error) string {
	return "the server is busy, retrying: " + hcp.AsError(err).Message
}

// AwaitRetryAfter waits as long as a 429 response asks. It returns at once after any other error.
func (a *App) AwaitRetryAfter(ctx context.Context, err error) {
	if IsLimited(err) {
		a.Pause(ctx, max(hcp.AsError(err).RetryAfter, time.Second))
	}
}
