package databases

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// runTask is a step that lists a task until a member reports its result. The task's ID tells apart those of one step.
func runTask(ctx context.Context, job *kind.Job, database string, task contract.Task) error {
	task.ID = string(job.ID) + "-" + job.Intent.Step + task.ID
	view, err := role().Change(ctx, job, database, func(to *desired) {
		if !slices.Contains(to.Config.Tasks, task) {
			to.Config.Tasks = append(to.Config.Tasks, task)
		}
	})
	if err != nil {
		return err
	}
	err = outcome(job, view, task)
	if _, isPending := err.(kind.Pending); isPending {
		return err
	}
	return cmp.Or(withdrawTasks(ctx, job, database), err)
}

func outcome(job *kind.Job, view servicevms.View, task contract.Task) error {
	isDone := false
	for _, m := range view.Members {
		failure, hasResult := statusOf(m).Results[task.ID]
		if failure != "" {
			return hcp.Errorf(hcp.CodeConflict, string(task.Type)+"_failed", "member %s: %s", m.Name, servicevms.Printable(failure)).
				WithHint("read the database's conditions and logs")
		}
		isDone = isDone || hasResult
	}
	movesData := slices.Contains([]contract.TaskType{contract.TaskBackup, contract.TaskVerify, contract.TaskArchive}, task.Type)
	switch leader := view.Leader(); {
	case isDone && (task.Type != contract.TaskSwitchover || leader.Name == task.Target):
		return nil
	case movesData && view.HasApplied(leader): // The guests have their own limit for stalling.
		return kind.Pending{Wait: "member " + leader.Name + " is working on the archive"}
	}
	return cmp.Or(view.Await(job), view.Wait(job, "no member has finished the task "+string(task.Type)))
}

// withdrawTasks removes those of a job.
func withdrawTasks(ctx context.Context, job *kind.Job, database string) error {
	return role().Send(ctx, job, database, func(to *desired) {
		to.Config.Tasks = slices.DeleteFunc(to.Config.Tasks, func(t contract.Task) bool { return strings.HasPrefix(t.ID, string(job.ID)) })
	})
}
