package vm

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// enqueue appends a new job behind those that live.
func (t *turn) enqueue(kind hcp.JobKind, params hcp.JobParams) *hcp.Job {
	vm := &t.st.VM
	var order int64 = 1
	if t.st.Last != nil {
		order = t.st.Last.Queue + 1
	}
	if n := len(t.st.Jobs); n > 0 {
		order = t.st.Jobs[n-1].Queue + 1
	}
	id := hcp.JobID(t.NewID(hcp.KindJob))
	job := hcp.Job{
		ID: id, Kind: kind, State: hcp.JobQueued, VM: vm.ID, VMName: vm.Name,
		Region: vm.Region, Zone: vm.Zone, Cluster: vm.Cluster, Org: vm.Org, Project: vm.Project, Owner: vm.Owner,
		Params: params, Requests: []hcp.Request{t.request()}, Phase: hcp.PhaseForward, Steps: t.Kinds[kind].Initial(),
		Queue: order, CreatedAt: t.now, Deadline: t.now.Add(t.Policy.JobTimeout), TraceID: cmp.Or(t.call.TraceID, id.TraceID()), RetryOf: t.retried,
	}
	t.st.Jobs = append(t.st.Jobs, job)
	t.dirty[job.ID] = true
	queued := &t.st.Jobs[len(t.st.Jobs)-1]
	if len(t.st.Jobs) > 1 { // alone it starts in the same commit, and job.started tells
		t.event(hcp.EventJobQueued, queued, hcp.EventData{})
	}
	return queued
}

// startHead gives the first job the turn.
func (t *turn) startHead() {
	job := t.head()
	job.State, job.StartedAt, job.Step = hcp.JobRunning, t.now, 0
	if job.Params.Flavor != nil {
		was := t.st.VM.Flavor
		job.Params.Was = &was
	}
	t.audit(hcp.AuditJobStarted, job, string(hcp.JobRunning))
	t.beginStep(job, 0)
	t.event(hcp.EventJobStarted, job, hcp.EventData{})
}

// beginStep makes the intent of step i durable and lets it run after the commit.
func (t *turn) beginStep(job *hcp.Job, i int) {
	step := &job.Steps[i]
	job.Step = i
	job.State = hcp.JobRunning
	if job.Cancel != nil {
		job.State = hcp.JobCancelling
	}
	job.NextAttemptAt = zeroTime
	step.State = hcp.StepRunning
	step.Attempts++
	if step.StartedAt.IsZero() {
		step.StartedAt = t.now
		step.Deadline = earlier(t.now.Add(t.Policy.StepTimeout), job.Deadline)
	}
	if t.Kinds[job.Kind].Steps[i].Makes {
		t.st.VM.CreateIntent = true
		t.sends()
		if step.Unknown && step.LookUntil.IsZero() {
			step.LookUntil = t.now.Add(t.Settle(job.Cluster))
		}
	}
	t.dirty[job.ID] = true
	t.run = &Run{Job: job.ID, Step: i, Mode: job.Params.StopMode}
}

// sends notes that a call is about to go out that makes the machine under its provider id.
func (t *turn) sends() {
	if vm := &t.st.VM; vm.Ref != nil && !slices.Contains(vm.SentRefs, vm.Ref.ID) {
		vm.SentRefs = append(vm.SentRefs, vm.Ref.ID)
	}
}

// isMade closes what was open about how the VM came to its machine. Should a lost call
// of it still come true after the machine's end, that is for a person to judge: what
// looks the same is a backup which somebody brought back under the old id.
func (t *turn) isMade() {
	t.st.VM.LateUntil, t.st.VM.SentRefs, t.st.VM.Took = zeroTime, nil, nil
}

// keepRunning leaves the work that is out at the workers alone.
func (t *turn) keepRunning() {
	if t.run == nil {
		t.run = t.st.Running
	}
}

