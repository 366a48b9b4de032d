package notify

import (
	"cmp"
	"context"
	"fmt"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/persistence"
)

func (sub *subscription) isOperators() bool { return sub.Kind == subscriptions.OperatorName }

func isOperatorsID(id string) bool { return hcp.IsID(hcp.IDKindOf(subscriptions.OperatorName), id) }

// gapReportedFor is how long the system status reports events that an operator subscription has lost.
const gapReportedFor = 24 * time.Hour

// operatorAttention reports an operator subscription whose events do not arrive, whoever is at fault. It does so from the
// first failure, because nobody else would notice that alerts are missing.
func (s *Service) operatorAttention(ctx context.Context, id string, st state) (list []v1.Attention, _ error) {
	isFailing, hasGap := st.Failure != "" || st.RateLimited, s.Clock.Now().Sub(st.LastGap) < gapReportedFor
	hasGivenUp := s.Clock.Now().Sub(st.LastGivenUp) < gapReportedFor
	if !isOperatorsID(id) || !isFailing && !hasGap && !hasGivenUp {
		return nil, nil
	}
	found, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	sub, err := s.decode(found.Resource)
	if err != nil || sub.Disabled {
		return nil, err
	}
	if isFailing && sub.Target == st.Target {
		list = append(list, s.failureItem(sub, st))
	} else if hasGivenUp {
		list = append(list, givenUpItem(sub, st))
	}
	if hasGap {
		list = append(list, gapItem(sub, st))
	}
	return list, nil
}

func (s *Service) failureItem(sub *subscription, st state) v1.Attention {
	cause := cmp.Or(st.Suspended, st.Fault, st.Failure)
	hint := "fix the receiver or the target, then run hcpctl operator-subscription resume " + sub.ID
	switch {
	case st.RateLimited:
		cause, hint = s.rateLimitText(sub), "select fewer event types, or raise notify."+sub.Channel+".per_hour"
	case st.Pending == "" && st.Suspended == "":
		hint = "redeliver what hcpctl operator-subscription deliveries lists as failed"
	}
	return v1.Attention{
		Severity: v1.HealthWarning,
		Reason:   "operator_subscription_failing",
		Subject:  sub.ID,
		Since:    optional(st.FailingSince),
		Message:  fmt.Sprintf("operator subscription %s is not delivering its events: %s", sub.Name, cause),
		Hint:     hint,
	}
}

func gapItem(sub *subscription, st state) v1.Attention {
	return v1.Attention{
		Severity: v1.HealthWarning,
		Reason:   "operator_subscription_gap",
		Subject:  sub.ID,
		Since:    &st.LastGap,
		Message:  fmt.Sprintf("operator subscription %s may have lost events, because history.keep ended before they were sent", sub.Name),
		Hint:     "check hcpctl audit list for the time in which nothing was delivered; this warning ends after a day",
	}
}

// givenUpItem keeps a later success from hiding an alert that never arrived.
func givenUpItem(sub *subscription, st state) v1.Attention {
	return v1.Attention{
		Severity: v1.HealthWarning,
		Reason:   "operator_subscription_gap",
		Subject:  sub.ID,
		Since:    &st.LastGivenUp,
		Message:  fmt.Sprintf("operator subscription %s has given up on an event that it could not deliver", sub.Name),
		Hint:     "redeliver what hcpctl operator-subscription deliveries " + sub.ID + " lists as failed; this warning ends after a day",
	}
}
