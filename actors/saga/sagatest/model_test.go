package sagatest_test

import (
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// model is what HCP promises, in small: which commands it takes, in which order their
// jobs end, how they may end, and what a VM is then. It knows nothing of steps,
// commits, retries or processes.
type model struct {
	w   *sagatest.World
	vms []*modelVM
}

type modelVM struct {
	id        hcp.VMID
	lifecycle hcp.Lifecycle
	power     hcp.Power
	queue     []*modelJob
	last      *modelJob
	// isTampered: somebody acted behind HCP's back, or a call came late. Its jobs may fail.
	isTampered bool
	cameLate   bool // a call of it came late
	// isUndoing: the create that has the turn takes back what it did.
	isUndoing bool
}

type modelJob struct {
	id          hcp.JobID
	kind        hcp.JobKind
	isStarting  bool // create: the VM runs in the end
	isCancelled bool // somebody asked for its end
	isHarmed    bool // the provider lied or refused, or the wall clock ran ahead of it
	isAbandoned bool
	isIdle      bool         // it was ended before it began
	state       hcp.JobState // when it has ended
}

// maxQueue is how many jobs may wait behind the one that has the turn.
const maxQueue = 8

func (v *modelVM) head() *modelJob {
	if len(v.queue) == 0 {
		return nil
	}
	return v.queue[0]
}

// afterQueue is where the VM stands when all that was asked for has worked.
func (v *modelVM) afterQueue() (isActive bool, power hcp.Power) {
	isActive, power = v.lifecycle == hcp.LifecycleActive, v.power
	for _, j := range v.queue {
		switch {
		case j.kind == hcp.JobCreate && !j.isCancelled && !v.isUndoing:
			isActive, power = true, hcp.PowerStopped
			if j.isStarting {
				power = hcp.PowerRunning
			}
		case j.kind == hcp.JobStart || j.kind == hcp.JobReboot:
			power = hcp.PowerRunning
		case j.kind == hcp.JobStop:
			power = hcp.PowerStopped
		}
	}
	return isActive, power
}

// verdict is what the model says of a command: refused for a reason, a job that it
// joins, or a new one of a kind.
type verdict struct {
	refused string
	join    *modelJob
	kind    hcp.JobKind // of a new job; empty: the command makes none
}

var kindOf = map[hcp.Verb]hcp.JobKind{hcp.VerbStart: hcp.JobStart, hcp.VerbStop: hcp.JobStop, hcp.VerbReboot: hcp.JobReboot, hcp.VerbRefresh: hcp.JobRefresh}

// judge says what becomes of a command.
func (v *modelVM) judge(verb hcp.Verb, job *modelJob) verdict {
	if v.lifecycle == hcp.LifecycleDeleted && verb != hcp.VerbAbandon {
		return verdict{refused: "not_found"}
	}
	switch verb {
	case hcp.VerbDelete:
		if i := slices.IndexFunc(v.queue, func(j *modelJob) bool { return j.kind == hcp.JobDelete }); i >= 0 {
			return verdict{join: v.queue[i]}
		}
		return verdict{kind: hcp.JobDelete}
	case hcp.VerbCancel:
		switch {
		case job == nil || !slices.Contains(v.queue, job):
			return verdict{refused: "job_over"}
		case job.kind == hcp.JobDelete || job.kind == hcp.JobCleanup:
			return verdict{refused: "not_cancellable"}
		}
		return verdict{}
	case hcp.VerbAbandon:
		if job == nil || !slices.Contains(v.queue, job) && (job != v.last || job.state != hcp.JobNeedsAttention) {
			return verdict{refused: "job_over"}
		}
		return verdict{}
	case hcp.VerbRetryUndo:
		switch {
		case len(v.queue) > 0:
			return verdict{refused: "job_running"}
		case job == nil:
			return verdict{refused: "not_last_job"}
		case job.kind != hcp.JobCreate || job.state != hcp.JobNeedsAttention:
			return verdict{refused: "nothing_to_undo"}
		}
		return verdict{}
	case hcp.VerbRetry:
		return v.judgeRetry(job)
	}
	return v.judgeVerb(kindOf[verb])
}

func (v *modelVM) judgeRetry(job *modelJob) verdict {
	switch {
	case len(v.queue) > 0:
		return verdict{refused: "job_running"}
	case job == nil:
		return verdict{refused: "not_last_job"}
	case job.state == hcp.JobSucceeded, job.kind == hcp.JobCleanup:
		return verdict{refused: "not_retryable"}
	case job.kind == hcp.JobCreate || job.kind == hcp.JobDelete:
		return verdict{kind: job.kind}
	}
	return v.judgeVerb(job.kind)
}

func (v *modelVM) judgeVerb(kind hcp.JobKind) verdict {
	if n := len(v.queue); n > 0 {
		if last := v.queue[n-1]; last.kind == kind && !last.isCancelled {
			return verdict{join: last}
		}
	}
	isActive, power := v.afterQueue()
	done := map[hcp.JobKind]hcp.Power{hcp.JobStart: hcp.PowerRunning, hcp.JobStop: hcp.PowerStopped}[kind]
	switch {
	case kind == hcp.JobRefresh:
	case !isActive:
		return verdict{refused: "wrong_lifecycle"}
	case done == power:
		return verdict{refused: "already_in_state"}
	case kind == hcp.JobReboot && power != hcp.PowerRunning && power != hcp.PowerUnknown:
		return verdict{refused: "wrong_power"}
	}
	if len(v.queue) > maxQueue {
		return verdict{refused: "queue_full"}
	}
	return verdict{kind: kind}
}

// accept makes a command that was taken part of the model.
func (v *modelVM) accept(verb hcp.Verb, is verdict, job *modelJob, id hcp.JobID) {
	switch {
	case is.kind != "":
		fresh := &modelJob{id: id, kind: is.kind, isHarmed: v.isTampered}
		if is.kind == hcp.JobDelete {
			v.lifecycle = hcp.LifecycleDeleting
			for i, j := range v.queue {
				j.isCancelled, j.isIdle = true, i > 0
			}
		}
		if is.kind == hcp.JobCreate {
			v.lifecycle = hcp.LifecycleCreating
			fresh.isStarting = verb == hcp.VerbCreate || job.isStarting
		}
		v.queue = append(v.queue, fresh)
	case verb == hcp.VerbCancel:
		job.isCancelled = true
	case verb == hcp.VerbAbandon:
		job.isAbandoned = true
		job.isIdle = job != v.head() && slices.Contains(v.queue, job)
		if job == v.last && !slices.Contains(v.queue, job) {
			v.end(job, hcp.JobFailed)
		}
	case verb == hcp.VerbRetryUndo:
		v.queue, v.last = []*modelJob{job}, nil
		job.isHarmed, job.isCancelled = true, true // it ends as it may, but not in success
	}
}

// mayEnd says what is wrong with the way a job ended; empty: nothing.
func (v *modelVM) mayEnd(j *modelJob, state hcp.JobState) string {
	isLoss := state == hcp.JobFailed
	if j.kind == hcp.JobDelete || j.kind == hcp.JobCleanup {
		isLoss = state == hcp.JobNeedsAttention
	} else if j.kind == hcp.JobCreate {
		isLoss = isLoss || state == hcp.JobNeedsAttention
	}
	switch {
	case j.isAbandoned && (state == hcp.JobFailed || state == hcp.JobCancelled):
	case state == hcp.JobSucceeded:
	case j.isCancelled && state == hcp.JobCancelled:
	case j.isHarmed && isLoss:
	default:
		return fmt.Sprintf("%s ended as %s; cancelled %v, harmed %v, abandoned %v", j.kind, state, j.isCancelled, j.isHarmed, j.isAbandoned)
	}
	return ""
}

// end draws from a job's end what the VM is now.
func (v *modelVM) end(j *modelJob, state hcp.JobState) {
	if j.state = state; !j.isIdle {
		v.last = j
	}
	isDone := state == hcp.JobSucceeded
	switch j.kind {
	case hcp.JobCreate:
		switch {
		case v.lifecycle != hcp.LifecycleCreating: // being deleted, or an undo that went on
		case isDone:
			v.lifecycle = hcp.LifecycleActive
		default:
			v.lifecycle = hcp.LifecycleError
		}
	case hcp.JobDelete:
		if v.lifecycle = hcp.LifecycleError; isDone || j.isAbandoned {
			v.lifecycle = hcp.LifecycleDeleted
		} else {
			v.isTampered = true // the machine may be gone
		}
	}
	if j.isIdle {
		return
	}
	// What waits behind it and can no longer be done is ended.
	for _, behind := range v.queue {
		if v.lifecycle != hcp.LifecycleDeleted && (v.lifecycle != hcp.LifecycleError || behind.kind == hcp.JobDelete) {
			break
		}
		behind.isCancelled, behind.isIdle = true, true
	}
}

// sync follows the jobs that ended, in their order, and compares.
func (m *model) sync() string {
	for _, v := range m.vms {
		st, ok := m.w.VM(v.id)
		if !ok {
			return fmt.Sprintf("%s is gone", v.id.Short())
		}
		if problem := m.follow(v, st.Jobs); problem != "" {
			return v.id.Short() + ": " + problem
		}
		if l := st.Last; l != nil && l.Kind == hcp.JobCleanup && (v.last == nil || v.last.id != l.ID) {
			v.end(&modelJob{id: l.ID, kind: l.Kind}, l.State) // it came and went between two looks
		}
		if st.VM.Lifecycle != v.lifecycle {
			return fmt.Sprintf("%s is %s, the model says %s", v.id.Short(), st.VM.Lifecycle, v.lifecycle)
		}
		v.isUndoing = st.VM.Activity == hcp.ActivityUndo
		v.power = st.VM.Power // Check compares it with the machine's when all is at rest
	}
	return ""
}

// follow takes in the jobs of one VM.
func (m *model) follow(v *modelVM, open []hcp.Job) string {
	lives := func(id hcp.JobID) bool { return slices.ContainsFunc(open, func(j hcp.Job) bool { return j.ID == id }) }
	for i := 0; i < len(v.queue); {
		j := v.queue[i]
		if lives(j.id) {
			i++
			continue
		}
		job := m.w.Job(j.id)
		if !job.State.Final() {
			return fmt.Sprintf("%s was lost: %s", j.kind, sagatest.Steps(job))
		}
		if i > 0 && !j.isCancelled && !j.isAbandoned && v.head().state == "" && v.lifecycle == hcp.LifecycleActive {
			return fmt.Sprintf("%s overtook %s", j.kind, v.head().kind)
		}
		if problem := v.mayEnd(j, job.State); problem != "" {
			return problem + ": " + sagatest.Steps(job)
		}
		j.isIdle = j.isIdle || i > 0
		v.queue = slices.Delete(v.queue, i, i+1)
		v.end(j, job.State)
	}
	for _, j := range open {
		if slices.ContainsFunc(v.queue, func(known *modelJob) bool { return known.id == j.ID }) {
			continue
		}
		if j.Kind != hcp.JobCleanup || v.lifecycle != hcp.LifecycleError && v.lifecycle != hcp.LifecycleDeleted {
			return fmt.Sprintf("nobody asked for %s", j.Kind)
		}
		v.queue = append(v.queue, &modelJob{id: j.ID, kind: j.Kind, isHarmed: true})
	}
	for i, j := range open {
		if v.queue[i].id != j.ID {
			return fmt.Sprintf("the jobs are not in order: %s at %d", j.Kind, i)
		}
	}
	return ""
}
