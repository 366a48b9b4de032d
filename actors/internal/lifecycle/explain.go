package lifecycle

import (
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// explain says what a resource's job waits for, or how its last one ended. The API adds the blocking child.
func explain(k kind.Kind, st state, freezes hcp.Freezes, now time.Time) hcp.Explanation {
	x := st.Explain()
	x.VM, x.State, x.LastJob = hcp.VMID(st.ID), hcp.State(st.State), st.LastJob
	job := st.Head()
	switch {
	case job != nil:
		explainJob(&x, k, st.Queue, freezes.Of(job.Cluster, job.Project, job.Kind), now)
	case st.Last != nil && st.Last.State != hcp.JobSucceeded:
		x.Job, x.MayDo = new(st.Last.View()), st.Last.Remedies()
		if st.Last.Abandoned != nil && leftChildren(k, st.Last) { // It can be neither retried nor rolled back.
			x.MayDo = []string{}
		}
		if isUnchecked(st.Meta) {
			x.MayDo = []string{"check the data, and update the " + k.Noun + " to keep it"}
		}
		x.Summary = fmt.Sprintf("the %s is in state %s; its last job %s", k.Noun, st.State, st.Last.Ending())
	default:
		x.Summary = fmt.Sprintf("the %s is %s and has no active job", k.Noun, st.State)
	}
	for _, c := range st.Conditions {
		x.Summary += "; " + c.Message
	}
	// Beside a condition, a delete would read as its remedy.
	isTroubled := st.State == hcp.ResourceActive && len(st.Conditions) > 0
	if !k.Ops && st.Parent == "" && st.State != hcp.ResourceDeleting && !isTroubled {
		x.MayDo = append(x.MayDo, "delete the "+k.Noun)
	}
	return x
}

func explainJob(x *hcp.Explanation, k kind.Kind, q engine.Queue, freeze *hcp.Freeze, now time.Time) {
	job, why, remedy := q.Head(), "the step is running", "wait"
	switch {
	case freeze != nil:
		x.HeldBy = freeze.Hold()
		why, remedy = x.HeldBy.Text, freeze.Remedy()
	case !job.NextAttemptAt.IsZero() && job.Current().Error != nil:
		x.HeldBy, why = engine.HeldByRetry(job, now)
	case k.Steps(job.Kind)[job.Step].DeletesChildren, job.Phase == hcp.PhaseUndo && k.Steps(job.Kind)[job.Step].Do == nil:
		why = "it is waiting for its children to be deleted"
	case k.Steps(job.Kind)[job.Step].Do == nil, k.Ops && len(job.Children) > 0:
		why = "it is waiting for its children"
	}
	q.Summarize(x, why, now)
	if x.MayDo = append(x.MayDo, remedy); engine.IsCancellable(job) {
		x.MayDo = append(x.MayDo, "cancel the job")
	}
	x.MayDo = append(x.MayDo, hcp.AsOperator+"abandon the job")
}
