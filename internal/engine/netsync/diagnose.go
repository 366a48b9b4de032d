package netsync

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// ConditionNotApplied is that of a resource whose provider is known to differ from the store.
const ConditionNotApplied = "not_applied"

// ReasonProviderUnavailable is that of the resources that cannot be checked because of their provider.
const ReasonProviderUnavailable = "provider_unavailable"

// Diagnose returns what is known of the provider of a kind as conditions, by resource ID or under "" for all resources.
// It returns nothing for a kind that has no provider, or can have several.
func Diagnose(ctx context.Context, store persistence.Store, kindName string) (map[string]hcp.Condition, error) {
	types := backend.Types()
	i := slices.IndexFunc(types, func(t backend.Type) bool { return !t.AllowsMany && slices.Contains(t.Kinds, kindName) })
	if i < 0 {
		return nil, nil
	}
	provider, _, err := backend.Find(ctx, store, types[i].Service)
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	differences, err := Reader{store}.Differences(ctx, provider.ID)
	found, since := map[string]hcp.Condition{}, provider.Health.Since
	if provider.Health.State == backend.Failing || differences.IsUncompared || differences.HasMore {
		found[""] = hcp.Condition{
			Type: hcp.ConditionUnobserved, Reason: ReasonProviderUnavailable, Since: since,
			Message: "HCP cannot check the provider of " + types[i].Feature + "; the operator sees the cause in hcpctl system status",
		}
	}
	for _, id := range differences.Objects {
		found[id] = hcp.Condition{
			Type: ConditionNotApplied, Reason: "provider_differs", Since: since,
			Message: "the provider of " + types[i].Feature + " does not have it as HCP shows it; " +
				"HCP repairs that unless the project is frozen",
		}
	}
	return found, err
}
