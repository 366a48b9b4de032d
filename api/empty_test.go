package api_test

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api"
)

// emptyRequest is a request whose body is the given JSON members, with or without an empty field.
type emptyRequest struct{ method, path, members, empty, pointer string }

func (w *world) sendEmpty(r emptyRequest, query, members string) reply {
	token := w.token
	if strings.HasPrefix(r.path, "/ops") {
		token = w.ops
	}
	return w.do(r.method, "/v1"+r.path+query, token, "{"+members+"}", "Idempotency-Key", "k")
}

func imageMembers(more string) string {
	return `"name":"i","version":"1","firmware":"bios","sha256":"` + strings.Repeat("ab", 32) + `"` + more
}

// S3: an empty selector or scope in a request body was treated as omitted, which widened the change.
func TestEmptySelectorsAndScopesAreRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("web")
	const policy = `"name":"p","deny":"true"`
	requests := []emptyRequest{
		{"POST", "/ops/role-bindings", `"subject":"bob","role":"cloud-operator"`, `"project":""`, "/project"},
		{"POST", "/ops/role-bindings", `"subject":"bob","role":"cloud-operator"`, `"org":""`, "/org"},
		{"POST", "/ops/role-bindings", `"subject":"bob","role":"project-viewer","org":"acme"`, `"project":""`, "/project"},
		{"POST", "/ops/vms/vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071/migrate", ``, `"to_host":""`, "/to_host"},
		{"POST", "/ops/policies", policy, `"project":""`, "/project"},
		{"POST", "/ops/policies", policy, `"org":" "`, "/org"},
		{"POST", "/ops/policies", policy, `"actions":[]`, "/actions"},
		{"POST", "/ops/images", imageMembers(""), `"orgs":[]`, "/orgs"},
		{"POST", "/ops/images", imageMembers(""), `"orgs":["acme",""]`, "/orgs/1"},
		{"POST", "/ops/images", imageMembers(`,"size_bytes":9`), `"clusters":[]`, "/clusters"},
		{"POST", "/ops/ip-pools", strings.Trim(publicPool, "{}"), `"projects":[]`, "/projects"},
		{"PATCH", "/ops/ip-pools/public", `"default":false`, `"projects":[""]`, "/projects/0"},
		{"PATCH", "/ops/images/debian", `"min_disk_gib":3`, `"orgs":[""]`, "/orgs/0"},
		{"POST", "/ops/images/debian/distribute", ``, `"clusters":[]`, "/clusters"},
		{"POST", "/ops/zones", `"name":"z","region":"r"`, `"members":[{"cluster":"cl-secret-name","pool":""}]`, "/members/0/pool"},
		{"POST", "/ops/clusters/cl-secret-name/adopt", `"provider_ref":"7","project":"demo","name":"a","zone":"local"`, `"owner":""`, "/owner"},
		{"POST", "/ops/clusters/cl-secret-name/adopt-volume", `"volume":"v","project":"demo","name":"a","zone":"local"`, `"owner":""`, "/owner"},
	}
	for _, verb := range []string{"start", "stop", "reboot", "delete"} {
		path := "/projects/demo/bulk/" + verb
		requests = append(requests,
			emptyRequest{"POST", path, `"labels":{"app":"x"}`, `"filter":""`, "/filter"},
			emptyRequest{"POST", path, `"labels":{"app":"x"}`, `"failed_of":""`, "/failed_of"},
			emptyRequest{"POST", path, `"filter":"name = web"`, `"labels":{}`, "/labels"},
			emptyRequest{"POST", path, `"filter":"name = web"`, `"vms":[]`, "/vms"})
	}
	commands := len(w.owner.commands())
	for _, r := range requests {
		for _, query := range []string{"", "?dry_run=true"} {
			got := w.sendEmpty(r, query, strings.TrimPrefix(r.members+","+r.empty, ","))
			if got.status != 400 || got.problem(t).Reason != "empty_value" || got.problem(t).Errors[0].Pointer != r.pointer {
				t.Errorf("%s%s with %s: status %d, want 400 empty_value at %s: %.200s", r.path, query, r.empty, got.status, r.pointer, got.body)
			}
		}
	}
	if sent := w.owner.commands()[commands:]; len(sent) > 0 {
		t.Errorf("refused requests sent %d commands", len(sent))
	}
	for _, r := range requests {
		if got := w.sendEmpty(r, "?dry_run=true", r.members); got.status == 400 && got.problem(t).Reason == "empty_value" {
			t.Errorf("%s is also refused without %s: %s", r.path, r.empty, got.body)
		}
	}
}

