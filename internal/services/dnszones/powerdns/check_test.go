package powerdns_test

import (
	"cmp"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns/powerdnstest"
)

// Open does not connect, so no endpoint here is contacted.
func TestOpenValidatesTheRegistration(t *testing.T) {
	for _, c := range []struct{ endpoint, option, credential, reason string }{
		{endpoint: "http://localhost:8081/api/v1/"},
		{endpoint: "http://[::1]:8081"},
		{endpoint: "http://dns.invalid", option: "allow_http=true"},
		{endpoint: "http://dns.invalid", reason: "insecure_endpoint"},
		{endpoint: "http://127.0.0.1.invalid", option: "allow_http=false", reason: "insecure_endpoint"},
		{endpoint: "dns.invalid:8081", reason: "invalid_endpoint"},
		{endpoint: "https://user:s3cret@dns.invalid", reason: "invalid_endpoint"},
		{endpoint: "https://dns.invalid?key=s3cret", reason: "invalid_endpoint"},
		{option: "allow_http=yes", reason: "invalid_option"},
		{option: "nameservers=", reason: "invalid_option"},
		{option: "nameservers=192.0.2.53", reason: "invalid_option"},
		{option: "zone_kind=secondary", reason: "invalid_option"},
		{option: "parent_domains=a..example", reason: "invalid_option"},
		{option: "only_parent_domains=true", reason: "invalid_option"},
		{credential: "api_key=", reason: "invalid_credentials"},
		{credential: "api_key=s3cret\nmore", reason: "invalid_credentials"},
		{credential: "ca=s3cret", reason: "invalid_credentials"},
	} {
		config := backend.Config{Endpoint: cmp.Or(c.endpoint, "https://dns.invalid"),
			Options: map[string]string{"nameservers": "ns.example.net"}, Credentials: map[string]hcp.Secret{"api_key": "s3cret\n"}}
		if key, value, isSet := strings.Cut(c.option, "="); isSet {
			config.Options[key] = value
		}
		if key, value, isSet := strings.Cut(c.credential, "="); isSet {
			config.Credentials[key] = hcp.Secret(value)
		}
		_, err := powerdns.Driver().Open(config)
		if reasonOf(err) != c.reason || strings.Contains(fmt.Sprint(err), "s3cret") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func reasonOf(err error) string {
	if err == nil {
		return ""
	}
	return hcp.AsError(err).Reason
}

func TestCheckExplainsWhatIsWrong(t *testing.T) {
	s := powerdnstest.Start(t)
	serve := func(handle http.HandlerFunc) string {
		server := httptest.NewServer(handle)
		t.Cleanup(server.Close)
		return server.URL
	}
	respond := func(body string) string {
		return serve(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, body) })
	}
	elsewhere := serve(func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") })
	target, _ := url.Parse(s.URL)
	proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(target))
	proxy.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	proxy.StartTLS()
	defer proxy.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw})

	for _, c := range []struct{ endpoint, key, ca, reason string }{
		{endpoint: s.URL + "/api/v1"},
		{endpoint: proxy.URL, ca: string(ca)},
		{endpoint: proxy.URL, reason: "untrusted_certificate"},
		{endpoint: s.URL, key: "wrong", reason: "credentials_refused"},
		{endpoint: s.URL + "/dns", reason: "no_api"},
		{endpoint: respond(`{"daemon_type": "recursor", "version": "5.0.0"}`), reason: "not_authoritative"},
		{endpoint: respond(`{"daemon_type": "authoritative", "version": "4.4.1"}`), reason: "unsupported_version"},
		{endpoint: serve(http.RedirectHandler(elsewhere, http.StatusTemporaryRedirect).ServeHTTP), reason: "redirected"},
		{endpoint: serve(func(w http.ResponseWriter, r *http.Request) {
			http.Error(w, fmt.Sprint(r.Header), http.StatusBadGateway)
		}), reason: "unreachable"},
	} {
		config := s.Config("one")
		config.Endpoint, config.Credentials = c.endpoint, map[string]hcp.Secret{"api_key": hcp.Secret(cmp.Or(c.key, s.APIKey)), "ca": hcp.Secret(c.ca)}
		_, _, err := open(t, config).Check(t.Context())
		if reasonOf(err) != c.reason || strings.Contains(fmt.Sprint(err, errors.Unwrap(err)), s.APIKey) {
			t.Errorf("%s: %v; want the reason %q, and no API key", c.endpoint, err, c.reason)
		}
	}

	b, z := open(t, s.Config("one")), backendtest.Zone("example.com")
	s.Stop()
	if _, err := b.Sync(t.Context(), z.ID, backendtest.Want(z)); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		t.Errorf("Sync while PowerDNS is down: %v", err)
	}
	s.Restart()
	apply(t, b, z)
}
