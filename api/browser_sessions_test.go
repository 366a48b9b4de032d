package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestALinkSignsInOnceOnAnyNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	link, second := w.browserLink(w.token), w.secondGateway()
	if !strings.HasPrefix(link.URL, w.url+"/ui/login#link=") {
		t.Fatalf("the link is %s", link.URL)
	}
	b := w.browser()
	replies := make([]reply, 8)
	var racers sync.WaitGroup
	for i := range replies {
		racers.Go(func() { replies[i] = b.at([]string{w.url, second}[i%2]).redeem(link.URL) })
	}
	racers.Wait()
	slices.SortFunc(replies, func(a, b reply) int { return a.status - b.status })
	for _, late := range replies[1:] {
		wantReply(t, late, 401, "bad_link")
	}
	won := wantReply(t, replies[0], 201, "")
	w.oneCallRow(won, "the sign-in", "alice", "ok")
	cookie := cookieOf(t, won)
	if string(won.body) != `{"subject":"alice","scope":"tenant"}` || !cookie.HttpOnly || cookie.SameSite != http.SameSiteStrictMode {
		t.Errorf("got %s with the cookie %s", won.body, cookie)
	}
	if b.subject(hcp.ScopeTenant) != "alice" || b.at(second).subject(hcp.ScopeTenant) != "alice" {
		t.Error("the session is somebody else's")
	}
	_, secret, _ := strings.Cut(link.URL, "=")
	if kept := fmt.Sprint(w.tables()) + w.logs.String(); strings.Contains(kept, cookie.Value) || strings.Contains(kept, secret) {
		t.Error("the store or the log has the cookie or the link")
	}
	wantReply(t, b.fetch("POST", "/v1/browser-links", "", v1.SessionScopeHeader, "tenant"), 403, "token_required")
}

func TestLinksAndSessionsExpire(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	lasting, err := w.issuer.Issue("alice", hcp.ScopeTenant, 48*time.Hour)
	must(t, err)
	brief, err := w.issuer.Issue("alice", hcp.ScopeTenant, time.Minute)
	must(t, err)
	var hourLink v1.BrowserLink
	w.do("POST", "/v1/browser-links", lasting, `{"minutes":60}`).into(t, &hourLink)
	wantReply(t, w.do("POST", "/v1/browser-links", lasting, `{"minutes":61}`), 400, "")
	link, briefLink, ofHour, ofDays := w.browserLink(lasting), w.browserLink(brief), w.signedIn(w.token), w.signedIn(lasting)

	w.clock.move(time.Minute)
	wantReply(t, w.browser().redeem(briefLink.URL), 401, "bad_link")
	w.clock.move(4 * time.Minute)
	wantReply(t, w.browser().redeem(link.URL), 401, "bad_link")
	wantReply(t, w.browser().redeem(hourLink.URL), 201, "")
	w.clock.move(time.Hour)
	wantReply(t, ofHour.whoami(hcp.ScopeTenant), 401, "session_ended")
	ofDays.subject(hcp.ScopeTenant)
	w.clock.pass(11 * time.Hour)
	wantReply(t, ofDays.whoami(hcp.ScopeTenant), 401, "session_ended")

	ticks := time.NewTicker(20 * time.Millisecond)
	defer ticks.Stop()
	for range ticks.C { // The test's timeout reports a sweep that never comes.
		if len(w.sessionRecords()) == 0 {
			break
		}
	}
	if links, err := w.store.ListRecords(t.Context(), "browser_link", ""); err != nil || len(links) != 0 {
		t.Errorf("the sweep left %d links: %v", len(links), err)
	}
}

func TestANewSessionReplacesTheOldestOfFifty(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	oldest, next := w.signedIn(w.token), w.signedIn(w.token)
	for range 49 {
		w.signedIn(w.token)
	}
	wantReply(t, oldest.whoami(hcp.ScopeTenant), 401, "session_ended")
	next.subject(hcp.ScopeTenant)
	if len(w.sessionRecords()) != 50 {
		t.Errorf("%d sessions are stored", len(w.sessionRecords()))
	}
}

