package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
)

// results returns those of the listed tasks that this member has finished.
func (r *role) results(s *Spec) map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	listed := map[string]string{}
	for _, task := range s.Tasks {
		if result, ok := r.finished[task.ID]; ok {
			listed[task.ID] = result
		}
	}
	return listed
}

// startTasks starts this member's tasks. Each can be repeated, so a new primary does again those that are still listed.
func (r *role) startTasks(ctx context.Context, st state) {
	for _, task := range st.spec.Tasks {
		isMine := st.isCurrent()
		if task.Type == contract.TaskRestart {
			isMine = task.Target == st.spec.Member
		}
		if _, isFinished := r.results(st.spec)[task.ID]; isFinished || !isMine {
			continue
		}
		r.chores.Start(ctx, "task "+task.ID, time.Second, func(ctx context.Context) error {
			err := r.perform(ctx, st, task)
			if err != nil && task.Type != contract.TaskRestart && r.loses(ctx, st.term) {
				return err // The next primary takes the task over.
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			r.finished[task.ID] = ""
			if err != nil {
				r.finished[task.ID] = Shorten(r.Journal.Redact(err.Error(), st.spec.Settings))
			}
			return nil
		})
	}
}

// loses reports whether a term ends within the next few observations.
func (r *role) loses(ctx context.Context, term string) bool {
	return r.chores.Await(ctx, 3*time.Second, "the end of the term", func() (bool, error) { return r.current().term != term, nil }) == nil
}

func (r *role) perform(ctx context.Context, st state, task contract.Task) error {
	switch task.Type {
	case contract.TaskRestart:
		return r.Engine.Restart(ctx)
	case contract.TaskSwitchover:
		if task.Target == st.spec.Member {
			return nil
		}
		return r.Engine.SwitchOver(ctx, st.spec, task.Target)
	case contract.TaskDropDatabase:
		if err := r.Contract.CheckName(task.Target); err != nil {
			return err
		}
		return r.Engine.Drop(ctx, task.Target)
	case contract.TaskBackup, contract.TaskVerify, contract.TaskArchive:
		if st.custody == nil {
			return errors.New("this database has no backups")
		}
		return r.performOnArchive(st.custody, task.Type)
	}
	return fmt.Errorf("this image does not support the task %q; upgrade the database", task.Type)
}
