package databases

import (
	"cmp"
	"context"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// UserSpec is what users set.
type UserSpec struct {
	Database string `json:"database" ref:"database" kind:"immutable,column,scopes_name" doc:"The database that it logs in to"`
	Password string `json:"password,omitempty" kind:"secret,once" maxLength:"128" doc:"Its password. Defaults to a random one, which is shown only once"`
}

// Named is the status of a user or a logical database.
type Named struct {
	Engine  string `json:"engine,omitempty" doc:"The engine of its database"`
	SQLName string `json:"sql_name,omitempty" label:"SQL name" kind:"immutable,column" doc:"Its name in the server, which is its first name with underscores for hyphens"`
}

// User is a resource of its kind.
type User = kind.Object[UserSpec, Named]

func userKind() kind.Kind {
	type steps = []kind.Step[UserSpec, Named]
	return kind.Define(kind.Definition[UserSpec, Named]{
		Name: KindUser, Service: lrnService, DefaultLimit: 500, ForcesParts: true,
		Summary: "A database user can log in to a database. Its password is shown only once",
		Example: UserSpec{Database: "orders"},
		Admit:   func(u *User) error { return admitPassword(&u.Spec.Password, u.Stored == nil) },
		Prepare: func(ctx context.Context, u *User, env kind.Env) error {
			engine, err := engineOf(ctx, env.Store, u.Project, u.Spec.Database)
			if err != nil {
				return err
			}
			return u.Status.claim(ctx, env, engine, u.Meta, u.Spec.Database)
		},
		Create: steps{{Name: "apply", Do: applyUser, Undo: unlistUser}},
		Update: steps{{Name: "apply", Do: applyUser}},
		Delete: steps{{Name: "lock_out", Do: lockOut}},
	})
}

// claim reserves the name in the server, which a rename does not free.
func (n *Named) claim(ctx context.Context, env kind.Env, engine contract.Engine, m resource.Meta, database string) error {
	n.Engine = engine.Name
	if n.SQLName == "" {
		n.SQLName = strings.ReplaceAll(m.Name, "-", "_")
		if err := engine.CheckName(n.SQLName); err != nil {
			return hcp.InvalidField("/name", "invalid_name", err.Error())
		}
	}
	holder, err := env.Claim(ctx, resource.Claim{Scope: database + "/" + m.Kind, First: n.SQLName, Last: n.SQLName})
	if holder != "" {
		return hcp.Errorf(hcp.CodeConflict, "name_taken", "%s already has the name %s in %s", holder, n.SQLName, engine.Title).
			WithHint("choose another name")
	}
	return err
}

func applyUser(ctx context.Context, u *User) error {
	engine, err := engineOf(ctx, u.Job.Store, u.Project, u.Spec.Database)
	if err := cmp.Or(err, servicevms.AwaitCreated(ctx, u.Job, KindDatabase, u.Spec.Database)); err != nil {
		return err
	}
	return role().Apply(ctx, u.Job, u.Spec.Database, func(to *desired) {
		to.Config.Users[u.Status.SQLName] = verifier(engine, u.ID, u.Spec.Password)
	})
}

func unlistUser(ctx context.Context, u *User) error {
	return role().Send(ctx, u.Job, u.Spec.Database, func(to *desired) { delete(to.Config.Users, u.Status.SQLName) })
}

func lockOut(ctx context.Context, u *User) error {
	if err := unlistUser(ctx, u); err != nil {
		return err
	}
	return role().ConfirmDelete(ctx, u.Job, u.Spec.Database)
}
