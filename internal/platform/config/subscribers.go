package config

import (
	"errors"
	"net/url"
)

func subscriberSettings() []Setting {
	return []Setting{validated(text("events.subscriber_url",
		"comma-separated NATS URLs that new event consumers are told to connect to, for example tls://events.example.org:4222; defaults to nats.listen, unless that is a wildcard address",
		func(c *Config) *string { return &c.SubscriberURL }), checkSubscriberURLs)}
}

// checkSubscriberURLs rejects credentials, because tenants see the value.
func checkSubscriberURLs(v string) error {
	for _, item := range list(v) {
		if u, err := url.Parse(item); err != nil || u.Host == "" || u.User != nil || u.Scheme != "nats" && u.Scheme != "tls" {
			return errors.New("use the form tls://host:4222 or nats://host:4222, without a user or password")
		}
	}
	return nil
}
