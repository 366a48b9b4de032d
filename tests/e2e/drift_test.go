package e2e

import (
	"net/http"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// Someone stopped a VM at the hypervisor. Nobody was told, or the control plane
// started it again unasked. Now the VM says what differs, and its policy decides.
func TestDriftIsToldAndThePolicyDecides(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	for _, c := range []struct {
		policy  hcp.DriftPolicy
		settled func(v hcp.VMView) bool
		starts  int64
	}{
		{hcp.DriftReport, func(v hcp.VMView) bool {
			return v.Power == hcp.PowerStopped && len(v.Drift) == 1 && v.Drift[0].Field == "power" && v.Drift[0].Policy == hcp.DriftReport
		}, 0},
		{hcp.DriftAccept, func(v hcp.VMView) bool {
			return v.Power == hcp.PowerStopped && v.Desired.Power == hcp.PowerStopped && len(v.Drift) == 0
		}, 0},
		{hcp.DriftRevert, func(v hcp.VMView) bool {
			return v.Power == hcp.PowerRunning && v.LastJob != nil && v.LastJob.Kind == hcp.JobStart && len(v.Drift) == 0
		}, 1},
	} {
		t.Run(string(c.policy), func(t *testing.T) {
			vm := w.P.Made(t, "web-"+string(c.policy))
			done(t, w.P.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: "/vms/" + string(vm.ID),
				Body: map[string]any{"reconcile": map[string]string{"power": string(c.policy)}}, Header: map[string]string{"If-Match": "*"}}))
			ok(t, w.Sim.ResetCounts(t.Context()))
			_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "stop", VM: string(vm.ID)})
			ok(t, err)
			harness.Eventually(t, 20*time.Second, "the policy is done", func() string {
				if v := w.P.VM(t, string(vm.ID)); !c.settled(v) {
					return string(v.Power) + ", wished " + string(v.Desired.Power)
				}
				return ""
			})
			count, err := w.Sim.Count(t.Context(), simapi.OpPowerOn)
			ok(t, err)
			if count.Calls != c.starts {
				t.Errorf("%d starts at the hypervisor, want %d", count.Calls, c.starts)
			}
		})
	}
}
