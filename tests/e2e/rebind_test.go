package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// VS12: a VM whose provider ID changed was missing for good, and HCP advised deleting it.
func TestAVMWithANewProviderIDCanBeRebound(t *testing.T) {
	t.Parallel()
	for cluster, isVSphere := range map[string]bool{"local-sim": false, "vcenter": true} {
		t.Run(cluster, func(t *testing.T) {
			t.Parallel()
			w := system(t, harness.Options{OnVSphere: isVSphere})
			vm := string(w.P.Made(t, "web").ID)
			w.P.Made(t, "other")
			oob := func(r simapi.OOBRequest) string {
				t.Helper()
				ids, err := w.Sim.OOB(t.Context(), r)
				ok(t, err)
				return ids[0]
			}
			rebind := func(query, ref, name string) harness.Response {
				body := adoption(ref, w.Ready.Project, name)
				body["rebind"] = true
				return w.Ops.Post("/v1/ops/clusters/"+cluster+"/adopt"+query, "", body)
			}
			refused := func(r harness.Response, reason string) {
				t.Helper()
				if r.Status < http.StatusBadRequest || !strings.Contains(string(r.Body), `"`+reason+`"`) {
					t.Errorf("got %s, want %s", r, reason)
				}
			}
			original := oob(simapi.OOBRequest{Verb: "stop", VM: vm})
			restored := oob(simapi.OOBRequest{Verb: "create", Marker: vm, VCPUs: 1, MemoryMiB: 256, DiskGiB: 1})
			refused(rebind("", restored, "web"), "not_missing")
			oob(simapi.OOBRequest{Verb: "delete", VM: original})

			job := w.P.Ends(t, harness.Accepted(t, w.P.Post("/vms/"+vm+"/refresh", "", nil)).JobID, time.Minute)
			if job.State != hcp.JobFailed || !strings.Contains(job.Error.Hint, "rebind") {
				t.Errorf("the refresh ends as %s", harness.DescribeJob(job))
			}
			if r := w.P.Get("/vms/" + vm + "/explain"); r.Status != http.StatusOK || isVSphere && strings.Contains(string(r.Body), restored) {
				t.Errorf("the tenant is told %s", r)
			}
			if r := w.Ops.Get("/v1/ops/vms/" + vm + "/explain"); !strings.Contains(string(r.Body), restored+" --rebind") {
				t.Errorf("the operator is told %s", r)
			}

			refused(rebind("", restored, "other"), "wrong_marker")
			refused(rebind("", restored, "nobody"), "not_found")
			if r := rebind("?dry_run=true", restored, "web"); r.Status != http.StatusOK || len(w.P.VM(t, vm).Conditions) != 1 {
				t.Errorf("the dry run gives %s and leaves %+v", r, w.P.VM(t, vm).Conditions)
			}
			w.P.Succeeds(t, harness.Accepted(t, rebind("", restored, "web")).JobID, time.Minute)
			if got := w.P.VM(t, vm); len(got.Conditions) > 0 || got.State != hcp.StateStopped {
				t.Errorf("after the rebind the VM is %s with %+v", got.State, got.Conditions)
			}
			refused(rebind("", restored, "web"), "already_managed")
			w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/"+vm+"/start", "", nil)).JobID, time.Minute)
			w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/"+vm)).JobID, time.Minute)
		})
	}
}
