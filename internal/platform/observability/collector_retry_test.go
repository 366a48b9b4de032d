package observability

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
)

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func respondWith(status int, retryAfter string) roundTripFunc {
	return func(*http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		w.Header().Set("Retry-After", retryAfter)
		http.Error(w, "busy", status)
		return w.Result(), nil
	}
}

func TestOnlyTemporaryFailuresAreRetried(t *testing.T) {
	hang := func(r *http.Request) (*http.Response, error) {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	refuse := func(*http.Request) (*http.Response, error) { return nil, syscall.ECONNREFUSED }
	for _, tc := range []struct {
		name             string
		first            roundTripFunc
		earliest, latest time.Duration // of the second attempt, on the clock of synctest
		wantErr          string        // if there is no second attempt
	}{
		{name: "429", first: respondWith(429, ""), earliest: 2500 * time.Millisecond, latest: 8 * time.Second},
		{name: "502", first: respondWith(502, "0"), earliest: 2500 * time.Millisecond, latest: 8 * time.Second},
		{name: "503", first: respondWith(503, "20"), earliest: 20 * time.Second, latest: 20 * time.Second},
		{name: "504", first: respondWith(504, "Sat, 01 Jan 2000 00:00:15 GMT"), earliest: 15 * time.Second, latest: 15 * time.Second},
		{name: "timeout", first: hang, earliest: 12500 * time.Millisecond, latest: 18 * time.Second},
		{name: "500", first: respondWith(500, "1"), wantErr: "500 Internal Server Error"},
		{name: "refused", first: refuse, wantErr: "refused"},
		{name: "pause beyond the deadline", first: respondWith(503, "45"), wantErr: "deadline exceeded: failed to send"},
		{name: "pause beyond the limit", first: respondWith(503, "99999999999"), wantErr: "the time for retries is over"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := newCollectorClient(collectorSettings{url: "http://127.0.0.1/v1/traces", timeout: defaultTimeout})
				var bodies []string
				client.http.Transport = roundTripFunc(func(r *http.Request) (*http.Response, error) {
					body, _ := io.ReadAll(r.Body)
					bodies = append(bodies, string(body))
					if len(bodies) == 1 {
						return tc.first(r)
					}
					return respondWith(http.StatusOK, "")(r)
				})
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				defer cancel()
				err := client.UploadTraces(ctx, []*tracepb.ResourceSpans{{SchemaUrl: "schema"}})
				if tc.wantErr != "" {
					if err == nil || !strings.Contains(err.Error(), tc.wantErr) || len(bodies) != 1 {
						t.Fatalf("got %v after %d attempts, want %q after one", err, len(bodies), tc.wantErr)
					}
					return
				}
				if err != nil || len(bodies) != 2 || !strings.Contains(bodies[1], "schema") {
					t.Fatalf("got %v after sending %q", err, bodies)
				}
				if at := client.clock.Mono(); at < tc.earliest || at > tc.latest {
					t.Errorf("retried after %s, want %s to %s", at, tc.earliest, tc.latest)
				}
			})
		})
	}
}

func TestTheDefaultsAndTheTimeoutOfTheExporter(t *testing.T) {
	for _, tc := range []struct {
		env  map[string]string
		want time.Duration
	}{
		{otlpEnv(), 10 * time.Second},
		{otlpEnv("TIMEOUT", "0"), 0},
		{otlpEnv("TIMEOUT", "1000", "TRACES_TIMEOUT", "2000"), 2 * time.Second},
		{otlpEnv("TIMEOUT", "1000", "TRACES_TIMEOUT", "2s"), time.Second},
	} {
		tc.env["OTEL_TRACES_EXPORTER"] = "otlp"
		env := environment{getenv: func(name string) string { return tc.env[name] }, log: slog.New(slog.DiscardHandler)}
		got, err := env.collector()
		if err != nil || got == nil || got.timeout != tc.want || got.url != "http://localhost:4318/v1/traces" {
			t.Errorf("%v: got %+v, %v; want the default URL and a timeout of %s", tc.env, got, err, tc.want)
		}
	}
}
