package e2e

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// S10: two VMs whose names differed after the 63rd character got the same host name.
func TestHostnamesAreDistinctAndNeverDerivedAgain(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	long := strings.Repeat("x", 62)
	first, second := w.P.Made(t, long+"-1"), w.P.Made(t, long+"-2")
	if first.Hostname == second.Hostname {
		t.Errorf("both VMs have the host name %s", first.Hostname)
	}
	done(t, patchAs(t, w.P, "/vms/"+string(first.ID), "application/json", `{"name":"renamed"}`))
	w.Kill()
	w.Restart()
	if got := w.P.VM(t, "renamed").Hostname; got != first.Hostname {
		t.Errorf("the host name changed from %s to %s", first.Hostname, got)
	}
}
