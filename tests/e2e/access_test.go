package e2e

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/api/auth/authtest"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// program makes a service account, gives it a role in the project if one is named,
// and returns its key.
func program(t *testing.T, ops *harness.Client, name, role, project string) v1.AccessKey {
	t.Helper()
	must := func(r harness.Response) harness.Response {
		if r.Err != nil || r.Status/100 != 2 {
			t.Fatal(r)
		}
		return r
	}
	must(ops.Post("/v1/ops/service-accounts", "", map[string]any{"name": name}))
	if role != "" {
		must(ops.Post("/v1/ops/role-bindings", "", map[string]any{"subject": "sa:" + name, "role": role, "project": project}))
	}
	var key v1.AccessKey
	ok(t, must(ops.Post("/v1/ops/service-accounts/"+name+"/keys", "", nil)).Into(&key))
	return key
}

func exchange(t *testing.T, c *harness.Client, key v1.AccessKey) string {
	t.Helper()
	var token v1.Token
	r := c.Do(t.Context(), harness.Request{Method: http.MethodPost, Path: "/v1/token", Token: "-", Body: map[string]any{"access_key": key.AccessKey}})
	if r.Status != http.StatusCreated || r.Into(&token) != nil {
		t.Fatal(r)
	}
	return token.Token
}

// operations are all of the API, as its document names them, on things of the project demo.
func operations(t *testing.T, base string) (out []harness.Request) {
	t.Helper()
	var doc struct {
		Paths map[string]map[string]json.RawMessage `json:"paths"`
	}
	res, err := http.Get(base + "/openapi.json")
	ok(t, err)
	defer res.Body.Close()
	ok(t, json.NewDecoder(res.Body).Decode(&doc))
	fill := strings.NewReplacer("{project}", "demo", "{id}", "demo", "{scope}", "project")
	others := regexp.MustCompile(`\{[^}]+\}`)
	for path, item := range doc.Paths {
		for method := range item {
			out = append(out, harness.Request{Method: strings.ToUpper(method), Path: others.ReplaceAllString(fill.Replace(path), "x")})
		}
	}
	return out
}

// H06: a new group had the right to use everything by default.
func TestH06_WhoeverHasNoRoleReachesNothing(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	for _, scope := range []hcp.Scope{hcp.ScopeTenant, hcp.ScopeOps} {
		name := "new-" + string(scope)
		if r := w.Ops.Post("/v1/ops/service-accounts", "", map[string]any{"name": name, "scope": scope}); r.Status != http.StatusCreated {
			t.Fatal(r)
		}
		var key v1.AccessKey
		ok(t, w.Ops.Post("/v1/ops/service-accounts/"+name+"/keys", "", nil).Into(&key))
		token := exchange(t, w.P, key)
		open := 0
		for _, q := range operations(t, w.Ready.URL) {
			if q.Path == "/v1/browser-links" || q.Path == "/v1/browser-sessions" {
				continue // Signing in needs no role, and grants none.
			}
			if strings.HasPrefix(q.Path, "/v1/regions") {
				continue // Every user needs the endpoints. tests/regions checks that the rest is only for operators.
			}
			if !strings.HasPrefix(q.Path, "/v1/projects/") && !strings.HasPrefix(q.Path, "/v1/ops/") {
				open++
				continue // who one is, how one comes and goes, the kinds, and a console, which takes a token of its own
			}
			q.Token = token
			if r := w.P.Do(t.Context(), q); r.Status != http.StatusForbidden && r.Status != http.StatusNotFound {
				t.Errorf("%s %s: %s", q.Method, q.Path, r)
			}
		}
		if open > 8 {
			t.Errorf("%d operations are for everybody", open)
		}
		var me v1.WhoAmI
		if r := w.P.Do(t.Context(), harness.Request{Method: http.MethodGet, Path: "/v1/whoami", Token: token}); r.Into(&me) != nil || me.Subject != "sa:"+name || len(me.Projects)+len(me.Roles) != 0 {
			t.Errorf("whoami: %s", r)
		}
	}
}

