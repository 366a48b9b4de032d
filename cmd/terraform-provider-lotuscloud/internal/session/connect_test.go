package session

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

func TestOnlyRateLimitsAreRetriedAmong429s(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path { // As in the releases before regions.
		case "/v1/whoami":
			return
		case "/v1/regions":
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			_ = json.NewEncoder(w).Encode(v1.Problem{Code: hcp.CodeNotFound, Reason: "no_route"})
			return
		}
		code := hcp.CodeQuotaExceeded
		if requests.Add(1) == 1 {
			code = hcp.CodeRateLimited
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusTooManyRequests)
		_ = json.NewEncoder(w).Encode(v1.Problem{Code: code})
	}))
	defer server.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	s, err := Connect(ctx, Config{Server: server.URL, Token: "token"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err = s.Project("demo").CreateVM(ctx, v1.CreateVM{}); !hcp.IsCode(err, hcp.CodeQuotaExceeded) || requests.Load() != 2 {
		t.Errorf("got %v after %d requests, want QUOTA_EXCEEDED after 2", err, requests.Load())
	}
}

func TestATokenIsRenewedAtHalfOfItsLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		issued := 0
		s := &tokenSource{clock: clock.Real(), fetch: func(context.Context) (string, time.Duration, error) {
			issued++
			return fmt.Sprint(issued), time.Hour, nil
		}}
		ticks, stop := s.clock.NewTicker(20 * time.Minute)
		defer stop()
		for _, want := range []string{"1", "1", "2", "2", "3"} {
			if got, err := s.get(t.Context(), ""); got != want || err != nil {
				t.Fatalf("got the token %q and %v, want %q", got, err, want)
			}
			<-ticks
		}
	})
}

func TestATokenFileThatIsBeingRewrittenIsReadAgain(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	synctest.Test(t, func(t *testing.T) {
		if _, err := rereadToken(t.Context(), path); !hcp.IsCode(err, hcp.CodeUnauthorized) {
			t.Errorf("a missing file gives %v", err)
		}
		clock.Real().AfterFunc(time.Second, func() { _ = os.WriteFile(path, []byte("new\n"), 0o600) })
		if got, err := rereadToken(t.Context(), path); got != "new" {
			t.Errorf("got %q and %v", got, err)
		}
	})
}

func TestErrorsAboutCredentialsQuoteNoSecret(t *testing.T) {
	for want, cfg := range map[string]Config{
		"must be one token":   {Token: "Bearer eyJsecret"},
		"is a token":          {TokenFile: "eyJsecret"},
		"cannot read the tok": {TokenFile: t.TempDir()},
		"is empty":            {TokenFile: os.DevNull},
	} {
		if _, err := newTokenSource(cfg, nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "eyJsecret") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
