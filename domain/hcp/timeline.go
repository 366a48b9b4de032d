package hcp

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Timeline is all that happened to a job, oldest first. It holds nothing that a
// tenant may not see.
func (j Job) Timeline() []TimelineRow {
	rows := []TimelineRow{}
	add := func(at time.Time, step, text string) {
		if !at.IsZero() {
			rows = append(rows, TimelineRow{At: at, Step: step, Text: text})
		}
	}
	for i, r := range j.Requests {
		text := "requested by " + r.Actor
		if i > 0 {
			text = "requested again by " + r.Actor
		}
		add(r.At, "", text)
	}
	add(j.StartedAt, "", "job started")
	for _, s := range j.Steps {
		if s.StartedAt.IsZero() {
			continue
		}
		add(s.StartedAt, s.Name, "started")
		end := StepEnd{s.State, s.FinishedAt, s.Error}
		if s.Ended != nil {
			if s.State != StepUndoing {
				add(end.At, s.Name, end.text(s.UndoTries, ""))
			}
			end = *s.Ended
		}
		if !end.At.IsZero() {
			rows = append(rows, TimelineRow{At: end.At, Step: s.Name, Took: end.At.Sub(s.StartedAt), Text: end.text(s.Attempts, s.Note)})
		}
	}
	for _, t := range j.Trail {
		add(t.At, "", t.Text)
	}
	if j.State.Final() {
		text := string(j.State)
		if j.Error != nil {
			text += " with " + string(j.Error.Code) + ": " + j.Error.Message
		}
		add(j.FinishedAt, "", text)
	}
	slices.SortStableFunc(rows, func(a, b TimelineRow) int { return a.At.Compare(b.At) })
	return rows
}

// text says how a step ended, or its undo.
func (e StepEnd) text(tries int, note string) string {
	text := strings.ReplaceAll(string(e.State), "_", " ")
	if tries > 1 {
		text += fmt.Sprintf(" after %d attempts", tries)
	}
	if note != "" {
		text += " (" + note + ")"
	}
	if e.Error != nil && e.State != StepUndone { // that of the last try before
		text += " with " + string(e.Error.Code) + ": " + e.Error.Message
	}
	return text
}

// ExplainEnded says of a job that has ended how it ended, and what a person may
// do. known is its VM as it is now.
func ExplainEnded(j Job, known Known) Explanation {
	view := j.View()
	x := Explanation{VM: j.VM, State: known.View().State, Job: &view, Queue: []JobView{}, Timeline: j.Timeline(), Conditions: known.VM.Conditions,
		LastJob: known.VM.LastJob, Cause: j.CurrentCause(), Residue: j.Residue, Tasks: j.ProviderTasks(), MayDo: []string{}}
	if x.Conditions == nil {
		x.Conditions = []Condition{}
	}
	x.Summary = j.Ending()
	isLast := known.VM.LastJob != nil && known.VM.LastJob.ID == j.ID && known.VM.Activity == ""
	switch {
	case isLast && known.VM.Lifecycle != LifecycleDeleted:
		x.MayDo = j.Remedies()
	case j.State == JobNeedsAttention:
		x.MayDo = append(x.MayDo, AsOperator+"remove the leftover resources manually, then abandon the job")
	}
	return x
}

// Ending is one sentence about how a final job ended.
func (j Job) Ending() string {
	text := string(j.Kind) + " " + map[JobState]string{JobSucceeded: "succeeded", JobFailed: "failed", JobCancelled: "was cancelled",
		JobNeedsAttention: "failed and needs manual intervention"}[j.State]
	if i := j.failedStep(); i >= 0 {
		text += " at step " + j.Steps[i].Name
	}
	if j.Error != nil && j.State != JobCancelled {
		text += fmt.Sprintf(" with %s: %s", j.Error.Code, j.Error.Message)
		if since, has := j.Error.Details["call_started_at"]; has {
			text += fmt.Sprintf(" (the provider call started at %v)", since)
		}
	}
	if j.Abandoned != nil {
		text += "; an operator abandoned it"
	}
	leftover := "leftover"
	if j.isOfVM() {
		leftover += " on the hypervisor"
	}
	for _, r := range j.Residue {
		text += fmt.Sprintf("; %s: %s %s", leftover, r.Kind, r.Name)
	}
	return text
}

// failedStep returns the index of the step that failed, or else of one whose rollback had an error, or -1.
func (j Job) failedStep() int {
	if i := slices.IndexFunc(j.Steps, func(s Step) bool {
		return s.State == StepFailed || s.Ended != nil && s.Ended.State == StepFailed && s.Ended.Error != nil
	}); i >= 0 {
		return i
	}
	return slices.IndexFunc(j.Steps, func(s Step) bool { return s.State == StepUndoFailed || s.State == StepUndone && s.Error != nil })
}

func (j Job) isOfVM() bool { return j.Kind == "" || j.Kind.TargetKind() == "vm" }

// Remedies says what a person may do about a job that was the VM's last.
func (j Job) Remedies() []string {
	may := []string{}
	switch {
	case j.State == JobSucceeded:
	case j.Kind.IsForOperators() && j.State == JobNeedsAttention:
		may = append(may, AsOperator+"resume the job's rollback")
	case j.Kind.IsForOperators():
	case j.State == JobNeedsAttention && j.Phase == PhaseUndo:
		may = append(may, "resume the job's rollback")
	case j.Error != nil && j.Error.Reason == ConditionHAError:
		may = append(may, AsOperator+HAErrorRemedy)
	case j.Kind == JobAdopt:
		may = append(may, "as operator: adopt the VM again")
	case j.Kind == JobClone:
		may = append(may, "clone the source VM again")
	case j.Kind.Restores():
		may = append(may, "restore the backup again")
	case j.Kind == JobBackup:
		may = append(may, "retry the backup's own job")
	case j.Kind == JobRebuild:
		may = append(may, "rebuild the VM again")
	case j.Kind != JobCleanup && j.Kind != JobHoldForClone:
		may = append(may, "retry the job")
	}
	if j.State == JobNeedsAttention {
		may = append(may, AsOperator+"remove the leftover resources manually, then abandon the job")
	}
	return may
}

// ExplainQueued says of a job that waits behind others of its VM what it waits
// for; of is the explanation of the VM.
func ExplainQueued(j Job, of Explanation) Explanation {
	view, deadline := j.View(), j.Deadline
	x := of
	x.Job, x.Deadline, x.Timeline, x.Step, x.NextAttemptAt, x.Position = &view, &deadline, j.Timeline(), "", nil, nil
	x.Tasks = nil
	ahead := 0
	for _, q := range of.Queue {
		if q.ID == j.ID {
			break
		}
		ahead++
	}
	noun := "resource"
	if j.isOfVM() {
		noun = "VM"
	}
	x.HeldBy = &HeldBy{Kind: HoldVMQueue, Since: j.CreatedAt, Text: "another job is running on the " + noun}
	x.Summary = fmt.Sprintf("%s is queued behind %d more on the same %s", j.Kind, ahead+1, noun)
	if of.Job != nil {
		x.Summary += "; " + of.Summary
	}
	x.MayDo = []string{"wait", "cancel the job"}
	if slices.Contains(of.MayDo, "delete the VM") {
		x.MayDo = append(x.MayDo, "delete the VM")
	}
	return x
}
