package vm

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Whatever a command did, its record is in the commit that did it: without, a
// second delivery is a second command.
func TestEveryAcceptedCommandIsRememberedInItsCommit(t *testing.T) {
	c := newCore()
	stopped, running := at(hcp.LifecycleActive, hcp.PowerStopped), at(hcp.LifecycleActive, hcp.PowerRunning)
	queued := accept(t, c, accept(t, c, stopped, hcp.Command{Verb: hcp.VerbStart}), hcp.Command{Verb: hcp.VerbStop})
	failed := at(hcp.LifecycleError, hcp.PowerStopped)
	failed.Last = &hcp.Job{ID: "job_1", Kind: hcp.JobCreate, State: hcp.JobFailed}
	fresh := at(hcp.LifecycleCreating, hcp.PowerStopped).VM
	fresh.ID = "vm_2"
	name := "web-2"
	for what, step := range map[string]struct {
		st  State
		cmd hcp.Command
	}{
		"create":             {State{}, hcp.Command{Verb: hcp.VerbCreate, VM: "vm_2", Create: &hcp.CreateVM{VM: fresh}}},
		"start":              {stopped, hcp.Command{Verb: hcp.VerbStart}},
		"stop":               {running, hcp.Command{Verb: hcp.VerbStop}},
		"reboot":             {running, hcp.Command{Verb: hcp.VerbReboot}},
		"refresh":            {running, hcp.Command{Verb: hcp.VerbRefresh}},
		"delete":             {running, hcp.Command{Verb: hcp.VerbDelete}},
		"update":             {running, hcp.Command{Verb: hcp.VerbUpdate, Update: &hcp.UpdateVM{Name: &name}}},
		"retry":              {failed, hcp.Command{Verb: hcp.VerbRetry, Job: "job_1"}},
		"cancel the head":    {queued, hcp.Command{Verb: hcp.VerbCancel, Job: queued.Jobs[0].ID}},
		"cancel a queued":    {queued, hcp.Command{Verb: hcp.VerbCancel, Job: queued.Jobs[1].ID}},
		"join the last":      {queued, hcp.Command{Verb: hcp.VerbStop}},
		"delete behind jobs": {queued, hcp.Command{Verb: hcp.VerbDelete}},
	} {
		step.cmd.Key = &hcp.IdempotencyKey{Principal: "p", Key: "command cmd_1"}
		d, err := c.Accept(step.st, step.cmd, t0)
		if err != nil {
			t.Errorf("%s: %v", what, err)
			continue
		}
		k := d.Commit.Key
		if k == nil || k.IdempotencyKey != *step.cmd.Key || string(k.Body) != string(d.Answer.Body) || k.Job != d.Answer.Job || k.Status != d.Answer.Status {
			t.Errorf("%s: the record is %+v", what, k)
		}
	}
}
