package notify

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	"github.com/lotuscloud/hcp/persistence"
)

// storeTimeout is the time that a turn has in addition to its attempt.
const storeTimeout = 30 * time.Second

var errUnpublished = errors.New("the event that enabled the subscription is not published yet")

// turn makes at most one attempt for a subscription that has nothing to deliver up to cursor, and returns it as it is
// afterwards, or nil if it is deleted. It relies on the store alone, and the version of the state fences its commit.
func (s *Service) turn(ctx context.Context, id string, cursor int64) (*subscription, error) {
	ctx, cancel := context.WithTimeout(ctx, send.Timeout+storeTimeout)
	defer cancel()
	sub, d, m, err := s.prepare(ctx, id, cursor)
	if err != nil || d == nil {
		return sub, err
	}
	result := s.attempt(ctx, sub, d, m, false)
	if err := ctx.Err(); err != nil {
		return sub, err // The receiver is not to blame.
	}
	d.State = sub.state.value.note(d.ID, sub.channel(), result, s.Clock.Now(), s.Jitter)
	return sub, s.save(ctx, sub, d)
}

// prepare does all that a turn reads. It returns a delivery if one is due.
func (s *Service) prepare(ctx context.Context, id string, cursor int64) (sub *subscription, d *v1.Delivery, m send.Message, err error) {
	select {
	case s.readers <- struct{}{}:
		defer func() { <-s.readers }()
	case <-ctx.Done():
		return nil, nil, m, ctx.Err()
	}
	// The end is read first, so that no event is matched against a filter that is older than the event.
	end, err := s.Store.LastPosition(ctx)
	if err != nil {
		return nil, nil, m, err
	}
	found, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil, m, s.remove(ctx, id)
	} else if err != nil {
		return nil, nil, m, err
	}
	if sub, err = s.withState(ctx, found.Resource); err != nil {
		return nil, nil, m, err
	}
	sub.state.value.Cursor = max(sub.state.value.Cursor, cursor)
	if err = s.applyUpdates(ctx, sub); err == nil {
		d, err = s.nextDelivery(ctx, sub, end)
	}
	if err == nil && d != nil {
		m, err = s.message(ctx, sub, d)
	}
	return sub, d, m, err
}

// applyUpdates stores the effect that an update of the subscription has on its state.
func (s *Service) applyUpdates(ctx context.Context, sub *subscription) error {
	before := sub.state.value
	if err := s.reconcile(ctx, sub); err != nil || sub.state.value == before {
		return err
	}
	if before.Pending == sub.state.value.Pending {
		return s.save(ctx, sub, nil)
	}
	d, err := s.Delivery(ctx, sub.ID, before.Pending)
	if err != nil {
		return err
	}
	d.State, d.Failure = v1.DeliveryFailed, "the subscription was disabled"
	return s.save(ctx, sub, &d)
}

// reconcile makes the state in memory agree with the subscription.
func (s *Service) reconcile(ctx context.Context, sub *subscription) error {
	st := &sub.state.value
	if st.Target != sub.Target {
		st.Target, st.trouble = sub.Target, trouble{}
	}
	if st.EnabledGeneration == sub.EnabledGeneration {
		return nil
	}
	st.EnabledGeneration, st.Pending, st.trouble = sub.EnabledGeneration, "", trouble{}
	if sub.Disabled {
		return nil
	}
	// A kind without jobs has one event for each generation.
	switch start, err := s.log.EventPosition(ctx, sub.ID, sub.EnabledGeneration); {
	case hcp.IsCode(err, hcp.CodeNotFound): // It was purged, which reading from the cursor will show.
	case err != nil:
		return err
	case start == 0:
		return errUnpublished
	default:
		st.Cursor = max(st.Cursor, start)
	}
	return nil
}

// nextDelivery returns the delivery that is due, if any, and moves the cursor past its event.
func (s *Service) nextDelivery(ctx context.Context, sub *subscription, end int64) (*v1.Delivery, error) {
	st, now := &sub.state.value, s.Clock.Now()
	switch {
	case sub.Disabled:
		st.Cursor = max(st.Cursor, end)
		return nil, nil
	case sub.isWithheld || st.Suspended != "" || now.Before(st.NextAttempt):
		return nil, nil
	case st.Pending != "":
		d, err := s.Delivery(ctx, sub.ID, st.Pending)
		return &d, err
	}
	events, searched, err := s.matching(ctx, sub, end, 1)
	switch {
	case hcp.IsCode(err, hcp.CodeCursorExpired):
		return nil, s.skipPurged(ctx, sub)
	case err != nil:
		return nil, err
	case len(events) == 0:
		if st.Cursor = searched; st.RateLimited { // The filter no longer selects the event that was waiting.
			st.retry = retry{}
			return nil, s.save(ctx, sub, nil)
		}
		return nil, nil
	}
	wait, err := s.spend(ctx, sub, false)
	if err != nil {
		return nil, err
	}
	if wait > 0 {
		st.retry = retry{NextAttempt: now.Add(wait), RateLimited: true}
		return nil, s.save(ctx, sub, nil)
	}
	st.Cursor = events[0].Pos
	return newDelivery(sub.ID, events[0], now), nil
}

