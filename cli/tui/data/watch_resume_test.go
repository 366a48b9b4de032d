package data

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/internal/clock"
)

// S7: the dashboard stayed at "not live: UNAUTHORIZED" after the user had signed in again.
func TestWatchResumesOnceAViewLoadsAgain(t *testing.T) {
	t.Parallel()
	var signedIn atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !signedIn.Load() {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = io.WriteString(w, `{"code":"UNAUTHORIZED","items":[]}`)
	}))
	defer server.Close()
	c, err := client.New(server.URL, "token")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	source, resumed := NewSource(c, "demo", false), false
	source.Watch(ctx, clock.Real(), func(message any) {
		switch link, _ := message.(Link); {
		case link.Ended:
			signedIn.Store(true)
			if _, err := source.Load(ctx, Find("vms"), nil, ""); err != nil {
				t.Error(err)
			}
		case link.Up:
			resumed = true
			cancel()
		}
	})
	if !resumed {
		t.Error("the event stream did not resume")
	}
}
