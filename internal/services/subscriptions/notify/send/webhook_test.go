package send

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cloudevents/sdk-go/v2/event"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/lotuscloud/hcp/internal/platform/egress"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/smtptest"
)

func loopback() egress.Guard {
	return egress.Guard{Allowed: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}
}

func receiver(t *testing.T, handle http.HandlerFunc) string {
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	return server.URL
}

func TestWebhookIsACloudEventThatBothSecretsVerify(t *testing.T) {
	secrets := [][]byte{[]byte("the current secret"), []byte("the previous secret")}
	m := message(receiver(t, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		for i, secret := range append(secrets, []byte("another secret")) {
			verifier, _ := standardwebhooks.NewWebhookRaw(secret)
			if err := verifier.Verify(body, r.Header); (err == nil) != (i < len(secrets)) {
				t.Errorf("verifying with %q: %v", secret, err)
			}
		}
		var e event.Event
		if err := errors.Join(json.Unmarshal(body, &e), e.Validate()); err != nil || e.ID() != "evt_1" || e.Type() != "vm.stopped" {
			t.Errorf("received %s: %v", body, err)
		}
		if r.Header.Get("webhook-id") != "msg_1" || !strings.HasPrefix(r.Header.Get("Content-Type"), event.ApplicationCloudEventsJSON) {
			t.Errorf("received the headers %v", r.Header)
		}
	}), "büro <1>")
	m.Secrets = secrets
	if result := sender(t, ChannelWebhook, Config{Guard: loopback()}).Send(t.Context(), m); result != (Result{Status: 200}) {
		t.Errorf("result = %+v", result)
	}
}

func TestWebhookResults(t *testing.T) {
	var redirected atomic.Bool
	elsewhere := receiver(t, func(http.ResponseWriter, *http.Request) { redirected.Store(true) })
	s := sender(t, ChannelWebhook, Config{Guard: loopback()})
	for _, c := range []struct {
		status       int
		header, with string
		want         Result
	}{
		{204, "Retry-After", "5", Result{Status: 204}},
		{307, "Location", elsewhere, Result{Status: 307, Failure: "the receiver responded with a redirect, which HCP does not follow"}},
		{429, "Retry-After", "120", Result{Status: 429, Failure: "the receiver responded with status 429", RetryAfter: 2 * time.Minute}},
		{503, "Retry-After", "-1", Result{Status: 503, Failure: "the receiver responded with status 503"}},
	} {
		target := receiver(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(c.header, c.with)
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, "text of the receiver")
		})
		if result := s.Send(t.Context(), message(target, "web-1")); result != c.want {
			t.Errorf("result = %+v, want %+v", result, c.want)
		}
	}
	if redirected.Load() {
		t.Error("the redirect was followed")
	}
	if got := retryAfter("Fri, 01 May 2026 12:01:00 GMT", time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)); got != time.Minute {
		t.Errorf("Retry-After as a date = %s, want 1m", got)
	}
}

func TestWebhookTargets(t *testing.T) {
	guard := egress.Guard{Allowed: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")},
		Dial: func(_ context.Context, _, address string) (net.Conn, error) {
			t.Errorf("dialed %s", address)
			return nil, net.ErrClosed
		}}
	checkTargets(t, sender(t, ChannelWebhook, Config{Guard: guard}), map[string]string{
		"https://hooks.example.com/a?b=c": "", "HTTP://10.1.2.3:8080": "",
		"": "invalid_url", "hooks.example.com": "invalid_url", "file:///etc/passwd": "invalid_url", "https://": "invalid_url",
		"https://a:b@hooks.example.com": "invalid_url", "https://hooks.example.com/?a b": "invalid_url", "https://hooks.example.com:70000": "invalid_url",
		"http://10.2.0.1": "forbidden_address", "http://LOCALHOST.:8081": "forbidden_address", "http://[::ffff:127.0.0.1]": "forbidden_address",
	})
}

