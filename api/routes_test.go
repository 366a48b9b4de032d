package api_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// concrete fills a route's path with things that exist in the world.
func (w *world) concrete(r api.Route, project, vm, job string) string {
	values := map[string]string{"project": project, "vm": vm, "job": job, "image": "debian", "flavor": "small", "zone": "local", "cluster": string(w.cluster.ID),
		"org": "acme", "scope": "project", "id": "demo", "binding": "none", "freeze": "frz_none"}
	values["console"], values["region"], values["system_backup"] = "con_none", "us", heldSystemBackup
	if id, made := w.prepared[r.ID]; made {
		values["freeze"], values["image"], values["console"], values["binding"], values["job"] = id, id, id, id, id
	}
	maps.Copy(values, map[string]string{"group": "staff", "role": "starter", "account": "ci", "key": w.keyID})
	values["policy"], values["snapshot"], values["volume"], values["placement_group"] = "no-giants", "before", "data", "db"
	values["bulk"] = "blk_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	values["reservation"] = "rsv_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	values["delivery"], values["host"], values["nic"], values["gpu_pool"] = "dlv_1", "target-1", defaultMAC, "l40s"
	values["network"], values["event_consumer"] = frontID, "billing"
	values["address"], values["user"], values["node"] = "10.7.0.5", "sa:ci", "n1"
	values["provider"], values["ip_pool"], values["subnet"] = "net", "public", "demo/www"
	if strings.HasPrefix(r.ID, "ops.backups.") {
		values["provider"], values["repository"] = "vault", string(w.project.ID)
	}
	if r.ID == "ops.ip_pools.address" {
		values["address"] = "203.0.113.10"
	}
	if strings.HasPrefix(r.Path, "/v1/projects/{project}/volumes/") && w.volume.ID != "" { // Many VMs have a volume "data".
		values["volume"] = string(w.volume.ID)
	}
	if r.ID == "ops.volumes.migrate" && w.volume.ID != "" {
		values["volume"] = string(w.volume.ID)
	}
	values["member"] = cmp.Or(w.member, "rb_none")
	if r.Scope == hcp.ScopeTenant && w.projectKey != "" {
		values["key"] = w.projectKey
	}
	if r.ID == "project_volumes.update" {
		values["volume"] = "independent"
	}
	if r.ID == "images.delete" {
		values["image"] = "captured"
	}
	if k, has := kindOfRoute(r); has {
		values[strings.ReplaceAll(k.Name, "-", "_")] = exampleName(vm)
	}
	if isSigning(r) {
		values["key"] = signingKey
	}
	return regexp.MustCompile(`\{[^}]+\}`).ReplaceAllStringFunc(r.Path, func(p string) string {
		v, known := values[strings.Trim(p, "{}")]
		if !known {
			w.t.Fatalf("the route %s has a parameter that the tests do not know: %s", r.ID, p)
		}
		return url.PathEscape(v)
	})
}

func (w *world) callRoute(r api.Route, project, vm, job, token string, headers ...string) reply {
	w.t.Helper()
	path := w.concrete(r, project, vm, job)
	if r.ID == "networks.trace" {
		path += "?from=" + vm + "&to=192.0.2.1&port=icmp"
	}
	return w.send(r, path, token, headers...)
}

// send calls the route at that path with a valid body.
func (w *world) send(r api.Route, path, token string, headers ...string) reply {
	w.t.Helper()
	if r.Mutates() {
		headers = append(headers, "Idempotency-Key", w.ids.New(hcp.KindCommand))
	}
	if r.Conditional && r.Mutates() {
		headers = append(headers, "If-Match", "*")
	}
	body := w.validBody(r)
	if r.ID == "ops.images.file" {
		body, headers = []byte("disk"), append(headers, "Content-Type", "application/octet-stream")
	}
	return w.do(r.Method, path, token, body, headers...)
}

// oneCallRow asserts that the request left exactly one row of kind call, with its trace.
func (w *world) oneCallRow(r reply, id, actor, result string) {
	w.t.Helper()
	rows := w.auditOf(r)
	if len(rows) != 1 {
		w.t.Errorf("%s left %d audit rows", id, len(rows))
		return
	}
	if row := rows[0]; row.TraceID != r.header.Get("Trace-Id") || row.Actor != actor || row.Result != result || row.Action == "" || row.Target == "" {
		w.t.Errorf("%s left the audit row %+v, not of %s with %s", id, row, actor, result)
	}
}

