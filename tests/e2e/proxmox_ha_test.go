package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// P5: a graceful stop of an HA-managed VM failed with a timeout, and Proxmox then cut the power unannounced.
func TestProxmoxAnnouncesAndReportsAPowerOffUnderHA(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{OnProxmox: true})
	vm := w.P.Made(t, "web")
	control(t, w, "oob", simapi.OOBRequest{Verb: "ha", VM: string(vm.ID)})
	stop := func(timeout int) (note, explained string) {
		a := harness.Accepted(t, w.P.Post("/vms/web/stop", "", map[string]any{"timeout_s": timeout}))
		job := w.P.Succeeds(t, a.JobID, time.Minute)
		return job.Steps[slices.IndexFunc(job.Steps, func(s hcp.StepView) bool { return s.Name == "stop" })].Note,
			string(w.P.Get("/jobs/" + string(a.JobID) + "/explain").Body)
	}
	const announced, reported = "will power the VM off if the guest does not shut down within", "the hypervisor powered the VM off"

	if note, explained := stop(600); note != "" || !strings.Contains(explained, announced+" 10m0s") || strings.Contains(explained, reported) {
		t.Errorf("a guest that shut down has the note %q and the explanation %s", note, explained)
	}
	w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/web/start", "", nil)).JobID, time.Minute)
	control(t, w, "oob", simapi.OOBRequest{Verb: "deafen", VM: string(vm.ID)})
	if note, explained := stop(1); note != hcp.NoteForcedOff || !strings.Contains(explained, announced) || !strings.Contains(explained, reported) {
		t.Errorf("a guest that was powered off has the note %q and the explanation %s", note, explained)
	}
}