// H12: a clock a second ahead made every log-in fail; and what is no token must not be one.
func TestH12_ClocksMayDifferByHalfAMinuteAndNoMore(t *testing.T) {
	t.Parallel()
	idp, other := authtest.Start(t), authtest.Start(t)
	file := filepath.Join(t.TempDir(), "providers.yaml")
	ok(t, os.WriteFile(file, fmt.Appendf(nil, "providers:\n- name: corp\n  url: %s\n  client_id: hcp\n  ops_client_id: hcp-ops\n", idp.URL), 0o600))
	w := system(t, harness.Options{Env: map[string]string{"HCP_IDENTITY_PROVIDERS": file}})
	if r := w.Ops.Post("/v1/ops/role-bindings", "", map[string]any{"subject": "group:corp:staff", "role": "project-viewer", "project": "demo"}); r.Status != http.StatusCreated {
		t.Fatal(r)
	}
	at := func(d time.Duration) int64 { return time.Now().Add(d).Unix() }
	token := func(change map[string]any) string {
		claims := idp.Claims("alice", "hcp", map[string]any{"groups": []string{"staff"}})
		for k, v := range change {
			if claims[k] = v; v == nil {
				delete(claims, k)
			}
		}
		return idp.Sign(claims)
	}
	good := strings.Split(token(nil), ".")
	encode := base64.RawURLEncoding.EncodeToString
	hs := encode([]byte(`{"alg":"HS256","typ":"JWT","kid":"key-1"}`)) + "." + good[1]
	mac := hmac.New(sha256.New, idp.PublicKey())
	mac.Write([]byte(hs))
	// The seconds between the making of a token and its check are the machine's: the
	// rows stay that far away from the border.
	for what, row := range map[string]struct {
		token  string
		status int
	}{
		"as it should be":            {strings.Join(good, "."), 200},
		"issued 25 s ahead":          {token(map[string]any{"iat": at(25 * time.Second)}), 200},
		"issued 50 s ahead":          {token(map[string]any{"iat": at(50 * time.Second)}), 401},
		"not before 25 s from now":   {token(map[string]any{"nbf": at(25 * time.Second)}), 200},
		"not before 50 s from now":   {token(map[string]any{"nbf": at(50 * time.Second)}), 401},
		"expired 10 s ago":           {token(map[string]any{"exp": at(-10 * time.Second)}), 200},
		"expired 31 s ago":           {token(map[string]any{"exp": at(-31 * time.Second)}), 401},
		"alg none":                   {encode([]byte(`{"alg":"none"}`)) + "." + good[1] + ".", 401},
		"HS256 with the public key":  {hs + "." + encode(mac.Sum(nil)), 401},
		"no audience":                {token(map[string]any{"aud": nil}), 401},
		"another issuer's signature": {other.Sign(idp.Claims("alice", "hcp", nil)), 401},
		"an issuer nobody knows":     {other.Sign(other.Claims("alice", "hcp", nil)), 401},
		"no role here":               {idp.Sign(idp.Claims("mallory", "hcp", nil)), 404},
		"an operator's":              {idp.Sign(idp.Claims("alice", "hcp-ops", map[string]any{"groups": []string{"staff"}})), 403},
	} {
		if r := w.P.Do(t.Context(), harness.Request{Method: http.MethodGet, Path: "/vms", Token: row.token}); r.Status != row.status {
			t.Errorf("%s: %s", what, r)
		}
	}
}

