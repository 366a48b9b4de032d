package auth

import (
	"context"

	"github.com/lotuscloud/hcp/persistence"
)

// The actions of subscriptions, in addition to those that every kind has.
const (
	SubscriptionReadDeliveries Action = "subscription.read_deliveries"
	SubscriptionTest           Action = "subscription.test"
	SubscriptionRedeliver      Action = "subscription.redeliver"
	SubscriptionResume         Action = "subscription.resume"
	SubscriptionReadSecret     Action = "subscription.read_secret"
	SubscriptionRotateSecret   Action = "subscription.rotate_secret"
)

// WebhookKey returns a function that reads the key from which the secrets of webhooks are derived.
func WebhookKey(keys persistence.Keys, sealer persistence.Sealer) func(context.Context) ([]byte, error) {
	return func(ctx context.Context) ([]byte, error) {
		return DerivedKey(ctx, keys, sealer, "webhook/hmac", 32)
	}
}
