package notify

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/subscriptions/notify/send"
	"github.com/lotuscloud/hcp/persistence"
)

// defaultGrace is how long the old secret also signs after a rotation.
const defaultGrace = 24 * time.Hour

// versions are what a subscription's secrets are derived from. The first is empty. Later ones are random, so that a
// rotation after the restore of a backup cannot bring back a secret that was revoked.
type versions struct {
	Current           string    `json:"current"`
	Previous          string    `json:"previous,omitempty"`
	PreviousExpiresAt time.Time `json:"previous_expires_at,omitzero"`
}

func (s *Service) derive(ctx context.Context, subscription, version string) ([]byte, error) {
	if s.key.Load() == nil {
		key, err := s.Key(ctx)
		if err != nil {
			return nil, err
		}
		s.key.Store(&key)
	}
	mac := hmac.New(sha256.New, *s.key.Load())
	_, _ = mac.Write([]byte(subscription + "/" + version)) // A hash never fails.
	return mac.Sum(nil), nil
}

// secrets returns the current secret, and the previous one with its expiry during the grace period.
func (s *Service) secrets(ctx context.Context, subscription string) ([][]byte, *time.Time, error) {
	v, err := readRecord[versions](ctx, s.Store, persistence.RecordSubscriptionSecret, subscription)
	if err != nil {
		return nil, nil, err
	}
	current, err := s.derive(ctx, subscription, v.value.Current)
	if err != nil || !s.Clock.Now().Before(v.value.PreviousExpiresAt) {
		return [][]byte{current}, nil, err
	}
	previous, err := s.derive(ctx, subscription, v.value.Previous)
	return [][]byte{current, previous}, &v.value.PreviousExpiresAt, err
}

func secretText(secret []byte) string { return "whsec_" + base64.StdEncoding.EncodeToString(secret) }

func (s *Service) checkSigned(r resource.Resource) error {
	sub, err := s.decode(r)
	if err == nil && sub.channel() != send.ChannelWebhook {
		return hcp.Errorf(hcp.CodeInvalidRequest, "not_a_webhook", "only webhooks have a secret, and this subscription sends %s", sub.Channel)
	}
	return err
}

// Secret returns the secret of a webhook.
func (s *Service) Secret(ctx context.Context, r resource.Resource) (v1.SubscriptionSecret, error) {
	if err := s.checkSigned(r); err != nil {
		return v1.SubscriptionSecret{}, err
	}
	secrets, expiry, err := s.secrets(ctx, r.ID)
	if err != nil {
		return v1.SubscriptionSecret{}, err
	}
	return v1.SubscriptionSecret{Secret: secretText(secrets[0]), PreviousExpiresAt: expiry}, nil
}

// RotateSecret returns a new secret, and the change that puts it into use.
func (s *Service) RotateSecret(ctx context.Context, r resource.Resource, in v1.RotateSubscriptionSecret) (out v1.SubscriptionSecret, _ []persistence.RecordChange, _ error) {
	if err := s.checkSigned(r); err != nil {
		return out, nil, err
	}
	v, err := readRecord[versions](ctx, s.Store, persistence.RecordSubscriptionSecret, r.ID)
	if err != nil {
		return out, nil, err
	}
	next, grace := versions{Current: rand.Text()}, defaultGrace
	if in.GraceSeconds != nil {
		grace = time.Duration(*in.GraceSeconds) * time.Second
	}
	if grace > 0 {
		next.Previous, next.PreviousExpiresAt = v.value.Current, s.Clock.Now().Add(grace)
		out.PreviousExpiresAt = &next.PreviousExpiresAt
	}
	secret, err := s.derive(ctx, r.ID, next.Current)
	v.value, out.Secret = next, secretText(secret)
	return out, v.change(), err
}