// A person signs in by device code at the identity provider, works, and signs out.
func TestAPersonSignsInWithABrowser(t *testing.T) {
	t.Parallel()
	idp := authtest.Start(t, "hcp", "hcp-ops")
	file := filepath.Join(t.TempDir(), "providers.yaml")
	ok(t, os.WriteFile(file, fmt.Appendf(nil, "providers:\n- name: corp\n  url: %s\n  client_id: hcp\n  ops_client_id: hcp-ops\n", idp.URL), 0o600))
	w := system(t, harness.Options{Env: map[string]string{"HCP_IDENTITY_PROVIDERS": file}})
	for _, b := range []map[string]any{{"subject": "corp:olga", "role": "cloud-operator"}, {"subject": "corp:olga", "role": "project-viewer", "project": "demo"}} {
		if r := w.Ops.Post("/v1/ops/role-bindings", "", b); r.Status != http.StatusCreated {
			t.Fatal(r)
		}
	}
	defer func(token string) { w.Ready.Token = token }(w.Ready.Token)
	w.Ready.Token = "" // hcpctl has none to begin with
	run := func(code int, out string, args ...string) {
		t.Helper()
		if got, stdout, stderr := hcpctl(t, w, args...); got != code || !strings.Contains(stdout, out) {
			t.Fatalf("%v: exit %d\n%s%s", args, got, stdout, stderr)
		}
	}
	idp.Confirm("olga", nil)
	run(hcp.ExitOK, "default", "login")
	run(hcp.ExitOK, "corp:olga", "whoami")
	run(hcp.ExitOK, "", "vm", "list")
	run(hcp.ExitOK, "yes", "auth", "can-i", "vm.list")
	run(hcp.ExitNotAllowed, "no", "auth", "can-i", "vm.delete")
	run(hcp.ExitNotAllowed, "", "org", "list") // hers as an operator, and this is a tenant's token
	idp.Confirm("olga", nil)
	run(hcp.ExitOK, "ops", "login", "--ops", "--context", "ops")
	run(hcp.ExitOK, "dev", "org", "list")
	run(hcp.ExitOK, "", "logout")
	run(hcp.ExitNotAllowed, "", "org", "list")
}

// H13: a revoked key went on to work. Two gateways, a loop at each, and an open stream.
func TestH13_ARevokedKeyEndsEverywhereWithinFiveSeconds(t *testing.T) {
	t.Parallel()
	p := harness.StartPlane(t, harness.PlaneOptions{})
	key := program(t, p.Nodes[0].Ops, "loop", "project-viewer", p.Ready.Project)
	token := exchange(t, p.Nodes[1].P, key)
	streamEnded := make(chan error, 1)
	stream := openStream(t, p.Nodes[1].URL, token, p.Ready.Project)
	go func() {
		_, err := io.Copy(io.Discard, stream)
		streamEnded <- err
	}()
	var mu sync.Mutex
	last := map[int]time.Time{} // the last 2xx of each node
	refusals := map[int]int{}   // the 401s of each node since then
	stop := make(chan struct{})
	var loops sync.WaitGroup
	for i, n := range p.Nodes {
		loops.Go(func() {
			tick := time.NewTicker(10 * time.Millisecond)
			defer tick.Stop()
			for {
				select {
				case <-stop:
					return
				case <-tick.C:
				}
				r := n.P.Do(p.Context(), harness.Request{Method: http.MethodGet, Path: "/vms", Token: token})
				mu.Lock()
				switch _, hasWorked := last[i]; {
				case r.Status == http.StatusOK && refusals[i] > 0:
					t.Errorf("%s accepted the token again after it had refused it", n.Name)
				case r.Status == http.StatusOK:
					last[i] = time.Now()
				case r.Status == http.StatusUnauthorized && hasWorked:
					refusals[i]++
				}
				mu.Unlock()
			}
		})
	}
	stopLoops := sync.OnceFunc(func() { close(stop); loops.Wait() })
	defer stopLoops()
	harness.Eventually(t, time.Minute, "the token works at both", func() string {
		mu.Lock()
		defer mu.Unlock()
		if len(last) < len(p.Nodes) {
			return fmt.Sprint(last)
		}
		return ""
	})
	if r := p.Nodes[0].Ops.Delete("/v1/ops/service-accounts/loop/keys/" + key.ID); r.Status != http.StatusNoContent {
		t.Fatal(r)
	}
	revoked := time.Now()
	select {
	case <-streamEnded:
		testenv.CheckSpeed(t, "ending the stream at the other node", time.Since(revoked), 5*time.Second)
	case <-time.After(time.Minute):
		t.Error("the stream at the other node goes on")
	}
	harness.Eventually(t, time.Minute, "both nodes keep refusing the token", func() string {
		mu.Lock()
		defer mu.Unlock()
		for i, n := range p.Nodes {
			if refusals[i] < 50 {
				return fmt.Sprintf("%s has refused it %d times", n.Name, refusals[i])
			}
		}
		return ""
	})
	stopLoops()
	for i, at := range last {
		testenv.CheckSpeed(t, "the revocation at "+p.Nodes[i].Name, at.Sub(revoked), 5*time.Second)
	}
	if auth.AccessTTL > 5*time.Second {
		t.Errorf("a node caches access decisions for %v, want 5 s at most", auth.AccessTTL)
	}
	if r := p.Nodes[1].P.Do(t.Context(), harness.Request{Method: http.MethodPost, Path: "/v1/token", Token: "-", Body: map[string]any{"access_key": key.AccessKey}}); r.Status != http.StatusUnauthorized {
		t.Errorf("the key is exchanged again: %s", r)
	}
}