// matching returns the events after the cursor and up to end that the subscription selects, and how far it searched.
// It stops once it has the wanted number, or after a bounded amount of work.
func (s *Service) matching(ctx context.Context, sub *subscription, end int64, want int) (events []hcp.Event, searched int64, err error) {
	searched = sub.state.value.Cursor
	for pages := 0; pages < 16 && searched < end && len(events) < want; pages++ {
		var page []hcp.Event
		filter := persistence.EventFilter{Project: sub.Project, Types: sub.types}
		if page, searched, err = s.Store.EventsAfter(ctx, filter, searched, max(want/4, 8)); err != nil {
			return nil, 0, err
		}
		searched = min(searched, end)
		events = append(events, slices.DeleteFunc(page, func(e hcp.Event) bool { return e.Pos > end || !sub.selects(e) })...)
	}
	return events, searched, nil
}

func (sub *subscription) selects(e hcp.Event) bool {
	if sub.Disabled || e.Project != sub.Project && !sub.isOperators() || !slices.ContainsFunc(sub.types, e.Type.SelectedBy) {
		return false
	}
	for key, want := range sub.Selector {
		if e.Data.Labels == nil {
			return false
		}
		if value, has := (*e.Data.Labels)[key]; !has || value != want {
			return false
		}
	}
	return true
}

func (s *Service) skipPurged(ctx context.Context, sub *subscription) error {
	first, err := s.Store.FirstPosition(ctx)
	if err != nil {
		return err
	}
	sub.state.value.Cursor, sub.state.value.retry = first-1, retry{}
	sub.state.value.LastGap = s.Clock.Now()
	return s.save(ctx, sub, &v1.Delivery{ID: deliveryID(sub.ID, first), State: v1.DeliveryMissed, CreatedAt: s.Clock.Now(),
		Failure: "events were purged at the end of their retention; any that matched the subscription were not delivered"})
}

func (s *Service) message(ctx context.Context, sub *subscription, d *v1.Delivery) (m send.Message, err error) {
	m = send.Message{ID: d.ID, Target: sub.Target, Project: string(sub.Project), Subscription: sub.Name, Event: *d.Event}
	if sub.channel() == send.ChannelWebhook {
		if m.Secrets, _, err = s.secrets(ctx, sub.ID); err != nil {
			return m, err
		}
	}
	if sub.isOperators() {
		m.IsOperators, m.Project = true, string(d.Event.Data.Project.Tenant())
	}
	if m.Project == "" {
		return m, nil
	}
	record, err := s.Store.GetRecord(ctx, persistence.RecordProject, m.Project)
	if hcp.IsCode(err, hcp.CodeNotFound) { // The ID stands in for the name of a deleted project.
		return m, nil
	}
	var project hcp.Project
	if err == nil {
		err = json.Unmarshal(record.Body, &project)
	}
	m.Project = project.Name
	return m, err
}

// attempt sends a message, and adds the outcome to its delivery.
func (s *Service) attempt(ctx context.Context, sub *subscription, d *v1.Delivery, m send.Message, isManual bool) send.Result {
	at, began := s.Clock.Now(), s.Clock.Mono()
	r := s.sender(sub).Send(ctx, m)
	took, result := s.Clock.Mono()-began, "succeeded"
	d.Attempts = append(d.Attempts[max(0, len(d.Attempts)+1-keptAttempts):],
		v1.DeliveryAttempt{Time: at, DurationMS: took.Milliseconds(), Status: r.Status, Failure: r.Failure, Manual: isManual})
	d.AttemptCount, d.Failure = d.AttemptCount+1, r.Failure
	switch {
	case ctx.Err() != nil:
		return r
	case r.Err != nil:
		result = "error"
	case r.Failure != "":
		result = "failed"
	}
	if r.Rejection != "" {
		s.Log.Warn("a notification was rejected", "channel", sub.Channel, "subscription", sub.ID, "status", r.Status, "response", r.Rejection)
	}
	if result != "failed" { // That says nothing about the operator's systems.
		faultlog.Warn(s.Log, r.Err, "failed to send notifications", "channel", sub.Channel)
	}
	if s.Attempted != nil {
		s.Attempted(sub.Channel, result, took)
	}
	return r
}

// save commits the state, together with a delivery if there is one.
func (s *Service) save(ctx context.Context, sub *subscription, d *v1.Delivery) (err error) {
	c := persistence.Commit{Records: sub.state.change()}
	if d != nil {
		if c.Deliveries, err = logChange(sub.ID, d); err != nil {
			return err
		}
	}
	if err = s.Store.Commit(ctx, c); err == nil {
		sub.state.Version++
	}
	return err
}

// remove deletes what a deleted subscription has left.
func (s *Service) remove(ctx context.Context, id string) error {
	c := persistence.Commit{Deliveries: &persistence.DeliveryChange{Subscription: id, Clear: true}}
	for _, kind := range []persistence.RecordKind{persistence.RecordSubscriptionState, persistence.RecordSubscriptionSecret} {
		if r, err := s.Store.GetRecord(ctx, kind, id); err == nil {
			c.Records = append(c.Records, persistence.RecordChange{Record: r, Delete: true})
		} else if !hcp.IsCode(err, hcp.CodeNotFound) {
			return err
		}
	}
	return s.Store.Commit(ctx, c)
}