func TestHarmlessEmptyFieldsAreAccepted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("web")
	for _, r := range []emptyRequest{
		{method: "POST", path: "/projects/demo/vms", members: `"name":"a","image":"debian","flavor":"small","zone":"","expires_at":"","networks":[],"labels":{"project":""}`},
		{method: "POST", path: "/projects/demo/bulk/delete", members: `"vms":["web"],"labels":{},"filter":"","failed_of":""`},
		{method: "POST", path: "/ops/role-bindings", members: `"subject":"bob","role":"project-viewer","project":"demo","org":""`},
		{method: "POST", path: "/ops/freezes", members: `"scope":"all","target":"","reason":"upgrade"`},
		{method: "POST", path: "/ops/images", members: imageMembers(`,"clusters":[]`)},
		{method: "PATCH", path: "/ops/images/debian", members: `"orgs":[]`},
		{method: "PUT", path: "/ops/groups/staff", members: `"members":[]`},
	} {
		if got := w.sendEmpty(r, "?dry_run=true", r.members); got.status != 200 {
			t.Errorf("%s with %s: status %d: %s", r.path, r.members, got.status, got.body)
		}
	}
	if got := w.do("GET", "/v1/projects/demo/vms?filter=&name=&zone=", w.token, nil); got.status != 200 {
		t.Errorf("a list with empty parameters: status %d: %s", got.status, got.body)
	}
}

// S3: an empty path segment or query parameter must not select another route or a default.
func TestNoChangeAcceptsAnEmptyPathSegmentOrParameter(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	w.created("web")
	parameter := regexp.MustCompile(`\{\w+\}`)
	fill := func(path string) string {
		return parameter.ReplaceAllString(strings.NewReplacer("{project}", "demo", "{vm}", "web").Replace(path), "x")
	}
	for _, route := range guardedRoutes() {
		if !route.Mutates() || route.Scope == "" {
			continue
		}
		r := emptyRequest{method: route.Method}
		for _, name := range parameter.FindAllString(route.Path, -1) {
			r.path = fill(strings.Replace(route.Path[len("/v1"):], name, "", 1))
			if got := w.sendEmpty(r, "", ""); got.status < 400 || !slices.Contains([]string{"no_route", "method_not_allowed", "invalid_path"}, got.problem(t).Reason) {
				t.Errorf("%s %s reaches a handler: status %d: %s", r.method, r.path, got.status, got.body)
			}
		}
		for _, p := range route.Query {
			r.path = fill(route.Path[len("/v1"):])
			if got := w.sendEmpty(r, "?"+p.Name+"=", ""); got.status != 400 || got.problem(t).Errors[0].Pointer != "?"+p.Name {
				t.Errorf("%s %s?%s=: status %d: %s", r.method, r.path, p.Name, got.status, got.body)
			}
		}
	}
}

