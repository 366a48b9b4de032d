package notify

import (
	"fmt"
	"net/http"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
)

// The retry policy, which docs/users/notifications.md explains.
const (
	firstPause    = 5 * time.Second
	longestPause  = 30 * time.Minute
	maxRetryAfter = time.Hour
	retryFor      = 6 * time.Hour
	suspendAfter  = 12 // failed deliveries in a row, which take three days if the receiver is down
)

// state is the stored progress of a subscription.
type state struct {
	// EnabledGeneration and Target are those of the subscription when the state was written.
	EnabledGeneration int64  `json:"enabled_generation,omitempty"`
	Target            string `json:"target,omitempty"`
	// Cursor is the position up to which events are done or pending. It is not written while none match; see checkpoint.
	Cursor      int64     `json:"cursor"`
	Pending     string    `json:"pending,omitempty"` // the ID of the delivery that is being retried
	LastSuccess time.Time `json:"last_success,omitzero"`
	// LastGap is when events were last skipped because they had been purged. Unlike trouble, it outlasts a success.
	LastGap time.Time `json:"last_gap,omitzero"`
	// LastGivenUp is when a delivery last failed for good. It outlasts a success too.
	LastGivenUp time.Time `json:"last_given_up,omitzero"`
	trouble
}

// trouble is what has gone wrong since the last success.
type trouble struct {
	FailingSince     time.Time `json:"failing_since,omitzero"`
	LastFailure      time.Time `json:"last_failure,omitzero"`
	Failure          string    `json:"failure,omitempty"`
	Fault            string    `json:"fault,omitempty"` // the last send.Result.Err, which tenants must not see
	FailedDeliveries int       `json:"failed_deliveries,omitempty"`
	Suspended        string    `json:"suspended,omitempty"` // the reason
	retry
}

// retry is the schedule of the next delivery or attempt.
type retry struct {
	Failures    int       `json:"failures,omitempty"`
	RetryUntil  time.Time `json:"retry_until,omitzero"`
	NextAttempt time.Time `json:"next_attempt,omitzero"`
	RateLimited bool      `json:"rate_limited,omitempty"`
}

func backoff(failures int) time.Duration { return min(firstPause<<min(failures-1, 16), longestPause) }

// note applies the result of an attempt, and returns the delivery's new state.
func (st *state) note(id string, channel send.Channel, r send.Result, now time.Time, jitter func(time.Duration) time.Duration) v1.DeliveryState {
	if r.Failure == "" {
		st.Pending, st.LastSuccess, st.trouble = "", now, trouble{}
		return v1.DeliverySucceeded
	}
	if st.FailingSince.IsZero() {
		st.FailingSince = now
	}
	if st.Failures == 0 {
		st.retry = retry{RetryUntil: now.Add(retryFor)}
	}
	st.Pending, st.LastFailure, st.Failure, st.Fault = id, now, r.Failure, ""
	if r.Err != nil {
		st.Fault = r.Err.Error()
	}
	switch {
	case channel == send.ChannelWebhook && r.Status == http.StatusGone:
		st.Suspended, st.retry = "the receiver responded with 410 Gone", retry{}
		return v1.DeliveryPending
	case !r.Permanent && now.Before(st.RetryUntil):
		st.Failures++
		st.NextAttempt = now.Add(max(jitter(backoff(st.Failures)), min(r.RetryAfter, maxRetryAfter)))
		return v1.DeliveryPending
	}
	st.Pending, st.retry, st.LastGivenUp = "", retry{}, now
	if r.Err == nil { // The operator's outage is no reason to suspend a tenant's subscription.
		st.FailedDeliveries++
	}
	if st.FailedDeliveries >= suspendAfter {
		st.Suspended = fmt.Sprintf("%d deliveries in a row failed; the last error was: %s", suspendAfter, r.Failure)
	}
	return v1.DeliveryFailed
}
