package cli

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lotuscloud/hcp"
	v1 "github.com/lotuscloud/hcp/api/v1"
)

func TestAnOperatorNamesAVMByItsNameInAProject(t *testing.T) {
	// With an operator's token "vm explain web-1 --project demo" found no such VM: the name
	// was sent as an id, and the id had to be looked up by hand.
	const id = "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/ops/vms", func(w http.ResponseWriter, r *http.Request) {
		page := v1.Page[v1.OpsVM]{Items: []v1.OpsVM{}}
		if q := r.URL.Query(); q.Get("project") == "demo" && q.Get("name") == "web-1" {
			page.Items = append(page.Items, v1.OpsVM{VMView: hcp.VMView{ID: id}})
		}
		answer(w, 200, page)
	})
	mux.HandleFunc("GET /v1/ops/vms/"+id+"/explain", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, 200, hcp.Explanation{VM: id, Summary: "all is well"})
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	r := newRun(t).against(server.URL)
	r.env[envToken] = "x." + base64.RawURLEncoding.EncodeToString([]byte(`{"hcp_scope":"ops"}`)) + ".x"
	r.hcpctl("vm", "explain", "web-1").expect(t, 0, "all is well", "")
	r.hcpctl("vm", "explain", id).expect(t, 0, "all is well", "")
	r.hcpctl("vm", "explain", "web-2").expect(t, hcp.ExitNotFound, "", "web-2")
	delete(r.env, envProject)
	r.hcpctl("vm", "explain", "web-1").expect(t, hcp.ExitUsage, "", "pass --project")
}
