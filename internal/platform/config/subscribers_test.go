package config

import "testing"

func TestTheSubscriberURLCannotHoldCredentials(t *testing.T) {
	for value, isValid := range map[string]bool{
		"tls://a:4222,nats://b:4222": true, "nats://hcp:secret@a:4222": false, "nats://token@a": false, "a:4222": false, "https://a": false,
	} {
		if _, err := load(t, "events.subscriber_url: "+value+"\n", nil); (err == nil) != isValid {
			t.Errorf("%s: %v", value, err)
		}
	}
}
