package vm

import (
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A job that needs a person does so until what it left is gone, or an operator has
// ended it. It need not be the VM's last job by then: those before it are in
// State.Attention.

// resolve ends the need of older jobs when the end of this one proves that nothing
// is left of them.
func (t *turn) resolve(by *hcp.Job) {
	var remaining []hcp.Job
	for _, j := range t.st.Attention {
		isCleared, text := t.clears(by), "leftover resources were removed: %s %s cleaned them up"
		if hasLateResidue(j) {
			isCleared, text = t.clearsLateResidue(by, &j), "the late effect was resolved by %s %s"
		}
		if !isCleared {
			remaining = append(remaining, j)
			continue
		}
		old := j.Clone()
		old.State, old.Residue = hcp.JobFailed, keptDisks(&old)
		if old.Cancel != nil {
			old.State = hcp.JobCancelled
		}
		old.AddTrail(t.now, fmt.Sprintf(text, by.Kind, by.ID))
		t.commit.Jobs = append(t.commit.Jobs, old)
	}
	t.st.Attention = remaining
}

// clears reports whether what older jobs left is gone, or the VM's machine, now that
// the job has ended.
func (t *turn) clears(job *hcp.Job) bool {
	if job.Abandoned != nil {
		return false
	}
	switch job.Kind {
	case hcp.JobCreate: // it looks for what is there before it makes anything, and its undo finds all that is
		return job.State == hcp.JobSucceeded || job.State != hcp.JobNeedsAttention && !t.st.VM.CreateIntent
	case hcp.JobDelete, hcp.JobCleanup, hcp.JobUnmanage:
		return job.State == hcp.JobSucceeded
	}
	return false
}

// abandonEnded ends the need of a job that had given up, and of the VM's others when
// nobody but the operator is at what they left.
func (t *turn) abandonEnded(id hcp.JobID, word *hcp.Abandonment) (job hcp.Job, found bool) {
	needs := func(j *hcp.Job) bool { return j != nil && j.State == hcp.JobNeedsAttention }
	if last := t.st.Last; needs(last) && last.ID == id {
		job = t.giveUp(*last, word)
		t.st.Last = &job
		if named := t.st.VM.LastJob; named != nil && named.ID == id {
			named.State = job.State
		}
	} else {
		i := slices.IndexFunc(t.st.Attention, func(j hcp.Job) bool { return j.ID == id })
		if i < 0 {
			return job, false
		}
		job = t.giveUp(t.st.Attention[i], word)
		t.st.Attention = slices.Delete(slices.Clone(t.st.Attention), i, i+1)
	}
	// A job that lives and is no mere look has taken the VM over, and so has a later one
	// that gave up.
	isTaken := slices.ContainsFunc(t.st.Jobs, func(j hcp.Job) bool { return !onlyLooked(j.Kind) })
	if !isTaken && !needs(t.st.Last) && t.st.VM.Lifecycle != hcp.LifecycleDeleted {
		t.letGo(&job)
	}
	return job, true
}

// giveUp ends a job that had given up, by an operator's word.
func (t *turn) giveUp(job hcp.Job, word *hcp.Abandonment) hcp.Job {
	job = job.Clone()
	job.State, job.Abandoned = hcp.JobFailed, word
	job.AddTrail(t.now, "abandoned after its retries were exhausted")
	t.done = append(t.done, job)
	t.event(hcp.EventJobAbandoned, &job, hcp.EventData{})
	return job
}

// giveUpOthers ends what else needs attention when the operator has taken over all
// that the VM may have left.
func (t *turn) giveUpOthers(word *hcp.Abandonment) {
	for _, j := range t.st.Attention {
		t.giveUp(j, word)
	}
	t.st.Attention = nil
}

// isMaking reports whether a call of the job may still be under way that makes the
// machine, or marks it.
func (t *turn) isMaking(job *hcp.Job) bool {
	step, def := job.Current(), t.Kinds[job.Kind].Steps[job.Step]
	if !def.Makes && (job.Kind != hcp.JobAdopt || def.Undo == nil) {
		return false
	}
	return step.Task != nil || step.Unknown || job.Phase == hcp.PhaseForward && t.st.Running != nil
}
