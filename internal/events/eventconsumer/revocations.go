package eventconsumer

import (
	"slices"

	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/persistence"
)

// Revocations tells the revocation journal which consumers a set has.
func Revocations() revocation.Source {
	describe := func(s Set) revocation.State {
		state := revocation.State{Object: s.key()}
		for _, c := range s.Consumers {
			state.Grants = append(state.Grants, c.ID)
		}
		return state
	}
	return revocation.Records(persistence.RecordEventConsumers, describe, func(s *Set, r revocation.Revoked) {
		s.Consumers = slices.DeleteFunc(s.Consumers, func(c Consumer) bool { return r.Has(c.ID) })
	})
}
