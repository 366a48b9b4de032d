package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// CP11: a bulk command and its wait go on when the server refuses them more often than the client retries.
func TestABulkCommandOutlastsALimit(t *testing.T) {
	t.Parallel()
	var submits, waits atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		count, bulk := &submits, v1.Bulk{ID: "blk_1", Verb: hcp.VerbStart, State: hcp.BulkRunning}
		if strings.HasSuffix(r.URL.Path, "/wait") {
			count, bulk.State = &waits, hcp.BulkSucceeded
		}
		if count.Add(1) <= 5 {
			refuse(w, hcp.Errorf(hcp.CodeRateLimited, "too_many_bulks", "this project has reached its limit"), r.URL.Path)
			return
		}
		answer(w, http.StatusOK, bulk)
	}))
	defer server.Close()
	newRun(t).against(server.URL).hcpctl("vm", "start", "--filter", "name:web").expect(t, 0, "", "")
	if submits.Load() != 6 || waits.Load() != 6 {
		t.Errorf("hcpctl sent %d bulk requests and %d waits, want 6 of each", submits.Load(), waits.Load())
	}
}
