package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// forEachKind runs a test for each of the walkedKinds, in a world that has what the kind's example refers to.
func forEachKind(t *testing.T, test func(t *testing.T, w *world, k kind.Kind, path string)) {
	t.Parallel()
	for _, k := range walkedKinds().OfProjects() {
		t.Run(k.Name, func(t *testing.T) {
			t.Parallel()
			w := kindWorld(t)
			w.createReferenced(k, "demo")
			test(t, w, k, "/v1/projects/demo/"+k.Plural)
		})
	}
}

func TestAKindsChangesAreReplayedByTheirKey(t *testing.T) {
	forEachKind(t, func(t *testing.T, w *world, k kind.Kind, path string) {
		for _, r := range []struct{ method, path, body, other string }{
			{"POST", path, w.exampleBody(k, "a"), w.exampleBody(k, "b")},
			{"PATCH", path + "/a", `{"name":"b"}`, `{"name":"c"}`},
			{"DELETE", path + "/b", "", "{}"},
		} {
			send := func(body string) reply {
				return w.do(r.method, r.path, w.token, body, "Idempotency-Key", "k", "If-Match", "*")
			}
			first, again := send(r.body), send(r.body)
			if first.status >= 300 || again.status != first.status || string(again.body) != string(first.body) ||
				again.header.Get("Location") != first.header.Get("Location") || again.header.Get("Idempotent-Replayed") != "true" {
				t.Errorf("%s: %d %s, then %d %s", r.method, first.status, first.body, again.status, again.body)
			}
			if rows := w.auditOf(first); len(rows) != 1 {
				t.Errorf("%s left the audit rows %+v", r.method, rows)
			}
			w.oneCallRow(again, r.method, "alice", "replayed")
			w.expect(send(r.other), 422, string(hcp.CodeIdempotencyKeyReused))
		}
	})
}

func TestAKindsResourceIsFoundByNameIDAndLRN(t *testing.T) {
	forEachKind(t, func(t *testing.T, w *world, k kind.Kind, path string) {
		ours, theirs := w.example(k, "demo", "a"), w.example(k, "other", "b")
		for _, suffix := range []string{"", "/explain", "/history"} {
			for _, ref := range []string{ours.Name, ours.ID, ours.LRN} {
				w.expect(w.do("GET", path+"/"+url.PathEscape(ref)+suffix, w.token, nil), 200, ours.ID)
			}
			for _, ref := range []string{theirs.Name, theirs.ID, theirs.LRN} {
				w.expect(w.do("GET", path+"/"+url.PathEscape(ref)+suffix, w.token, nil), 404, k.Noun)
			}
		}
		w.do("DELETE", path+"/a", w.token, nil)
		w.do("DELETE", "/v1/projects/other/"+k.Plural+"/b", w.other, nil)
		w.expect(w.do("GET", path+"/"+ours.ID+"/history", w.token, nil), 200, ours.LRN)
		w.expect(w.do("GET", path+"/"+theirs.ID+"/history", w.token, nil), 404, k.Noun)
	})
}

func TestAKindsResourceHasAnETag(t *testing.T) {
	forEachKind(t, func(t *testing.T, w *world, k kind.Kind, path string) {
		w.example(k, "demo", "a")
		get := func(tag string) reply { return w.do("GET", path+"/a", w.token, nil, "If-None-Match", tag) }
		patch := func(tag string) reply {
			return w.do("PATCH", path+"/a", w.token, `{"description":"x"}`, "If-Match", tag)
		}
		tag := get("").header.Get("ETag")
		w.expect(get(tag), 304)
		w.expect(patch(""), 428)
		if updated := patch(tag); updated.status == 200 && strings.Contains(string(get("").body), `"health":"ok"`) {
			w.expect(get(updated.header.Get("ETag")), 304)
		} else if updated.status == 200 { // A 304 would hide its health.
			w.expect(get(updated.header.Get("ETag")), 200, `"health_reason"`)
		}
		w.expect(get(tag), 200, `"description":"x"`)
		w.expect(patch(tag), 412, "the "+k.Noun+" has changed")
		w.expect(w.do("DELETE", path+"/a", w.token, nil, "If-Match", tag), 412)
		if deleted := w.do("DELETE", path+"/a", w.token, nil, "If-Match", get("").header.Get("ETag")); deleted.status >= 300 {
			t.Errorf("a delete with the current ETag: %d %s", deleted.status, deleted.body)
		}
	})
}

