package api_test

import (
	"bytes"
	"context"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// account makes a service account with a key, as an operator does.
func (w *world) account(name string, scope hcp.Scope) (v1.ServiceAccount, v1.AccessKey) {
	w.t.Helper()
	var a v1.ServiceAccount
	var k v1.AccessKey
	if r := w.do("POST", "/v1/ops/service-accounts", w.ops, map[string]any{"name": name, "scope": scope}); r.status != 201 {
		w.t.Fatalf("answered %d: %s", r.status, r.body)
	} else {
		r.into(w.t, &a)
	}
	r := w.do("POST", "/v1/ops/service-accounts/"+name+"/keys", w.ops, nil, "Idempotency-Key", "key-of-"+name)
	r.into(w.t, &k)
	if r.status != 201 || k.AccessKey == "" {
		w.t.Fatalf("answered %d: %s", r.status, r.body)
	}
	return a, k
}

func (w *world) exchange(key string) (reply, string) {
	w.t.Helper()
	r := w.do("POST", "/v1/token", "", map[string]any{"access_key": key})
	var token v1.Token
	r.into(w.t, &token)
	return r, token.Token
}

func TestAnAccessKeyIsShownOnceAndKeptNowhere(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, key := w.account("deployer", hcp.ScopeTenant)
	again := w.do("POST", "/v1/ops/service-accounts/deployer/keys", w.ops, nil, "Idempotency-Key", "key-of-deployer")
	if again.status != 201 || again.header.Get("Idempotent-Replayed") != "true" || strings.Contains(string(again.body), "access_key") {
		t.Errorf("the same call again answered %d: %s", again.status, again.body)
	}
	_, token := w.exchange(key.AccessKey)
	w.bind("sa:deployer", auth.ProjectViewer, "", w.project.ID)
	if r := w.do("GET", "/v1/projects/demo/vms", token, nil); r.status != 200 {
		t.Fatalf("its token answered %d: %s", r.status, r.body)
	}
	files, err := filepath.Glob(filepath.Join(w.dir, "*"))
	must(t, err)
	for _, f := range files {
		b, err := os.ReadFile(f)
		must(t, err)
		for what, secret := range map[string]string{"the access key": key.AccessKey, "its token": token} {
			if bytes.Contains(b, []byte(secret)) || strings.Contains(w.logs.String(), secret) {
				t.Errorf("%s stands in %s or the log", what, filepath.Base(f))
			}
		}
	}
}

func TestARevokedKeyEndsItsTokensAndNoOther(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, first := w.account("deployer", hcp.ScopeTenant)
	var second v1.AccessKey
	w.do("POST", "/v1/ops/service-accounts/deployer/keys", w.ops, map[string]any{"days": 1}).into(t, &second)
	_, a := w.exchange(first.AccessKey)
	_, b := w.exchange(second.AccessKey)
	w.bind("sa:deployer", auth.ProjectViewer, "", w.project.ID)
	list := func(token string) int { return w.do("GET", "/v1/projects/demo/vms", token, nil).status }
	if list(a) != 200 || list(b) != 200 {
		t.Fatal("the tokens do not count")
	}
	if r := w.do("DELETE", "/v1/ops/service-accounts/deployer/keys/"+first.ID, w.ops, nil); r.status != 204 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	if r, _ := w.exchange(first.AccessKey); r.status != 401 || list(a) != 401 || list(b) != 200 {
		t.Errorf("exchange %d, its token %d, the other's %d", r.status, list(a), list(b))
	}
	for _, bad := range []string{"x", second.AccessKey + "x", second.AccessKey[:len(second.AccessKey)-1], "hcpkey.." + second.ID + ".", strings.Replace(second.AccessKey, "hcpkey.", "hcpkey.00", 1)} {
		r, _ := w.exchange(bad)
		if r.status != 401 || r.problem(t).Reason != "bad_access_key" {
			t.Errorf("%.12s answered %d: %s", bad, r.status, r.body)
		}
		w.oneCallRow(r, "exchange", "anonymous", "UNAUTHORIZED")
	}
}

// A service account of the same name as one that was deleted must not inherit.
func TestADeletedServiceAccountLeavesNothingToInherit(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, key := w.account("deployer", hcp.ScopeTenant)
	w.bind("sa:deployer", auth.ProjectOwner, "", w.project.ID)
	w.do("PUT", "/v1/ops/groups/staff", w.ops, `{"members":["sa:deployer"]}`)
	w.do("POST", "/v1/ops/role-bindings", w.ops, map[string]any{"subject": "group:staff", "role": auth.ProjectViewer, "project": "demo"})
	_, old := w.exchange(key.AccessKey)
	if r := w.do("DELETE", "/v1/ops/service-accounts/deployer", w.ops, nil); r.status != 204 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	if r := w.do("GET", "/v1/projects/demo/vms", old, nil); r.status != 401 {
		t.Errorf("a token of the deleted one answered %d", r.status)
	}
	w.do("POST", "/v1/ops/service-accounts", w.ops, `{"name":"deployer"}`)
	var fresh v1.AccessKey
	w.do("POST", "/v1/ops/service-accounts/deployer/keys", w.ops, nil).into(t, &fresh)
	_, token := w.exchange(fresh.AccessKey)
	if r := w.do("GET", "/v1/projects/demo/vms", token, nil); r.status != 404 {
		t.Errorf("the new one answered %d: %s", r.status, r.body)
	}
	if r := w.do("GET", "/v1/whoami", old, nil); r.status != 401 {
		t.Errorf("a token of the deleted one counts for the new one: %d", r.status)
	}
}

// Each way round a role that the caller does not have: a group it is bound to, a
// service account that has it, a role of one's own, the role of emergencies.
func TestNobodyClimbsByADetour(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.account("root", hcp.ScopeOps)
	w.bind("sa:root", auth.InfraAdmin, "", "")
	w.account("nested", hcp.ScopeOps)
	w.do("PUT", "/v1/ops/groups/admins", w.ops, `{"members":["sa:nested"]}`)
	w.do("PUT", "/v1/ops/groups/rescue", w.ops, `{"members":[]}`)
	w.bind("group:admins", auth.InfraAdmin, "", "")
	w.bind("group:rescue", auth.BreakGlass, "", "")
	w.clock.move(5 * time.Second)
	w.bind("carl", auth.CloudOperator, "", "")
	carl := w.issue("carl", hcp.ScopeOps)
	for name, c := range map[string]struct{ method, path, body string }{
		"joins a group":                  {"PUT", "/groups/admins", `{"members":["carl"]}`},
		"joins the rescuers":             {"PUT", "/groups/rescue", `{"members":["carl"]}`},
		"speaks for an account":          {"POST", "/service-accounts/root/keys", ""},
		"speaks for a member of a group": {"POST", "/service-accounts/nested/keys", ""},
		"makes a role":                   {"PUT", "/roles/mine", `{"scope":"ops","actions":["ops.cluster.credentials"]}`},
		"breaks a glass that is not his": {"POST", "/break-glass", `{"reason":"because"}`},
	} {
		var body any
		if c.body != "" {
			body = c.body
		}
		if r := w.do(c.method, "/v1/ops"+c.path, carl, body); r.status != 403 {
			t.Errorf("%s: %d %s", name, r.status, r.body)
		}
	}
	if r := w.do("PUT", "/v1/ops/roles/mine", carl, `{"scope":"tenant","actions":["ops.cluster.read"]}`); r.status != 400 {
		t.Errorf("a tenant's role with an operator's action: %d %s", r.status, r.body)
	}
	if r := w.do("PUT", "/v1/ops/roles/project-viewer", w.ops, `{"scope":"tenant","actions":["vm.delete"]}`); r.status != 409 {
		t.Errorf("a built-in role changed: %d", r.status)
	}
}

func TestAnEmergencyHasAReasonAnEndAndAnEvent(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.bind("rita", auth.BreakGlass, "", "")
	rita := w.issue("rita", hcp.ScopeOps)
	quota := func() reply { return w.do("PUT", "/v1/ops/quotas/project/demo", rita, `{"limits":{"vms":7}}`) }
	if r := quota(); r.status != 403 {
		t.Fatalf("before: %d", r.status)
	}
	if r := w.do("POST", "/v1/ops/break-glass", rita, `{"reason":"  "}`); r.status != 400 {
		t.Errorf("without a reason: %d", r.status)
	}
	if r := w.do("POST", "/v1/ops/break-glass", rita, `{"reason":"all is down","minutes":10}`); r.status != 201 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	r := quota()
	if rows := w.auditOf(r); r.status != 200 || len(rows) != 1 || rows[0].Reason != "all is down" {
		t.Errorf("in the emergency: %d, %+v", r.status, rows)
	}
	_, err := w.store.Publish(context.Background(), 100)
	must(t, err)
	events, _, err := w.store.EventsAfter(context.Background(), persistence.EventFilter{Types: []hcp.EventType{hcp.EventSecurityAlert}}, 0, 10)
	if err != nil || len(events) != 1 || events[0].Actor != "rita" || events[0].Data.Reason != "all is down" || events[0].Project != "" {
		t.Errorf("events %+v, %v", events, err)
	}
	w.clock.move(10 * time.Minute)
	if r := quota(); r.status != 403 {
		t.Errorf("after its end: %d", r.status)
	}
	w.do("POST", "/v1/ops/break-glass", rita, `{"reason":"again"}`)
	if r := w.do("DELETE", "/v1/ops/break-glass", rita, nil); r.status != 204 || quota().status != 403 {
		t.Errorf("closed with %d, and it goes on", r.status)
	}
}

func TestASignedOutTokenEndsAndAnotherDoesNot(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.clock.move(time.Second)
	other := w.issue("alice", hcp.ScopeTenant)
	if r := w.do("POST", "/v1/sign-out", w.token, nil); r.status != 204 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	status := func(token string) int { return w.do("GET", "/v1/whoami", token, nil).status }
	if status(w.token) != 401 || status(other) != 200 {
		t.Errorf("signed out %d, the other %d", status(w.token), status(other))
	}
	if r := w.do("POST", "/v1/ops/users", w.ops, `{"subject":"alice","sign_out":true,"reason":"lost her laptop"}`); r.status != 200 || status(other) != 401 {
		t.Errorf("answered %d, and the other token %d", r.status, status(other))
	}
	w.clock.move(time.Minute)
	if status(w.issue("alice", hcp.ScopeTenant)) != 200 {
		t.Error("she cannot sign in again")
	}
	w.do("POST", "/v1/ops/users", w.ops, `{"subject":"alice","disabled":true,"reason":"left"}`)
	if status(w.issue("alice", hcp.ScopeTenant)) != 401 {
		t.Error("a disabled user signs in")
	}
	for _, nobody := range []string{"sa:nobody", "group:staff"} {
		if r := w.do("POST", "/v1/ops/users", w.ops, map[string]any{"subject": nobody, "disabled": true, "reason": "x"}); r.status != 404 {
			t.Errorf("%s answered %d", nobody, r.status)
		}
	}
	if r := w.do("POST", "/v1/ops/users", w.ops, `{"subject":"oscar","disabled":true,"reason":"oops"}`); r.status != 409 {
		t.Errorf("oscar shut himself out: %d", r.status)
	}
}

// The same key with another token was answered from the first one's record, and the
// second token went on to count.
func TestASignOutIsOfItsTokenWhateverTheKey(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.clock.move(time.Second)
	second := w.issue("alice", hcp.ScopeTenant)
	for _, token := range []string{w.token, second} {
		if r := w.do("POST", "/v1/sign-out", token, nil, "Idempotency-Key", "k"); r.status != 204 {
			t.Errorf("answered %d: %s", r.status, r.body)
		}
		if r := w.do("GET", "/v1/whoami", token, nil); r.status != 401 {
			t.Errorf("a token that was signed out answered %d", r.status)
		}
	}
}

func TestABindingThatIsOverCanBeMadeAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	body := map[string]any{"subject": "temp", "role": auth.ProjectViewer, "project": "demo", "hours": 1}
	bind := func() int { return w.do("POST", "/v1/ops/role-bindings", w.ops, body).status }
	if a, b := bind(), bind(); a != 201 || b != 409 {
		t.Errorf("answered %d and %d", a, b)
	}
	w.clock.move(time.Hour)
	w.ops = w.issue("oscar", hcp.ScopeOps)
	if got := bind(); got != 201 {
		t.Errorf("after its end it answered %d", got)
	}
}

