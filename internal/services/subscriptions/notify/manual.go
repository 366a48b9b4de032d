package notify

import (
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/persistence"
)

// maxManual is how many tests and redeliveries of one project a node makes at a time.
const maxManual = 4

// Sent is the outcome of a test or a redelivery. The caller commits Change with the request's audit row.
type Sent struct {
	Delivery v1.Delivery
	Change   *persistence.DeliveryChange
}

// Test sends a subscription.test event at once, whatever the subscription's filter and state. It is not retried.
func (s *Service) Test(ctx context.Context, r resource.Resource, call hcp.Call, isDryRun bool) (Sent, error) {
	e := hcp.Event{ID: hcp.EventID(s.IDs.New(hcp.KindEvent)), Type: hcp.EventSubscriptionTest, Subject: r.LRN(), Actor: call.Actor,
		Time: s.Clock.Now(), TraceID: call.TraceID, Org: r.Org, Project: r.Project, Owner: r.Owner, Data: hcp.EventData{Name: r.Name}}
	return s.sendNow(ctx, r, newDelivery(r.ID, e, e.Time), isDryRun)
}

// Redeliver makes one more attempt of a finished delivery at once, to the current target.
func (s *Service) Redeliver(ctx context.Context, r resource.Resource, id string, isDryRun bool) (Sent, error) {
	d, err := s.Delivery(ctx, r.ID, id)
	switch {
	case err != nil:
		return Sent{}, err
	case d.State == v1.DeliveryPending:
		return Sent{}, hcp.Errorf(hcp.CodeConflict, "delivery_pending", "the delivery is still being retried").
			WithHint("resume the subscription to retry it now")
	case d.Event == nil:
		return Sent{}, hcp.Errorf(hcp.CodeConflict, "events_purged", "the events of this entry were purged, so they cannot be sent").
			WithHint("read the current state of the resources instead")
	}
	return s.sendNow(ctx, r, &d, isDryRun)
}

func (s *Service) sendNow(ctx context.Context, r resource.Resource, d *v1.Delivery, isDryRun bool) (Sent, error) {
	sub, err := s.decode(r)
	if err != nil {
		return Sent{}, err
	}
	if err := selfservice.CheckResource(ctx, s.Store, "subscription", r.Meta); err != nil {
		return Sent{}, err
	}
	defer s.countManual(r.Project, -1)
	if s.countManual(r.Project, 1) > maxManual {
		return Sent{}, hcp.Errorf(hcp.CodeRateLimited, "too_many_deliveries", "%d tests or redeliveries are already in progress", maxManual).
			WithRetryAfter(time.Second)
	}
	if wait, err := s.spend(ctx, sub, isDryRun); err != nil {
		return Sent{}, err
	} else if wait > 0 {
		return Sent{}, hcp.Errorf(hcp.CodeRateLimited, "notification_rate", "%s", s.rateLimitText(sub)).WithRetryAfter(wait)
	}
	if isDryRun {
		return Sent{Delivery: *d}, nil
	}
	m, err := s.message(ctx, sub, d)
	if err != nil {
		return Sent{}, err
	}
	if s.attempt(ctx, sub, d, m, true).Failure == "" || d.State == v1.DeliverySucceeded {
		d.State, d.Failure = v1.DeliverySucceeded, ""
	} else {
		d.State = v1.DeliveryFailed
	}
	change, err := logChange(r.ID, d)
	return Sent{Delivery: *d, Change: change}, err
}

func (s *Service) countManual(project hcp.ProjectID, by int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.manual[project] += by; s.manual[project] == 0 {
		delete(s.manual, project)
	}
	return s.manual[project]
}

// Resume returns the change that ends a suspension or a pause between retries, if there is one, and the status after
// it. The caller must commit it with an event about the subscription, which wakes the dispatcher.
func (s *Service) Resume(ctx context.Context, r resource.Resource) (status v1.SubscriptionStatus, change []persistence.RecordChange, err error) {
	sub, err := s.withState(ctx, r)
	if err != nil {
		return status, nil, err
	}
	if sub.Disabled {
		return status, nil, hcp.Errorf(hcp.CodeConflict, "subscription_disabled", "the subscription is disabled").
			WithHint("update it with disabled set to false")
	}
	if st := &sub.state.value; !st.FailingSince.IsZero() {
		st.Suspended, st.FailedDeliveries, st.retry = "", 0, retry{}
		change = sub.state.change()
	}
	status, err = s.statusOf(ctx, sub)
	return status, change, err
}
