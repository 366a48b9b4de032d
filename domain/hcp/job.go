package hcp

import (
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// JobKind names what a job does: "vm.create".
type JobKind string

const (
	JobCreate  JobKind = "vm.create"
	JobStart   JobKind = "vm.start"
	JobStop    JobKind = "vm.stop"
	JobReboot  JobKind = "vm.reboot"
	JobDelete  JobKind = "vm.delete"
	JobRefresh JobKind = "vm.refresh" // reads the provider, changes nothing there
	JobCleanup JobKind = "vm.cleanup" // removes residue of a failed or deleted VM
	JobResize  JobKind = "vm.resize"
	JobPause   JobKind = "vm.pause"
	JobSuspend JobKind = "vm.suspend"
	JobResume  JobKind = "vm.resume"
	// JobSnapshot takes one; the next two revert to one and delete one.
	JobSnapshot       JobKind = "vm.snapshot"
	JobRevert         JobKind = "vm.revert"
	JobDeleteSnapshot JobKind = "vm.delete_snapshot"
	// JobAdopt puts a machine that HCP did not make under its marker.
	JobAdopt JobKind = "vm.adopt"
	// JobUnmanage takes the marker off and leaves the machine as it is.
	JobUnmanage JobKind = "vm.unmanage"
	// JobBin puts a deleted VM off, which goes into its project's recycle bin.
	JobBin JobKind = "vm.bin"

	// JobMigrate relocates a VM within its cluster, and JobMove to another cluster.
	JobMigrate      JobKind = "vm.migrate"
	JobMove         JobKind = "vm.move"
	JobConfirmMove  JobKind = "vm.confirm_move"
	JobRollBackMove JobKind = "vm.roll_back_move"
	// JobReconcileMove retires a counterpart again, and removes the mark from the VM itself. Only HCP asks for it.
	JobReconcileMove JobKind = "vm.reconcile_move"

	JobCreateVolume JobKind = "vm.create_volume"
	JobAttachVolume JobKind = "vm.attach_volume"
	JobDetachVolume JobKind = "vm.detach_volume"
	JobGrowVolume   JobKind = "vm.grow_volume"
	JobDeleteVolume JobKind = "vm.delete_volume"
)

// VolumeJobs lists the kinds that are about one data volume.
func VolumeJobs() []JobKind {
	return []JobKind{JobCreateVolume, JobAttachVolume, JobDetachVolume, JobGrowVolume, JobDeleteVolume}
}

// ActivityUndo is a VM's activity while the job that has the turn takes back what
// it did.
const ActivityUndo JobKind = "undo"

// JobKinds lists every kind.
func JobKinds() []JobKind {
	return slices.Concat([]JobKind{JobCreate, JobStart, JobStop, JobReboot, JobDelete, JobRefresh, JobCleanup, JobAdopt, JobUnmanage,
		JobResize, JobSnapshot, JobRevert, JobDeleteSnapshot, JobPause, JobSuspend, JobResume, JobBin}, VolumeJobs(),
		[]JobKind{JobMigrate, JobMove, JobConfirmMove, JobRollBackMove, JobReconcileMove}, []JobKind{JobAddNIC, JobRemoveNIC},
		[]JobKind{JobClone, JobHoldForClone, JobRebuild}, []JobKind{JobInsertISO, JobEjectISO, JobCapture, JobSetSecurityGroups},
		[]JobKind{JobBackup, JobRestoreBackup, JobRestoreInPlace}, []JobKind{JobMigrateDisk, JobMigrateVolume, JobSetHA})
}

// Word is the verb alone: "create".
func (k JobKind) Word() string { _, w, _ := strings.Cut(string(k), "."); return w }

// JobState is queued, running, waiting or cancelling, or one of the final four.
type JobState string

const (
	JobQueued         JobState = "queued"
	JobRunning        JobState = "running"
	JobWaiting        JobState = "waiting" // for a next attempt, see NextAttemptAt
	JobCancelling     JobState = "cancelling"
	JobSucceeded      JobState = "succeeded"
	JobFailed         JobState = "failed"
	JobCancelled      JobState = "cancelled"
	JobNeedsAttention JobState = "needs_attention"
)

// Final reports whether the job has ended.
func (s JobState) Final() bool {
	switch s {
	case JobSucceeded, JobFailed, JobCancelled, JobNeedsAttention:
		return true
	}
	return false
}

// JobStates lists every state.
func JobStates() []JobState {
	return []JobState{JobQueued, JobRunning, JobWaiting, JobCancelling, JobSucceeded, JobFailed, JobCancelled, JobNeedsAttention}
}

// Phase says which way a job goes: doing its steps, or undoing them.
type Phase string

const (
	PhaseForward Phase = "forward"
	PhaseUndo    Phase = "undo"
)

// StepState is the state of one step.
type StepState string

const (
	StepPending    StepState = "pending"
	StepRunning    StepState = "running"
	StepWaiting    StepState = "waiting" // for a next attempt
	StepSucceeded  StepState = "succeeded"
	StepFailed     StepState = "failed"
	StepSkipped    StepState = "skipped"
	StepUndoing    StepState = "undoing"
	StepUndone     StepState = "undone"
	StepUndoFailed StepState = "undo_failed"
)

// Job is one asynchronous piece of work on one resource. For a registered kind, VM and VMName identify
// that resource, and Cluster is its shard.
type Job struct {
	ID       JobID     `json:"id"`
	Kind     JobKind   `json:"kind"`
	State    JobState  `json:"state"`
	VM       VMID      `json:"vm"`
	VMName   string    `json:"vm_name"`
	Service  string    `json:"service,omitempty"`  // of the target's LRN; empty means compute
	LRNType  string    `json:"lrn_type,omitempty"` // of the target's LRN; empty means its kind
	Region   string    `json:"region"`
	Zone     ZoneID    `json:"zone"`
	Cluster  ClusterID `json:"cluster"`
	Org      OrgID     `json:"org"`
	Project  ProjectID `json:"project"`
	Owner    string    `json:"owner"` // of the VM
	Params   JobParams `json:"params,omitzero"`
	Requests []Request `json:"requests"` // who asked, through what; the first made the job

	Phase   Phase          `json:"phase"`
	Step    int            `json:"step"` // index of the current step
	Steps   []Step         `json:"steps"`
	Cancel  *CancelRequest `json:"cancel,omitempty"`
	Error   *Fault         `json:"error,omitempty"`
	Cause   string         `json:"cause,omitempty"` // operators only: the provider's words
	Residue []Residue      `json:"residue,omitempty"`
	// Abandoned says that an operator ended the job: what it left is theirs now.
	Abandoned *Abandonment `json:"abandoned,omitempty"`
	Trail     []TrailEntry `json:"trail,omitempty"` // reason trail, bounded
	// TakenRefs are provider ids that turned out to be in use by strangers; prepare avoids them.
	TakenRefs []string `json:"taken_refs,omitempty"`

	Queue         int64     `json:"queue"` // order among the VM's jobs
	CreatedAt     time.Time `json:"created_at"`
	StartedAt     time.Time `json:"started_at,omitzero"`
	FinishedAt    time.Time `json:"finished_at,omitzero"`
	Deadline      time.Time `json:"deadline"`
	UndoDeadline  time.Time `json:"undo_deadline,omitzero"`
	NextAttemptAt time.Time `json:"next_attempt_at,omitzero"`
	// TraceID is the trace of the call that made the job. What HCP does by itself has one
	// of its own.
	TraceID string `json:"trace_id"`
	// RetryOf is the job that this one tries again; nil for what was asked for anew.
	RetryOf *EarlierJob `json:"retry_of,omitempty"`

	Parent   *Parent `json:"parent,omitempty"`
	Children []Child `json:"children,omitempty"` // The slice is replaced and never changed.
	// Result is what a job of an operator-scope kind has found so far. It is replaced and never changed.
	Result *json.RawMessage `json:"result,omitempty"`
}

// EarlierJob names a job that has ended, and the trace where it is told.
type EarlierJob struct {
	ID      JobID  `json:"id"`
	TraceID string `json:"trace_id"`
}

// StopMode is how a machine is stopped.
type StopMode string

const (
	StopGraceful StopMode = "graceful"
	StopForce    StopMode = "force"
)

// Step is one step of a job as it is stored.
type Step struct {
	Name        string    `json:"name"`
	State       StepState `json:"state"`
	Attempts    int       `json:"attempts"`
	UndoTries   int       `json:"undo_tries,omitempty"`
	UndoBase    int       `json:"undo_base,omitempty"` // undo tries before a person asked for more
	StartedAt   time.Time `json:"started_at,omitzero"`
	FinishedAt  time.Time `json:"finished_at,omitzero"`
	Deadline    time.Time `json:"deadline,omitzero"`
	Cancellable bool      `json:"cancellable"`
	Note        string    `json:"note,omitempty"` // e.g. already_absent
	Error       *Fault    `json:"error,omitempty"`
	Task        *TaskRef  `json:"task,omitempty"` // journalled provider task. Operators only
	// Tasks are the last that the step had at the provider, the one it follows among them.
	Tasks []ProviderTask `json:"tasks,omitempty"`
	// TaskCount is how many provider tasks the step has started.
	TaskCount int `json:"task_count,omitempty"`
	// Unknown is true when the last attempt ended without a known outcome: the next
	// attempt must look before it acts, until LookUntil.
	Unknown   bool      `json:"unknown,omitempty"`
	LookUntil time.Time `json:"look_until,omitzero"`
	// Ended is how the step itself ended, once its undo has begun.
	Ended *StepEnd `json:"ended,omitempty"`
	// Progress is the highest percentage that a long step has reported.
	Progress int `json:"progress,omitempty"`
	// Wait is a clause that names the lock for which the step is waiting. The step does not time out meanwhile.
	Wait string `json:"wait,omitempty"`
}

// StepEnd is the end of a step, or of its undo.
type StepEnd struct {
	State StepState `json:"state"`
	At    time.Time `json:"at"`
	Error *Fault    `json:"error,omitempty"`
}

// TaskRef is a provider task that can be polled after a restart of HCP.
type TaskRef struct {
	ID   string `json:"id"`
	Host string `json:"host,omitempty"`
	Op   string `json:"op"`
	// Call is the driver call that began the task, as metrics and spans name it. Drivers leave it empty.
	Call string `json:"call,omitempty"`
	// Aim is what the task is to bring about, where a step or its undo wants more than
	// one thing of the provider. Drivers leave it empty.
	Aim Aim `json:"aim,omitempty"`
	// SaidDoneAt is since when the provider says done while the machine does not show
	// it. Without an ID nothing is left to poll.
	SaidDoneAt time.Time `json:"said_done_at,omitzero"`
}

// IsWork reports whether the provider is at work on the task, as far as is known.
func (t *TaskRef) IsWork() bool { return t != nil && t.ID != "" && t.Aim != AimShutdown }

// Request is one call that asked for the job.
type Request struct {
	Actor     string    `json:"actor"`
	Via       string    `json:"via"` // "api" or "reconcile"
	RequestID RequestID `json:"request_id,omitempty"`
	TraceID   string    `json:"trace_id,omitempty"`
	At        time.Time `json:"at"`

	Sampling TraceSampling `json:"sampling,omitzero"`
}

// CancelRequest asks a job to stop at the next point where it can.
type CancelRequest struct {
	Actor  string    `json:"actor"`
	Reason string    `json:"reason"` // "asked" or "deleted"
	At     time.Time `json:"at"`
}

// Abandonment is an operator's word that ends a job.
type Abandonment struct {
	Actor  string    `json:"actor"`
	Reason string    `json:"reason"`
	At     time.Time `json:"at"`
}

// ResidueDisk is the kind of residue for a disk that a delete kept, because HCP does not own
// it, cannot tell, or could not remove it. Name is the VM's name, and Ref is the provider's name for the disk.
const ResidueDisk = "disk"

// Residue is something the job could not undo, or had to leave.
type Residue struct {
	Kind string `json:"kind"` // "vm", "volume", "marker", "unmarked": a machine without our marker that may be the VM's
	Name string `json:"name"` // the provider-side name HCP generated: safe for tenants
	// Where is the name of the zone: where to look, without the hosts it hides.
	Where string `json:"where,omitempty"`
	Ref   string `json:"ref,omitempty"` // operators only
}

// TrailEntry is one line of the reason trail.
type TrailEntry struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
}

