package keyvault

import (
	"context"
	"crypto/subtle"

	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// compareValue compares a value with the latest version.
func compareValue(ctx context.Context, s Secret, env kind.Env) (kind.Difference, error) {
	value, err := valueOf(s.Spec.Value, s.Spec.ValueBase64)
	if err != nil {
		return kind.Difference{}, err
	}
	if n := len(s.Status.Versions); n > 0 {
		latest := s.Status.Versions[n-1]
		if latest.State != stateActive { // The value may be the one that somebody has revoked.
			return kind.Difference{Differs: true, Fixed: "the latest version is " + latest.State + "; add one with hcpctl secret put"}, nil
		}
		if err := checkConfirmed(ctx, env.Store, s.Meta); err != nil {
			return kind.Difference{}, err
		}
		stored, err := kind.Unseal(ctx, env.Store, env.Sealer, s.Meta, latest.sealedAs())
		if err != nil || subtle.ConstantTimeCompare(stored, value) == 1 {
			return kind.Difference{}, err
		}
	}
	if s.Spec.CASRequired {
		return kind.Difference{Differs: true, Fixed: "the secret has cas_required; add the value with hcpctl secret put --if-version"}, nil
	}
	return kind.Difference{Differs: true}, nil
}