func TestEveryRouteRefusesACallWithoutAToken(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	for _, r := range guardedRoutes() {
		if !r.Action.NeedsToken() {
			continue
		}
		got := w.callRoute(r, "demo", "web", "job", "")
		if got.status != 401 || got.problem(t).Reason != "no_token" || got.header.Get("WWW-Authenticate") == "" {
			t.Errorf("%s answered %d: %s", r.ID, got.status, got.body)
		}
		w.oneCallRow(got, r.ID, "anonymous", "UNAUTHORIZED")
	}
}

// The same body for a project of somebody else and for one that does not exist.
func TestEveryTenantRouteAnswers404ForAForeignProject(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	unvary := regexp.MustCompile(`"(trace_id|request_id|instance)":"[^"]*"`)
	for _, r := range guardedRoutes() {
		if r.Scope != hcp.ScopeTenant {
			continue
		}
		foreign := w.callRoute(r, "other", "web", "job", w.token)
		foreignID := w.callRoute(r, string(w.otherProject.ID), "web", "job", w.token)
		foreignLRN := w.callRoute(r, hcp.LRNOf("project", string(w.otherProject.ID)), "web", "job", w.token)
		unknown := w.callRoute(r, "nowhere", "web", "job", w.token)
		want := unvary.ReplaceAll(unknown.body, nil)
		for _, got := range []reply{foreign, foreignID, foreignLRN, unknown} {
			if got.status != 404 || !bytes.Equal(unvary.ReplaceAll(got.body, nil), want) {
				t.Errorf("%s answered %d: %s", r.ID, got.status, got.body)
			}
			w.oneCallRow(got, r.ID, "alice", "NOT_FOUND")
		}
	}
}

func TestEveryRouteAnswers403ForARoleWithoutTheAction(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.bind("vera", auth.ProjectViewer, "", w.project.ID)
	w.bind("sam", auth.SecurityAuditor, "", "")
	viewer, auditor := w.issue("vera", hcp.ScopeTenant), w.issue("sam", hcp.ScopeOps)
	nobody := w.issue("nobody", hcp.ScopeOps)
	viewerRole, _ := guardedRoles().Named(auth.ProjectViewer)
	auditorRole, _ := auth.RoleNamed(auth.SecurityAuditor)
	for _, r := range guardedRoutes() {
		switch r.Scope {
		case hcp.ScopeTenant:
			if r.Action.IsBound() && !viewerRole.Allows(r.Action) {
				got := w.callRoute(r, "demo", "web", "job", viewer)
				w.refused(got, r.ID, "vera", "missing_role")
			}
			w.refused(w.callRoute(r, "demo", "web", "job", w.ops), r.ID, "oscar", "wrong_scope")
		case hcp.ScopeOps:
			w.refused(w.callRoute(r, "demo", "web", "job", w.token), r.ID, "alice", "wrong_scope")
			w.refused(w.callRoute(r, "demo", "web", "job", nobody), r.ID, "nobody", "missing_role")
			if r.Action.IsBound() && !auditorRole.Allows(r.Action) {
				w.refused(w.callRoute(r, "demo", "web", "job", auditor), r.ID, "sam", "missing_role")
			}
		}
	}
	if n := len(w.owner.commands()); n != 0 {
		t.Errorf("%d commands went out for callers that may not", n)
	}
}

func (w *world) refused(r reply, id, actor, reason string) {
	w.t.Helper()
	if r.status != 403 || r.problem(w.t).Reason != reason {
		w.t.Errorf("%s answered %d: %s", id, r.status, r.body)
	}
	w.oneCallRow(r, id, actor, "FORBIDDEN")
}

// Every route works for who may call it, and leaves the row its entry names.
func TestEveryRouteWorksAndLeavesItsAuditRow(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	binding := w.bind("temp", auth.ProjectViewer, "", w.project.ID)
	for _, r := range guardedRoutes() {
		if needsCloud(r) {
			continue
		}
		if r.Stream || r.Socket || r.ID == "ops.role_bindings.delete" || r.ID == "sign_out" || r.ID == "browser_sessions.create" {
			continue // have their own tests
		}
		a := w.created("vm-" + strings.ReplaceAll(r.ID, ".", "-"))
		token, vm := w.token, string(a.ResourceID)
		if r.Scope == hcp.ScopeOps {
			token = w.ops
		}
		var headers []string
		if r.ID == "jobs.wait" {
			continue
		}
		w.prepare(r)
		if r.ID == "vms.console" || r.ID == "ops.vms.rdp_console" {
			w.power(a.ResourceID, hcp.PowerRunning)
		}
		w.gives(r, vm)
		got := w.callRoute(r, "demo", vm, string(a.JobID), token, headers...)
		if got.status != r.Status && !isInUse(t, got, r) {
			t.Errorf("%s answered %d, not %d: %s", r.ID, got.status, r.Status, got.body)
			continue
		}
		rows := w.auditOf(got)
		wantRow := got.status >= 400 || r.Mutates() || r.Audit == api.AuditRead
		if (len(rows) == 1) != wantRow || len(rows) > 1 {
			t.Errorf("%s left %d audit rows", r.ID, len(rows))
		}
		if r.Mutates() != (r.Audit == api.AuditOwn || r.Audit == api.AuditActor) {
			t.Errorf("the audit entry of %s is %q", r.ID, r.Audit)
		}
		// The catalogue is needed by the routes to come.
		w.restore(r)
	}
	got := w.do("DELETE", "/v1/ops/role-bindings/"+binding.ID, w.ops, nil)
	if got.status != 204 {
		t.Errorf("the binding's delete answered %d: %s", got.status, got.body)
	}
	w.oneCallRow(got, "ops.role_bindings.delete", "oscar", "ok")
}

