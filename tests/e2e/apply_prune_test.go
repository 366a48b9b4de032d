package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// S1: prune's guards are independent. Each case defeats the comparison by name, and the declared VMs must stay.
func TestPruneKeepsDeclaredVMsWhenNamesMislead(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	labels := map[string]string{"app": "x"}
	a, b := w.P.Made(t, "a", harness.With("labels", labels)), w.P.Made(t, "b", harness.With("labels", labels))
	vm := func(name, project string) string {
		return "--- {apiVersion: hcp/v1, kind: VM, metadata: {name: " + name + ", project: " + project + "}, spec: {image: " +
			a.Image.Name + ", flavor: " + a.Flavor.Name + "}}\n"
	}
	text := []byte(vm("a", "demo") + vm("b", string(b.Project)))
	file := filepath.Join(t.TempDir(), "vms.yaml")
	ok(t, os.WriteFile(file, text, 0o600))
	api, err := client.New(w.Ready.URL, w.Ready.Token)
	ok(t, err)

	// A Go program that calls Prune has no resolver, and may pass no labels.
	docs, _ := manifest.Parse(file, text)
	clients := manifest.Clients{Project: api.Project}
	if deletes, _, err := manifest.Prune(t.Context(), clients, "demo", labels, docs); err != nil || len(deletes) > 0 {
		t.Errorf("Prune plans %d deletes (%v), want none", len(deletes), err)
	}
	if _, _, err := manifest.Prune(t.Context(), clients, "demo", nil, docs); !hcp.IsCode(err, hcp.CodeInvalidRequest) {
		t.Errorf("Prune without labels returns %v, want a refusal", err)
	}

	// Someone renames a declared VM after hcpctl has looked it up and before prune lists the VMs.
	server, err := url.Parse(w.Ready.URL)
	ok(t, err)
	proxy := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("label") {
			if code, _, errOut := hcpctl(t, w, "vm", "update", string(a.ID), "--name", "renamed"); code != hcp.ExitOK {
				t.Errorf("the rename failed: %s", errOut)
			}
		}
		httputil.NewSingleHostReverseProxy(server).ServeHTTP(rw, r)
	}))
	defer proxy.Close()
	code, _, errOut := hcpctl(t, w, "apply", "-f", file, "--prune", "-l", "app=x", "--yes", "--server", proxy.URL)
	if code != hcp.ExitOK || !strings.Contains(errOut, "No changes: 2 ") {
		t.Errorf("apply exits with %d:\n%s", code, errOut)
	}
	if now := w.P.VM(t, string(a.ID)); now.Name != "renamed" || now.Lifecycle != hcp.LifecycleActive {
		t.Errorf("the VM is %s and %s, want renamed and active", now.Name, now.Lifecycle)
	}
}
