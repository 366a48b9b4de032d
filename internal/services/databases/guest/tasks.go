package guest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/member"
)

// results returns those of the listed tasks that this member has finished.
func (r *role) results(s *spec) map[string]string {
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

// startTasks starts this member's tasks. Each is repeated until it has a result, which may be a failure.
func (r *role) startTasks(ctx context.Context, s *spec, isPrimary bool) {
	finished := r.results(s)
	for _, task := range s.Tasks {
		attempt, isMine := r.runOnPrimary, isPrimary
		if task.Type == contract.TaskRestart {
			attempt, isMine = restart, task.Target == s.Member
		}
		if _, ok := finished[task.ID]; ok || !isMine {
			continue
		}
		r.chores.Start(ctx, "task "+task.ID, time.Second, func(ctx context.Context) error {
			result, err := attempt(ctx, s, task)
			if err == nil {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.finished[task.ID] = result
			}
			return err
		})
	}
}

func resultOf(err error) string {
	if err == nil {
		return ""
	}
	return member.Shorten(err.Error())
}

// restart is done once the server is another than the one that the task first saw.
func restart(ctx context.Context, s *spec, task contract.Task) (result string, err error) {
	var started string
	err = session(ctx, systemDatabase, func(db *pgx.Conn) error {
		started, err = value[string](ctx, db, `SELECT extract(epoch FROM pg_postmaster_start_time())::text`)
		return err
	})
	if err != nil {
		return "", err
	}
	record := homeDir + "/restart-" + member.Digest(task.ID)
	if first, err := os.ReadFile(record); err == nil && string(first) != started {
		return "", nil
	}
	if err := atomicfile.WriteFile(record, []byte(started), atomicfile.OwnerOnly); err != nil {
		return "", err
	}
	return resultOf(s.patroni(ctx, "restart", object{})), nil
}

// origin is what a task found when any member first started it.
type origin struct {
	database       uint32 // the OID of the logical database that is named like its target
	isSameTimeline bool
}

// runOnPrimary keeps a task's origin and result in the database. A member that is demoted meanwhile cannot record a
// result, so the next primary takes the task over.
func (r *role) runOnPrimary(ctx context.Context, s *spec, task contract.Task) (string, error) {
	db, err := connect(ctx, systemDatabase)
	if err != nil {
		return "", err
	}
	defer func() { _ = db.Close(ctx) }()
	var from origin
	var recorded *string
	err = db.QueryRow(ctx, `
		INSERT INTO hcp.tasks
		SELECT $1, `+primaryTimeline+`, coalesce((SELECT oid FROM pg_database WHERE datname = $2), 0) FROM hcp.state WHERE generation <= $3
		ON CONFLICT (id) DO UPDATE SET id = excluded.id
		RETURNING database, timeline = `+primaryTimeline+`, result`,
		task.ID, task.Target, s.Generation).Scan(&from.database, &from.isSameTimeline, &recorded)
	if errors.Is(err, pgx.ErrNoRows) {
		return "", errors.New("the database has seen a newer document")
	}
	if err != nil {
		return "", err
	}
	if recorded == nil {
		recorded = new(resultOf(r.perform(ctx, db, s, task, from)))
		if _, err := db.Exec(ctx, `UPDATE hcp.tasks SET result = $2 WHERE id = $1`, task.ID, *recorded); err != nil {
			return "", err
		}
	}
	if task.Type == contract.TaskDropDatabase {
		err = commit(ctx) // A failover must not bring it back.
	}
	return *recorded, err
}

func (r *role) perform(ctx context.Context, db *pgx.Conn, s *spec, task contract.Task, from origin) error {
	switch task.Type {
	case contract.TaskSwitchover:
		return r.switchOver(ctx, s, task.Target, from)
	case contract.TaskDropDatabase:
		return r.dropDatabase(ctx, db, task.Target, from.database)
	case contract.TaskBackup:
		return r.backUp(ctx, s, 0)
	case contract.TaskVerify:
		return r.verify(ctx, s, 0)
	case contract.TaskArchive:
		if err := r.backUp(ctx, s, member.Forever); err != nil {
			return err
		}
		return r.archive(ctx, s, 90*time.Second)
	default:
		return fmt.Errorf("this image does not support the task %q; upgrade the database", task.Type)
	}
}

func (r *role) switchOver(ctx context.Context, s *spec, target string, from origin) error {
	if target == s.Member {
		return nil
	}
	if !from.isSameTimeline {
		return fmt.Errorf("%s became the primary instead of %s", s.Member, target)
	}
	err := r.chores.Await(ctx, time.Minute, target+" to catch up with the primary", func() (bool, error) {
		c, err := s.readCluster(ctx)
		return err == nil && slices.Contains(c.synchronous, target), nil
	})
	if err != nil {
		return err
	}
	// Otherwise the shutdown writes all dirty pages while clients wait.
	if err := execute(ctx, `CHECKPOINT`); err != nil {
		return err
	}
	return s.patroni(ctx, "switchover", object{"leader": s.Member, "candidate": target})
}