// finish ends the job that has the turn and gives the turn to the next.
func (t *turn) finish(state hcp.JobState) {
	job := t.head()
	job.State, job.FinishedAt, job.NextAttemptAt = state, t.now, zeroTime
	t.settleVM(job)
	t.ended(*job)
	t.resolve(job)
	t.st.Jobs = t.st.Jobs[1:]
	t.run = nil
	t.nextJob()
}

// nextJob starts the next job, or ends it where the VM can no longer take it.
func (t *turn) nextJob() {
	for len(t.st.Jobs) > 0 {
		switch {
		case t.st.Jobs[0].Kind == hcp.JobDeleteVolume: // needs no machine
			t.startHead()
			return
		case t.st.VM.Lifecycle == hcp.LifecycleDeleted:
			t.finishQueued(0, "deleted")
		case t.st.VM.Lifecycle == hcp.LifecycleError && t.st.Jobs[0].Kind != hcp.JobDelete && t.st.Jobs[0].Kind != hcp.JobUnmanage:
			t.finishQueued(0, "create_failed")
		default:
			t.startHead()
			return
		}
	}
}

// finishQueued cancels a job that has not begun.
func (t *turn) finishQueued(i int, reason string) {
	job := &t.st.Jobs[i]
	job.State, job.FinishedAt = hcp.JobCancelled, t.now
	job.Cancel = &hcp.CancelRequest{Actor: t.call.Actor, Reason: reason, At: t.now}
	job.Error = hcp.Errorf(hcp.CodeCancelled, reason, "the job was cancelled before it started").Fault()
	for s := range job.Steps {
		job.Steps[s].State = hcp.StepSkipped
	}
	t.ended(*job)
	t.st.Jobs = append(t.st.Jobs[:i:i], t.st.Jobs[i+1:]...)
}

// ended records the end of a job.
func (t *turn) ended(job hcp.Job) {
	t.isUnreachable = t.isUnreachable || failedUnreachable(job)
	t.settleSizes(&job)
	t.settleSnapshot(&job)
	t.settleVolume(&job)
	t.settleBin(&job)
	t.settleLateCalls(&job)
	if job.Params.Trigger == hcp.JobTriggerHostReboot && (job.Cancel != nil || job.Abandoned != nil) {
		t.cancelRestart()
	}
	job.Error = job.Error.Final()
	last := job.Clone()
	for i := range last.Steps {
		last.Steps[i].Error = last.Steps[i].Error.Final()
	}
	if !job.StartedAt.IsZero() {
		// What was cancelled before it began says nothing of the VM: the job before it
		// still explains how it stands, and can be tried again.
		if old := t.st.Last; old != nil && old.State == hcp.JobNeedsAttention {
			t.st.Attention = append(slices.Clone(t.st.Attention), *old)
		}
		t.st.Last = &last
		t.noteJobShapes(&job)
		t.st.VM.LastJob = &hcp.LastJob{ID: job.ID, Kind: job.Kind, State: job.State, Error: job.Error, FinishedAt: job.FinishedAt}
	}
	t.done = append(t.done, last)
	delete(t.dirty, job.ID)
	event, audit := hcp.EventJobFailed, hcp.AuditJobFailed
	switch job.State {
	case hcp.JobSucceeded:
		event, audit = hcp.EventJobSucceeded, hcp.AuditJobSucceeded
	case hcp.JobCancelled:
		event = hcp.EventJobCancelled
	case hcp.JobNeedsAttention:
		event = hcp.EventJobAttention
	}
	if job.Abandoned != nil {
		event = hcp.EventJobAbandoned
	}
	t.event(event, &job, hcp.EventData{})
	t.audit(audit, &job, string(job.State))
}

