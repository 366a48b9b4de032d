package backups

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// openRepository creates the repository for a project's first backup on a target.
func openRepository(ctx context.Context, o *Backup) error {
	b := &o.Status.Private
	if b.IsImported {
		return nil
	}
	r, err := vaultOf(o.Job).Repository(ctx, b.Target, o.Project)
	if err != nil {
		return err
	}
	exists, err := r.Exists(ctx)
	if err == nil && !exists {
		err = createRepository(ctx, o)
	}
	if err == nil && r.Format() == hcp.FormatRaw && !b.IsOfShare() {
		err = chooseParents(ctx, o)
	}
	if err != nil {
		return err
	}
	b.MayHaveData = true
	return releaseCreation(ctx, o)
}

func createRepository(ctx context.Context, o *Backup) error {
	isHeld, err := holdCreation(ctx, o)
	if err != nil {
		return err
	} else if !isHeld {
		return kind.Pending{}
	}
	store, b := o.Job.Store, o.Status.Private
	return await(ctx, o, vaultOf(o.Job).Upkeep, func(ctx context.Context, r backuptarget.Repository, _ func(int)) error {
		all, err := backupsIn(ctx, store, b.Project, b.Target, b.Project)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(all, isUsable) {
			return r.Create(ctx)
		}
		if exists, err := r.Exists(ctx); err != nil || exists {
			return err
		}
		return repositoryMissing() // A new one would hide that.
	})
}

func repositoryMissing() error {
	return hcp.Errorf(hcp.CodeConflict, "repository_missing", "the backup target no longer has the project's repository").
		WithHint("ask the operator to bring it back; if it is lost, verify the project's backups, which marks them as unusable")
}

// creator is the body of the record that lets one job of a project create a repository.
type creator struct{ Job hcp.JobID }

func readCreation(ctx context.Context, o *Backup) (r persistence.Record, by creator, err error) {
	r, err = o.Job.Store.GetRecord(ctx, persistence.RecordRepositoryLock, string(o.Project))
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return persistence.Record{Kind: persistence.RecordRepositoryLock, ID: string(o.Project)}, by, nil
	} else if err == nil {
		err = json.Unmarshal(r.Body, &by)
	}
	return r, by, err
}

// holdCreation takes the record unless a running job has it.
func holdCreation(ctx context.Context, o *Backup) (isHeld bool, err error) {
	r, by, err := readCreation(ctx, o)
	if err != nil || by.Job == o.Job.ID {
		return err == nil, err
	}
	if by.Job != "" {
		if other, err := o.Job.Store.GetJob(ctx, "", by.Job); err == nil && !other.State.Final() {
			return false, nil
		} else if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return false, err
		}
	}
	r.Body, _ = json.Marshal(creator{o.Job.ID}) // A string always encodes.
	err = o.Job.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: r}}})
	if _, isLost := persistence.RefusalOf(err); isLost {
		return false, nil
	}
	return err == nil, err
}

func releaseCreation(ctx context.Context, o *Backup) error {
	r, by, err := readCreation(ctx, o)
	switch {
	case err != nil, by.Job != o.Job.ID:
		return err
	case !vaultOf(o.Job).Upkeep.Stop(o.ID):
		return kind.Pending{}
	}
	return o.Job.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}})
}

func vaultOf(job *kind.Job) *backuptarget.Vault {
	return kind.Instance[*backuptarget.Vault](job.Services)
}
