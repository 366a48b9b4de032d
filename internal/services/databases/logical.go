package databases

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// LogicalSpec is what users set.
type LogicalSpec struct {
	Database   string   `json:"database" ref:"database" kind:"immutable,column,scopes_name" doc:"The database that it is in"`
	User       string   `json:"user,omitempty" ref:"database-user" edge:"connected_to" kind:"column" doc:"The database user who owns it. Defaults to admin"`
	Extensions []string `json:"extensions,omitempty" maxItems:"64" doc:"PostgreSQL extensions from the allow list to create in it. Removing one here does not drop it"`

	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, delete requests are rejected"`
}

// Logical is a resource of its kind.
type Logical = kind.Object[LogicalSpec, Named]

func logicalKind() kind.Kind {
	type steps = []kind.Step[LogicalSpec, Named]
	return kind.Define(kind.Definition[LogicalSpec, Named]{
		Name: KindLogical, Service: lrnService, DefaultLimit: 200, ForcesParts: true,
		Summary: "A logical database is a set of tables or collections within a database. Deleting it drops them",
		Example: LogicalSpec{Database: "orders"},
		Prepare: prepareLogical,
		HasData: func(context.Context, *Logical) (bool, error) { return true, nil },
		Create:  steps{{Name: "apply", Do: applyLogical, Undo: unlistLogical}},
		Update:  steps{{Name: "apply", Do: applyLogical}},
		Delete:  steps{{Name: "flush_archive", Do: archiveLogical}, {Name: "drop", Do: drop}},
		WarnOfDelete: func(_ context.Context, l *Logical, _ persistence.Store) error {
			l.Warn("deleting the logical database %s drops its data; only a restore of its database to an earlier time brings that back", l.Name)
			return nil
		},
	})
}

func prepareLogical(ctx context.Context, l *Logical, env kind.Env) error {
	engine, err := engineOf(ctx, env.Store, l.Project, l.Spec.Database)
	if err != nil {
		return err
	}
	if !engine.HasLogicalDatabases {
		return unsupported(engine, "further logical databases").WithHint("use the logical database app, or create another database")
	}
	_, err = ownerOf(ctx, env.Store, l)
	if err := cmp.Or(admitExtensions(engine, l.Spec.Extensions), err); err != nil {
		return err
	}
	return l.Status.claim(ctx, env, engine, l.Meta, l.Spec.Database)
}

func ownerOf(ctx context.Context, store persistence.Store, l *Logical) (string, error) {
	if l.Spec.User == "" {
		return contract.Admin, nil
	}
	u, err := kind.Get[UserSpec, Named](ctx, store, l.Project, KindUser, l.Spec.User)
	switch {
	case err != nil:
		return "", err
	case u.Spec.Database != l.Spec.Database:
		return "", hcp.InvalidField("/user", "other_database", "the user belongs to another database")
	case u.ObservedGeneration == 0:
		return "", hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the user has not been created").WithHint("wait for its job, or retry that")
	}
	return u.Status.SQLName, nil
}

func applyLogical(ctx context.Context, l *Logical) error {
	owner, err := ownerOf(ctx, l.Job.Store, l)
	if err := cmp.Or(err, servicevms.AwaitCreated(ctx, l.Job, KindDatabase, l.Spec.Database)); err != nil {
		return err
	}
	return role().Apply(ctx, l.Job, l.Spec.Database, func(to *desired) {
		to.Config.Databases[l.Status.SQLName] = contract.Database{Owner: owner, Extensions: l.Spec.Extensions}
		to.Config.Tasks = slices.DeleteFunc(to.Config.Tasks, func(t contract.Task) bool { // An abandoned delete leaves one.
			return t.Type == contract.TaskDropDatabase && t.Target == l.Status.SQLName
		})
	})
}

// unlistLogical drops nothing, because a create may have adopted a logical database that has data.
func unlistLogical(ctx context.Context, l *Logical) error {
	return role().Send(ctx, l.Job, l.Spec.Database, func(to *desired) { delete(to.Config.Databases, l.Status.SQLName) })
}

func archiveLogical(ctx context.Context, l *Logical) error {
	_, err := flushArchive(ctx, l.Job, l.Spec.Database, func(*desired) {})
	return err
}

func drop(ctx context.Context, l *Logical) error {
	isNeeded, err := servicevms.NeedsMembers(ctx, l.Job)
	if err := cmp.Or(err, unlistLogical(ctx, l)); err != nil {
		return err
	}
	if !isNeeded {
		return withdrawTasks(ctx, l.Job, l.Spec.Database)
	}
	return runTask(ctx, l.Job, l.Spec.Database, contract.Task{Type: contract.TaskDropDatabase, Target: l.Status.SQLName})
}