// openStream is a project's event stream as raw bytes.
func openStream(t *testing.T, base, token, project string) io.Reader {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, base+"/v1/projects/"+project+"/events", nil)
	ok(t, err)
	req.Header.Set("Authorization", "Bearer "+token)
	res, err := http.DefaultClient.Do(req)
	ok(t, err)
	t.Cleanup(func() { res.Body.Close() })
	if res.StatusCode != http.StatusOK {
		t.Fatalf("the stream answered %d", res.StatusCode)
	}
	return res.Body
}

// capture keeps what is read, for a look while it goes on.
type capture struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (c *capture) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.b.Write(p)
}

func (c *capture) bytes() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bytes.Clone(c.b.Bytes())
}

// H04: a user with few rights saw events and operations of others.
func TestH04_NothingOfABusyProjectReachesAnother(t *testing.T) {
	w := system(t, harness.Options{})
	var seen capture
	go io.Copy(&seen, openStream(t, w.Ready.URL, w.Ready.OtherToken, w.Ready.OtherProject))
	const mark = "hushhush"
	secrets := []string{mark}
	reads := []string{"/vms?deleted=true", "/jobs", "/history", "/audit", "/quota", "/quota/verify", "/zones", "/images", "/v1/whoami"}
	for i := range 8 {
		a := w.P.Create(t, name(mark, i))
		secrets = append(secrets, string(a.ResourceID), string(a.JobID))
		for _, path := range reads {
			r := w.Q.Get(path)
			if r.Status != http.StatusOK {
				t.Fatalf("%s: %s", path, r)
			}
			seen.Write(r.Body)
		}
		if i%2 == 0 {
			w.P.Succeeds(t, a.JobID, 60*time.Second)
			w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/"+string(a.ResourceID))).JobID, 60*time.Second)
		}
	}
	own := w.Q.Made(t, "mine") // the stream is alive: it tells of one's own
	harness.Eventually(t, 30*time.Second, "the stream tells of one's own VM", func() string {
		if !bytes.Contains(seen.bytes(), []byte(own.ID)) {
			return "not yet"
		}
		return ""
	})
	for _, s := range secrets {
		if all := seen.bytes(); bytes.Contains(all, []byte(s)) {
			at := bytes.Index(all, []byte(s))
			t.Errorf("%s was seen: ...%s", s, all[max(0, at-200):min(len(all), at+100)])
		}
	} // What is guessed all the same is not there. It comes last: the ids that one sends
	// oneself stand in one's own audit log.
	for _, id := range secrets[1:] {
		noun := "/vms/"
		if strings.HasPrefix(id, "job_") {
			noun = "/jobs/"
		}
		for _, path := range []string{noun + id, noun + id + "/explain"} {
			if r := w.Q.Get(path); r.Status != http.StatusNotFound {
				t.Errorf("%s: %s", path, r)
			}
		}
	}
}
