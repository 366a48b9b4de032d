package servicevms

import (
	"context"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// NeedsMembers reports whether a delete waits for the members. It does not if it is forced, or its resource was never created.
func NeedsMembers(ctx context.Context, job *kind.Job) (bool, error) {
	st, err := persistence.ResourcesOf(job.Store).LoadResource(ctx, string(job.VM))
	return !st.Resource.Forced && st.Resource.ObservedGeneration > 0, err
}

// CheckDelete refuses a group's delete while the members are ahead of a restored store. They would ignore the request for
// a last backup, and may have an archive that the store lacks.
func (v View) CheckDelete() error {
	if v.IsAhead() {
		return errRestored.WithHint("run reapply, and then delete it; or force the delete, which loses all that is not backed up")
	}
	return nil
}
