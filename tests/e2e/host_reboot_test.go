package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// N1 and P13: VMs stayed off after a host reboot or hung on an I/O error, and the status was ok.
func TestStatusNamesTheVMsThatAHostRebootOrAnIOErrorLeavesHalted(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	web, manual := w.P.Made(t, "web"), w.P.Made(t, "manual", harness.With("auto_restart", false))
	warns := func(reason string, vm hcp.VMID) {
		t.Helper()
		harness.Eventually(t, time.Minute, "the status warns with "+reason, func() string {
			status := systemStatus(t, w.Ops)
			if slices.ContainsFunc(status.Attention, func(a v1.Attention) bool { return a.Reason == reason && a.Subject == string(vm) }) {
				return ""
			}
			return fmt.Sprintf("%+v", status.Attention)
		})
	}
	sim, err := w.Sim.Status(t.Context())
	ok(t, err)
	for _, h := range sim.Hosts {
		ok(t, w.Sim.Host(t.Context(), simapi.HostRequest{Name: h.Name, Reboot: true}))
	}
	harness.Eventually(t, time.Minute, "the VM is restarted", func() string {
		if v := w.P.VM(t, "web"); v.LastJob.Kind != hcp.JobStart || v.State != hcp.StateRunning {
			return string(v.State)
		}
		return ""
	})
	if job := w.P.Job(t, w.P.VM(t, "web").LastJob.ID); job.Trigger != "host_reboot" {
		t.Errorf("the job's trigger is %q", job.Trigger)
	}
	warns("vms_not_running", manual.ID)
	_, err = w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "io_error", VM: string(web.ID)})
	ok(t, err)
	warns("vms_io_error", web.ID)
}
