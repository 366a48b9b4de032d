package command

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// DZ11: the progress was silent about what a step waited for, and listed steps that had no work.
func TestProgressNamesTheWaitAndOmitsStepsWithoutWork(t *testing.T) {
	job := hcp.Job{Kind: "database.update", VMName: "orders", State: hcp.JobRunning, Step: 2, Steps: []hcp.Step{
		{Name: "plan", State: hcp.StepSucceeded, Wait: "an earlier wait"},
		{Name: "stop_member_1", State: hcp.StepSucceeded, Note: hcp.NoteNotNeeded},
		{Name: "start_members", State: hcp.StepRunning, Wait: "member m1 has not reported"},
	}}
	var out strings.Builder
	(&plainProgress{w: &out, now: time.Now, seen: map[string]string{}}).Update(job.View())
	const want = "orders: database.update: running\norders: plan: succeeded\norders: start_members: running: member m1 has not reported\n"
	if out.String() != want {
		t.Errorf("the progress is:\n%s", out.String())
	}
}
