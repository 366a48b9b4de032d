package provider

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// failingTasks accepts each start and reports its task as failed.
type failingTasks struct{ drivers.Driver }

func (failingTasks) Start(_ context.Context, _ drivers.Token, ref hcp.ProviderRef) (drivers.Task, error) {
	return drivers.Task{Ref: hcp.TaskRef{ID: ref.ID, Op: "power_on"}}, nil
}

func (failingTasks) Poll(context.Context, hcp.TaskRef) (drivers.TaskStatus, error) {
	return drivers.TaskStatus{State: drivers.TaskFailed, Err: hcp.Errorf(hcp.CodeNoCapacity, "no_room", "full")}, nil
}

// OB1: a task that failed was reported as a successful poll.
func TestAFailedTaskIsReportedOnceWithTheCallThatBeganIt(t *testing.T) {
	var failures []string
	f := &Fenced{Inner: failingTasks{}, Log: &CallLog{}, Now: time.Now, Timeout: time.Minute,
		Check: func(context.Context) error { return nil },
		Observe: func(_ context.Context, _ string, _, _ time.Time, err error) {
			if task, is := errors.AsType[taskFailure](err); is {
				failures = append(failures, task.BegunBy()+" "+string(hcp.CodeOf(err)))
			}
		}}
	task, err := f.Start(t.Context(), drivers.Token{}, hcp.ProviderRef{ID: "1"})
	if err != nil {
		t.Fatal(err)
	}
	var stored hcp.TaskRef // another process may poll it
	if raw, err := json.Marshal(task.Ref); err != nil || json.Unmarshal(raw, &stored) != nil {
		t.Fatalf("cannot store the task: %v", err)
	}
	for _, ref := range []hcp.TaskRef{stored, stored, {ID: "of an older release", Op: "power_on"}} {
		if status, err := f.Poll(t.Context(), ref); err != nil || status.State != drivers.TaskFailed {
			t.Fatalf("the poll returned %+v, %v", status, err)
		}
	}
	if want := []string{"start NO_CAPACITY", "poll NO_CAPACITY"}; !slices.Equal(failures, want) {
		t.Errorf("reported %v, want %v", failures, want)
	}
}