// settleVM draws from a job's end what it means for the VM: lifecycle, quota,
// capacity, conditions.
func (t *turn) settleVM(job *hcp.Job) {
	vm := &t.st.VM
	t.isLeft = (job.Abandoned != nil || job.State == hcp.JobSucceeded) && (job.Kind == hcp.JobUnmanage || leftMoreThanDisks(job))
	if job.Abandoned != nil && job.Kind != hcp.JobCreate {
		t.letGo(job)
		return
	}
	ok := job.State == hcp.JobSucceeded
	left := job.State == hcp.JobNeedsAttention
	if left {
		kind := "leftover"
		if vm.Holding {
			kind = "residue" // named residue keeps its quota and room until it is gone
		}
		vm.SetCondition(hcp.Condition{Type: kind, Reason: string(faultCode(job)), Since: t.now,
			Message: "the VM may have leftover resources on the hypervisor; see the job for details"})
	}
	switch job.Kind {
	case hcp.JobCreate:
		if ok {
			t.move(hcp.TriggerCreated)
			t.isMade()
			return
		}
		if vm.Lifecycle != hcp.LifecycleError { // it is already, when an undo that gave up was gone on with
			t.move(hcp.TriggerCreateFailed)
		}
		if vm.Lifecycle == hcp.LifecycleError {
			vm.SetCondition(hcp.Condition{Type: createFailed, Reason: string(faultCode(job)), Message: faultText(job), Since: t.now})
		}
		switch {
		case job.Abandoned != nil:
			t.letGo(job)
		case !left:
			vm.Ref = nil // undone, or no more than reserved
			t.release()
		}
	case hcp.JobDelete:
		if !ok {
			t.move(hcp.TriggerDeleteFailed)
			return
		}
		t.move(hcp.TriggerDeleted)
		vm.DeletedAt, vm.Power, vm.Conditions = t.now, hcp.PowerStopped, nil
		t.dropMissingVolumes()
		t.release()
		t.commit.DropObserved = append(t.commit.DropObserved, vm.ID)
	case hcp.JobAdopt:
		t.settleAdopt(job)
	case hcp.JobUnmanage:
		if ok {
			t.released()
		}
	case hcp.JobCleanup:
		if ok {
			vm.ClearCondition("residue")
			vm.ClearCondition("leftover")
			t.release()
		}
	default:
		t.settleMachine(job)
	}
}

// settleMachine draws from the end of a job that needs the VM's machine whether there is
// one: a job looks at it more closely than any list.
func (t *turn) settleMachine(job *hcp.Job) {
	e := job.Error
	switch {
	case job.Kind == hcp.JobStop && job.State == hcp.JobSucceeded: // the next sweep knows whose was off
	case job.State == hcp.JobSucceeded:
		t.st.VM.ClearCondition("missing")
	case e == nil || t.st.VM.Lifecycle != hcp.LifecycleActive:
	case e.Reason == "missing" && t.st.VM.HasChangedID(): // only an inventory scan can tell otherwise
	case e.Reason == "missing", e.Reason == "foreign_object":
		t.missing(e.Reason == "foreign_object")
	}
}

// missing notes that the VM's machine is not there any more, as far as a healthy
// provider can tell: what it was seen as last is no power it can have. Who removed it
// the store may not know: it may be older than that.
func (t *turn) missing(isReplaced bool) {
	c := hcp.Condition{Type: "missing", Reason: "not_found", Since: t.now,
		Message: "the VM no longer exists on the hypervisor, and HCP has no record of deleting it"}
	if isReplaced {
		c.Reason = "unmarked"
		c.Message = "the VM with this ID on the hypervisor has no matching ownership marker: either the marker was removed or it is a different VM; HCP will not change it"
	}
	t.st.VM.Power, t.st.VM.PowerAt = hcp.PowerUnknown, t.now
	t.st.VM.SetCondition(c)
}

// move takes a lifecycle edge; the table has all that can happen here.
func (t *turn) move(on hcp.Trigger) {
	next, err := t.st.VM.Lifecycle.Next(on)
	if err != nil {
		panic("lifecycle table lacks an edge: " + err.Error())
	}
	t.st.VM.Lifecycle = next
}

func faultCode(j *hcp.Job) hcp.Code {
	if j.Error == nil {
		return hcp.CodeCancelled
	}
	return j.Error.Code
}

func faultText(j *hcp.Job) string {
	if j.Error == nil {
		return "the create was cancelled"
	}
	return j.Error.Message
}
