package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// scripted returns a client that never sleeps, of a server that uses one handler per request and repeats the last.
func scripted(t *testing.T, handlers ...http.HandlerFunc) (*Client, chan *http.Request) {
	t.Helper()
	requests := make(chan *http.Request, 100)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := len(requests)
		requests <- r
		handlers[min(n, len(handlers)-1)](w, r)
	}))
	t.Cleanup(s.Close)
	c, err := New(s.URL, "token")
	if err != nil {
		t.Fatal(err)
	}
	c.sleep = func(context.Context, time.Duration) error { return nil }
	return c, requests
}

func htmlPage(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("Location", "/login")
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, "<html>foreign text</html>")
	}
}

func respond(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, body) }
}

// GW1: a gateway's 502, 503 and 504 ended a call, although a refused connection did not.
func TestAGatewayErrorIsRetriedWithTheSameKey(t *testing.T) {
	c, requests := scripted(t, htmlPage(502), htmlPage(503), htmlPage(504), htmlPage(429), respond(`{"job_id":"job_1"}`))
	if a, err := c.Project("demo").CreateVM(t.Context(), v1.CreateVM{Name: "web"}); err != nil || a.JobID != "job_1" {
		t.Fatalf("got %+v, %v", a, err)
	}
	var keys []string
	for range len(requests) {
		keys = append(keys, (<-requests).Header.Get("Idempotency-Key"))
	}
	if len(keys) != 5 || keys[0] == "" || len(slices.Compact(slices.Clone(keys))) != 1 {
		t.Errorf("the keys are %q", keys)
	}

	c, requests = scripted(t, htmlPage(502))
	if _, err := c.Ops().UploadImage(t.Context(), "os", 0, strings.NewReader("disk"), 4); !hcp.IsCode(err, hcp.CodeUnavailable) || len(requests) != 1 {
		t.Errorf("an upload was sent %d times: %v", len(requests), err)
	}
}

// GW1: the retries were used up before systemd had restarted hcpd, which it does after two seconds.
func TestRetriesBehindAGatewayOutlastARestart(t *testing.T) {
	for _, retries := range []int{4, 80} { // Many attempts must not overflow the backoff.
		c, _ := scripted(t, htmlPage(502))
		var slept time.Duration
		c.retries, c.sleep = retries, func(_ context.Context, d time.Duration) error { slept += d; return nil }
		if _, _, err := c.Raw(t.Context(), "/v1/version"); err == nil || slept < 3500*time.Millisecond {
			t.Errorf("%d retries ended after %s with %v", retries, slept, err)
		}
	}
}

// GW1: a gateway's 502 ended an event stream, and its 429 ended a wait.
func TestStreamsAndWaitsResumeAfterAGatewayError(t *testing.T) {
	c, requests := scripted(t, respond("id: a\ndata: {}\n\n"), htmlPage(502), htmlPage(504), respond("id: b\ndata: {\"id\":\"evt_1\"}\n\n"))
	done := errors.New("done")
	if err := c.Project("demo").WatchEvents(t.Context(), WatchEvents{}, func(Received) error { return done }); err != done {
		t.Fatal(err)
	}
	for <-requests; len(requests) > 0; {
		if cursor := (<-requests).URL.Query().Get("cursor"); cursor != "a" {
			t.Errorf("the stream resumed at %q", cursor)
		}
	}

	c, _ = scripted(t, htmlPage(502), htmlPage(429), respond(`{"state":"succeeded"}`))
	c.retries = 0
	if j, err := c.Project("demo").WaitJob(t.Context(), "job_1", nil); err != nil || j.State != hcp.JobSucceeded {
		t.Errorf("the wait ended with %q, %v", j.State, err)
	}
}

// GW1: a gateway's own pages were blamed on the server URL, and a redirect or a login page passed for a success.
func TestAGatewayPageIsExplainedAndNotRetried(t *testing.T) {
	for status, want := range map[int]string{200: "HTML page", 301: "redirected", 302: "redirected", 400: "protocol or headers", 401: "its own authentication",
		403: "denied", 413: "body size limit", 500: "HTTP 500"} {
		c, requests := scripted(t, htmlPage(status), respond("{}"))
		err := c.Ops().DeleteImage(t.Context(), "os")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "foreign") || len(requests) != 1 {
			t.Errorf("%d: got %v after %d requests", status, err, len(requests))
		}
	}
	c, _ := scripted(t, htmlPage(200), htmlPage(500))
	if err := c.Project("demo").WatchEvents(t.Context(), WatchEvents{}, nil); hcp.AsError(err).Reason != "bad_answer" {
		t.Errorf("a page in place of an event stream: %v", err)
	}
}