// Of two Authorization headers the first one counted, and a gateway may look at the last.
func TestTwoTokensAreNone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	req, err := http.NewRequest("GET", w.url+"/v1/whoami", nil)
	must(t, err)
	req.Header["Authorization"] = []string{"Bearer " + w.token, "Bearer " + w.ops}
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	resp.Body.Close()
	if resp.StatusCode != 401 {
		t.Errorf("answered %d", resp.StatusCode)
	}
}

func TestOnlyATrustedProxySaysWhereTheClientIs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ proxies, header, sent, want string }{
		"nobody is trusted":         {"", "", "203.0.113.9", "127.0.0.1"},
		"a gateway":                 {"127.0.0.0/8", "", "203.0.113.9", "203.0.113.9"},
		"the client lies":           {"127.0.0.0/8", "", "198.51.100.1, 203.0.113.9", "203.0.113.9"},
		"two gateways":              {"127.0.0.0/8,10.0.0.0/8", "", "198.51.100.1, 203.0.113.9, 10.1.2.3", "203.0.113.9"},
		"rubbish":                   {"127.0.0.0/8", "", "203.0.113.9, <script>", "127.0.0.1"},
		"forwarded":                 {"127.0.0.0/8", "Forwarded", `for=198.51.100.1, for="[2001:db8::7]:4711";proto=https`, "2001:db8::7"},
		"the header that is not it": {"127.0.0.0/8", "Forwarded", "", "127.0.0.1"},
	} {
		edge := api.Edge{Header: c.header}
		for p := range strings.SplitSeq(c.proxies, ",") {
			if p != "" {
				edge.Proxies = append(edge.Proxies, netip.MustParsePrefix(p))
			}
		}
		w := newWorld(t, func(d *api.Deps) { d.Edge = edge })
		header := c.header
		if header == "" || c.sent == "" {
			header = "X-Forwarded-For"
		}
		if c.sent == "" {
			c.sent = "203.0.113.9"
		}
		r := w.do("GET", "/v1/whoami", "", nil, header, c.sent)
		if rows := w.auditOf(r); len(rows) != 1 || rows[0].Source != c.want {
			t.Errorf("%s: %+v", name, rows)
		}
	}
}

