package routes

import (
	"cmp"
	"context"
	"fmt"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

func unreviewedRestore(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	restore, err := keyvault.ReadRestore(ctx, s.Store)
	if err != nil {
		return nil, err
	}
	doubted, err := restore.ListDoubted(ctx, s.Store)
	if err != nil || len(doubted) == 0 {
		return nil, err
	}
	message := fmt.Sprintf("%d of the tenants' keys and secrets may have lost versions in the restore of the database", len(doubted))
	if restore.Withholds(doubted[0].Meta) {
		message += ", and cannot be used because they may have been revoked after its backup"
	}
	return []v1.Attention{{
		Severity: v1.HealthWarning,
		Reason:   "keys_restored",
		Message:  message,
		Hint:     "list them with hcpctl key restored, tell their owners, and then run hcpctl key acknowledge-restore",
		Since:    &restore.At,
		Count:    len(doubted),
	}}, nil
}

const whyOverdue = "a freeze or a policy may refuse key.rotate, or the key has reached its limit of versions"

func overdueRotations(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	keys, err := keyvault.OverdueKeys(ctx, s.Store, s.Clock.Now())
	if err != nil || len(keys) == 0 {
		return nil, err
	}
	return []v1.Attention{{
		Severity: v1.HealthWarning,
		Reason:   "key_rotation_overdue",
		Subject:  keys[0].ID,
		Message:  fmt.Sprintf("the scheduled rotation of %d of the tenants' keys is overdue", len(keys)),
		Hint:     whyOverdue,
		Count:    len(keys),
	}}, nil
}

func (s handlers) explainKey(_ context.Context, r resource.Resource, x *hcp.Explanation) error {
	k, err := kind.Decode[keyvault.KeySpec, keyvault.KeyStatus](r)
	switch {
	case err != nil:
		return err
	case k.Status.Disabled:
		x.Summary, x.MayDo = "the key is disabled, so every use of it is refused", append(x.MayDo, "enable it with hcpctl key enable "+k.ID)
	case keyvault.IsOverdue(k, s.Clock.Now()):
		x.Summary = "the key works, but its rotation has been due since " + k.Status.NextRotationAt + "; " + whyOverdue
		x.MayDo = append(x.MayDo, "run hcpctl key rotate "+k.ID+" to see the reason")
	}
	return nil
}

func findRestored(s *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	restore, err := keyvault.ReadRestore(ctx, s.Store)
	return func(r resource.Resource) ([]hcp.Condition, error) {
		if !restore.Doubts(r.Meta) {
			return nil, nil
		}
		return []hcp.Condition{{
			Type:    "restored",
			Reason:  "database_restored",
			Message: "HCP's database was restored from a backup, so the " + r.Kind + " lacks later changes, such as new versions",
			Since:   restore.At,
		}}, nil
	}, err
}

func findForKeys(s *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	restored, err := findRestored(s, ctx)
	return func(r resource.Resource) ([]hcp.Condition, error) {
		found, restoredErr := restored(r)
		k, err := kind.Decode[keyvault.KeySpec, keyvault.KeyStatus](r)
		if err == nil && keyvault.IsOverdue(k, s.Clock.Now()) {
			due, _ := time.Parse(time.RFC3339, k.Status.NextRotationAt) // IsOverdue has parsed it.
			found = append(found, hcp.Condition{
				Type: "rotation_overdue", Reason: "not_rotated", Message: "its rotation is overdue; " + whyOverdue, Since: due,
			})
		}
		return found, cmp.Or(restoredErr, err)
	}, err
}
