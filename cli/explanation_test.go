package cli

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestParentsArePrintedWithTheirChildren(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/explain") {
			answer(w, 200, hcp.Explanation{VM: "blk_1", State: "running", Summary: "outer", Child: &hcp.Explanation{VM: "stack_1", Summary: "middle",
				Child: &hcp.Explanation{VM: "vm_1", Summary: "inner", MayDo: []string{"wait"}}}})
			return
		}
		answer(w, 200, hcp.JobView{ID: "job_1", ParentID: "job_0", Children: []hcp.Child{{Step: "members", Slot: "web", Resource: "vm_1", Job: "job_2"},
			{Step: "members", Slot: "db", Fault: &hcp.Fault{Message: "no quota"}}}})
	}))
	defer server.Close()
	r := newRun(t).against(server.URL)
	golden(t, "bulk-explain.txt", r.hcpctl("bulk", "explain", "blk_1").expect(t, 0, "", "").out)
	for _, want := range []string{"job_0", "web vm_1 job_2", "db: no quota"} {
		r.hcpctl("job", "describe", "job_1").expect(t, 0, want, "")
	}
	r.hcpctl("job", "get", "job_1", "-o", "csv").expect(t, 0, ",job_0,2", "")
}
