package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// maxBacklog is where counting a backlog stops.
const maxBacklog = 1000

const observing = "notifications wait until the operator ends observe mode"

const withheld = "the subscription is withheld after a restore of HCP's database, until an operator runs hcpctl system apply-withheld"

// Status tells how a subscription's deliveries are going. Any node can answer.
func (s *Service) Status(ctx context.Context, r resource.Resource) (v1.SubscriptionStatus, error) {
	sub, err := s.withState(ctx, r)
	if err != nil {
		return v1.SubscriptionStatus{}, err
	}
	return s.statusOf(ctx, sub)
}

// Conditions returns what keeps a subscription's notifications from being delivered.
func (s *Service) Conditions(ctx context.Context, r resource.Resource) ([]hcp.Condition, error) {
	status, err := s.Status(ctx, r)
	found := hcp.Condition{Type: "undelivered", Reason: string(status.State), Message: status.Reason, Since: r.UpdatedAt}
	switch status.State {
	case v1.SubscriptionSuspended, v1.SubscriptionFailing:
	case v1.SubscriptionRateLimited:
		found.Type = "delayed"
	default:
		return nil, err
	}
	if status.FailingSince != nil {
		found.Since = *status.FailingSince
	}
	return []hcp.Condition{found}, err
}

// Explain returns the status as a sentence.
func (s *Service) Explain(ctx context.Context, r resource.Resource) (string, error) {
	status, err := s.Status(ctx, r)
	if status.Reason == observing || status.Reason == withheld {
		return status.Reason, err
	}
	switch status.State {
	case v1.SubscriptionDisabled:
		return "the subscription is disabled, so its events are discarded", err
	case v1.SubscriptionSuspended:
		return "the subscription is suspended until it is resumed or its target is changed: " + status.Reason, err
	case v1.SubscriptionRateLimited:
		return "notifications are waiting: " + status.Reason, err
	case v1.SubscriptionFailing:
		return "the last attempt to deliver a notification failed: " + status.Reason, err
	}
	return "the subscription is active, and no delivery is failing", err
}

func (s *Service) statusOf(ctx context.Context, sub *subscription) (v1.SubscriptionStatus, error) {
	err := s.reconcile(ctx, sub)
	st := &sub.state.value
	status := v1.SubscriptionStatus{Name: sub.Name, State: v1.SubscriptionHealthy, FailingSince: optional(st.FailingSince),
		NextAttemptAt: optional(st.NextAttempt), LastSuccessAt: optional(st.LastSuccess)}
	switch {
	case errors.Is(err, errUnpublished):
		return status, nil
	case err != nil:
		return status, err
	case sub.Disabled:
		status.State = v1.SubscriptionDisabled
		return status, nil
	case st.Suspended != "":
		status.State, status.Reason = v1.SubscriptionSuspended, st.Suspended
	case st.RateLimited:
		status.State, status.Reason = v1.SubscriptionRateLimited, s.rateLimitText(sub)
	case st.Failure != "":
		status.State, status.Reason = v1.SubscriptionFailing, st.Failure
	}
	if isObserving, err := persistence.IsObserving(ctx, s.Store); err != nil {
		return status, err
	} else if isObserving && st.Suspended == "" {
		status.Reason, status.NextAttemptAt = observing, nil
	} else if sub.isWithheld {
		status.State, status.Reason, status.NextAttemptAt = v1.SubscriptionSuspended, withheld, nil
	}
	status.Backlog, status.BacklogTruncated, err = s.backlog(ctx, sub)
	return status, err
}

func (s *Service) backlog(ctx context.Context, sub *subscription) (n int, isTruncated bool, err error) {
	saved, err := readCheckpoint(ctx, s.Store)
	if err != nil {
		return 0, false, err
	}
	first, err := s.Store.FirstPosition(ctx)
	if err != nil {
		return 0, false, err
	}
	end, err := s.Store.LastPosition(ctx)
	if err != nil {
		return 0, false, err
	}
	st := &sub.state.value
	st.Cursor = max(st.Cursor, saved.value.cursor(sub.ID), first-1)
	events, searched, err := s.matching(ctx, sub, end, maxBacklog)
	if st.Pending != "" {
		n = 1
	}
	return n + len(events), searched < end, err
}

func (s *Service) rateLimitText(sub *subscription) string {
	owner := "project"
	if sub.isOperators() {
		owner = "subscription"
	}
	return fmt.Sprintf("the %s has reached its limit of %d %s notifications per hour", owner, s.PerHour[sub.channel()], sub.Channel)
}

func optional(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// faultPatience is how long a subscription must have failed before the system status reports it.
const faultPatience = 5 * time.Minute

// Attention reports lasting failures that the operator must fix. A tenant's broken receiver is none of them.
func (s *Service) Attention(ctx context.Context) ([]v1.Attention, error) {
	records, err := s.Store.ListRecords(ctx, persistence.RecordSubscriptionState, "")
	var latest state
	var all []v1.Attention
	about, now := v1.Attention{Severity: v1.HealthWarning, Reason: "notifications_failing", Subject: "notifications",
		Hint: "check the notify settings, and the mail server or SMS gateway; deliveries are retried automatically"}, s.Clock.Now()
	for _, r := range records {
		var st state
		if err := json.Unmarshal(r.Body, &st); err != nil {
			return nil, hcp.Errorf(hcp.CodeInternal, "damaged", "the state of %s cannot be read", r.ID).WithCause(err)
		}
		own, err := s.operatorAttention(ctx, r.ID, st)
		if err != nil {
			return nil, err
		}
		all = append(all, own...)
		if st.Fault == "" || now.Sub(st.FailingSince) < faultPatience || now.Sub(st.LastFailure) > maxRetryAfter {
			continue
		}
		if about.Count++; about.Since == nil || st.FailingSince.Before(*about.Since) {
			about.Since = &st.FailingSince
		}
		if st.LastFailure.After(latest.LastFailure) {
			latest = st
		}
	}
	if about.Count == 0 {
		return all, err
	}
	about.Message = "notifications cannot be sent: " + latest.Fault
	return append(all, about), nil
}
