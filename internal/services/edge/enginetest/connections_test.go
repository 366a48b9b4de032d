//go:build linux

package enginetest_test

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

// requestsKey is where the context of a target's connection has the number of its requests.
type requestsKey struct{}

// DZ8: a request was lost, and not counted, if its target closed the idle connection that HAProxy had chosen for it.
func testTargetConnections(t *testing.T, lb *loadBalancer) {
	var dropped atomic.Int64
	// This target behaves as if its idle timeout always ended just as a second request arrives.
	server := &http.Server{
		ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
			return context.WithValue(ctx, requestsKey{}, new(atomic.Int64))
		},
		Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.Context().Value(requestsKey{}).(*atomic.Int64).Add(1) > 1 || r.URL.Path == "/drop" {
				dropped.Add(1)
				panic(http.ErrAbortHandler)
			}
		}),
	}
	listener := lb.Listen(agenttest.ClientAddress + ":0")
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	change(lb.Targets, "a", func(to *balancer.Target) { to.Port = listener.Addr().(*net.TCPAddr).Port })
	lb.apply()

	kept := client(lb.Lab, true)
	defer kept.CloseIdleConnections()
	for _, method := range []string{"GET", "POST", "GET", "POST"} {
		a, err := exchange(kept, method, site, "")
		must(t, err)
		expect(t, "the status", a.StatusCode, 200)
	}
	_, err := exchange(kept, "POST", site+"/drop", "once")
	expect(t, "whether the dropped request fails", err != nil, true)
	expect(t, "the requests that the target has dropped", dropped.Load(), 1)
	lb.awaitMetric("requests_unanswered")
}