func TestOtherOriginsAreShutOutUnlessNamed(t *testing.T) {
	t.Parallel()
	ask := func(w *world, method, origin string) reply {
		return w.do(method, "/v1/version", "", nil, "Origin", origin, "Access-Control-Request-Method", "GET")
	}
	const allow = "Access-Control-Allow-Origin"
	closed := newWorld(t)
	if r := ask(closed, "GET", "https://a.example"); r.header.Get(allow) != "" || ask(closed, "OPTIONS", "https://a.example").status != 405 {
		t.Errorf("an origin is let in by default: %v", r.header)
	}
	open := newWorld(t, func(d *api.Deps) { d.Edge.Origins = []string{"https://a.example"} })
	if r := ask(open, "OPTIONS", "https://a.example"); r.status != 204 || r.header.Get(allow) != "https://a.example" || r.header.Get("Access-Control-Allow-Credentials") != "" {
		t.Errorf("the preflight answered %d %v", r.status, r.header)
	}
	if r := ask(open, "GET", "https://a.example"); r.header.Get(allow) != "https://a.example" {
		t.Errorf("the call answered %v", r.header)
	}
	if r := ask(open, "GET", "https://b.example"); r.header.Get(allow) != "" || ask(open, "OPTIONS", "https://b.example").status != 405 {
		t.Errorf("another origin is let in: %v", r.header)
	}
	if r := open.do("POST", "/v1/nowhere", "", nil); r.status != 404 {
		t.Errorf("an unknown path answered %d", r.status)
	}
}