// prepare makes what a route's call ends, behind the server's back.
func (w *world) prepare(r api.Route) {
	w.t.Helper()
	f := hcp.Freeze{ID: hcp.FreezeID(w.ids.New(hcp.KindFreeze)), Scope: hcp.FreezeProject, Target: "prj_gone", Reason: "a move", By: "oscar", Since: w.clock.Now()}
	switch r.ID {
	case "ops.images.file", "ops.images.distribute": // an image whose file HCP has
		i := w.image
		i.ID, i.Name, i.File = hcp.ImageID(w.ids.New(hcp.KindImage)), "of-"+r.ID, &hcp.ImageFile{Node: "here", Size: 4, Offset: 4, Format: hcp.FormatRaw}
		w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordImage, string(i.ID), i.Name, "", i)}})
		w.prepared = map[string]string{r.ID: string(i.ID)}
		return
	case "consoles.get", "ops.consoles.get", "consoles.end", "ops.consoles.end":
		id := w.ids.New(hcp.KindConsole)
		w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordConsole, id, "", string(w.project.ID),
			map[string]any{"id": id, "project": w.project.ID, "vm": "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "expires_at": w.clock.Now().Add(time.Hour)})}})
		w.prepared = map[string]string{r.ID: id}
		return
	case "ops.clusters.adopt":
		w.owner.mu.Lock()
		w.owner.machine = stray()
		w.owner.mu.Unlock()
		return
	case "ops.jobs.drain", "ops.jobs.verification":
		kind := map[string]hcp.JobKind{"ops.jobs.drain": v1.JobDrain, "ops.jobs.verification": v1.JobVerifyCluster}[r.ID]
		prefix := hcp.IDKind(strings.ReplaceAll(kind.TargetKind(), "-", ""))
		d := resource.Resource{Meta: resource.Meta{ID: w.ids.New(prefix), Kind: kind.TargetKind(), Name: "shown"}}
		job := hcp.Job{ID: hcp.JobID(w.ids.New(hcp.KindJob)), Kind: kind, State: hcp.JobSucceeded, Phase: hcp.PhaseForward, VM: hcp.VMID(d.ID)}
		w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: d.ID}, Resource: &d, Jobs: []hcp.Job{job}})
		w.prepared = map[string]string{r.ID: string(job.ID)}
		return
	case "ops.role_bindings.get":
		w.prepared = map[string]string{r.ID: w.bind("shown", auth.ProjectViewer, "", w.project.ID).ID}
		return
	case "ops.system.forget":
		w.loseProject()
		return
	case "ops.system.delete_backup":
		w.holdSystemBackup()
		return
	case "ops.system.node":
		_, err := w.store.Join(w.t.Context(), persistence.Joining{Node: "n1"})
		must(w.t, err)
		return
	case "ops.networks.address", "ops.networks.free":
		w.commit(persistence.Commit{Addresses: []persistence.AddressChange{{Network: frontID, IP: "10.7.0.5", VM: "vm_gone"}}})
		return
	case "ops.freezes.get":
		f.Target = "prj_shown"
	case "ops.freezes.delete":
	case "ops.system.resume":
		f.Scope, f.Target, f.Observe = hcp.FreezeAll, "", true
		w.coverRestore(f.ID)
	default:
		return
	}
	w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordFreeze, string(f.ID), f.Key(), "", f)}})
	w.prepared = map[string]string{r.ID: string(f.ID)}
}

// Deletes of what VMs use are refused; that is their working here.
func isInUse(t *testing.T, got reply, r api.Route) bool {
	return r.Method == "DELETE" && got.status == 409 && got.problem(t).Reason == "in_use"
}

