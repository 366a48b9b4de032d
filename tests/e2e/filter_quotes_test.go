package e2e

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// vm delete --filter "labels.env != 'prod'" deleted the prod VM, because the quotes became part of the value.
func TestQuotesNeverWidenADelete(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	for _, env := range []string{"prod", "test"} {
		w.P.Made(t, env, harness.With("labels", map[string]string{"env": env, "tier": "web"}))
	}
	wantVMs := func(want ...string) {
		t.Helper()
		_, out, errOut := hcpctl(t, w, "vm", "list", "--state", "running", "--sort", "name", "-o", "name")
		if !slices.Equal(strings.Fields(out), want) {
			t.Fatalf("the running VMs are %q, want %q\n%s", out, want, errOut)
		}
	}
	for _, c := range []struct {
		want string
		args []string
	}{
		{"straight quotes", []string{"--filter", "labels.env != ‘prod’"}},
		{"straight quotes", []string{"--filter", "labels.env != `prod`"}},
		{"add a closing '", []string{"--filter", "labels.env != 'prod"}},
		{"lists are not supported", []string{"--filter", "labels.env != 'prod','test'"}},
		{"lists are not supported", []string{"--filter", "labels.env != prod,test"}},
		{"a key consists of", []string{"--filter", "labels.'env' != prod"}},
		{"empty value", []string{"--filter", "labels.env != ''"}},
		{"empty value", []string{"--filter", `NOT owner = ""`}},
		{"--filter is empty", []string{"-l", "tier=web", "--filter", ""}},
		{"--retry-failed is empty", []string{"-l", "tier=web", "--retry-failed", ""}},
		{"without quotes", []string{"-l", "tier=web,env='test'"}},
	} {
		code, _, errOut := hcpctl(t, w, append([]string{"vm", "delete", "--yes"}, c.args...)...)
		if code == hcp.ExitOK || !strings.Contains(errOut, c.want) {
			t.Errorf("vm delete %q: exit %d, want an error with %q:\n%s", c.args, code, c.want, errOut)
		}
	}
	hcpctl(t, w, "vm", "delete", "--yes", "-l", "env=") // An empty label value matches only itself.
	wantVMs("prod", "test")

	for path, want := range map[string]int{
		"/vms?label=" + url.QueryEscape("env='prod'"):          http.StatusBadRequest,
		"/vms?filter=" + url.QueryEscape(`labels.env != ""`):   http.StatusBadRequest,
		"/jobs?filter=" + url.QueryEscape("id != “job_1”"):     http.StatusBadRequest,
		"/vms?filter=" + url.QueryEscape(`activity != ""`):     http.StatusOK,
		"/jobs?filter=" + url.QueryEscape("state != 'failed'"): http.StatusOK,
	} {
		if r := w.P.Get(path); r.Status != want {
			t.Errorf("GET %s: %s, want status %d", path, r, want)
		}
	}

	if code, out, errOut := hcpctl(t, w, "vm", "delete", "--yes", "--filter", "labels.env != 'prod'"); code != hcp.ExitOK {
		t.Fatalf("exit %d\n%s%s", code, out, errOut)
	}
	wantVMs("prod")
}
