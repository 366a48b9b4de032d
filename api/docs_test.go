package api_test

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
)

// The reference is for whoever has no token yet, and its one style is the one that the
// policy lets in.
func TestTheReferenceNeedsNoToken(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r := w.do("GET", "/docs", "", nil)
	_, rest, _ := strings.Cut(string(r.body), "<style>")
	css, _, found := strings.Cut(rest, "</style>")
	sum := sha256.Sum256([]byte(css))
	policy := r.header.Get("Content-Security-Policy")
	if r.status != http.StatusOK || !found || !strings.Contains(policy, "'sha256-"+base64.StdEncoding.EncodeToString(sum[:])+"'") || strings.Contains(policy, "unsafe") {
		t.Errorf("%d with the policy %s", r.status, policy)
	}
	if again := w.do("GET", "/docs", "", nil, "If-None-Match", r.header.Get("ETag")); again.status != http.StatusNotModified || len(again.body) != 0 {
		t.Errorf("unchanged: %d with %d bytes", again.status, len(again.body))
	}
}
