package observability

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
)

// otlpEnv adds the prefix of the exporter's variables to pairs of name and value.
func otlpEnv(pairs ...string) map[string]string {
	env := map[string]string{}
	for i := 0; i < len(pairs); i += 2 {
		env["OTEL_EXPORTER_OTLP_"+pairs[i]] = pairs[i+1]
	}
	return env
}

func TestAnExportIsProtobufWithTheConfiguredPathAndHeaders(t *testing.T) {
	requests := make(chan *http.Request, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var data tracepb.TracesData
		body, _ := io.ReadAll(r.Body)
		if err := proto.Unmarshal(body, &data); err != nil || len(data.ResourceSpans) != 1 {
			t.Errorf("got %v, %v; want the spans of one resource", &data, err)
		}
		requests <- r
	}))
	defer server.Close()
	address := server.Listener.Addr().String()
	for _, tc := range []struct {
		env                   map[string]string
		path, tenant, warnsOf string
	}{
		{env: otlpEnv("ENDPOINT", server.URL), path: "/v1/traces"},
		{env: otlpEnv("ENDPOINT", " "+server.URL+"/a/?b=c "), path: "/a/v1/traces"},
		{env: otlpEnv("ENDPOINT", server.URL+"/a", "TRACES_ENDPOINT", server.URL+"/b/"), path: "/b/"},
		{env: otlpEnv("TRACES_ENDPOINT", server.URL), path: "/"},
		{env: otlpEnv("TRACES_ENDPOINT", "https://"+address, "INSECURE", "TRUE"), path: "/"},
		{env: otlpEnv("TRACES_ENDPOINT", "http://user:password@"+address), path: "/", warnsOf: "TRACES_ENDPOINT "},
		{env: otlpEnv("TRACES_ENDPOINT", server.URL, "HEADERS", " tenant = a+b%2Cc= ,content-type=x"), path: "/", tenant: "a+b,c="},
		{env: otlpEnv("TRACES_ENDPOINT", server.URL, "HEADERS", "tenant=a", "TRACES_HEADERS", "other=b"), path: "/"},
		{env: otlpEnv("TRACES_ENDPOINT", server.URL, "HEADERS", "a b=c,tenant=a"), path: "/", tenant: "a", warnsOf: "HEADERS "},
	} {
		log := exportWith(t, "", tc.env, oneRequest)
		if len(requests) != 1 || !strings.Contains(log, tc.warnsOf) || tc.warnsOf == "" && log != "" {
			t.Fatalf("%v: %d exports; log: %s", tc.env, len(requests), log)
		}
		r := <-requests
		if r.Method != http.MethodPost || r.RequestURI != tc.path || r.Header.Get("Tenant") != tc.tenant {
			t.Errorf("%v: got %s %s with %v", tc.env, r.Method, r.RequestURI, r.Header)
		}
		isProtobuf := r.Header.Get("Content-Type") == "application/x-protobuf"
		if !isProtobuf || r.Header.Get("Authorization") != "" || !strings.HasPrefix(r.UserAgent(), "OTel OTLP Exporter Go/") {
			t.Errorf("%v: got the headers %v", tc.env, r.Header)
		}
	}
}

// A resource attribute that was not UTF-8 made every export fail.
func TestAnAttributeThatIsNotUTF8IsExported(t *testing.T) {
	bodies := make(chan []byte, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- body
	}))
	defer server.Close()
	for _, protocol := range []string{"http/json", "http/protobuf"} {
		env := otlpEnv("ENDPOINT", server.URL, "PROTOCOL", protocol)
		env["OTEL_RESOURCE_ATTRIBUTES"] = "site=Z%FCrich"
		log := exportWith(t, "", env, oneRequest)
		if len(bodies) != 1 || !strings.Contains(string(<-bodies), "Z\uFFFDrich") {
			t.Errorf("%s: the attribute was not exported; log: %s", protocol, log)
		}
	}
}