// The resolver and the dialer are fakes: whatever address is dialed, the connection goes to the test's own server.
func TestWebhookConnectsOnlyToTheAddressThatItChecked(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Connection", "close") }))
	defer server.Close()
	responses := [][]string{{"10.0.0.5", "::ffff:93.184.216.34"}, {"127.0.0.1", "169.254.0.1", "fd00::1", "64:ff9b::a00:1"}, nil}
	var dialed []string
	guard := egress.Guard{
		Resolve: func(context.Context, string, string) (addrs []netip.Addr, err error) {
			for _, text := range responses[0] {
				addrs = append(addrs, netip.MustParseAddr(text))
			}
			if responses = responses[1:]; addrs == nil {
				err = &net.DNSError{Err: "no such host", Server: "10.0.0.53:53"}
			}
			return addrs, err
		},
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			dialed = append(dialed, address)
			return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
		}}
	cert, _ := smtptest.Certificate(t)
	s, m := sender(t, ChannelWebhook, Config{Guard: guard, CAFile: cert}), message("https://example.com/hook", "web-1")
	public, private, unknown := s.Send(t.Context(), m), s.Send(t.Context(), m), s.Send(t.Context(), m)
	if public.Failure != "" || !strings.Contains(private.Failure, "private") || unknown != private {
		t.Errorf("results = %+v, %+v, %+v; want a success and two equal failures", public, private, unknown)
	}
	if !slices.Equal(dialed, []string{"93.184.216.34:443"}) {
		t.Errorf("dialed %v", dialed)
	}
	untrusted := sender(t, ChannelWebhook, Config{Guard: loopback()}).Send(t.Context(), message(server.URL, "web-1"))
	if !strings.Contains(untrusted.Failure, "TLS certificate") {
		t.Errorf("result without the CA = %+v", untrusted)
	}
}

func TestWebhookEndsWhateverTheReceiverDoes(t *testing.T) {
	for response, want := range map[string]Result{
		"": {Failure: "the receiver did not respond within 15s"},
		"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n": {Status: 200},
		"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n":          {Status: 200},
		"SSH-2.0-OpenSSH\r\n":                                   {Failure: "the receiver closed the connection or sent an invalid response"},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, server := net.Pipe()
			defer func() { _ = server.Close() }()
			go func() {
				_, _ = server.Read(make([]byte, 1<<16))
				_, _ = io.WriteString(server, response)
				_, _ = io.Copy(io.Discard, server)
			}()
			guard := loopback()
			guard.Dial = func(context.Context, string, string) (net.Conn, error) { return client, nil }
			if result := sender(t, ChannelWebhook, Config{Guard: guard}).Send(t.Context(), message("http://127.0.0.1", "web-1")); result != want {
				t.Errorf("result after %q = %+v, want %+v", response, result, want)
			}
		})
	}
}

// The resolver and the dialer are fakes, and no connection is made.
func TestWebhookTriesAFewAddressesOfBothFamilies(t *testing.T) {
	var dialed []string
	guard := egress.Guard{Allowed: []netip.Prefix{netip.MustParsePrefix("2001:db8::/32"), netip.MustParsePrefix("192.0.2.0/24")},
		Resolve: func(context.Context, string, string) (addrs []netip.Addr, _ error) {
			for _, text := range strings.Fields("2001:db8::1 2001:db8::2 2001:db8::3 2001:db8::4 10.0.0.1 192.0.2.1 192.0.2.2 192.0.2.3") {
				addrs = append(addrs, netip.MustParseAddr(text))
			}
			return addrs, nil
		},
		Dial: func(_ context.Context, _, address string) (net.Conn, error) {
			dialed = append(dialed, address)
			return nil, &net.OpError{Op: "dial", Err: context.DeadlineExceeded}
		}}
	result := sender(t, ChannelWebhook, Config{Guard: guard}).Send(t.Context(), message("http://example.com", "web-1"))
	if want := []string{"[2001:db8::1]:80", "192.0.2.1:80", "[2001:db8::2]:80", "192.0.2.2:80"}; !slices.Equal(dialed, want) ||
		result.Failure != "cannot connect to the receiver" {
		t.Errorf("dialed %v with the result %+v, want %v", dialed, result, want)
	}
}
