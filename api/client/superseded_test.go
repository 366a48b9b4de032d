package client

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// CP14: a retry failed as superseded when the attempt that had timed out was refused meanwhile.
func TestSupersededRequestIsRetried(t *testing.T) {
	for reason, want := range map[string]bool{hcp.ReasonSuperseded: true, "name_taken": false} {
		if _, got := retryAfter(hcp.Errorf(hcp.CodeConflict, reason, "refused"), 0); got != want {
			t.Errorf("retry after %s: got %v, want %v", reason, got, want)
		}
	}
}
