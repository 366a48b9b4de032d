package iac_test

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// tenancyAPI is the operator's view, for the changes and checks that do not go through OpenTofu.
type tenancyAPI struct {
	*client.Ops
	t *testing.T
}

func newTenancyAPI(t *testing.T, w *harness.World) tenancyAPI {
	c, err := client.New(w.Ready.URL, w.Ready.OpsToken)
	if err != nil {
		t.Fatal(err)
	}
	return tenancyAPI{c.Ops(), t}
}

func (a tenancyAPI) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a tenancyAPI) did(_ any, err error) { a.t.Helper(); a.must(err) }

func (a tenancyAPI) setLimit(project string, resource hcp.Resource, limit hcp.Limit) {
	a.t.Helper()
	a.did(a.SetQuota(a.t.Context(), hcp.QuotaProject, project, v1.SetQuota{Limits: map[hcp.Resource]hcp.Limit{resource: limit}}))
}

// demoOwner returns the binding that asTenant relies on.
func (a tenancyAPI) demoOwner() hcp.RoleBinding {
	a.t.Helper()
	bindings, err := a.ListBindings(a.t.Context(), "")
	a.must(err)
	demo, err := a.GetProject(a.t.Context(), "demo")
	a.must(err)
	return bindings.Items[slices.IndexFunc(bindings.Items, func(b hcp.RoleBinding) bool { return b.Project == demo.ID })]
}

// wantLimits compares all limits that are set, such as "vms=2 gpus=0".
func (a tenancyAPI) wantLimits(scope hcp.QuotaScope, id, want string) {
	a.t.Helper()
	quota, err := a.GetQuota(a.t.Context(), scope, id)
	a.must(err)
	var got []string
	for _, line := range quota.Lines {
		if !line.Limit.Unlimited {
			got = append(got, fmt.Sprint(line.Resource, "=", line.Limit))
		}
	}
	if strings.Join(got, " ") != want {
		a.t.Errorf("the limits of %s %s are %v, want %q", scope, id, got, want)
	}
}

const tenancyConfig = `
resource "lotuscloud_organization" "acme" { name = "acme" }
resource "lotuscloud_project" "shop" {
  name = "shop"
  %s
}
resource "lotuscloud_quota" "org" {
  org    = lotuscloud_organization.acme.lrn
  limits = { vcpus = 64 }
}
resource "lotuscloud_quota" "project" {
  project = lotuscloud_project.shop.id
  limits  = %s
}
resource "lotuscloud_quota" "user" {
  project = lotuscloud_project.shop.lrn
  user    = "ci/build@example.org"
  limits  = { vms = 0 }
}
resource "lotuscloud_role_binding" "team" {
  subject = "group:team"
  project = lotuscloud_project.shop.name
  role    = %q
}
resource "lotuscloud_role_binding" "guest" {
  subject = "corp:guest"
  org     = lotuscloud_organization.acme.id
  role    = "project-viewer"
  hours   = 8
}
resource "lotuscloud_policy" "labels" {
  name    = "labels"
  project = lotuscloud_project.shop.name
  %s
}
data "lotuscloud_organization" "acme" { id = lotuscloud_organization.acme.id }
data "lotuscloud_project" "shop" { name = lotuscloud_project.shop.name }
data "lotuscloud_policy" "labels" { id = lotuscloud_policy.labels.lrn }
data "lotuscloud_quota" "user" {
  project = lotuscloud_quota.user.project
  user    = lotuscloud_quota.user.user
}
data "lotuscloud_role_binding" "team" {
  subject = lotuscloud_role_binding.team.subject
  role    = lotuscloud_role_binding.team.role
  project = "shop"
}`

