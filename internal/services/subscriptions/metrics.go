package subscriptions

import "github.com/lotuscloud/hcp/internal/platform/metric"

// The metrics of deliveries.
var (
	Attempts = metric.Family{
		Name: "hcp_notification_attempts_total",
		Kind: metric.Counter,
		Help: "attempts to deliver a notification; result is succeeded, failed (the receiver's fault) or error (the operator's); " +
			"initialized to 0",
		Labels: []string{"channel", "result"},
	}
	AttemptDuration = metric.Family{
		Name:   "hcp_notification_attempt_duration_seconds",
		Kind:   metric.Histogram,
		Help:   "duration of an attempt to deliver a notification",
		Labels: []string{"channel"},
	}
)

// Metrics returns the metrics of the service.
func Metrics() []metric.Family { return []metric.Family{Attempts, AttemptDuration} }
