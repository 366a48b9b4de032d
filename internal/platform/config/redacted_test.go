package config

import (
	"io"
	"strings"
	"testing"
)

// config print showed a token of NATS, the password of a key, and a password with a comma.
func TestNoFormOfASecretPrints(t *testing.T) {
	for _, urls := range [][2]string{
		{"postgres://u:hush,hush@a/d"}, {"postgres://u@a/d?sslpassword=hush"}, {"postgres://u@a:1,b:2/d?password=hush"},
		{"", "nats://hush@a:1"}, {"", "nats://a:1,tls://u:hush@b:1"},
	} {
		c := Default("data")
		c.Store, c.Nats.URL = urls[0], urls[1]
		for _, s := range Settings() {
			if strings.Contains(s.Value(c), "hush") {
				t.Errorf("%s prints as %s", s.Key, s.Value(c))
			}
		}
		if Init(io.Discard, c, Default("data")) == nil {
			t.Errorf("%q is written into a file", urls)
		}
	}
}