// MaxTrail bounds the reason trail; the oldest lines after the first go first.
const MaxTrail = 50

// AddTrail appends a line.
func (j *Job) AddTrail(at time.Time, text string) {
	j.Trail = append(j.Trail, TrailEntry{at, text})
	if len(j.Trail) > MaxTrail {
		j.Trail = append(j.Trail[:1:1], j.Trail[len(j.Trail)-MaxTrail+1:]...)
	}
}

// UndoOf names the undo of a step in tokens, logs and traces.
func UndoOf(step string) string { return "undo:" + step }

// Asked is the request for which the job works now: the one that made it, or with isMore
// the one that asked for its undo to go on after that had given up.
func (j Job) Asked() (r Request, isMore bool) {
	if len(j.Requests) == 0 {
		return r, false
	}
	if len(j.Requests) > 1 && slices.ContainsFunc(j.Steps, func(s Step) bool { return s.UndoBase > 0 }) {
		return j.Requests[len(j.Requests)-1], true
	}
	return j.Requests[0], false
}

// Current is the step the job is at, or nil.
func (j *Job) Current() *Step {
	if j.Step < 0 || j.Step >= len(j.Steps) {
		return nil
	}
	return &j.Steps[j.Step]
}

// Progress is the share of finished steps in percent; 100 only when final.
func (j Job) Progress() int {
	if j.State.Final() {
		return 100
	}
	if len(j.Steps) == 0 {
		return 0
	}
	done := 0
	for _, s := range j.Steps {
		if s.State == StepSucceeded || s.State == StepSkipped {
			done += 100
		} else {
			done += s.Progress
		}
	}
	return min(done/len(j.Steps), 99)
}

// Clone copies the job so that the copy can be changed freely.
func (j Job) Clone() Job {
	c := j
	c.Requests = append([]Request(nil), j.Requests...)
	c.Steps = append([]Step(nil), j.Steps...)
	c.Residue = append([]Residue(nil), j.Residue...)
	c.Trail = append([]TrailEntry(nil), j.Trail...)
	c.TakenRefs = append([]string(nil), j.TakenRefs...)
	if j.Cancel != nil {
		cancel := *j.Cancel
		c.Cancel = &cancel
	}
	if j.Abandoned != nil {
		abandoned := *j.Abandoned
		c.Abandoned = &abandoned
	}
	return c
}
