package databases

import (
	"context"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// initial is the only document that lets a member create a database.
func initial(ctx context.Context, d *Database) (first desired, _ error) {
	first.Config = contract.Config{MayInitialize: true, Users: map[string]string{}, Databases: map[string]contract.Database{}}
	setSpec(&first.Config, d)
	if d.Status.Private.Source == "" {
		return first, nil
	}
	source, err := kind.Get[ArchiveSpec, ArchiveStatus](ctx, d.Job.Store, d.Project, KindArchive, d.Status.Private.Source)
	if err != nil {
		return first, err
	}
	first.Config.Restore = &contract.Restore{Time: parseTime(d.Spec.RestoreTime)}
	first.Config.Restore.Repository, first.ObjectStore, err = repositoryOf(ctx, d.Job, source, servicevms.SlotReadKey)
	return first, err
}

func setSpec(c *contract.Config, d *Database) {
	c.IsSynchronous = d.Spec.Members > 1 && d.Spec.Durability != "asynchronous"
	c.Parameters = d.Spec.Parameters
	c.Users[contract.Admin] = verifier(engineNamed(d.Spec.Engine), d.ID, d.Spec.Password)
	c.Databases[contract.DefaultDatabase] = contract.Database{Owner: contract.Admin, Extensions: d.Spec.Extensions}
	if c.Backups != nil {
		c.Backups.RetentionDays = d.Spec.BackupRetentionDays
	}
}

// serving returns the edit for a database that has been initialized.
func serving(d *Database) func(*desired) {
	return func(to *desired) {
		to.Config.MayInitialize, to.Config.Restore, to.Config.IsClosed = false, nil, false
		d.Status.Private.IsArchived = false
		setSpec(&to.Config, d)
	}
}

func configureStep() step { return step{Name: "configure", Do: configure, Undo: revertParameters} }

func configure(ctx context.Context, d *Database) error {
	err := role().Apply(ctx, d.Job, d.ID, serving(d))
	if err == nil {
		d.Status.Private.Accepted = d.Spec.Parameters
	}
	return err
}

// resume does not wait for a database that is down, because its repair can begin only afterwards.
func resume(ctx context.Context, d *Database) error {
	if view, err := role().Change(ctx, d.Job, d.ID, serving(d)); err != nil || view.Leader().Name == "" {
		return err
	}
	return configure(ctx, d)
}

// shrinkStep applies the parameters before a smaller flavor, which may refuse the former ones. A larger flavor must come first.
func shrinkStep() step {
	return step{Name: "lower_parameters", Undo: revertParameters, Do: func(ctx context.Context, d *Database) error {
		if !d.Status.Private.Group.IsShrinking() {
			return acceptLoss(ctx, d)
		}
		return resume(ctx, d)
	}}
}

// acceptLoss tells the members of a database without a primary at once that it is asynchronous. They may need that for a
// failover, and the later steps of the update wait for one.
func acceptLoss(ctx context.Context, d *Database) error {
	if d.Spec.Durability != "asynchronous" {
		return nil
	}
	view, err := servicevms.Look(ctx, d.Job.Store, d.ID, d.Job.Now)
	if err != nil || view.Leader().Name != "" {
		return err
	}
	return role().Send(ctx, d.Job, d.ID, func(to *desired) { to.Config.IsSynchronous = false })
}

// revertParameters keeps a parameter that the members refuse out of all later documents.
func revertParameters(ctx context.Context, d *Database) error {
	return role().Send(ctx, d.Job, d.ID, func(to *desired) { to.Config.Parameters = d.Status.Private.Accepted })
}

// firstArchive is independent, so that it outlives the database.
func firstArchive(d Database) []kind.Child {
	if d.Spec.NoBackups {
		return nil
	}
	return d.Status.Private.Group.FirstArchive(KindArchive, d.Name, kind.Body{
		"labels":    map[string]string{automaticLabel: d.ID},
		"database":  d.ID,
		"quota_gib": max(10, quotaFor(d.Spec.StorageGiB, nil)),
	})
}
