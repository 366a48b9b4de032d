package backups

import (
	"context"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// KindCheck is the name of the operator-scope kind whose job checks a repository.
const KindCheck = "repository-check"

// CheckSpec names the repository.
type CheckSpec struct {
	Target     string        `json:"target" doc:"The ID of the backup target"`
	Repository hcp.ProjectID `json:"repository" doc:"The name of the repository"`
}

type check = kind.Object[CheckSpec, struct{}]

// CheckKind returns the kind.
func CheckKind() kind.Kind {
	return kind.Define(kind.Definition[CheckSpec, struct{}]{
		Name: KindCheck, Summary: "Reads all data of a backup repository", Ops: true,
		Example: CheckSpec{Target: "prv_1", Repository: "prj_1"},
		Create:  []kind.Step[CheckSpec, struct{}]{{Name: "check", Do: checkRepository, Undo: stopCheck}},
	})
}

// checkRepository is the only step that ends a repository's damage. Deleting the damaged backups does not, because a
// new backup can reuse data that no other needs.
func checkRepository(ctx context.Context, o *check) error {
	r, err := vaultOf(o.Job).Repository(ctx, o.Spec.Target, o.Spec.Repository)
	if err != nil {
		return err
	}
	state := vaultOf(o.Job).Upkeep.Poll(o.ID, o.ID, fmt.Sprint(o.Job.Intent), func(ctx context.Context, _ func(int)) (string, error) {
		return "", r.Check(ctx)
	})
	switch {
	case !state.IsOver:
		return running(o.Job, state)
	case hcp.IsCode(state.Err, hcp.CodeVerificationFailed):
		return hcp.Errorf(hcp.CodeVerificationFailed, "repository_damaged", "the repository is damaged").WithCause(state.Err).
			WithHint("repair it as docs/operators/vm-backups.md describes; hcpctl job explain shows what restic found")
	case state.Err != nil:
		return state.Err
	}
	return catalog.UpdateRepository(ctx, o.Job.Store, o.Spec.Target, o.Spec.Repository, func(r *catalog.Repository) {
		r.DamagedAt = time.Time{}
	})
}

func stopCheck(_ context.Context, o *check) error {
	if !vaultOf(o.Job).Upkeep.Stop(o.ID) {
		return kind.Pending{}
	}
	return nil
}
