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

// createVolumeLate lets the creation of a volume fail, and then take effect. It returns the failed job.
func createVolumeLate(t *testing.T, w *harness.World) hcp.JobID {
	t.Helper()
	w.P.Made(t, "web")
	ok(t, w.Sim.Hang(t.Context(), simapi.OpCreateVolume, 1))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpCreateVolume, "400", 1))
	id := harness.Accepted(t, w.P.Post("/vms/web/volumes", "", map[string]any{"name": "data", "size_gib": 1})).JobID
	harness.Eventually(t, time.Minute, "the call hangs", func() string {
		if c, err := w.Sim.Count(t.Context(), simapi.OpCreateVolume); err != nil || c.Calls == 0 {
			return fmt.Sprint(c, err)
		}
		return ""
	})
	w.Kill() // The second attempt fails while the first is still under way.
	w.Restart()
	if j := w.P.Ends(t, id, time.Minute); j.State != hcp.JobFailed || len(j.Residue) > 0 {
		t.Fatalf("want a failed job without residue: %s", harness.DescribeJob(j))
	}
	release(t, w, simapi.OpCreateVolume)
	return id
}

// awaitLateCleanup waits for the end of the job that deletes a late volume.
func awaitLateCleanup(t *testing.T, w *harness.World) (cleanup hcp.JobView) {
	t.Helper()
	harness.Eventually(t, 2*time.Minute, "the late volume is found", func() string {
		if last := w.P.VM(t, "web").LastJob; last == nil || last.Kind != hcp.JobDeleteVolume {
			return fmt.Sprintf("the last job is %+v", last)
		}
		return ""
	})
	return w.P.Job(t, w.P.VM(t, "web").LastJob.ID)
}

// CP6: a volume that appeared after its job had failed stayed on the hypervisor. On Hyper-V it was a temporary file.
func TestALateVolumeIsDeleted(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		id := createVolumeLate(t, w)
		if j := awaitLateCleanup(t, w); j.State != hcp.JobSucceeded || j.Trigger != hcp.JobTriggerLateEffect {
			t.Errorf("the cleanup: %s", harness.DescribeJob(j))
		}
		if j := w.P.Job(t, id); j.State != hcp.JobFailed || len(j.Residue) > 0 {
			t.Errorf("after the cleanup: %s", harness.DescribeJob(j))
		}
	})
}

// CP6: a late volume was in no residue and no status.
func TestALateVolumeThatCannotBeDeletedIsReported(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	ok(t, w.Sim.Fail(t.Context(), simapi.OpDeleteVolume, "400", 1))
	id := createVolumeLate(t, w)
	awaitLateCleanup(t, w)
	j := w.P.Job(t, id)
	if j.State != hcp.JobNeedsAttention || len(j.Residue) != 1 || j.Residue[0].Kind != "volume" {
		t.Fatalf("want the volume as residue: %s", harness.DescribeJob(j))
	}
	harness.Eventually(t, time.Minute, "the status reports the job", func() string {
		attention := systemStatus(t, w.Ops).Attention
		if !slices.ContainsFunc(attention, func(a v1.Attention) bool { return a.Reason == "jobs_need_attention" }) {
			return fmt.Sprint(attention)
		}
		return ""
	})
	w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/web/volumes/"+j.Residue[0].Name)).JobID, time.Minute)
	if j := w.P.Job(t, id); j.State != hcp.JobFailed || len(j.Residue) > 0 {
		t.Errorf("after the volume was deleted: %s", harness.DescribeJob(j))
	}
}
