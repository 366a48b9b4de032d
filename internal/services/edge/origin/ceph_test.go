package origin

import (
	"log/slog"
	"net/http"
	"testing"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestOnCeph(t *testing.T) {
	lab := cephtest.Start(t)
	g := cephtest.Gateway{Endpoint: lab.Gateway(t).Endpoint, AccessKey: "SITE", SecretKey: "secret"}
	lab.Exec(t, "radosgw-admin", "user", "create", "--uid=site", "--display-name=Site", "--access-key", g.AccessKey, "--secret", g.SecretKey)
	const oddKey = "/caf%C3%A9%20a%2Bb%3B%3D%26~%2A%25.txt"
	for _, put := range [][2]string{{"/www", ""}, {"/www/index.html", "0123456789"}, {"/www" + oddKey, "odd"}} {
		if status, response := g.Do(http.MethodPut, put[0], put[1]); status != http.StatusOK {
			t.Fatalf("PUT %s: %d %s", put[0], status, response)
		}
	}
	withKey := func(secret string) *Handler {
		h, bucket := New(clock.Real(), slog.New(slog.DiscardHandler)), balancer.Bucket{Name: "www", Region: "default"}
		bucket.AccessKey, bucket.SecretKey = g.AccessKey, secret
		c := balancer.Config{Routes: map[string]balancer.Route{"site": {Bucket: &bucket}}}
		if err := h.Configure(&protocol.ObjectStore{Endpoint: g.Endpoint}, c); err != nil {
			t.Fatal(err)
		}
		return h
	}
	expect := func(h *Handler, method, target string, status int, body string, headers ...string) {
		t.Helper()
		if w := request(h, method, target, headers...); w.Code != status || w.Body.String() != body {
			t.Errorf("%s %s %v: got %d %q, want %d %q", method, target, headers, w.Code, w.Body, status, body)
		}
	}

	h := withKey(g.SecretKey)
	object := request(h, "HEAD", "/").Header()
	expect(h, "GET", "/?list-type=2", 200, "0123456789")
	expect(h, "HEAD", "/", 200, "")
	expect(h, "GET", oddKey, 200, "odd")
	expect(h, "GET", "/caf%c3%a9%20a+b;=&~*%25.txt", 200, "odd")
	expect(h, "GET", "/absent", 404, "Not Found\n")
	expect(h, "GET", "/", 206, "23", "Range: bytes=2-3", "If-Range: "+object.Get("Etag"))
	expect(h, "GET", "/", 200, "0123456789", "Range: bytes=2-3", `If-Range: "older"`)
	expect(h, "GET", "/", 416, "Requested Range Not Satisfiable\n", "Range: bytes=20-")
	expect(h, "GET", "/", 304, "", "If-None-Match: "+object.Get("Etag"))
	expect(h, "GET", "/", 304, "", "If-Modified-Since: "+object.Get("Last-Modified"))
	expect(withKey("wrong"), "GET", "/", 502, "Bad Gateway\n")
}
