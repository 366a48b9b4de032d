package subscriptions

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/persistence"
)

// Revocations tells the revocation journal what stops a subscription, and what shuts out a former receiver.
func Revocations() []revocation.Source {
	return []revocation.Source{
		revocation.Resources(Name, limits, narrow),
		revocation.Resources(OperatorName, limits, narrow),
		revocation.Latest(persistence.RecordSubscriptionSecret), // It has what the secret is derived from, and not the secret.
	}
}

// limitTarget is a hash, because the URL of a webhook often has a token.
const limitTarget = "target"

func (s Spec) targetSum() string {
	sum := sha256.Sum256([]byte(s.Target))
	return hex.EncodeToString(sum[:16])
}

func limits(s kind.Object[Spec, Status]) map[string]string {
	all := map[string]string{limitTarget: s.Spec.targetSum()}
	if s.Spec.Disabled {
		all[revocation.Disabled] = ""
	}
	return all
}

// narrow disables a subscription whose target has changed. The new one may not be meant to get the backup's event types.
func narrow(s *kind.Object[Spec, Status], r revocation.Revoked) revocation.Effects {
	hasFormerTarget := r.Has(limitTarget) && r[limitTarget] != s.Spec.targetSum()
	if hasFormerTarget || r.Has(revocation.Disabled) || r.Has(revocation.Undeletable) {
		s.Spec.Disabled, s.Status.EnabledGeneration = true, 0
	}
	return revocation.Effects{}
}
