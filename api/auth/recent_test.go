package auth

import (
	"testing"
	"time"
)

func TestAReadThatOverlapsARevocationIsNotCached(t *testing.T) {
	var cache recent[string]
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	_, _ = cache.get("alice", now, func() (string, error) {
		cache.forget()
		return "admin", nil
	})
	for _, stored := range []string{"revoked", "not read, because the cache has the first"} {
		if got, err := cache.get("alice", now, func() (string, error) { return stored, nil }); got != "revoked" || err != nil {
			t.Errorf("got %q and %v, want the revocation", got, err)
		}
	}
}
