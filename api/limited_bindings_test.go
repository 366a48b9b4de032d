package api_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// limitedRouteIDs are the hand-written routes that a binding on one resource can allow.
var limitedRouteIDs = strings.Fields(`permissions.test
	vms.get vms.update vms.delete vms.restore vms.explain vms.history vms.metrics vms.refresh vms.start vms.stop vms.reboot
	vms.pause vms.suspend vms.resume vms.recover vms.resize vms.console vms.boot_log vms.eject_iso vms.volumes vms.volume
	snapshots.list snapshots.get snapshots.create snapshots.revert snapshots.delete
	jobs.get jobs.wait jobs.explain jobs.cancel jobs.retry_undo
	volumes.get project_volumes.update project_volumes.attach project_volumes.detach project_volumes.grow project_volumes.delete
	subscriptions.status subscriptions.resume subscriptions.test subscriptions.secret subscriptions.rotate_secret buckets.usage
	keys.versions keys.encrypt keys.decrypt keys.rewrap keys.data_key keys.sign keys.verify secrets.value
	queues.send queues.receive queues.ack queues.extend queues.peek queues.purge topics.publish`)

// allowsLimited reports whether a limited binding should allow the route.
func allowsLimited(r api.Route) bool {
	k, isOfKind := kindOfRoute(r)
	_, verb, _ := strings.Cut(strings.ReplaceAll(r.ID, "_", "-"), ".")
	_, isVerb := k.Verb(verb)
	isRead := slices.Contains([]string{"get", "explain", "history", "compare"}, verb) ||
		slices.ContainsFunc(k.Reads, func(read v1.KindRead) bool { return read.Name == verb })
	reachesOthers := verb == "create" || r.ID == "subscriptions.update" || r.ID == "backup_schedules.update"
	return slices.Contains(limitedRouteIDs, r.ID) || isOfKind && !k.OpsScope && (isVerb || isRead) && !reachesOthers
}

// The caller owns one resource of every kind.
func TestALimitedBindingAllowsOnlyTheRoutesOfItsResource(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	web, db := w.created("web"), w.created("db")
	own := map[string]string{"vm": string(web.ResourceID), "volume": w.ids.New(hcp.KindVolume)}
	other := map[string]string{"vm": string(db.ResourceID), "volume": w.ids.New(hcp.KindVolume), "job": string(db.JobID)}
	for _, k := range guardedKinds().Generic() {
		own[k.Name], other[k.Name] = w.ids.New(k.IDKind()), w.ids.New(k.IDKind())
	}
	var bindings []persistence.RecordChange
	for kind, id := range own {
		r, err := auth.BindingRecord(hcp.RoleBinding{ID: w.ids.New(hcp.KindBinding), Subject: "bob", Role: auth.ProjectOwner,
			Scope: hcp.ScopeResource, Project: w.project.ID, Resource: hcp.LRNOfResource(kind, w.project.ID, id)})
		must(t, err)
		bindings = append(bindings, persistence.RecordChange{Record: r})
	}
	w.commit(persistence.Commit{Records: bindings})
	own["job"] = string(web.JobID)

	bob, parameter := w.issue("bob", hcp.ScopeTenant), regexp.MustCompile(`\{[^}]+\}`)
	status := func(r api.Route, ids map[string]string) string {
		path := parameter.ReplaceAllStringFunc(strings.Replace(r.Path, "{project}", "demo", 1), func(name string) string {
			if id, isResource := ids[strings.ReplaceAll(strings.Trim(name, "{}"), "_", "-")]; isResource {
				return id
			}
			return "x"
		})
		return w.knock(api.Route{Method: r.Method, Path: path}, "", bob)
	}
	for _, r := range allRoutes() {
		if r.Scope != hcp.ScopeTenant {
			continue
		}
		want := "403"
		if allowsLimited(r) {
			want = letIn
		}
		if got := status(r, own); got != want {
			t.Errorf("%s responded with %s, want %s", r.ID, got, want)
		}
		if want == letIn && r.ID != "permissions.test" {
			if got := status(r, other); got != "404" {
				t.Errorf("%s of another resource responded with %s", r.ID, got)
			}
		}
	}
}

