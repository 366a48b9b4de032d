package observability

import (
	"compress/gzip"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
)

// exportWith opens a tracer under the variables, lets work use it, and returns its log.
func exportWith(t *testing.T, file string, env map[string]string, work func(*Observer)) string {
	t.Helper()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
	for name, value := range env {
		t.Setenv(name, value)
	}
	var log strings.Builder
	tracer, err := OpenTracer(t.Context(), TraceConfig{File: file, Getenv: os.Getenv, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	work(NewObserver("", tracer))
	if err := tracer.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	return log.String()
}

// exportToFile is exportWith for trace.file, whose content it also returns.
func exportToFile(t *testing.T, env map[string]string, work func(*Observer)) (spans, log string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "trace.jsonl")
	log = exportWith(t, file, env, work)
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw), log
}

func oneRequest(o *Observer) {
	o.Answered(Request{ID: "req_1", TraceID: firstTrace, Route: "vms.list"})
}

// OB14: the caller's decision was ignored. OB19: a sampler in upper case, or an unknown one, silently exported everything.
func TestSamplersKeepOrDropWholeTraces(t *testing.T) {
	callers := []hcp.TraceSampling{{}, {HasParent: true, Sampled: true}, {HasParent: true}}
	for _, tc := range []struct {
		sampler, arg string
		want         [3]bool // for each of callers
		warnsOf      string
	}{
		{"", "", [3]bool{true, true, false}, ""},
		{"always_on", "", [3]bool{true, true, true}, ""},
		{" ALWAYS_OFF ", "", [3]bool{}, ""},
		{"ParentBased_Always_Off", "", [3]bool{false, true, false}, ""},
		{"parentbased_traceidratio", "0", [3]bool{false, true, false}, ""},
		{"traceidratio", "0.01", [3]bool{}, ""},
		{"traceidratio", "0.1", [3]bool{true, true, true}, ""},
		{"traceidratio", "10%", [3]bool{true, true, true}, "variable=OTEL_TRACES_SAMPLER_ARG "},
		{"traceidratio", "NaN", [3]bool{true, true, true}, "variable=OTEL_TRACES_SAMPLER_ARG "},
		{"sometimes", "", [3]bool{true, true, false}, "variable=OTEL_TRACES_SAMPLER "},
	} {
		for i, caller := range callers {
			spans, log := exportToFile(t, map[string]string{"OTEL_TRACES_SAMPLER": tc.sampler, "OTEL_TRACES_SAMPLER_ARG": tc.arg}, func(o *Observer) {
				j := job()
				j.Requests[0].Sampling = caller
				o.Answered(Request{ID: "req_1", TraceID: firstTrace, Sampling: caller})
				o.Commanded(hcp.Command{Verb: hcp.VerbCreate, Call: hcp.Call{TraceID: firstTrace, Sampling: caller}}, hcp.Answer{}, at(0), at(1))
				o.ProviderCalled(correlate.With(context.Background(), correlate.OfJob(j)), "cl_1", "create", at(2), at(3), nil)
				o.JobEnded(j)
			})
			if got, want := strings.Count(spans, `"spanId"`), 6*int(one(tc.want[i])); got != want {
				t.Errorf("%q %q, caller %+v: got %d spans, want %d", tc.sampler, tc.arg, caller, got, want)
			}
			if !strings.Contains(log, tc.warnsOf) || tc.warnsOf == "" && log != "" {
				t.Errorf("%q %q: the log is %q, want %q", tc.sampler, tc.arg, log, tc.warnsOf)
			}
		}
	}
}

