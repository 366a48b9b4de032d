package e2e

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// D01: the controller was restarted, and VMs stayed between two states until
// somebody edited the database. SIGKILL at each step of each verb.
func TestD01_AKillAtEachStepEndsAsIfNothingHadBeen(t *testing.T) {
	t.Parallel()
	everywhere(t, aKillAtEachStepEndsAsIfNothingHadBeen)
}

func aKillAtEachStepEndsAsIfNothingHadBeen(t *testing.T, on harness.Options) {
	on.Valve = true
	w := system(t, on)
	kills := 0
	for _, c := range []struct {
		verb  string
		from  hcp.State
		steps []string
		to    hcp.State
	}{
		{"create", "", []string{"prepare", "create", "configure", "start", "verify"}, hcp.StateRunning},
		{"start", hcp.StateStopped, []string{"start", "verify"}, hcp.StateRunning},
		{"stop", hcp.StateRunning, []string{"stop"}, hcp.StateStopped},
		{"reboot", hcp.StateRunning, []string{"stop", "start", "verify"}, hcp.StateRunning},
		{"delete", hcp.StateRunning, []string{"stop", "delete", "verify"}, hcp.StateDeleted},
	} {
		for _, step := range c.steps {
			vm := c.verb + "-at-" + step
			var a hcp.AcceptedView
			power := harness.With("power", "running")
			if c.from == hcp.StateStopped {
				power = harness.With("power", "stopped")
			}
			if c.from != "" {
				w.P.Made(t, vm, power)
			}
			slow(t, w, 400*time.Millisecond)
			switch c.verb {
			case "create":
				a = w.P.Create(t, vm)
			case "delete":
				a = harness.Accepted(t, w.P.Delete("/vms/"+vm))
			default:
				a = harness.Accepted(t, w.P.Post("/vms/"+vm+"/"+c.verb, "", nil))
			}
			if why := reaches(w, a, step); why != "" {
				t.Fatalf("%s, step %s: %s", c.verb, step, why)
			}
			w.Kill()
			w.Valve.Open()
			kills++
			ok(t, w.Sim.Clear(t.Context()))
			w.Restart()
			w.P.Succeeds(t, a.JobID, 60*time.Second)
			if c.to == hcp.StateDeleted {
				w.P.Gone(t, a.ResourceID, 5*time.Second)
			} else if v := w.P.VM(t, vm); v.State != c.to || v.Activity != "" {
				t.Errorf("%s, killed at %s: the VM is %s, activity %q, want %s", c.verb, step, v.State, v.Activity, c.to)
			}
			w.CheckSums()
		}
	}
	t.Logf("%d kills", kills)
}
