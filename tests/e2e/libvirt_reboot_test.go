package e2e

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// N1: after a reboot of a libvirt host, its VMs stayed off.
func TestLibvirtHostReboot(t *testing.T) {
	host := harness.LibvirtHost(t)
	w := harness.Start(t, harness.Options{Libvirt: host})
	w.ImportImage("guest", hcp.FirmwareBIOS, harness.GuestImage(t))
	l := &lab{w, host}
	await := func(name string, state hcp.State, lastJob hcp.JobKind) {
		t.Helper()
		harness.Eventually(t, guestWithin, name+" is "+string(state), func() string {
			if v := w.P.VM(t, name); v.State != state || v.LastJob.Kind != lastJob {
				return string(v.State) + " after a " + string(v.LastJob.Kind)
			}
			return ""
		})
	}
	// This guest powers itself off after a restart of both daemons, which must not count as a reboot.
	quiet := w.P.Made(t, "quiet", append(l.guest("guest"), harness.With("user_data", "#!/bin/sh\npoweroff -f\n"))...)
	host.Virsh(t, "suspend", quiet.ID.UUID())
	host.RestartDaemon(t)
	host.Virsh(t, "resume", quiet.ID.UUID())
	w.Kill()
	w.Restart()
	await("quiet", hcp.StateStopped, hcp.JobCreate)

	web := w.P.Made(t, "web", l.guest("guest")...)
	host.Reboot(t)
	await("web", hcp.StateRunning, hcp.JobStart)
	if job := w.P.Job(t, w.P.VM(t, "web").LastJob.ID); job.Trigger != hcp.JobTriggerHostReboot {
		t.Errorf("the trigger of the start is %q", job.Trigger)
	}
	if running := host.Virsh(t, "list", "--uuid"); running != web.ID.UUID() {
		t.Errorf("the running domains are %q, want only that of %s", running, web.ID)
	}
	await("quiet", hcp.StateStopped, hcp.JobCreate)
}
