package subscriptions

import (
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
)

// Revocations tells the revocation journal what stops a subscription.
func Revocations() []revocation.Source {
	return []revocation.Source{revocation.Resources(Name, limits, narrow), revocation.Resources(OperatorName, limits, narrow)}
}

func limits(s kind.Object[Spec, Status]) map[string]string {
	if s.Spec.Disabled {
		return map[string]string{revocation.Disabled: ""}
	}
	return nil
}

func narrow(s *kind.Object[Spec, Status], r revocation.Revoked) revocation.Effects {
	if r.Has(revocation.Disabled) || r.Has(revocation.Undeletable) {
		s.Spec.Disabled, s.Status.EnabledGeneration = true, 0
	}
	return revocation.Effects{}
}
