package hcp

import (
	"slices"
	"time"
)

// ProviderTask is a task at the provider as HCP followed it: what an operator looks for in the
// provider's own log. Its id and words are the provider's, and no tenant sees one.
type ProviderTask struct {
	// Step of the job. It is left out where the task stands below its step.
	Step    string            `json:"step,omitempty"`
	ID      string            `json:"id"`
	Op      string            `json:"op"`
	Host    string            `json:"host,omitempty"`
	State   ProviderTaskState `json:"state" enum:"running,done,failed,lost"`
	Since   time.Time         `json:"since"`
	EndedAt time.Time         `json:"ended_at,omitzero"`
	Answer  string            `json:"answer,omitempty"` // why it failed, in the provider's words
}

// ProviderTaskState is the provider's last word about a task.
type ProviderTaskState string

const (
	TaskRunning ProviderTaskState = "running"
	TaskDone    ProviderTaskState = "done"
	TaskFailed  ProviderTaskState = "failed"
	TaskLost    ProviderTaskState = "lost" // it did not know the task any more
)

// maxStepTasks bounds what a step remembers of its tasks, the last.
const maxStepTasks = 5

// Journal notes the task that the step follows from now on, or that the provider says done;
// nil: it follows none, and what it reached is worth a commit.
func (s *Step) Journal(t *TaskRef, at time.Time) {
	if t == nil {
		s.TaskOver(TaskDone, at, "")
		return
	}
	s.Task = t
	if t.ID == "" {
		s.endTask(TaskDone, t.SaidDoneAt, "")
		return
	}
	s.endTask(TaskLost, at, "") // nobody asks for another while the one before is known
	s.TaskCount++
	tasks := append(slices.Clone(s.Tasks), ProviderTask{ID: t.ID, Op: t.Op, Host: t.Host, State: TaskRunning, Since: at})
	s.Tasks = tasks[max(0, len(tasks)-maxStepTasks):]
}

// TaskOver lets go of the task that the step followed.
func (s *Step) TaskOver(state ProviderTaskState, at time.Time, answer string) {
	s.Task = nil
	s.endTask(state, at, answer)
}

func (s *Step) endTask(state ProviderTaskState, at time.Time, answer string) {
	last := len(s.Tasks) - 1
	if last < 0 || s.Tasks[last].State != TaskRunning {
		return
	}
	s.Tasks = slices.Clone(s.Tasks) // the job before this turn has them, too
	t := &s.Tasks[last]
	t.State, t.EndedAt, t.Answer = state, at, answer
}

// ProviderTasks are those of all steps, in their order.
func (j Job) ProviderTasks() []ProviderTask {
	tasks := []ProviderTask{}
	for _, s := range j.Steps {
		for _, t := range s.Tasks {
			t.Step = s.Name
			tasks = append(tasks, t)
		}
	}
	return tasks
}

// String is the task and its state in one line: "clone UPID:a:1 on host-1 failed: no space".
func (t ProviderTask) String() string {
	text := t.Op + " " + t.ID
	if t.Host != "" {
		text += " on " + t.Host
	}
	if text += " " + string(t.State); t.Answer != "" {
		text += ": " + t.Answer
	}
	return text
}

// Told is the timeline with the tasks at the provider in it, where the caller sees them.
func (x Explanation) Told() []TimelineRow {
	rows := []TimelineRow{} // a task ends in the same moment as its step, and before it
	for _, t := range x.Tasks {
		begun := t
		begun.State, begun.Answer = "begun", ""
		rows = append(rows, TimelineRow{At: t.Since, Step: t.Step, Text: begun.String()})
		if t.State != TaskRunning {
			rows = append(rows, TimelineRow{At: t.EndedAt, Step: t.Step, Took: t.EndedAt.Sub(t.Since), Text: t.String()})
		}
	}
	rows = append(rows, x.Timeline...)
	slices.SortStableFunc(rows, func(a, b TimelineRow) int { return a.At.Compare(b.At) })
	return rows
}
