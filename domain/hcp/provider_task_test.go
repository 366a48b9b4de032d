package hcp_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The id under which the provider logs a task was forgotten when the step went on, and with it
// the only way to find there why something took long or failed.
func TestAStepRemembersItsProviderTasks(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	var s hcp.Step
	s.Journal(&hcp.TaskRef{ID: "1", Op: "clone"}, at(1))
	before := hcp.Job{Steps: []hcp.Step{s}}
	s.Journal(&hcp.TaskRef{ID: "2", Op: "clone", Host: "h"}, at(2)) // the first was not known any more
	s.TaskOver(hcp.TaskFailed, at(3), "no space")
	s.Journal(&hcp.TaskRef{ID: "3", Op: "clone"}, at(4))
	s.Journal(&hcp.TaskRef{SaidDoneAt: at(5)}, at(6))
	s.TaskOver(hcp.TaskDone, at(7), "")
	if s.Task != nil {
		t.Errorf("it still follows %+v", s.Task)
	}
	var told []string
	x := hcp.Explanation{Tasks: hcp.Job{Steps: []hcp.Step{{Name: "create", Tasks: s.Tasks}}}.ProviderTasks()}
	for _, r := range x.Told() {
		told = append(told, r.At.UTC().Format("05")+" "+r.Step+" "+r.Text)
	}
	want := "01 create clone 1 begun, 02 create clone 1 lost, 02 create clone 2 on h begun, 03 create clone 2 on h failed: no space, 04 create clone 3 begun, 05 create clone 3 done"
	if got := strings.Join(told, ", "); got != want {
		t.Errorf("told\n%s, want\n%s", got, want)
	}
	if first := before.ProviderTasks(); len(first) != 1 || first[0].State != hcp.TaskRunning {
		t.Errorf("the job as it was before has changed: %+v", first)
	}
	for i := range 20 {
		s.Journal(&hcp.TaskRef{ID: strings.Repeat("x", i+1)}, at(10+i))
	}
	if len(s.Tasks) > 5 {
		t.Errorf("%d tasks in the row", len(s.Tasks))
	}
	if x.ForTenant("prj_1"); x.Tasks != nil {
		t.Error("a tenant sees the provider's ids")
	}
}

// A step that had come further without a task, as a guest that ignores its stop, ended its
// VM's actor at every try.
func TestAStepMayFollowNoTask(t *testing.T) {
	s := hcp.Step{}
	s.Journal(&hcp.TaskRef{ID: "1", Op: "shutdown"}, time.Unix(1, 0))
	s.Journal(nil, time.Unix(2, 0))
	if s.Task != nil || len(s.Tasks) != 1 || s.Tasks[0].State != hcp.TaskDone {
		t.Errorf("it follows %+v, and remembers %+v", s.Task, s.Tasks)
	}
}