// OB15: the SDK wrote a malformed header, with its credential, to the log.
func TestCredentialsNeverReachTheLog(t *testing.T) {
	const secret = "s3cr3t-t0ken"
	collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "rejected: "+r.Header.Get("Authorization"), http.StatusUnauthorized)
	}))
	defer collector.Close()
	address := collector.Listener.Addr().String()
	for _, tc := range []struct{ variable, value, want string }{
		{"HEADERS", "Authorization: Bearer " + secret, "variable=OTEL_EXPORTER_OTLP_HEADERS "},
		{"TRACES_HEADERS", "Authorization: Basic " + secret + "==", "variable=OTEL_EXPORTER_OTLP_TRACES_HEADERS "},
		{"HEADERS", "Authorization=" + secret + "%zz", "variable=OTEL_EXPORTER_OTLP_HEADERS "},
		{"HEADERS", "Authorization=Bearer%20" + secret, "rejected: Bearer xxxxx"},
		{"ENDPOINT", "http://hcp:" + secret + "@" + address, "without credentials"},
		{"ENDPOINT", "http://hcp:" + secret + " @" + address, "variable=OTEL_EXPORTER_OTLP_ENDPOINT "},
		{"ENDPOINT", address, "no traces are sent"},
		{"CERTIFICATE", "-----BEGIN " + secret, "no such file"},
		{"TIMEOUT", secret, "variable=OTEL_EXPORTER_OTLP_TIMEOUT "},
	} {
		env := map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector.URL}
		env["OTEL_EXPORTER_OTLP_"+tc.variable] = tc.value
		if log := exportWith(t, "", env, oneRequest); strings.Contains(log, secret) || !strings.Contains(log, tc.want) {
			t.Errorf("%s=%s: want %q without the secret, got %s", tc.variable, tc.value, tc.want, log)
		}
	}
}

// OB16: a trailing comma kept hcpd from starting.
func TestAMalformedResourceAttributeIsReportedAndSkipped(t *testing.T) {
	spans, log := exportToFile(t, map[string]string{"OTEL_RESOURCE_ATTRIBUTES": "env=prod,", "OTEL_SERVICE_NAME": "compute"}, oneRequest)
	if !strings.Contains(log, "variable=OTEL_RESOURCE_ATTRIBUTES ") || !strings.Contains(spans, `"prod"`) || !strings.Contains(spans, `"compute"`) {
		t.Errorf("log: %s\nspans: %s", log, spans)
	}
}

// OB19: all enumerated values are case-insensitive.
func TestExporterSettingsIgnoreCase(t *testing.T) {
	bodies := make(chan string, 1)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if plain, err := gzip.NewReader(r.Body); err == nil {
			body, _ := io.ReadAll(plain)
			bodies <- r.Header.Get("Content-Type") + " " + string(body)
		}
	}))
	defer collector.Close()
	env := map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector.URL, "OTEL_EXPORTER_OTLP_PROTOCOL": "HTTP/JSON", "OTEL_EXPORTER_OTLP_COMPRESSION": "GZIP"}
	if log := exportWith(t, "", env, oneRequest); log != "" || len(bodies) != 1 {
		t.Fatalf("%d compressed exports; log: %s", len(bodies), log)
	}
	if body := <-bodies; !strings.HasPrefix(body, "application/json") || !strings.Contains(body, firstTrace) {
		t.Errorf("got %s", body)
	}
	env["OTEL_TRACES_EXPORTER"] = "None"
	if log := exportWith(t, "", env, oneRequest); log != "" || len(bodies) != 0 {
		t.Errorf("%d exports; log: %s", len(bodies), log)
	}
}

// OB18: a path is the caller's text, and invalid UTF-8 in it must not cost the other spans of the batch.
func TestAnInvalidPathIsExported(t *testing.T) {
	spans, log := exportToFile(t, nil, func(o *Observer) {
		o.Answered(Request{ID: "req_1", TraceID: firstTrace, Method: "GET", Path: "/v1/\xff" + strings.Repeat("é", 2000)})
	})
	if log != "" || !strings.Contains(spans, "/v1/\uFFFDé") || len(spans) > 3*maxAttribute {
		t.Errorf("log: %s\nspans: %s", log, spans)
	}
}

// OB16: a negative batch or queue size crashed hcpd, and other invalid numbers were not reported.
func TestAnInvalidNumberIsReportedAndIgnored(t *testing.T) {
	paths := make(chan string, 1)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { paths <- r.URL.Path }))
	defer collector.Close()
	for _, name := range []string{"OTEL_BSP_MAX_QUEUE_SIZE", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "OTEL_BSP_SCHEDULE_DELAY", "OTEL_BSP_EXPORT_TIMEOUT", "OTEL_EXPORTER_OTLP_TIMEOUT"} {
		for _, value := range []string{"-1", "5s"} {
			log := exportWith(t, "", map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector.URL + "/otel/", name: value}, oneRequest)
			if !strings.Contains(log, "variable="+name+" ") || len(paths) != 1 || <-paths != "/otel/v1/traces" {
				t.Fatalf("%s=%s: want a warning and an export to /otel/v1/traces; log: %s", name, value, log)
			}
		}
	}
}