func writePEM(t *testing.T, kind string, content []byte) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestAnExportUsesTheConfiguredCertificates(t *testing.T) {
	clientCertificates := make(chan int, 1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		clientCertificates <- len(r.TLS.PeerCertificates)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	defer server.Close()
	der, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	cert, key := writePEM(t, "CERTIFICATE", server.Certificate().Raw), writePEM(t, "PRIVATE KEY", der)
	const refused = -1
	for _, tc := range []struct {
		env     map[string]string
		want    int
		warnsOf string
	}{
		{otlpEnv(), refused, "failed to export traces"},
		{otlpEnv("CERTIFICATE", key), refused, "OTLP_CERTIFICATE "},
		{otlpEnv("CERTIFICATE", cert), 0, ""},
		{otlpEnv("CERTIFICATE", cert, "TRACES_CERTIFICATE", key), 0, "TRACES_CERTIFICATE "},
		{otlpEnv("CERTIFICATE", cert, "ENDPOINT", "http://"+server.Listener.Addr().String(), "INSECURE", "false"), 0, ""},
		{otlpEnv("CERTIFICATE", cert, "CLIENT_CERTIFICATE", cert, "CLIENT_KEY", key), 1, ""},
		{otlpEnv("CERTIFICATE", cert, "TRACES_CLIENT_CERTIFICATE", cert, "TRACES_CLIENT_KEY", key), 1, ""},
		{otlpEnv("CERTIFICATE", cert, "CLIENT_CERTIFICATE", cert), 0, ""},
		{otlpEnv("CERTIFICATE", cert, "CLIENT_CERTIFICATE", key, "CLIENT_KEY", key), 0, "CLIENT_CERTIFICATE "},
		{otlpEnv("CERTIFICATE", cert, "CLIENT_CERTIFICATE", cert, "CLIENT_KEY", key+".missing"), 0, "CLIENT_KEY "},
	} {
		if tc.env["OTEL_EXPORTER_OTLP_ENDPOINT"] == "" {
			tc.env["OTEL_EXPORTER_OTLP_ENDPOINT"] = server.URL
		}
		log := exportWith(t, "", tc.env, oneRequest)
		got := refused
		if len(clientCertificates) == 1 {
			got = <-clientCertificates
		}
		if got != tc.want || !strings.Contains(log, tc.warnsOf) || tc.warnsOf == "" && log != "" {
			t.Errorf("%v: got %d client certificates, want %d; log: %s", tc.env, got, tc.want, log)
		}
	}

	t.Setenv("OTEL_EXPORTER_OTLP_INSECURE", "true")
	_, err = OpenTracer(t.Context(), TraceConfig{Getenv: os.Getenv, Log: slog.New(slog.DiscardHandler)})
	if err == nil || !strings.Contains(err.Error(), "insecure HTTP endpoint cannot use TLS client configuration") {
		t.Errorf("certificates without TLS: got %v", err)
	}
}

func TestTheResponseOfACollectorIsReported(t *testing.T) {
	const protobuf, json = "application/x-protobuf", "application/json"
	for _, tc := range []struct {
		status                  int
		contentType, body, want string
	}{
		{200, protobuf, "", ""},
		{200, protobuf, "\x0a\x00\x10\x01", ""},
		{200, protobuf, "\x0a\x07\x08\x02\x12\x03old", "OTLP partial success: old (2 spans rejected)"},
		{200, protobuf, "\x0a\x07\x08", "failed to export traces"},
		{200, json, `{"partialSuccess": {}, "other": 1}`, ""},
		{200, json, `{"partialSuccess": {"rejectedSpans": "2", "errorMessage": "old"}}`, "old (2 spans rejected)"},
		{200, json, `{"partial_success": {"rejected_spans": 2}}`, "empty message (2 spans rejected)"},
		{202, "text/plain", "accepted", ""},
		{200, "text/plain", strings.Repeat("x", 4<<20+1), "response body too large"},
		{400, "text/plain", "bad span\n", "400 Bad Request (body: bad span)"},
		{500, "text/plain", "", "500 Internal Server Error (body: (empty))"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", tc.contentType)
			w.WriteHeader(tc.status)
			_, _ = io.WriteString(w, tc.body)
		}))
		log := exportWith(t, "", otlpEnv("ENDPOINT", server.URL), oneRequest)
		server.Close()
		if !strings.Contains(log, tc.want) || tc.want == "" && log != "" {
			t.Errorf("%d %.80q: the log is %q, want %q", tc.status, tc.body, log, tc.want)
		}
	}
}