func TestTerraformTenancy(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	api, ctx := newTenancyAPI(t, w), t.Context()
	check := func(limits, want string) func(state) {
		return func(s state) {
			api.wantLimits(hcp.QuotaOrg, "acme", "vcpus=64")
			api.wantLimits(hcp.QuotaProject, "shop", limits)
			api.wantLimits(hcp.QuotaUser, "shop/ci/build@example.org", "vms=0")
			policy, team := s["data.lotuscloud_policy.labels"], s["data.lotuscloud_role_binding.team"]
			if got := fmt.Sprintln(s["data.lotuscloud_organization.acme"]["name"], s["data.lotuscloud_project.shop"]["bin_hours"],
				s["data.lotuscloud_quota.user"]["limits"], policy["deny"], policy["mode"], policy["actions"], policy["message"]); got != want+"\n" {
				t.Errorf("the data sources read %s, want %s", got, want)
			}
			if team["id"] != s.id("lotuscloud_role_binding.team") || policy["project"] != s.id("lotuscloud_project.shop") ||
				team["expires_at"] != nil || s["lotuscloud_role_binding.guest"]["expires_at"] == nil {
				t.Errorf("the scope or the expiry is wrong in %v", s)
			}
		}
	}
	lifecycle{
		env: asOperator(w),
		created: fmt.Sprintf(tenancyConfig, "org = lotuscloud_organization.acme.name\nbin_hours = 24", "{ vms = 5, ssh_keys = 2 }", "project-viewer",
			`deny = "true"`+"\n"+`mode = "dry_run"`+"\n"+`actions = ["vm.resize", "ssh_key.create"]`+"\n"+`message = "No."`),
		updated: fmt.Sprintf(tenancyConfig, "org = lotuscloud_organization.acme.lrn", "{ vms = 0, vcpus = 8 }", "project-owner", `deny = "false"`),
		updates: actions{"lotuscloud_project.shop": "update", "lotuscloud_quota.project": "update",
			"lotuscloud_role_binding.team": "replace", "lotuscloud_policy.labels": "update"},
		unreadable:   []string{"lotuscloud_role_binding.guest"},
		checkCreated: check("vms=5 ssh_keys=2", "acme 24 map[vms:0] true dry_run [ssh_key.create vm.resize] No."),
		checkUpdated: check("vms=0 vcpus=8", "acme 0 map[vms:0] false enforce [vm.create] <nil>"),
		remove: func(state) {
			api.must(api.DeleteProject(ctx, "shop"))
			api.must(api.DeleteOrg(ctx, "acme"))
		},
		exists: func(address string, s state) bool {
			path := map[string]string{"lotuscloud_organization": "orgs/", "lotuscloud_project": "projects/", "lotuscloud_quota": "quotas/",
				"lotuscloud_role_binding": "role-bindings/", "lotuscloud_policy": "policies/"}[strings.Split(address, ".")[0]]
			scope, subject, isQuota := strings.Cut(s.id(address), "/")
			if isQuota {
				scope += "/" + strings.ReplaceAll(subject, "/", "%2F")
			}
			return w.Ops.Get("/v1/ops/"+path+scope).Status == http.StatusOK
		},
	}.run(t)
}

