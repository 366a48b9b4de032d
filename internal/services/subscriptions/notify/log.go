package notify

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// The bounds of a subscription's delivery log.
const (
	keptDeliveries = 1000
	keptFor        = 30 * 24 * time.Hour
	keptAttempts   = 20
)

// deliveryID is derived, so that an attempt that is repeated after a crash, or by another leader, has the same one.
func deliveryID(subscription string, event any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%v", subscription, event))
	return fmt.Sprintf("dlv_%x", sum[:16])
}

func newDelivery(subscription string, e hcp.Event, now time.Time) *v1.Delivery {
	return &v1.Delivery{ID: deliveryID(subscription, e.ID), State: v1.DeliveryPending, EventType: e.Type, Subject: e.Subject,
		CreatedAt: now, Event: new(v1.CloudEventOf(e))}
}

func logChange(subscription string, d *v1.Delivery) (*persistence.DeliveryChange, error) {
	body, err := json.Marshal(d)
	return &persistence.DeliveryChange{Subscription: subscription, Keep: keptDeliveries,
		Put: []persistence.Delivery{{ID: d.ID, State: string(d.State), CreatedAt: d.CreatedAt, Body: body}}}, err
}

// Delivery returns an entry of a subscription's log, with its attempts and its event.
func (s *Service) Delivery(ctx context.Context, subscription, id string) (d v1.Delivery, err error) {
	row, err := s.log.GetDelivery(ctx, subscription, id)
	if err == nil {
		err = json.Unmarshal(row.Body, &d)
	}
	return d, err
}

// Deliveries lists a subscription's log, newest first, without attempts and events. An empty state selects all.
func (s *Service) Deliveries(ctx context.Context, subscription string, state v1.DeliveryState, p persistence.Page) ([]v1.Delivery, error) {
	rows, err := s.log.ListDeliveries(ctx, subscription, string(state), p)
	all := make([]v1.Delivery, len(rows))
	for i, row := range rows {
		if err := json.Unmarshal(row.Body, &all[i]); err != nil {
			return nil, err
		}
		all[i].Attempts, all[i].Event = nil, nil
	}
	return all, err
}

// prune removes old deliveries, and the budgets that are no longer in use. It writes only if there are any.
func (s *Service) prune(ctx context.Context) error {
	before := s.Clock.Now().Add(-keptFor)
	ids, err := s.log.SubscriptionsToPrune(ctx, before)
	if err != nil {
		return err
	}
	for _, id := range ids {
		if err := s.Store.Commit(ctx, persistence.Commit{Deliveries: &persistence.DeliveryChange{Subscription: id, DropBefore: before}}); err != nil {
			return err
		}
	}
	return s.pruneBudgets(ctx)
}