// A new optional field that accepts an empty value must be classified here, and in empty.go if
// it is a selector or scope. The SDK must omit such a field when it is not set.
func TestEveryOptionalBodyFieldIsClassified(t *testing.T) {
	t.Parallel()
	refused := strings.Fields(`MigrateVM.to_host AdoptMachine.owner AdoptVolume.owner
		CreateBinding.org CreateBinding.project CreateImage.clusters CreateImage.orgs
		CreatePolicy.actions CreatePolicy.org CreatePolicy.project DistributeImage.clusters PickVMs.failed_of PickVMs.filter
		PickVMs.labels PickVMs.vms ZoneMember.pool CreateEventConsumer.types RestoreInPlace.disks UpdateNetwork.clusters
		CreateIPPool.projects UpdateIPPool.projects AdoptQueue.project AdoptOrphans.ids AdoptOrphans.project`)
	harmless := strings.Fields(`CordonHost.reason JoinRegion.rename CompareVM.ssh_keys CompareVM.user_data
		CustomEvent.data CustomEvent.data_base64 CustomEvent.datacontenttype CustomEvent.dataschema CustomEvent.subject
		ImportBackups.after ApplyWithheld.resources AdoptBucket.labels AdoptBucket.name AdoptQueue.name AdoptOrphans.name AdoptOrphans.zone
		CloneVM.addresses CloneVM.description CloneVM.expires_at CloneVM.labels CloneVM.networks
		AdoptMachine.description AdoptMachine.labels CreateFreeze.target CreateImage.url CreateNetwork.cidr
		CreateNetwork.allocation_range UpdateNetwork.allocation_range CreateNetwork.dns CreateNetwork.gateway CreatePolicy.message CreateReservation.image CreateVM.addresses CreateVM.description
		CreateVM.expires_at CreateVM.labels CreateVM.networks CreateVM.place_labels CreateVM.placement_group CreateVM.ssh_keys
		CreateVM.user_data CreateVM.user_data_base64 CreateVM.zone OpenConsole.type PutZone.members RegisterCluster.credentials
		RegisterCluster.options ResizeVM.flavor RestoreVM.name UpdateCluster.endpoint UpdateCluster.name UpdateCluster.options
		UpdateImage.orgs UpdatePolicy.actions UpdatePolicy.message UpdateVM.description UpdateVM.expires_at UpdateVM.labels
		CreateIndependentVolume.description CreateIndependentVolume.labels UpdateVolume.description UpdateVolume.labels UpdateVolume.name
		UpdateVM.name ZoneMember.labels CreateImage.checksum CreateImage.file_name CreateImage.sha256 AdoptMachine.take_over
		CloneVM.security_groups CreateVM.security_groups AddProvider.credentials AddProvider.endpoint AddProvider.options
		UpdateProvider.credentials UpdateProvider.endpoint UpdateProvider.options UpdateIPPool.range RevertSnapshot.confirmed_volumes`)
	seen := map[string]bool{}
	var walk func(reflect.Type)
	walk = func(typ reflect.Type) {
		for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice {
			typ = typ.Elem()
		}
		if typ.Kind() != reflect.Struct {
			return
		}
		for f := range typ.Fields() {
			walk(f.Type)
			kind := f.Type.Kind()
			if kind == reflect.Pointer {
				kind = f.Type.Elem().Kind()
			}
			name, isOptional := strings.CutSuffix(f.Tag.Get("json"), ",omitempty")
			isText := kind == reflect.String && f.Tag.Get("enum") == "" && f.Tag.Get("minLength") == ""
			if isOptional && (isText || kind == reflect.Slice || kind == reflect.Map) {
				seen[typ.Name()+"."+name] = true
			}
		}
	}
	for _, route := range api.Routes() {
		// A request about a registered kind changes only the resource in its path, so no field can widen it.
		if _, isOfKind := kindOfRoute(route); route.Body != nil && !isOfKind {
			walk(reflect.TypeOf(route.Body))
		}
	}
	for _, field := range slices.Concat(refused, harmless) {
		if !seen[field] {
			t.Errorf("%s is no longer an optional field", field)
		}
		delete(seen, field)
	}
	for field := range seen {
		t.Errorf("%s is not classified: does an empty value widen or redirect the change?", field)
	}
}
