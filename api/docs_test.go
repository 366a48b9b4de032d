package api_test

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/url"
	"regexp"
	"slices"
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

// The gateway's prefix needs no support, because every link is relative.
func TestEveryLinkFromTheReferenceThroughTheManualWorks(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	link := regexp.MustCompile(`(?:href|src|action)="([^"#:]+)["#]`)
	queue := []string{"/docs", "/docs/search?q=restore+a+backup"}
	for i := 0; i < len(queue); i++ {
		r := w.do("GET", queue[i], "", nil)
		if r.status != http.StatusOK {
			t.Errorf("%s responded %d", queue[i], r.status)
		}
		if !strings.HasPrefix(r.header.Get("Content-Type"), "text/html") {
			continue
		}
		from, _ := url.Parse(queue[i])
		for _, m := range link.FindAllStringSubmatch(string(r.body), -1) {
			to, err := from.Parse(m[1])
			if err != nil || strings.HasPrefix(m[1], "/") {
				t.Errorf("%s has the link %q", from, m[1])
			} else if !slices.Contains(queue, to.String()) {
				queue = append(queue, to.String())
			}
		}
	}
	for _, page := range []string{"/docs/", "/docs/search", "/docs/tutorial.md", "/docs/cli/hcpctl_vm_create.md", "/openapi.json"} {
		if !slices.Contains(queue, page) {
			t.Errorf("no link leads to %s", page)
		}
	}
	absent, err := http.Get(w.url + "/docs/absent.md")
	must(t, err)
	must(t, absent.Body.Close())
	if absent.StatusCode != http.StatusNotFound || !strings.HasPrefix(absent.Header.Get("Content-Type"), "text/html") {
		t.Errorf("an absent page responded %s with %s", absent.Status, absent.Header.Get("Content-Type"))
	}
}