func TestACookieWorksOnlyFromTheConsole(t *testing.T) {
	t.Parallel()
	const portal = "https://portal.example"
	w := newWorld(t, func(d *api.Deps) { d.Edge.Origins = []string{portal} })
	b := w.signedIn(w.token)
	for name, c := range map[string]struct {
		method  string
		headers []string
		status  int
		reason  string
	}{
		"a read":                   {"GET", []string{"Sec-Fetch-Site", "same-origin"}, 200, ""},
		"a change":                 {"POST", []string{"Sec-Fetch-Site", "same-origin"}, 202, ""},
		"a read without the scope": {"GET", []string{v1.SessionScopeHeader, ""}, 401, "no_token"},
		"a change without it":      {"POST", []string{v1.SessionScopeHeader, ""}, 401, "no_token"},
		"the other scope":          {"GET", []string{v1.SessionScopeHeader, "ops"}, 401, "no_session"},
		"an unknown scope":         {"GET", []string{v1.SessionScopeHeader, "all"}, 400, "bad_session_scope"},
		"no origin":                {"POST", []string{"Origin", ""}, 403, "foreign_origin"},
		"an opaque origin":         {"POST", []string{"Origin", "null"}, 403, "foreign_origin"},
		"another port":             {"POST", []string{"Origin", "http://127.0.0.1:1"}, 403, "foreign_origin"},
		"an origin of api.origins": {"GET", []string{"Origin", portal}, 403, "foreign_origin"},
		"a page of the same site":  {"GET", []string{"Sec-Fetch-Site", "same-site"}, 403, "foreign_origin"},
		"a bad token":              {"GET", []string{"Authorization", "Bearer x"}, 401, "bad_token"},
		"another user's token":     {"GET", []string{"Authorization", "Bearer " + w.other}, 404, ""},
	} {
		t.Run(name, func(t *testing.T) {
			body := map[string]string{"POST": `{"name":"web","image":"debian","flavor":"small"}`}[c.method]
			headers := append([]string{v1.SessionScopeHeader, "tenant", "Idempotency-Key", "k"}, c.headers...)
			wantReply(t, b.fetch(c.method, "/v1/projects/demo/vms", body, headers...), c.status, c.reason)
		})
	}
	h := b.fetch("OPTIONS", "/v1/whoami", "", "Origin", portal, "Access-Control-Request-Method", "GET").header
	allowed := h.Get("Access-Control-Allow-Headers")
	if allowed == "" || strings.Contains(allowed, v1.SessionScopeHeader) || h.Get("Access-Control-Allow-Credentials") != "" {
		t.Errorf("the preflight response is %v", h)
	}
	link := w.browserLink(w.token).URL
	wantReply(t, b.redeem(link, "Origin", portal), 403, "foreign_origin")
	wantReply(t, b.redeem(link), 201, "")
}

func TestOneBrowserHoldsSeparateLogins(t *testing.T) {
	t.Parallel()
	w, other := newWorld(t), newWorld(t)
	b := w.browser()
	tenant := cookieOf(t, b.redeem(w.browserLink(w.token).URL))
	ops := cookieOf(t, b.redeem(w.browserLink(w.ops).URL))
	b.at(other.url).redeem(other.browserLink(other.other).URL)
	if got := b.subject(hcp.ScopeTenant) + " " + b.subject(hcp.ScopeOps); got != "alice oscar" {
		t.Errorf("the browser is signed in as %s", got)
	}
	wantReply(t, b.fetch("GET", "/v1/ops/clusters", "", v1.SessionScopeHeader, "tenant"), 403, "wrong_scope")
	withCookie := func(scope, cookie string) reply {
		return w.browser().fetch("GET", "/v1/whoami", "", v1.SessionScopeHeader, scope, "Cookie", cookie)
	}
	wantReply(t, withCookie("ops", ops.Name+"="+tenant.Value), 401, "session_ended")

	w.oneCallRow(wantReply(t, b.signOut(hcp.ScopeTenant), 204, ""), "the sign-out", "alice", "ok")
	wantReply(t, b.whoami(hcp.ScopeTenant), 401, "no_session")
	wantReply(t, withCookie("tenant", tenant.Name+"="+tenant.Value), 401, "session_ended")
	wantReply(t, w.do("GET", "/v1/whoami", w.token, nil), 200, "")
	if got := b.subject(hcp.ScopeOps) + " " + b.at(other.url).subject(hcp.ScopeTenant); got != "oscar mallory" {
		t.Errorf("the other logins are those of %s", got)
	}
}