func TestAKindsListFiltersSortsAndPages(t *testing.T) {
	forEachKind(t, func(t *testing.T, w *world, k kind.Kind, path string) {
		for _, name := range []string{"b", "c", "a"} {
			w.example(k, "demo", name)
		}
		w.example(k, "other", "d")
		w.do("PATCH", path+"/c", w.token, `{"labels":{"tier":"web"}}`, "If-Match", "*")
		for query, want := range map[string]string{"": "acb", "order_by=name": "abc", "order_by=name+desc": "cba", "label=tier=web": "c",
			"filter=NOT+labels:tier": "ab", "name=b": "b", "name=b&filter=name=a": "", "state=error": ""} {
			got := ""
			for token, more := "", true; more; more = token != "" {
				var page v1.Page[hcp.ResourceView]
				w.do("GET", path+"?page_size=2&"+query+"&page_token="+token, w.token, nil).into(t, &page)
				for _, r := range page.Items {
					got += r.Name
				}
				token = page.NextPageToken
			}
			if got != want {
				t.Errorf("?%s lists %q, want %q", query, got, want)
			}
		}
	})
}

func TestAKindCountsTowardItsQuota(t *testing.T) {
	forEachKind(t, func(t *testing.T, w *world, k kind.Kind, path string) {
		count := string(k.Quota[0])
		for _, name := range k.Quota {
			w.expect(w.do("GET", "/v1/projects/demo/quota", w.token, nil), 200, fmt.Sprintf(`{"resource":%q,"limit":"unlimited","used":0}`, name))
		}
		w.expect(w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"`+count+`":1}}`), 200, `"`+count+`","limit":1,"used":0`)
		w.example(k, "demo", "a")
		for _, query := range []string{"?dry_run=true", ""} {
			w.expect(w.do("POST", path+query, w.token, w.exampleBody(k, "b"), "Idempotency-Key", "k"), 429, count)
		}
		w.expect(w.do("GET", "/v1/ops/quotas/project/demo", w.ops, nil), 200, `"`+count+`","limit":1,"used":1`)
		w.expect(w.do("GET", "/v1/projects/demo/quota/verify", w.token, nil), 200, `"drift":0`)
	})
}

func TestPatchesOfEveryFieldType(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.example(jumpHosts(), "demo", "a")
	const path = "/v1/projects/demo/jump-hosts/a"
	for _, c := range []struct{ media, body, want string }{
		{mergePatch, `{"mode":"open","logging":true,"allow":["x"],"env":{"a":"1"}}`, `{"mode":"open","ports":2,"logging":true,"allow":["x"],"env":{"a":"1"}}`},
		{mergePatch, `{"key":"laptop","allow":["y"],"env":{"b":"2"},"ports":null}`, `{"mode":"open","logging":true,"allow":["y"],"env":{"a":"1","b":"2"}}`},
		{"application/json", `{"mode":null,"logging":false,"env":{"c":"3"},"region":""}`, `{"mode":"open","allow":["y"],"env":{"c":"3"}}`},
		{mergePatch, `{"mode":null,"allow":null,"env":{"c":null}}`, `{}`},
		{mergePatch, `{"key":null}`, "not_nullable"},
		{mergePatch, `{"key":""}`, "required"},
		{mergePatch, `{"key":"nobody"}`, "not_found"},
		{mergePatch, `{"region":"north"}`, "immutable"},
		{mergePatch, `{"mode":"other"}`, "not_allowed"},
		{mergePatch, `{"ports":0}`, "out_of_range"},
		{mergePatch, `{"health":"up"}`, "unknown_field"},
		{"application/json", `{"name":""}`, "invalid_name"},
	} {
		r := w.do("PATCH", path, w.token, c.body, "Content-Type", c.media, "If-Match", "*")
		var spec jumpHostSpec
		w.do("GET", path, w.token, nil).into(t, &spec)
		stored, err := json.Marshal(spec)
		must(t, err)
		got := strings.Replace(strings.Replace(string(stored), `"key":"`+spec.Key+`"`, "", 1), "{,", "{", 1)
		if r.status >= 400 {
			got = r.problem(t).Reason
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.body, got, c.want)
		}
	}
}

func TestConcurrentMergePatchesOfAResourceAllApply(t *testing.T) {
	t.Parallel()
	w, k := kindWorld(t), guardedKinds()[0]
	w.example(k, "demo", "a")
	var patches sync.WaitGroup
	for i := range 8 {
		patches.Go(func() {
			w.do("PATCH", "/v1/projects/demo/"+k.Plural+"/a", w.token, fmt.Sprintf(`{"labels":{"l%d":"x"}}`, i), "Content-Type", mergePatch, "If-Match", "*")
		})
	}
	patches.Wait()
	if labels := w.example(k, "demo", "a").Labels; len(labels) != 8 {
		t.Errorf("the labels are %v", labels)
	}
}

func TestALostCommitOfAResourceLeavesOneAuditRow(t *testing.T) {
	t.Parallel()
	for _, when := range []fault.When{fault.Before, fault.After} {
		var faults *fault.Store
		w := kindWorld(t, func(d *api.Deps) { faults = fault.Wrap(d.Store); d.Store = faults })
		k := guardedKinds()[0]
		faults.Add(fault.Rule{Method: "Commit", Match: func(c persistence.Commit) bool { return c.Resource != nil }, Nth: 1, Times: 1, When: when, Err: persistence.ErrUnknownOutcome})
		create := func() reply {
			return w.do("POST", "/v1/projects/demo/"+k.Plural, w.token, w.exampleBody(k, "a"), "Idempotency-Key", "k")
		}
		if rows := w.auditOf(create()); len(rows) != 1 {
			t.Errorf("the audit rows are %+v", rows)
		}
		w.expect(create(), 201)
	}
}

func TestRolesHaveTheActionsOfAnInjectedKind(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.example(jumpHosts(), "demo", "a")
	w.expect(w.do("PUT", "/v1/ops/roles/rotator", w.ops, `{"scope":"tenant","actions":["jump_host.rotate_secret"]}`), 200, "jump_host.rotate_secret")
	w.expect(w.do("GET", "/v1/ops/roles", w.ops, nil), 200, "jump_host.restart")
	for role, want := range map[string]string{auth.ProjectViewer: "read", auth.ProjectOperator: "read restart", "rotator": "rotate_secret",
		auth.ProjectOwner: "create delete read restart rotate_secret update"} {
		w.expect(w.do("POST", "/v1/ops/role-bindings", w.ops, map[string]string{"subject": role, "role": role, "project": "demo"}), 201)
		token := w.issue(role, hcp.ScopeTenant)
		var who v1.WhoAmI
		var tested v1.Permissions
		w.do("GET", "/v1/whoami", token, nil).into(t, &who)
		w.do("GET", "/v1/projects/demo/test-permissions", token, nil).into(t, &tested)
		for _, actions := range [][]string{who.Projects[0].Actions, tested.Allowed} {
			actions = slices.DeleteFunc(slices.Sorted(slices.Values(actions)), func(a string) bool { return !strings.HasPrefix(a, "jump_host.") })
			if got := strings.ReplaceAll(strings.Join(actions, " "), "jump_host.", ""); got != want {
				t.Errorf("%s may %s, want %s", role, got, want)
			}
		}
		if got := w.do("POST", "/v1/projects/demo/jump-hosts/a/rotate-secret", token, nil); (got.status == 202) != strings.Contains(want, "rotate_secret") {
			t.Errorf("%s: rotate-secret responded with %d", role, got.status)
		}
	}
}

func TestAServerDescribesItsOwnKinds(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.expect(w.do("GET", "/v1/kinds", w.issue("nobody", hcp.ScopeTenant), nil), 200, `"type":"JumpHost"`)
	w.expect(w.do("GET", "/openapi.json", "", nil), 200, `"JumpHost"`, `"CreateJumpHost"`, `"UpdateJumpHost"`, `"jump_hosts.rotate_secret"`)
	w.expect(w.do("GET", "/v1/ops/system", w.ops, nil), 200, `"kind-jump-host"`)
}

func TestJobListsHaveOtherKindsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	vm, host := w.created("web"), w.example(jumpHosts(), "demo", "a")
	for path, token := range map[string]string{"/v1/projects/demo/jobs?": w.token, "/v1/ops/jobs?": w.ops} {
		for query, want := range map[string]string{"": "web", "state=queued": "web", "target_kind=vm": "web", "target=" + string(vm.ResourceID): "web",
			"target=" + host.ID: "a", "target=" + url.QueryEscape(host.LRN): "a", "kind=jump_host.create": "a", "target_kind=jump-host": "a",
			"target_kind=all": "a web", "target_kind=all&filter=kind=jump_host.create": "a", "target_kind=vm&target=" + host.ID: ""} {
			var page v1.Page[hcp.JobView]
			var names []string
			r := w.do("GET", path+query, token, nil)
			r.into(t, &page)
			for _, j := range page.Items {
				names = append(names, j.Target.Name)
			}
			if r.status != 200 || strings.Join(names, " ") != want {
				t.Errorf("%s%s: status %d with %v, want %s", path, query, r.status, names, want)
			}
		}
		for _, query := range []string{"target=a", "target_kind=other", "target=" + host.ID + "&vm=" + string(vm.ResourceID)} {
			w.expect(w.do("GET", path+query, token, nil), 400)
		}
	}
	w.expect(w.do("GET", "/v1/projects/other/jobs?target="+host.ID, w.other, nil), 200, `"items":[]`)
}

func TestJobRoutesWorkForTheJobOfAKind(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	host := w.example(jumpHosts(), "demo", "a")
	// With a freeze and a policy in place, commands are checked against them.
	w.expect(w.do("POST", "/v1/ops/freezes", w.ops, `{"scope":"project","target":"other","reason":"a move"}`), 201)
	job := hcp.LRNOfJob("", w.project.ID, host.LastJob.ID)
	for _, r := range guardedRoutes() {
		if strings.Contains(r.Path, "{job}") && r.ID != "ops.jobs.drain" && r.ID != "ops.jobs.verification" {
			path := w.concrete(r, "demo", "", job)
			if r.Waits {
				path += "?timeout=0s"
			}
			if got := w.send(r, path, w.tokenFor(r)); got.status != r.Status || !strings.Contains(string(got.body), host.ID) {
				t.Errorf("%s responded with %d: %s", r.ID, got.status, got.body)
			}
		}
	}
	w.expect(w.do("POST", "/v1/ops/freezes", w.ops, `{"scope":"project","target":"demo","reason":"a move"}`), 201)
	if got := w.do("POST", "/v1/ops/jobs/"+string(host.LastJob.ID)+"/retry-undo", w.ops, nil); got.problem(t).Reason != "frozen" {
		t.Errorf("in a frozen project: %s", got.body)
	}
}

func TestSystemStatusReportsAResourcesJobThatNeedsAttention(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	host := w.example(jumpHosts(), "demo", "a")
	st, err := w.store.LoadResource(t.Context(), host.ID)
	must(t, err)
	st.Jobs[0].State, st.Jobs[0].FinishedAt = hcp.JobNeedsAttention, w.clock.Now()
	w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: host.ID}, Epoch: st.Epoch, Seq: st.Seq, Resource: &st.Resource, Jobs: st.Jobs})
	status, counts, err := w.server.Status(context.Background())
	must(t, err)
	isReported := slices.ContainsFunc(status.Attention, func(a v1.Attention) bool { return a.Reason == "jobs_need_attention" && a.Subject == host.ID })
	if _, hasZero := counts["jump_host.delete"]; !isReported || counts["jump_host.create"] != 1 || !hasZero {
		t.Errorf("the status has %+v and the counts %v", status.Attention, counts)
	}
}

func TestEventsCanBeFilteredByTarget(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	host := w.example(jumpHosts(), "demo", "a")
	w.publish()
	s := w.stream("/v1/projects/demo/events?target="+host.ID, w.token)
	s.next()
	other := w.example(jumpHosts(), "demo", "b")
	w.do("POST", "/v1/projects/demo/jump-hosts/a/restart", w.token, nil)
	w.publish()
	if _, e := s.event(); e.Subject != host.LRN || e.VM != "" || e.Data.JobKind != "jump_host.restart" {
		t.Errorf("the stream has %+v", e)
	}
	var page v1.Page[v1.Event]
	w.do("GET", "/v1/projects/demo/history?target="+other.ID, w.token, nil).into(t, &page)
	if len(page.Items) != 1 || page.Items[0].Subject != other.LRN {
		t.Errorf("the list has %+v", page.Items)
	}
}
