package storetest

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

func (w *world) deliveries() persistence.Deliveries { return w.store.(persistence.Deliveries) }

func (w *world) subscription(name string) resource.Resource {
	return w.stored(name, func(r *resource.Resource) { r.Kind = "subscription" })
}

func (w *world) logDelivery(subscription, id, state string, second int) {
	w.t.Helper()
	w.must(persistence.Commit{Deliveries: &persistence.DeliveryChange{Subscription: subscription,
		Put: []persistence.Delivery{{ID: id, State: state, CreatedAt: w.at(second), Body: []byte(`"` + state + `"`)}}}})
}

// deliveryIDs lists a log, reading two at a time.
func (w *world) deliveryIDs(subscription, state string) (ids []string) {
	w.t.Helper()
	for p := page(2); ; {
		rows := ok(w.deliveries().ListDeliveries(w.ctx, subscription, state, p))(w)
		for _, d := range rows {
			ids, p.After = append(ids, d.ID), &persistence.Position{CreatedAt: d.CreatedAt, ID: d.ID}
		}
		if len(rows) < p.Limit {
			return ids
		}
	}
}

func (s *suite) TestADeliveryLogBelongsToOneSubscription(t *testing.T) {
	w := s.world(t)
	w.logDelivery("a", "3", "pending", 1)
	w.logDelivery("a", "1", "failed", 2)
	w.logDelivery("a", "2", "succeeded", 2)
	w.logDelivery("b", "4", "failed", 3)
	w.logDelivery("a", "3", "failed", 1)
	w.same("the log", []string{"2", "1", "3"}, w.deliveryIDs("a", ""))
	w.same("the failed", []string{"1", "3"}, w.deliveryIDs("a", "failed"))
	w.same("the replaced entry", persistence.Delivery{ID: "3", State: "failed", CreatedAt: w.at(1), Body: []byte(`"failed"`)},
		ok(w.deliveries().GetDelivery(w.ctx, "a", "3"))(w))
	w.wantCode(second(w.deliveries().GetDelivery(w.ctx, "a", "4")), hcp.CodeNotFound, "another's delivery")
	w.must(persistence.Commit{Deliveries: &persistence.DeliveryChange{Subscription: "a", Clear: true}})
	w.same("what stays", []string{"b"}, ok(w.deliveries().SubscriptionIDs(w.ctx))(w))
}

func (s *suite) TestTheLimitsOfADeliveryLogSpareWhatIsPending(t *testing.T) {
	w := s.world(t)
	id := w.subscription("a").ID
	w.logDelivery(id, "0", "pending", 0)
	for i, entry := range []string{"1", "2", "3", "4"} {
		w.logDelivery(id, entry, "succeeded", i+1)
		w.logDelivery("other", entry, "succeeded", i+1)
	}
	w.must(persistence.Commit{Deliveries: &persistence.DeliveryChange{Subscription: id, Keep: 3}})
	w.same("bounded by count", []string{"4", "3", "2", "0"}, w.deliveryIDs(id, ""))
	w.same("to prune", []string{id}, ok(w.deliveries().SubscriptionsToPrune(w.ctx, w.at(4)))(w))
	w.must(persistence.Commit{Deliveries: &persistence.DeliveryChange{Subscription: id, Keep: 10, DropBefore: w.at(4)}})
	w.same("bounded by age", []string{"4", "0"}, w.deliveryIDs(id, ""))
	w.same("left to prune", 0, len(ok(w.deliveries().SubscriptionsToPrune(w.ctx, w.at(4)))(w)))
	w.same("the other log", 4, len(w.deliveryIDs("other", "")))
}

func (s *suite) TestSubscriptionIDsIncludeWhatDeletedOnesLeft(t *testing.T) {
	w := s.world(t)
	id := w.subscription("a").ID
	w.stored("widget")
	w.must(persistence.Commit{Records: []persistence.RecordChange{
		{Record: persistence.Record{Kind: persistence.RecordSubscriptionState, ID: id, Body: []byte("{}")}},
		{Record: persistence.Record{Kind: persistence.RecordSubscriptionState, ID: "a", Body: []byte("{}")}},
		{Record: persistence.Record{Kind: persistence.RecordSubscriptionSecret, ID: "b", Body: []byte("{}")}}}})
	w.same("the IDs", []string{"a", "b", id}, slices.Sorted(slices.Values(ok(w.deliveries().SubscriptionIDs(w.ctx))(w))))
}

func (s *suite) TestAnEventHasAPositionOnceItIsPublished(t *testing.T) {
	w := s.world(t)
	w.stored("earlier")
	id := w.subscription("a").ID
	w.same("unpublished", int64(0), ok(w.deliveries().EventPosition(w.ctx, id, 1))(w))
	ok(w.store.Publish(w.ctx, 10))(w)
	w.same("published", int64(2), ok(w.deliveries().EventPosition(w.ctx, id, 1))(w))
	w.wantCode(second(w.deliveries().EventPosition(w.ctx, id, 2)), hcp.CodeNotFound, "an event that does not exist")
}
