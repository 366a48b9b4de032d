package node

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// CP13: a create failed if the image had been copied again between its provider call and its report.
func TestACreateRepeatsItsCallForANewerImageCopy(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		failures int
		inTask   bool
		want     hcp.JobState
		reports  int64 // that name the current copy
	}{
		"the call fails":         {1, false, hcp.JobSucceeded, 0},
		"the task fails":         {1, true, hcp.JobSucceeded, 0},
		"the new copy is absent": {simapi.Forever, false, hcp.JobFailed, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newGround(t)
			current := hcp.ImageCopyRef{Artefact: "tiny-bios", ReadyAt: b.clock.Now()}
			var reports atomic.Int64
			report := func(_ context.Context, _ hcp.ImageID, _ hcp.ClusterID, seen hcp.ImageCopyRef) (hcp.ImageCopyRef, bool) {
				if current.Replaces(seen) {
					return current, false
				}
				reports.Add(1)
				return hcp.ImageCopyRef{}, false
			}
			b.configure = func(d *Deps) { d.ReportImageLoss = report }
			b.start()
			t.Cleanup(b.stop)
			b.register()
			fail := b.sim.Fail
			if tc.inTask {
				fail = b.sim.FailInTask
			}
			b.must(fail(t.Context(), simapi.OpClone, simapi.CodeNoImage, tc.failures))
			if job := b.final(b.create("web").Job); job.State != tc.want || reports.Load() != tc.reports {
				t.Errorf("%s after %d losses; error %+v", stepsOf(job), reports.Load(), job.Error)
			}
			b.balanced()
		})
	}
}
