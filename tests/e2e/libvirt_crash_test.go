package e2e

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// DZ4: a VM whose QEMU was killed stayed off, although auto_restart was on.
func TestLibvirtRestartsAVMWhoseQEMUWasKilled(t *testing.T) {
	host := harness.LibvirtHost(t)
	w := harness.Start(t, harness.Options{Libvirt: host})
	w.ImportImage("guest", hcp.FirmwareBIOS, harness.GuestImage(t))
	web := w.P.Made(t, "web", (&lab{w, host}).guest("guest")...)

	_, err := host.Exec("sh", "-c", `kill -9 "$(cat "/run/libvirt/qemu/$1.pid")"`, "sh", host.Virsh(t, "domname", web.ID.UUID()))
	ok(t, err)
	harness.Eventually(t, guestWithin, "the VM is restarted", func() string {
		if v := w.P.VM(t, "web"); v.State != hcp.StateRunning || v.LastJob.Kind != hcp.JobStart || len(v.Conditions) > 0 {
			return string(v.State) + " after a " + string(v.LastJob.Kind)
		}
		return ""
	})
	if job := w.P.Job(t, w.P.VM(t, "web").LastJob.ID); job.Trigger != hcp.JobTriggerCrash {
		t.Errorf("the trigger of the start is %q", job.Trigger)
	}
}
