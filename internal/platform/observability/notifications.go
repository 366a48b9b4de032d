package observability

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type notificationMetrics struct {
	attempts *prometheus.CounterVec
	duration *prometheus.HistogramVec
}

func newNotificationMetrics(c *catalogue) notificationMetrics {
	m := notificationMetrics{
		attempts: c.counter("hcp_notification_attempts_total",
			"attempts to deliver a notification; result is succeeded, failed (the receiver's fault) or error (the operator's); initialized to 0", "channel", "result"),
		duration: c.histogram("hcp_notification_attempt_duration_seconds", "duration of an attempt to deliver a notification", seconds, "channel"),
	}
	for _, channel := range []string{"webhook", "email", "sms"} {
		for _, result := range []string{"succeeded", "failed", "error"} {
			m.attempts.WithLabelValues(channel, result)
		}
	}
	return m
}

// NotificationAttempted counts one attempt to deliver a notification.
func (o *Observer) NotificationAttempted(channel, result string, took time.Duration) {
	o.notifications.attempts.WithLabelValues(channel, result).Inc()
	o.notifications.duration.WithLabelValues(channel).Observe(took.Seconds())
}