func TestAProjectHasARateThatStrangersDoNotSpend(t *testing.T) {
	t.Parallel()
	w := newWorld(t, stopClock, func(d *api.Deps) { d.Limits.ProjectRate, d.Limits.ProjectBurst = 1, 3 })
	for range 10 {
		if r := w.do("GET", "/v1/projects/demo/vms", w.other, nil); r.status != 404 {
			t.Fatalf("a stranger got %d", r.status)
		}
	}
	w.bind("bob", auth.ProjectViewer, "", w.project.ID)
	bob := w.issue("bob", hcp.ScopeTenant)
	var last reply
	for i := range 4 {
		last = w.do("GET", "/v1/projects/demo/vms", []string{w.token, bob}[i%2], nil)
	}
	if last.status != 429 || !strings.Contains(last.header.Get("RateLimit"), `"project";r=0`) {
		t.Errorf("answered %d, %s", last.status, last.header.Get("RateLimit"))
	}
}

func TestGuessingHasARate(t *testing.T) {
	t.Parallel()
	w := newWorld(t, stopClock, func(d *api.Deps) { d.Limits.StrangerRate, d.Limits.StrangerBurst = 1, 3 })
	var last reply
	for range 4 {
		last, _ = w.exchange("hcpkey.x")
	}
	if last.status != 429 || w.do("GET", "/v1/whoami", "rubbish", nil).status != 429 || w.do("GET", "/v1/whoami", w.token, nil).status != 200 {
		t.Errorf("the fourth guess got %d", last.status)
	}
}
