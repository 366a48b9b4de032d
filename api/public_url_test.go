package api_test

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

const publicURL = "https://cloud.example/compute"

// GW2, OA1: behind a gateway, Location, console URLs and links lacked the path prefix.
func TestEveryURLHasThePublicPrefix(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		proxies, sentPrefix string
		isPublic            bool
	}{
		"the gateway strips the prefix":         {"127.0.0.0/8", "", true},
		"the gateway keeps the prefix":          {"127.0.0.0/8", "/compute", true},
		"no proxy is trusted":                   {"", "", true},
		"an untrusted gateway keeps the prefix": {"192.0.2.0/24", "/compute", true},
		"the caller bypasses the gateway":       {"192.0.2.0/24", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := newWorld(t, func(d *api.Deps) {
				if d.Edge.PublicURL = publicURL; c.proxies != "" {
					d.Edge.Proxies = []netip.Prefix{netip.MustParsePrefix(c.proxies)}
				}
			})
			w := node.at(node.url + c.sentPrefix)
			base, prefix, server := node.url, "", "/"
			if c.isPublic {
				base, prefix, server = publicURL, "/compute", publicURL
			}
			for range 2 { // The second response is a replay.
				location := w.do("POST", "/v1/projects/demo/vms", w.token, w.vmBody("db"), "Idempotency-Key", "k", "X-Forwarded-Prefix", "/ignored").header.Get("Location")
				if !strings.HasPrefix(location, prefix+"/v1/") || node.do("GET", location, w.token, nil).status != http.StatusOK {
					t.Errorf("Location is %q", location)
				}
				sdk := w.client(w.token)
				if _, _, err := sdk.Raw(t.Context(), location); err != nil {
					t.Errorf("the client cannot follow %s: %v", location, err)
				}
			}

			var con v1.Console
			w.do("POST", "/v1/projects/demo/vms/"+string(node.running("web"))+"/console", w.token, nil).into(t, &con)
			if !strings.HasPrefix(con.URL, base+"/console/vnc#") || con.Socket != "ws"+strings.TrimPrefix(base, "http")+"/v1/consoles/"+string(con.ID) {
				t.Errorf("the console is at %s and %s", con.URL, con.Socket)
			}
			for origin, want := range map[string]int{"https://other.example": http.StatusForbidden, "http://cloud.example": http.StatusForbidden} {
				if _, status := w.dial(con, "", origin); status != want {
					t.Errorf("the origin %s got %d", origin, status)
				}
			}
			if _, status := w.dial(con, "", "https://cloud.example"); status != http.StatusSwitchingProtocols {
				t.Errorf("the public origin got %d", status)
			}

			if p := w.do("GET", "/v1/nothing", "", nil).problem(t); p.Instance != prefix+"/v1/nothing" || !strings.Contains(p.Hint, " "+prefix+"/openapi.json") {
				t.Errorf("the problem is %+v", p)
			}
			var doc struct{ Servers []struct{ URL string } }
			w.do("GET", "/openapi.json", "", nil).into(t, &doc)
			if len(doc.Servers) != 1 || doc.Servers[0].URL != server {
				t.Errorf("the OpenAPI servers are %v", doc.Servers)
			}
			if page := w.do("GET", "/docs", "", nil); page.status != http.StatusOK || strings.Contains(string(page.body), `href="/`) {
				t.Errorf("/docs responded %d, or has a link that ignores the prefix", page.status)
			}
			if r := node.do("GET", "/computer/v1/version", "", nil); r.status != http.StatusNotFound {
				t.Errorf("a path that only resembles the prefix got %d", r.status)
			}
		})
	}
}

// OA1: the document had no servers, and no operation had a 4xx response.
func TestOpenAPIHasServersAndClientErrors(t *testing.T) {
	t.Parallel()
	raw, err := api.OpenAPI()
	must(t, err)
	var doc struct {
		Servers []any
		Paths   map[string]map[string]struct{ Responses map[string]any }
	}
	must(t, json.Unmarshal(raw, &doc))
	if len(doc.Servers) == 0 {
		t.Error("there are no servers")
	}
	for _, r := range plainRoutes() {
		if doc.Paths[r.Path][strings.ToLower(r.Method)].Responses["4XX"] == nil {
			t.Errorf("%s has no 4XX response", r.ID)
		}
	}
}

// GW4: an ETag that a gateway had weakened was rejected with "the VM has changed".
func TestAWeakETagIsReportedAsWeak(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	path := "/v1/projects/demo/vms/" + string(w.running("web"))
	tag := w.do("GET", path, w.token, nil).header.Get("ETag")
	patch := func(tag string) reply { return w.do("PATCH", path, w.token, `{"description":"new"}`, "If-Match", tag) }
	for sent, reason := range map[string]string{"W/" + tag: "weak_etag", `W/"999"`: "etag_mismatch"} {
		if p := patch(sent).problem(t); p.Code != hcp.CodePreconditionFailed || p.Reason != reason {
			t.Errorf("%s: %+v", sent, p)
		}
	}
	if r := patch("W/" + tag + ", " + tag); r.status != http.StatusOK {
		t.Errorf("the strong ETag got %d: %s", r.status, r.body)
	}
}

// timerSpy reports each timer of 50 seconds or more, and fires it at once.
type timerSpy struct {
	clock.Clock
	long chan time.Duration
}

func (c timerSpy) AfterFunc(d time.Duration, f func()) func() bool {
	if d >= 50*time.Second {
		c.long <- d
		d = 0
	}
	return c.Clock.AfterFunc(d, f)
}

// GW1: a wait of 60 seconds ran into nginx's default read timeout.
func TestTheLongestWaitEndsBeforeAGatewayTimesOut(t *testing.T) {
	t.Parallel()
	long := make(chan time.Duration, 1)
	w := newWorld(t, func(d *api.Deps) { d.Clock = timerSpy{d.Clock, long} })
	r := w.do("GET", "/v1/projects/demo/jobs/"+string(w.created("web").JobID)+"/wait?timeout=60s", w.token, nil)
	if held := <-long; r.status != http.StatusOK || held >= time.Minute {
		t.Errorf("the wait responded %d after a timer of %v", r.status, held)
	}
}
