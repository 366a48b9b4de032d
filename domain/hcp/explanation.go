package hcp

import (
	"strings"
	"time"
)

// AsOperator begins what only an operator may do, in MayDo.
const AsOperator = "as operator: "

// Explanation answers why a VM or job is where it is. What only operators may
// see is empty in a tenant's sight: see ForTenant.
type Explanation struct {
	VM       VMID        `json:"vm"`
	State    State       `json:"state"`
	Summary  string      `json:"summary"` // one sentence a person can act on
	Job      *JobView    `json:"job,omitempty"`
	Queue    []JobView   `json:"queue"` // of the VM, behind the job that has the turn
	Step     string      `json:"step,omitempty"`
	HeldBy   *HeldBy     `json:"held_by,omitempty" doc:"What is currently blocking the job"`
	Position *QueuePlace `json:"position,omitempty" doc:"Position of the job in the hypervisor's queue"`
	// InFlight is the provider call that is out; LastCall the last that ended, with its answer.
	InFlight      *InFlightCall `json:"in_flight,omitempty"`
	LastCall      *InFlightCall `json:"last_call,omitempty"`
	NextAttemptAt *time.Time    `json:"next_attempt_at,omitempty"`
	Deadline      *time.Time    `json:"deadline,omitempty" doc:"When the current step or rollback times out, or the job if it has not started"`
	Timeline      []TimelineRow `json:"timeline" doc:"History of the job, oldest first"`
	Conditions    []Condition   `json:"conditions"`
	LastJob       *LastJob      `json:"last_job,omitempty"`
	Cluster       *Reachability `json:"cluster,omitempty"` // operators only
	Cause         string        `json:"cause,omitempty"`   // operators only: the provider's words
	Residue       []Residue     `json:"residue,omitempty"`
	// Tasks are the job's at the provider; operators only.
	Tasks []ProviderTask `json:"provider_tasks,omitempty"`
	MayDo []string       `json:"may_do"` // what a person may do now

	Child *Explanation `json:"child,omitempty" doc:"Explanation of the child that the job or bulk operation is waiting for, or that made it fail"`
}

// QueuePlace is where work stands that waits for its turn at the hypervisor.
type QueuePlace struct {
	Position int `json:"position"` // 1: next
	Running  int `json:"running"`  // work at the hypervisor now
	Cap      int `json:"cap"`      // how much may run there at once
	// InFront names the first of those in front; a tenant sees those of the own project.
	InFront []QueueEntry `json:"in_front"`
}

// QueueEntry is one piece of work that waits.
type QueueEntry struct {
	Job     JobID     `json:"job"`
	VM      VMID      `json:"vm"`
	Kind    JobKind   `json:"kind"`
	Project ProjectID `json:"project"`
}

// InFlightCall is one provider call.
type InFlightCall struct {
	Op      string     `json:"op"`
	Since   time.Time  `json:"since"`
	EndedAt *time.Time `json:"ended_at,omitempty"`
	Code    Code       `json:"code,omitempty"`
	Answer  string     `json:"answer,omitempty"` // the provider's words; operators only
}

// TimelineRow is one thing that happened to a job.
type TimelineRow struct {
	At   time.Time     `json:"at"`
	Step string        `json:"step,omitempty"`
	Took time.Duration `json:"took_ns,omitempty"` // of a step that ended
	Text string        `json:"text"`
}

// ForTenant takes out what is the operator's: the provider's words, the state of
// its cluster, and the work of others.
func (x *Explanation) ForTenant(project ProjectID) {
	if x.Child != nil {
		x.Child.ForTenant(project)
	}
	x.Cluster, x.Cause, x.Tasks = nil, "", nil
	for _, c := range []*InFlightCall{x.InFlight, x.LastCall} {
		if c != nil {
			c.Answer = ""
		}
	}
	if x.HeldBy != nil {
		x.HeldBy.Detail = ""
	}
	for i := range x.Residue {
		x.Residue[i].Ref = ""
	}
	for i, m := range x.MayDo {
		if what, isTheirs := strings.CutPrefix(m, AsOperator); isTheirs {
			x.MayDo[i] = "ask the operator to " + what
		}
	}
	if p := x.Position; p != nil {
		own := []QueueEntry{}
		for _, e := range p.InFront {
			if e.Project == project {
				own = append(own, e)
			}
		}
		p.InFront = own
	}
}