func TestTerraformTenancyDrift(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	api, ctx := newTenancyAPI(t, w), t.Context()
	api.setLimit("demo", hcp.ResourceVMs, hcp.LimitOf(9))
	api.setLimit("demo", hcp.ResourceSnapshots, hcp.LimitOf(7))
	ws := newWorkspace(t, asOperator(w))
	ws.write(`
resource "lotuscloud_quota" "demo" {
  project = "demo"
  limits  = { vms = 0 }
}
resource "lotuscloud_policy" "all" {
  name = "all"
  deny = "false"
}
resource "lotuscloud_role_binding" "guest" {
  subject = "corp:guest"
  role    = "project-viewer"
  project = "demo"
  hours   = 1
}`)
	if out := strings.Join(strings.Fields(ws.run("apply", "-auto-approve")), " "); !strings.Contains(out, "vms of project/demo is already set to 9") {
		t.Errorf("the plan does not show the limit that it overwrites: %s", out)
	}
	if project := ws.state()["lotuscloud_policy.all"]["project"]; project != nil {
		t.Errorf("the policy took the provider's project %v", project)
	}

	// A permanent binding takes the place of the one that expires.
	api.must(api.DeleteBinding(ctx, ws.state().id("lotuscloud_role_binding.guest")))
	permanent, err := api.CreateBinding(ctx, v1.CreateBinding{Subject: "corp:guest", Role: "project-viewer", Project: "demo"})
	api.must(err)
	api.setLimit("demo", hcp.ResourceVMs, hcp.NoLimit())
	api.did(api.UpdatePolicy(ctx, "all", v1.UpdatePolicy{Mode: new(hcp.PolicyMode("off")), Message: new("Changed."), Actions: []hcp.Verb{"vm.stop"}}))
	ws.fails("apply -auto-approve", "tofu import ADDRESS "+permanent.ID)
	api.wantLimits(hcp.QuotaProject, "demo", "vms=0 snapshots=7")
	ws.run("import", "lotuscloud_role_binding.guest", permanent.ID)
	if got := ws.apply(); !maps.Equal(got, actions{"lotuscloud_role_binding.guest": "replace"}) || ws.state()["lotuscloud_role_binding.guest"]["expires_at"] == nil {
		t.Errorf("the imported binding must be replaced by one that expires; applied %v", got)
	}
	if p, err := api.GetPolicy(ctx, "all"); err != nil || fmt.Sprint(p.Mode, p.Message, p.Actions) != "enforce[vm.create]" {
		t.Errorf("the policy is %+v, %v", p, err)
	}

	importer := newWorkspace(t, asOperator(w))
	imports := ""
	for address, id := range map[string]string{"quota.demo": "project/demo", "policy.all": "all", "project.demo": "demo",
		"role_binding.guest": ws.state().id("lotuscloud_role_binding.guest")} {
		imports += fmt.Sprintf("import {\n  to = lotuscloud_%s\n  id = %q\n}\n", address, id)
	}
	importer.write(imports)
	if out := importer.run("plan", "-generate-config-out=generated.tf"); !strings.Contains(out, "4 to import, 0 to add, 0 to change") {
		t.Errorf("the generated configuration does not match:\n%s", out)
	}
	if generated, err := os.ReadFile(filepath.Join(importer.dir, "generated.tf")); !strings.Contains(string(generated), "snapshots = 7") {
		t.Errorf("the import lacks a limit: %s, %v", generated, err)
	}

	ws.apply("-destroy")
	api.wantLimits(hcp.QuotaProject, "demo", "snapshots=7")
}

func TestTerraformTenancyRefusals(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	api := newTenancyAPI(t, w)
	ws := newWorkspace(t, asOperator(w))
	var config string
	var messages []string
	for i, c := range [][3]string{
		{"project", `name = "p"; org = "o"; bin_hours = 9999`, "must be between 0 and 2160"},
		{"quota", `limits = { vms = 1 }`, "set either org, or project, or project and user"},
		{"quota", `project = "demo"; limits = { vms = -1 }`, "the limit for vms is negative"},
		{"quota", `project = "demo"; limits = { cpus = 1 }`, "unknown quota resource"},
		{"role_binding", `subject = "corp:a"; role = "project-owner"`, "requires exactly one of project and org"},
		{"role_binding", `subject = "corp:a"; role = "project-onwer"; project = "demo"`, "there is no such role"},
		{"role_binding", `subject = "corp:a"; role = "project-owner"; project = "demo"; hours = 0`, "hours must be at least 1"},
		{"policy", `name = "both"; deny = "true"; org = "o"; project = "p"`, "set org or project, not both"},
		{"policy", `name = "typo"; deny = "vm.nmae == 1"`, "Cannot plan policy typo"},
	} {
		config += fmt.Sprintf("resource \"lotuscloud_%s\" \"r%d\" {\n%s\n}\n", c[0], i, strings.ReplaceAll(c[1], "; ", "\n"))
		messages = append(messages, c[2])
	}
	ws.write(config)
	ws.fails("plan", messages...)

	// Without a scope, the server would accept both of these for the whole platform.
	ws.write(`
resource "terraform_data" "scope" { input = "" }
resource "lotuscloud_role_binding" "wide" {
  subject = "corp:guest"
  role    = "security-auditor"
  project = terraform_data.scope.output
}
resource "lotuscloud_policy" "wide" {
  name = "wide"
  deny = "true"
  org  = terraform_data.scope.output
}`)
	ws.fails("apply -auto-approve", "terraform_data.scope: Creation complete", "project must not be empty", "org must not be empty")
	if bindings, err := api.ListBindings(t.Context(), "corp:guest"); err != nil || len(bindings.Items) > 0 {
		t.Errorf("got %v, %v; want no binding", bindings, err)
	}
	if _, err := api.GetPolicy(t.Context(), "wide"); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("got %v, want no policy", err)
	}
}