func TestTheCookieBehindAGateway(t *testing.T) {
	t.Parallel()
	for path, name := range map[string]string{"/compute": "__Secure-hcp_", "": "__Host-hcp_"} {
		w := newWorld(t, func(d *api.Deps) { d.Edge.PublicURL = "https://cloud.example" + path })
		link := w.browserLink(w.token).URL
		if !strings.HasPrefix(link, "https://cloud.example"+path+"/ui/login#") {
			t.Errorf("the link is %s", link)
		}
		wantReply(t, w.browser().redeem(link, "Origin", "http://cloud.example"), 403, "foreign_origin")
		cookie := cookieOf(t, w.browser().redeem(link, "Origin", "https://cloud.example"))
		if !cookie.Secure || cookie.Path != path+"/" || !strings.HasPrefix(cookie.Name, name) {
			t.Errorf("the cookie is %s", cookie)
		}
	}
}

// restorable is a store whose generation a test can change, as a restore does.
type restorable struct {
	persistence.Store
	restores atomic.Int64
}

func (r *restorable) Generation(ctx context.Context) (string, error) {
	generation, err := r.Store.Generation(ctx)
	return fmt.Sprint(generation, r.restores.Load()), err
}

func TestEveryRevocationEndsSessionsAndLinks(t *testing.T) {
	t.Parallel()
	updateUser := func(change string) func(*world, string) {
		return func(w *world, _ string) {
			wantReply(w.t, w.do("POST", "/v1/ops/users", w.ops, `{"subject":"sa:ci","`+change+`":true,"reason":"test"}`), 200, "")
		}
	}
	for name, revoke := range map[string]func(w *world, token string){
		"disabled":    updateUser("disabled"),
		"signed out":  updateUser("sign_out"),
		"logout":      func(w *world, token string) { w.do("POST", "/v1/sign-out", token, nil) },
		"deleted key": func(w *world, _ string) { w.do("DELETE", "/v1/ops/service-accounts/ci/keys/"+w.keyID, w.ops, nil) },
		"restore":     func(w *world, _ string) { w.deps.Store.(*restorable).restores.Add(1) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, func(d *api.Deps) { d.Store = &restorable{Store: d.Store} })
			var token v1.Token
			w.do("POST", "/v1/token", "", v1.ExchangeKey{AccessKey: w.accessKey}).into(t, &token)
			b, link := w.signedIn(token.Token), w.browserLink(token.Token)
			b.subject(hcp.ScopeTenant)
			revoke(w, token.Token)
			wantReply(t, b.whoami(hcp.ScopeTenant), 401, "")
			wantReply(t, w.browser().redeem(link.URL), 401, "")
		})
	}
}

func TestOperatorsSignInAndOutInObserveMode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.commit(persistence.Commit{Records: w.coveredRestore()})
	b := w.signedIn(w.ops)
	wantReply(t, b.fetch("POST", "/v1/ops/orgs", `{"name":"new"}`, v1.SessionScopeHeader, "ops"), 409, "observe_mode")
	wantReply(t, b.signOut(hcp.ScopeOps), 204, "")
}

func TestOnlyBrowserSessionsGetCompressedResponses(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	for _, name := range strings.Fields("a b c d e f") {
		wantReply(t, w.do("POST", "/v1/projects/demo/vms", w.token, w.vmBody(name), "Idempotency-Key", name), 202, "")
	}
	b := w.signedIn(w.token)
	for _, path := range []string{"/v1/kinds", "/v1/projects/demo/vms"} { // The list of VMs has its own encoder.
		if plain := w.do("GET", path, w.token, nil, "Accept-Encoding", "gzip"); !json.Valid(plain.body) {
			t.Errorf("%s is not plain JSON for a token", path)
		}
		packed := b.fetch("GET", path, "", v1.SessionScopeHeader, "tenant", "Accept-Encoding", "gzip")
		unpacked, err := fasthttp.AppendGunzipBytes(nil, packed.body)
		if err != nil || packed.header.Get("Content-Encoding") != "gzip" || !json.Valid(unpacked) {
			t.Errorf("%s is not gzipped JSON for a session: %v", path, err)
		}
	}
}
