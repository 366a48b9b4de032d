package databases

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

func verbs() []kind.Verb[Spec, Status] {
	usable := servicevms.Usable()
	return []kind.Verb[Spec, Status]{{
		Name: "switchover", Summary: "Make the most current replica the primary", Operator: true, In: usable,
		Check: needsReplica, Steps: []step{switchoverStep()},
	}, {
		Name: "restart", Summary: "Restart the server on one member after the other", Operator: true, In: usable,
		Steps: []step{{Name: "plan_restart", Do: planRestart}, {Name: "restart", Do: restart, Undo: withdraw}},
	}, {
		Name: "backup", Summary: "Take a full backup now", Operator: true, In: usable, MakesRecoveryData: true,
		Check: needsArchive, Steps: taskSteps(contract.TaskBackup),
	}, {
		Name: "verify", Summary: "Check the archive now, with a trial restore if that fits", Operator: true, In: usable,
		Check: needsArchive, Steps: taskSteps(contract.TaskVerify),
	}, {
		Name: "reapply", Summary: "Put HCP's settings and users in force, after a restore of HCP's own database", In: usable,
		Steps: reapplySteps(),
	}, {
		Name: "reopen", Summary: "Keep a database whose delete has failed, and accept clients again", Revives: true,
		Steps: []step{{Name: "configure", Do: resume}},
	}}
}

func needsReplica(d Database) error {
	if d.Spec.Members == 1 {
		return hcp.Errorf(hcp.CodeConflict, "no_replica", "the database has only one member").WithHint("restore it into one with three")
	}
	return nil
}

func needsArchive(d Database) error {
	if d.Status.Archive == "" {
		return hcp.Errorf(hcp.CodeConflict, "no_archive", "the database has no archive").WithHint("create a database archive for it")
	}
	return nil
}

func withdraw(ctx context.Context, d *Database) error { return withdrawTasks(ctx, d.Job, d.ID) }

func taskSteps(t contract.TaskType) []step {
	run := func(ctx context.Context, d *Database) error { return runTask(ctx, d.Job, d.ID, contract.Task{Type: t}) }
	return []step{{Name: string(t), Do: run, Undo: withdraw}}
}

func switchoverStep() step { return step{Name: "switch_over", Do: switchOver, Undo: withdraw} }

func switchOver(ctx context.Context, d *Database) error {
	chosen := &d.Status.Private.Heir
	if chosen.Job != d.Job.ID {
		view, err := servicevms.Look(ctx, d.Job.Store, d.ID, d.Job.Now)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(view.Members, func(m servicevms.Member) bool {
			return m.IsHealthy() && !m.IsLeader && (statusOf(m).IsSynchronous || d.Spec.Durability == "asynchronous")
		})
		if i < 0 || view.Leader().Name == "" {
			return view.Wait(d.Job, "a switchover needs a primary, and a healthy replica that has every commit")
		}
		*chosen = heir{Job: d.Job.ID, Member: view.Members[i].Name}
		return kind.Pending{} // The choice is stored first, so that a crash causes no second switchover.
	}
	err := runTask(ctx, d.Job, d.ID, contract.Task{ID: "-" + chosen.Member, Type: contract.TaskSwitchover, Target: chosen.Member})
	if err == nil {
		*chosen = heir{}
	}
	return err
}

// heir is the member that a job is making the primary.
type heir struct {
	Job    hcp.JobID `json:"job"`
	Member string    `json:"member"`
}

func planRestart(ctx context.Context, d *Database) error {
	view, err := group().Look(ctx, d)
	var order []string
	for range view.Members {
		order = append(order, view.Next(func(m servicevms.Member) bool { return !slices.Contains(order, m.Name) }).Name)
	}
	// A replica accepts a lower max_connections only after its primary has, so it may need a second restart.
	d.Status.Private.Unrestarted = append(order, order[:max(len(order)-1, 0)]...)
	return err
}

func restart(ctx context.Context, d *Database) error {
	left := d.Status.Private.Unrestarted
	view, err := group().Look(ctx, d)
	switch {
	case err != nil:
	case len(left) == 0:
		return view.AwaitOthers(d.Job, "")
	case len(left) < len(view.Members) && view.Member(left[0]).IsHealthy() && !statusOf(view.Member(left[0])).NeedsRestart:
		d.Status.Private.Unrestarted = left[1:]
		return cmp.Or(withdraw(ctx, d), error(kind.Pending{}))
	case view.Member(left[0]).IsHealthy():
		err = view.AwaitOthers(d.Job, left[0])
	}
	if err == nil {
		err = runTask(ctx, d.Job, d.ID, contract.Task{ID: fmt.Sprint("-", len(left)), Type: contract.TaskRestart, Target: left[0]})
	}
	if err != nil {
		return err
	}
	d.Status.Private.Unrestarted = left[1:]
	return kind.Pending{}
}
