package databases

import (
	"context"
	"slices"
)

// createSteps hold the backups that a restore reads from the first step until the data is on the members.
func createSteps() []step {
	steps := append(group().Create(), configureStep(), step{Name: "create_archive", Children: firstArchive, Independent: true})
	plan, configure := &steps[0], &steps[len(steps)-2]
	plan.Do, plan.Undo = inOrder(holdSource, plan.Do), inOrder(releaseSource, plan.Undo)
	configure.Do = inOrder(configure.Do, releaseSource)
	return steps
}

// deleteSteps also end the hold of a create that was abandoned.
func deleteSteps() []step {
	steps := group().Delete()
	steps[0].Do = inOrder(releaseSource, steps[0].Do)
	return steps
}

func inOrder(first, second func(context.Context, *Database) error) func(context.Context, *Database) error {
	return func(ctx context.Context, d *Database) error {
		if err := first(ctx, d); err != nil {
			return err
		}
		return second(ctx, d)
	}
}

// holdSource keeps the source's primary from expiring backups. It waits only for one that can get the document, because
// a restore is needed most when its source is down.
func holdSource(ctx context.Context, d *Database) error {
	source := d.Status.Private.SourceDatabase
	if source == "" {
		return nil
	}
	view, err := role().Change(ctx, d.Job, source, func(to *desired) {
		if !slices.Contains(to.Config.Readers, d.ID) {
			to.Config.Readers = append(to.Config.Readers, d.ID)
		}
	})
	if leader := view.Leader(); err == nil && leader.Name != "" && !view.IsAhead() && leader.Received != view.Generation() {
		return view.Wait(d.Job, "the source database has not paused the expiry of its backups yet")
	}
	return err
}

func releaseSource(ctx context.Context, d *Database) error {
	source := d.Status.Private.SourceDatabase
	if source == "" {
		return nil
	}
	return role().Send(ctx, d.Job, source, func(to *desired) {
		to.Config.Readers = slices.DeleteFunc(to.Config.Readers, func(id string) bool { return id == d.ID })
	})
}
