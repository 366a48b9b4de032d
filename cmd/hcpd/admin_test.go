package main

import (
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/platform/observability"
	"github.com/lotuscloud/hcp/internal/services"
)

var sample = regexp.MustCompile(`^(hcp_[a-z_]+)(?:\{(.*)\})? `)

// The documented list is made from code that only looks like what is served: this is what
// a running hcpd serves.
func TestWhatIsScrapedIsWhatIsDocumented(t *testing.T) {
	r, _ := start(t, filepath.Join(t.TempDir(), "new"), "--dev")
	get(t, r.URL+"/v1/projects/demo/vms") // somebody without a token
	_, body := get(t, r.AdminURL+"/metrics")
	served := map[string][]string{} // labels by family
	kinds := map[string]string{}
	for line := range strings.Lines(body) {
		if family, isType := strings.CutPrefix(line, "# TYPE "); isType {
			name, kind, _ := strings.Cut(strings.TrimSpace(family), " ")
			kinds[name] = kind
			continue
		}
		m := sample.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		name := m[1]
		for _, part := range []string{"_bucket", "_count", "_sum"} {
			if whole, is := strings.CutSuffix(name, part); is && kinds[whole] == "histogram" {
				name = whole
			}
		}
		labels := []string{}
		for _, l := range regexp.MustCompile(`(\w+)="`).FindAllStringSubmatch(m[2], -1) {
			if l[1] != "le" {
				labels = append(labels, l[1])
			}
		}
		served[name] = labels
	}
	documented := observability.NewObserver("", nil, services.Metrics()...).Catalogue()
	for _, m := range documented {
		labels, is := served[m.Name]
		delete(served, m.Name)
		if !is {
			continue // nothing has happened that it counts
		}
		slices.Sort(labels)
		if want := slices.Sorted(slices.Values(m.Labels)); !slices.Equal(labels, want) || kinds[m.Name] != m.Kind {
			t.Errorf("%s is a %s by %v, documented is a %s by %v", m.Name, kinds[m.Name], labels, m.Kind, want)
		}
	}
	for name := range served {
		t.Errorf("%s is served and not documented", name)
	}
	for _, name := range []string{"hcp_build_info", "hcp_provider_up", "hcp_cluster_info", "hcp_actors", "hcp_members", "hcp_outbox_lag_seconds",
		"hcp_provider_queue", "hcp_provider_breaker_open", "hcp_provider_request_duration_seconds", "hcp_http_requests_total"} {
		if kinds[name] == "" {
			t.Errorf("%s is not there after a start", name)
		}
	}
}

func TestReadyzSaysWhatItAskedAndHowLongThatTook(t *testing.T) {
	r, _ := start(t, filepath.Join(t.TempDir(), "new"), "--dev")
	status, body := get(t, r.AdminURL+"/readyz?verbose")
	for _, name := range []string{"serving", "store", "migrations", "member", "lease", "bus", `cluster cl_\w+`} {
		if !regexp.MustCompile(`(?m)^` + name + `: ok.* \(\d+\.\d ms\)$`).MatchString(body) {
			t.Errorf("%d: nothing of %s in %s", status, name, body)
		}
	}
	if status, _ := get(t, r.AdminURL+"/debug/pprof/"); status != 404 {
		t.Errorf("profiles are served without being asked for: %d", status)
	}
}

func TestProfilesAreServedWhenAskedFor(t *testing.T) {
	r, _ := start(t, filepath.Join(t.TempDir(), "new"), "--pprof")
	if status, body := get(t, r.AdminURL+"/debug/pprof/goroutine?debug=1"); status != 200 || !strings.Contains(body, "goroutine profile") {
		t.Errorf("%d %.100s", status, body)
	}
	if status, _ := get(t, r.URL+"/debug/pprof/"); status != 404 {
		t.Errorf("the API serves profiles: %d", status)
	}
}

// Metrics were served on loopback alone: no Prometheus reached a pod, or two machines.
func TestMetricsHaveAnAddressWithNothingElse(t *testing.T) {
	held, err := net.Listen("tcp", "127.0.0.1:0") // so that its port is nobody's on the address beside it
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	address := strings.Replace(held.Addr().String(), "127.0.0.1", "127.0.0.2", 1)
	start(t, filepath.Join(t.TempDir(), "new"), "--pprof", "--metrics-listen", address)
	for path, want := range map[string]int{"/metrics": 200, "/readyz": 404, "/debug/pprof/": 404} {
		if status, _ := get(t, "http://"+address+path); status != want {
			t.Errorf("%s: %d, want %d", path, status, want)
		}
	}
}

// Each method that a stranger made up was 21 more series, for ever.
func TestNoCallerChoosesALabel(t *testing.T) {
	r, _ := start(t, filepath.Join(t.TempDir(), "new"))
	req, err := http.NewRequestWithContext(t.Context(), "MADEUP", r.URL+"/MADEUP", nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if _, body := get(t, r.AdminURL+"/metrics"); strings.Contains(body, "MADEUP") || !strings.Contains(body, `method="_OTHER"`) {
		t.Error(body)
	}
}
