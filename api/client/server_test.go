package client_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// serve is a server in this process with three VMs. It refuses the first create, as a node
// that is being stopped does, and has no room for one called huge.
func serve() *httptest.Server {
	view := func(i int) hcp.VMView {
		name := "web-" + strconv.Itoa(i)
		return hcp.Known{VM: hcp.VM{ID: hcp.VMID("vm_" + name), Name: name, Lifecycle: hcp.LifecycleActive, Power: hcp.PowerRunning, Generation: 7}}.View()
	}
	answer := func(w http.ResponseWriter, status int, body any) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(body)
	}
	refuse := func(w http.ResponseWriter, e *hcp.Error) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(e.Code.Entry().Status)
		json.NewEncoder(w).Encode(v1.Problem{Status: e.Code.Entry().Status, Code: e.Code, Reason: e.Reason, Detail: e.Message, RequestID: "req_1"})
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/projects/demo/vms", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("page_token") == "" {
			answer(w, 200, v1.Page[hcp.VMView]{Items: []hcp.VMView{view(1), view(2)}, NextPageToken: "2"})
			return
		}
		answer(w, 200, v1.Page[hcp.VMView]{Items: []hcp.VMView{view(3)}})
	})
	mux.HandleFunc("GET /v1/projects/demo/vms/{vm}", func(w http.ResponseWriter, r *http.Request) {
		if r.PathValue("vm") != "web-1" {
			refuse(w, hcp.NotFound("VM"))
			return
		}
		answer(w, 200, view(1))
	})
	mux.HandleFunc("PATCH /v1/projects/demo/vms/web-1", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-Match") != `"7"` {
			refuse(w, hcp.Errorf(hcp.CodePreconditionFailed, "changed", "the VM has changed since it was read"))
			return
		}
		answer(w, 200, view(1))
	})
	var creates atomic.Int32
	mux.HandleFunc("POST /v1/projects/demo/vms", func(w http.ResponseWriter, r *http.Request) {
		if creates.Add(1) == 1 {
			refuse(w, hcp.Errorf(hcp.CodeUnavailable, "draining", "this node stops"))
			return
		}
		var in v1.CreateVM
		json.NewDecoder(r.Body).Decode(&in)
		w.Header().Set("Idempotent-Replayed", strconv.FormatBool(strings.HasPrefix(r.Header.Get("Idempotency-Key"), "before-")))
		answer(w, 202, hcp.AcceptedView{ResourceID: "vm_1", JobID: hcp.JobID("job_" + in.Name), Resource: view(1)})
	})
	mux.HandleFunc("GET /v1/projects/demo/jobs/{job}/wait", func(w http.ResponseWriter, r *http.Request) {
		j := hcp.JobView{ID: hcp.JobID(r.PathValue("job")), State: hcp.JobSucceeded}
		if j.ID == "job_huge" {
			j.State, j.Error = hcp.JobFailed, hcp.Errorf(hcp.CodeNoCapacity, "no_room", "no host has room for it").Fault()
		}
		answer(w, 200, j)
	})
	return httptest.NewServer(mux)
}
