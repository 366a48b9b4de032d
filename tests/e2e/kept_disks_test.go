package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// A delete destroyed a disk that somebody had added by hand, or left it without saying so.
func TestDeleteReportsTheDiskThatItKeeps(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		vm := w.P.Made(t, "web")
		_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "add_disk", VM: string(vm.ID), GiB: 3})
		ok(t, err)
		code, _, errOut := hcpctl(t, w, "vm", "delete", "web", "--now", "--yes")
		_, advice, _ := strings.Cut(errOut, "hcpctl job explain ")
		if code != hcp.ExitOK || advice == "" {
			t.Fatalf("exit %d, want success with a warning about the disk:\n%s", code, errOut)
		}
		job := w.P.Succeeds(t, hcp.JobID(strings.Fields(advice)[0]), 60*time.Second)
		if len(job.Residue) != 1 || job.Residue[0].Kind != hcp.ResidueDisk {
			t.Fatalf("want one kept disk: %s", harness.DescribeJob(job))
		}
		list, err := w.Sim.List(t.Context())
		ok(t, err)
		if len(list.Volumes) != 1 || list.Volumes[0].GiB != 3 || machines(t, w) != 0 {
			t.Fatalf("the provider has the volumes %+v and %d machines, want only the added disk", list.Volumes, machines(t, w))
		}
		var events string
		harness.Eventually(t, 60*time.Second, "the history has the delete", func() string {
			if events = string(w.P.Get("/history").Body); !strings.Contains(events, string(hcp.EventResourceDeleted)) {
				return events
			}
			return ""
		})
		if strings.Contains(events, "machine_left") {
			t.Errorf("an event says that the machine was left, but only a disk was: %s", events)
		}
		disk := list.Volumes[0].ID
		if _, out, errOut := hcpctlAs(t, w, w.Ready.OpsToken, "job", "explain", string(job.ID)); !strings.Contains(out, disk) {
			t.Errorf("the operator is not told of %s:\n%s%s", disk, out, errOut)
		}
		for _, verb := range []string{"explain", "describe"} {
			if _, out, errOut := hcpctl(t, w, "job", verb, string(job.ID)); strings.Contains(out, disk) || !strings.Contains(out, "disk web") {
				t.Errorf("job %s must show a tenant the residue without the provider's name:\n%s%s", verb, out, errOut)
			}
		}
	})
}
