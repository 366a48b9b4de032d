package cli

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

const (
	demoWeb   = "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	otherWeb  = "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6072"
	otherDB   = "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6073"
	binnedWeb = "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6074"
)

// operatorRun is an operator in project demo. The returned function reports the last request that was no VM list.
func operatorRun(t *testing.T) (*run, func() string) {
	vm := func(id hcp.VMID, project hcp.ProjectID, name string, l hcp.Lifecycle) v1.OpsVM {
		return v1.OpsVM{VMView: hcp.VMView{ID: id, Project: project, Name: name, Lifecycle: l, State: hcp.StateRunning}}
	}
	vms := []v1.OpsVM{vm(binnedWeb, "demo", "web", hcp.LifecycleBinned), vm(demoWeb, "demo", "web", hcp.LifecycleActive),
		vm(otherWeb, "other", "web", hcp.LifecycleActive), vm(otherDB, "other", "db", hcp.LifecycleActive)}
	var mu sync.Mutex
	var last string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		if r.URL.Path == "/v1/ops/vms" {
			answer(w, 200, v1.Page[v1.OpsVM]{Items: slices.DeleteFunc(slices.Clone(vms), func(v v1.OpsVM) bool {
				return v.Name != q.Get("name") || q.Has("project") && string(v.Project) != q.Get("project")
			})})
			return
		}
		mu.Lock()
		defer mu.Unlock()
		last = r.Method + " " + r.URL.RequestURI()
		if i := slices.IndexFunc(vms, func(v v1.OpsVM) bool { return r.URL.Path == "/v1/ops/vms/"+string(v.ID) }); i >= 0 {
			answer(w, 200, vms[i])
			return
		}
		refuse(w, hcp.Errorf(hcp.CodeConflict, "reached", "the request arrived"), r.URL.Path)
	}))
	t.Cleanup(server.Close)
	r := newRun(t).against(server.URL)
	r.env[command.EnvToken] = "x." + base64.RawURLEncoding.EncodeToString([]byte(`{"hcp_scope":"ops"}`)) + ".x"
	return r, func() string {
		mu.Lock()
		defer mu.Unlock()
		defer func() { last = "" }()
		return last
	}
}

// N5: with an operator token, a VM's name was sent as an ID, and the VM was reported as not found.
func TestAnOperatorRefersToAVMByName(t *testing.T) {
	r, last := operatorRun(t)
	for _, line := range []string{"vm get", "vm describe", "vm explain", "vm history", "vm metrics", "job list --vm", "event list --vm",
		"event watch --vm", "vm unmanage --yes --reason test"} {
		for _, c := range []struct{ project, name, id string }{{"demo", "web", demoWeb}, {"other", "web", otherWeb}, {"", "db", otherDB}} {
			if r.env[command.EnvProject] = c.project; c.project == "" {
				delete(r.env, command.EnvProject)
			}
			r.hcpctl(append(strings.Fields(line), c.name, "-o", "json")...)
			if got := last(); !strings.Contains(got, "/v1/ops/") || !strings.Contains(got, c.id) {
				t.Errorf("%s %s in project %q sent %q, want %s", line, c.name, c.project, got, c.id)
			}
		}
		for _, candidate := range []string{demoWeb + " in project demo", otherWeb + " in project other"} {
			r.hcpctl(append(strings.Fields(line), "web")...).expect(t, hcp.ExitUsage, "", candidate)
		}
		r.hcpctl(append(strings.Fields(line), "db", "-p", "demo")...).expect(t, hcp.ExitNotFound, "", "db")
		if got := last(); got != "" {
			t.Errorf("%s sent %q for a name that is ambiguous or unknown", line, got)
		}
	}
	r.hcpctl("vm", "wait", "db", "-o", "json").expect(t, 0, otherDB, "")
}

// N5: an operator's command changed a VM of another project than the one given with --project.
func TestUnmanageRefusesAnIDOfAnotherProject(t *testing.T) {
	r, last := operatorRun(t)
	r.hcpctl("vm", "unmanage", otherWeb, "-p", "demo", "--yes", "--reason", "test").expect(t, hcp.ExitUsage, "", "not in project demo")
	if got := last(); strings.HasPrefix(got, "POST") {
		t.Errorf("sent %s", got)
	}
}
