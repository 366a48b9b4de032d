package routes

import (
	"context"
	"fmt"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

func lostBucketTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	found, err := netsync.ListLost(ctx, s.Store, buckets.RecordLost, rest.MostLooks)
	if err != nil || len(found) == 0 {
		return nil, err
	}
	first := found[0]
	return []v1.Attention{{
		Severity: v1.HealthWarning, Reason: "buckets_lost", Subject: first.ID, Since: &first.Since, Count: len(found),
		Message: fmt.Sprintf("%s in the object storage, such as %s in project %s",
			rest.Several(len(found), "bucket no longer exists", "buckets no longer exist"), first.Name, first.Project),
		Hint: "restore the bucket in the object storage, or have its owner delete it with hcpctl bucket delete",
	}}, nil
}

// lostConditions returns the condition of each bucket that is lost.
func lostConditions(s *rest.Server, ctx context.Context) (map[string]hcp.Condition, error) {
	lost, err := netsync.LostSince(ctx, s.Store, buckets.RecordLost)
	cause, conditions := hcp.AsError(objectstore.Lost()), map[string]hcp.Condition{}
	for id, since := range lost {
		conditions[id] = hcp.Condition{Type: "missing", Reason: cause.Reason, Message: cause.Message, Since: since}
	}
	return conditions, err
}

func findLost(s *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
	lost, err := lostConditions(s, ctx)
	return rest.ByID(lost), err
}

// explainLost adds a condition to the explanation of a bucket that is lost.
func explainLost(s *rest.Server, ctx context.Context, x *hcp.Explanation, id string) error {
	lost, err := lostConditions(s, ctx)
	if condition, isLost := lost[id]; isLost {
		x.Summary += "; it no longer exists in the object storage"
		x.Conditions = append(x.Conditions, condition)
		x.MayDo = append(x.MayDo, "ask the operator whether its data can be restored")
	}
	return err
}