// restore puts back what a route's call changed, behind the server's back.
func (w *world) restore(r api.Route) {
	w.t.Helper()
	switch r.ID {
	case "ops.clusters.delete", "ops.clusters.maintenance", "ops.clusters.update":
		st, err := w.store.LoadCluster(context.Background(), string(w.cluster.ID))
		must(w.t, err)
		cl := w.cluster
		w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: string(cl.ID)}, Epoch: st.Epoch, Seq: st.Seq, Cluster: &cl})
		fallthrough // A deleted cluster has also left its zone.
	case "ops.zones.put":
		got := w.do("PUT", "/v1/ops/zones/local", w.ops, map[string]any{"name": "local", "region": "here", "members": []any{map[string]any{"cluster": string(w.cluster.ID)}}})
		if got.status != 200 {
			w.t.Fatalf("the zone could not be put back: %s", got.body)
		}
	case "ops.images.artefact":
		got := w.do("PUT", "/v1/ops/images/debian/artefacts/"+string(w.cluster.ID), w.ops, `{"artefact":"secret-artefact"}`)
		if got.status != 200 {
			w.t.Fatalf("the artefact could not be put back: %s", got.body)
		}
	case "ops.flavors.update":
		w.do("PATCH", "/v1/ops/flavors/small", w.ops, `{"retired":false}`)
	case "ops.flavors.delete":
		got := w.do("POST", "/v1/ops/flavors", w.ops, `{"name":"small","vcpus":1,"memory_mib":256,"disk_gib":4}`)
		if got.status != 201 {
			w.t.Fatalf("the flavor could not be put back: %s", got.body)
		}
	case "ops.quotas.set":
		w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"vms":"unlimited"}}`)
	}
}

func TestRouteTableIsSound(t *testing.T) {
	t.Parallel()
	ids, paths := map[string]bool{}, map[string]bool{}
	for _, r := range allRoutes() {
		if ids[r.ID] || paths[r.Method+" "+r.Path] {
			t.Errorf("%s %s stands twice", r.ID, r.Path)
		}
		ids[r.ID], paths[r.Method+" "+r.Path] = true, true
		if r.CLI == "" || r.Summary == "" {
			t.Errorf("%s names no command or summary", r.ID)
		}
		if r.Async && (r.Status != 202 || !r.Mutates()) {
			t.Errorf("%s is async and answers %d", r.ID, r.Status)
		}
		if r.KeyRequired != (r.Async && r.Method == "POST" && strings.Count(r.Path, "/") == 4 || r.Path == "/v1/projects/{project}/bulk/"+strings.TrimPrefix(r.ID, "bulk.")) {
			t.Errorf("%s: KeyRequired is %v", r.ID, r.KeyRequired)
		}
		ofOps := strings.HasPrefix(r.Path, "/v1/ops/")
		if ofOps != (r.Scope == hcp.ScopeOps) || ofOps != strings.HasPrefix(string(r.Action), "ops.") {
			t.Errorf("%s %s has scope %q and action %q", r.ID, r.Path, r.Scope, r.Action)
		}
		granted := !r.Action.IsBound()
		for _, role := range guardedRoles().BuiltIn() {
			granted = granted || role.Allows(r.Action)
		}
		if !granted {
			t.Errorf("no role allows %s of %s", r.Action, r.ID)
		}
	}
}

// The routes with action and command, for people and diffs.
func TestRouteListIsTheGoldenFile(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	for _, r := range api.Routes() {
		fmt.Fprintf(&b, "%-28s %-6s %-55s %-26s %s\n", r.ID, r.Method, r.Path, r.Action, r.CLI)
	}
	const file = "testdata/routes.golden"
	if *update {
		must(t, os.MkdirAll("testdata", 0o755))
		must(t, os.WriteFile(file, []byte(b.String()), 0o644))
	}
	want, err := os.ReadFile(file)
	must(t, err)
	if b.String() != string(want) {
		t.Error("testdata/routes.golden is stale; run go test ./api -run RouteList -update")
	}
}

func TestKeyIsRequiredOnlyForCreate(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r := w.do("POST", "/v1/projects/demo/vms", w.token, w.vmBody("web"))
	if p := r.problem(t); r.status != 400 || p.Reason != "missing_idempotency_key" {
		t.Errorf("answered %d: %s", r.status, r.body)
	}
	a := w.created("web")
	if r := w.do("POST", "/v1/projects/demo/vms/"+string(a.ResourceID)+"/start", w.token, nil); r.status != 202 {
		t.Errorf("a start without key answered %d: %s", r.status, r.body)
	}
}