func TestALimitedBindingFollowsTheIDAndHidesOtherResources(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	web, db := w.created("web"), w.created("db")
	m, bob := w.addMember("bob", auth.ProjectOperator, web.Resource.LRN), w.issue("bob", hcp.ScopeTenant)
	if m.Resource != web.Resource.LRN || m.ResourceKind != "vm" || m.ResourceName != "web" {
		t.Errorf("the member is %+v", m)
	}
	var me v1.WhoAmI
	w.expectStatus(200, "GET", "/v1/whoami", bob, nil).into(t, &me)
	if len(me.Projects) != 1 || len(me.Projects[0].Actions) > 0 || len(me.Projects[0].Resources) != 1 ||
		me.Projects[0].Resources[0].Name != "web" || !slices.Contains(me.Projects[0].Resources[0].Actions, "vm.start") {
		t.Errorf("whoami has %+v", me.Projects)
	}
	w.expectStatus(200, "GET", demoPath+"/vms/web", bob, nil)
	w.expectStatus(403, "DELETE", demoPath+"/vms/web", bob, nil)
	hidden := w.expectStatus(404, "GET", demoPath+"/vms/db", bob, nil).problem(t)
	unknown := w.expectStatus(404, "GET", demoPath+"/vms/none", bob, nil).problem(t)
	if hidden.Detail != unknown.Detail || hidden.Reason != unknown.Reason || hidden.Hint != unknown.Hint {
		t.Errorf("another VM is %+v, an unknown one %+v", hidden, unknown)
	}

	for _, query := range []string{"vm=web", "target=" + string(web.ResourceID)} {
		var jobs v1.Page[hcp.JobView]
		if w.expectStatus(200, "GET", demoPath+"/jobs?"+query, bob, nil).into(t, &jobs); len(jobs.Items) != 1 || jobs.Items[0].ID != web.JobID {
			t.Errorf("the jobs with %s are %+v", query, jobs.Items)
		}
	}
	w.expectStatus(404, "GET", demoPath+"/jobs?vm=db", bob, nil)
	w.expectStatus(404, "GET", demoPath+"/jobs?vm=web&target="+string(db.ResourceID), bob, nil)
	w.expectStatus(200, "GET", demoPath+"/jobs/"+string(web.JobID)+"/wait?timeout=0s", bob, nil)

	if r := w.do("PATCH", demoPath+"/vms/web", w.token, `{"name":"old"}`, "If-Match", "*"); r.status != 200 {
		t.Fatalf("the rename responded with %d: %s", r.status, r.body)
	}
	w.created("web")
	w.expectStatus(404, "GET", demoPath+"/vms/web", bob, nil)
	w.expectStatus(200, "GET", demoPath+"/vms/old", bob, nil)

	w.addMember("bob", auth.ProjectViewer, "")
	w.expectStatus(403, "POST", demoPath+"/vms/db/stop", bob, nil)
}

func TestALimitedBindingOpensItsConsoleUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t, quick).allowSelfService()
	vm := w.running("web")
	must(t, w.unbind("alice"))
	b := w.grant(v1.CreateBinding{Subject: "alice", Role: auth.ProjectOperator, Project: "demo", Resource: string(vm)})
	conn := w.connects(w.console(vm, w.token))
	w.expectStatus(204, "DELETE", "/v1/ops/role-bindings/"+b.ID, w.ops, nil)
	w.ends(conn, hcp.ConsoleRevoked)
	w.expectRefusal("not_allowed", "/resource", "POST", "/v1/ops/role-bindings", w.ops,
		v1.CreateBinding{Subject: "bob", Role: auth.ProjectOperator, Org: "acme", Resource: string(vm)})
}

func TestAttachingAVolumeNeedsARoleOnTheVMToo(t *testing.T) {
	t.Parallel()
	w := newWorld(t).allowSelfService()
	w.created("web")
	w.gives(api.Route{Path: "{volume}"}, "web")
	w.addMember("bob", auth.ProjectOperator, "volume/data")
	bob, attach := w.issue("bob", hcp.ScopeTenant), demoPath+"/volumes/data/attach"
	w.expectStatus(200, "GET", demoPath+"/volumes/data", bob, nil)
	w.expectStatus(404, "POST", attach, bob, v1.AttachVolume{VM: "web"})
	w.addMember("bob", auth.ProjectOperator, "vm/web")
	w.expectStatus(404, "POST", demoPath+"/volumes/independent/attach", bob, v1.AttachVolume{VM: "web"})
	w.expectStatus(202, "POST", attach, bob, v1.AttachVolume{VM: "web"})
}

func TestALimitedBindingCannotChangeAReference(t *testing.T) {
	t.Parallel()
	w := kindWorld(t).allowSelfService()
	keys, _ := guardedKinds().Named("ssh-key")
	w.example(jumpHosts(), "demo", "gate")
	current, other := w.example(keys, "demo", "laptop"), w.example(keys, "demo", "spare")
	w.addMember("bob", auth.ProjectOwner, "jump-host/gate")
	w.addMember("bob", auth.ProjectOwner, "ssh-key/laptop")
	bob := w.issue("bob", hcp.ScopeTenant)
	for body, want := range map[string]int{
		`{"key":"spare"}`: 403, `{"key":"none"}`: 403, `{"key":"` + other.ID + `"}`: 403, `{"key":"` + current.ID + `","ports":3}`: 200,
	} {
		if r := w.do("PATCH", demoPath+"/jump-hosts/gate?dry_run=true", bob, body, "If-Match", "*"); r.status != want {
			t.Errorf("%s responded with %d, want %d: %s", body, r.status, want, r.body)
		}
	}
	w.addMember("eve", auth.ProjectOwner, current.ID)
	inUse := w.expectStatus(409, "DELETE", demoPath+"/ssh-keys/laptop", w.issue("eve", hcp.ScopeTenant), nil)
	if strings.Contains(string(inUse.body), "gate") {
		t.Errorf("the error names a resource that the caller cannot read: %s", inUse.body)
	}
}
