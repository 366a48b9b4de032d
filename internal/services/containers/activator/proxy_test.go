package activator

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

// gatewayTo serves an app on a real socket, because these tests are about the connections. dial may be nil.
func gatewayTo(t *testing.T, timeoutSeconds, replicas int, dial Dial, handler http.HandlerFunc) (url string) {
	app := New(clock.Real(), func() {})
	app.Configure(workload.App{
		Limits:    workload.Limits{Max: 5, Concurrency: 1, TimeoutSeconds: timeoutSeconds, StartSeconds: 60, IdleSeconds: 60},
		Revisions: map[string]workload.Revision{"a": {Percent: 100}},
	})
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	for range replicas {
		backend := httptest.NewServer(handler)
		replica := app.Add("a", backend.Listener.Addr().String(), dial)
		replica.SetHealthy(true)
		t.Cleanup(backend.Close)
		t.Cleanup(replica.Remove)
	}
	gateway := httptest.NewServer(app)
	t.Cleanup(gateway.Close)
	return gateway.URL
}

// sendRaw leaves the connection open.
func sendRaw(t *testing.T, url, request string) net.Conn {
	conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
	if err == nil {
		t.Cleanup(func() { _ = conn.Close() })
		_, err = io.WriteString(conn, request)
	}
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

func get(url string) string {
	response, err := http.Get(url)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	body, _ := io.ReadAll(response.Body)
	return fmt.Sprint(response.StatusCode, " ", response.Header.Get("Content-Type"), " ", string(body))
}

func TestAStalledClientGivesUpItsReplica(t *testing.T) {
	for name, request := range map[string]string{
		"upload":   "POST /stall HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nhalf",
		"download": "GET /stall HTTP/1.1\r\nHost: a\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stalled := make(chan struct{})
			url := gatewayTo(t, 3, 1, nil, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/stall" {
					w.Header()["Content-Type"] = nil
					_, _ = io.WriteString(w, "<html>")
					return
				}
				close(stalled)
				_, err := io.Copy(io.Discard, r.Body)
				for err == nil {
					_, err = w.Write(make([]byte, 1<<20))
				}
			})
			sendRaw(t, url, request)
			<-stalled
			if got := get(url); got != "200  <html>" {
				t.Errorf("the next request gets %q", got)
			}
		})
	}
}

func TestAResponseCanBeginBeforeItsRequestEnds(t *testing.T) {
	url := gatewayTo(t, 60, 1, nil, func(w http.ResponseWriter, r *http.Request) {
		both := http.NewResponseController(w)
		_, _ = both.EnableFullDuplex(), both.Flush()
		_, _ = io.Copy(w, r.Body)
	})
	conn := sendRaw(t, url, "")
	_ = conn.SetDeadline(clock.SocketDeadline(t.Context(), time.Minute))
	for range 3 { // The connection stays usable.
		_, _ = io.WriteString(conn, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 8\r\n\r\nping")
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(conn, "pong")
		if body, err := io.ReadAll(response.Body); string(body) != "pingpong" || err != nil || response.Body.Close() != nil {
			t.Fatalf("got %q, %v", body, err)
		}
	}
}

func TestARequestThatKillsItsReplicaKillsNoOther(t *testing.T) {
	var dead atomic.Value
	var crashes atomic.Int64
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if dead.Load() == address {
			return nil, syscall.ECONNREFUSED
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	url := gatewayTo(t, 60, 3, dial, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/crash" {
			crashes.Add(1)
			dead.Store(fmt.Sprint(r.Context().Value(http.LocalAddrContextKey)))
			panic(http.ErrAbortHandler)
		}
	})
	get(url) // It leaves a connection, on which the transport repeats a GET.
	if got := get(url + "/crash"); !strings.HasPrefix(got, "502") || crashes.Load() != 1 {
		t.Errorf("got %q after %d crashes", got, crashes.Load())
	}
}

func TestAnAbandonedPostLeavesTheQueue(t *testing.T) {
	app := New(clock.Real(), func() {})
	app.Configure(workload.App{
		Limits:    workload.Limits{Max: 1, Concurrency: 1, StartSeconds: 900},
		Revisions: map[string]workload.Revision{"a": {Percent: 100}},
	})
	gateway := httptest.NewServer(app)
	t.Cleanup(gateway.Close)
	awaitWaiting := func(n int64) {
		for deadline := time.After(time.Minute); app.Metrics()[workload.MetricWaiting] != n; {
			select {
			case <-deadline:
				t.Fatalf("the metrics are %v, want %d waiting", app.Metrics(), n)
			case <-time.After(5 * time.Millisecond):
			}
		}
	}
	conn := sendRaw(t, gateway.URL, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nping")
	awaitWaiting(1)
	_ = conn.Close()
	awaitWaiting(0)
}
