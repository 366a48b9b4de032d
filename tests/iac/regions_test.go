package iac_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

type cloudRegion struct {
	harness.Region
	*harness.ControlPlane
}

func startRegion(t *testing.T, name string) cloudRegion {
	harness.NeedTofu(t)
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true})
	return cloudRegion{harness.Region{Name: name, RegionAddresses: v1.RegionAddresses{Endpoint: p.Nodes[0].URL}, Ops: p.Nodes[0].Ops}, p}
}

func (s cloudRegion) env(token string) []string {
	return []string{"HCP_SERVER=" + s.Endpoint, "HCP_TOKEN=" + token, "HCP_PROJECT=demo"}
}

func (ws *workspace) connect(to cloudRegion, token string) { ws.env = append(ws.env, to.env(token)...) }

const regionalVM = `resource "lotuscloud_vm" "db" {
  name   = "db"
  image  = "tiny"
  flavor = "small"
}`

func TestTerraformKeepsAResourceInItsRegion(t *testing.T) {
	t.Parallel()
	eu, us := startRegion(t, "eu"), startRegion(t, "us")
	harness.FormCloud(t, eu.Region, us.Region)
	ws := newWorkspace(t, eu.env(eu.Ready.Token))
	selectRegion := func(name string) {
		ws.write(fmt.Sprintf(`provider "lotuscloud" { region = %q }
resource "lotuscloud_placement_group" "web" {
  name = "web"
  rule = "anti_affinity"
}`, name))
	}
	const group, path = "lotuscloud_placement_group.web", "/placement-groups/web"

	selectRegion("mars")
	ws.fails("plan", "its regions are eu, us")
	selectRegion("us")
	ws.apply()
	if here, there := eu.Nodes[0].P.Get(path), us.Nodes[0].P.Get(path); here.Status != http.StatusNotFound || there.Status != http.StatusOK {
		t.Fatalf("the group must be only in us; eu has %s, and us has %s", here, there)
	}
	selectRegion("eu")
	ws.fails("plan", `it is in region "us"`)

	selectRegion("us")
	us.Nodes[0].P.Delete(path)
	ws.wantPlan(actions{group: "create"})
}

func TestTerraformDoesNotForgetWhatAnotherRegionHas(t *testing.T) {
	t.Parallel()
	eu, us := startRegion(t, "eu"), startRegion(t, "us")
	applied := func(in cloudRegion, token, config string) *workspace {
		ws := newWorkspace(t, in.env(token))
		ws.write(config)
		ws.apply()
		return ws
	}
	earlier, renamed := applied(eu, eu.Ready.Token, regionalVM), applied(us, us.Ready.Token, regionalVM)
	harness.FormCloud(t, eu.Region, us.Region)
	with := func(name string, ws *workspace, check func(*workspace)) {
		t.Run(name, func(t *testing.T) { check(&workspace{t: t, dir: ws.dir, env: ws.env}) })
	}

	with("a state from before the cloud", earlier, func(ws *workspace) {
		ws.connect(us, eu.Ready.Token)
		ws.fails("plan", `it is in region "eu"`)
	})
	with("a project that the join has renamed", renamed, func(ws *workspace) {
		const vm = "lotuscloud_vm.db"
		lrn := ws.state()[vm]["lrn"].(string)
		ws.env = append(ws.env, "HCP_PROJECT=demo-us")
		ws.fails("plan", "has been renamed", lrn)
		ws.run("state", "rm", vm)
		ws.run("import", vm, lrn)
		ws.wantPlan(nil)
	})
	quota := applied(eu, eu.Ready.OpsToken, `resource "lotuscloud_quota" "demo" {
  project = "demo"
  limits  = { vms = 5 }
}`)
	with("a quota, which has one ID in all regions", quota, func(ws *workspace) {
		ws.connect(us, us.Ready.OpsToken)
		ws.fails("plan", `it is in region "eu"`)
	})
	with("a saved plan", earlier, func(ws *workspace) {
		ws.apply()
		ws.run("plan", "-destroy", "-out=saved")
		ws.connect(us, eu.Ready.Token)
		ws.fails("apply saved", `it is in region "eu"`)
	})
	with("a deleted region", applied(us, eu.Ready.Token, regionalVM), func(ws *workspace) {
		if r := eu.Ops.Delete("/v1/ops/regions/us"); r.Status != http.StatusNoContent {
			ws.t.Fatal(r)
		}
		ws.connect(eu, eu.Ready.Token)
		ws.fails("plan", `last seen in region "us"`)
	})
}

// A project that leaves the state gets a new ID in the plan, which replaces all that refers to it.
func TestTerraformDoesNotTrustAnOldCopyOfTheIdentities(t *testing.T) {
	t.Parallel()
	eu, us := startRegion(t, "eu"), startRegion(t, "us")
	harness.FormCloud(t, eu.Region, us.Region)
	post := func(path string, body map[string]string, out any) {
		t.Helper()
		if r := eu.Ops.Post(path, "", body); r.Status/100 != 2 || r.Into(out) != nil {
			t.Fatal(r)
		}
	}
	var key v1.AccessKey
	var token v1.Token
	post("/v1/ops/service-accounts", map[string]string{"name": "tofu", "scope": "ops"}, new(any))
	post("/v1/ops/role-bindings", map[string]string{"subject": "sa:tofu", "role": "cloud-operator"}, new(any))
	post("/v1/ops/service-accounts/tofu/keys", map[string]string{}, &key)
	post("/v1/token", map[string]string{"access_key": key.AccessKey}, &token)
	awaitInUS := func(project string, status int) {
		harness.Eventually(t, time.Minute, "us catches up", func() string {
			r := us.Ops.Do(t.Context(), harness.Request{Method: http.MethodGet, Path: "/v1/ops/projects/" + project, Token: token.Token})
			if r.Status != status {
				return r.String()
			}
			return ""
		})
	}
	awaitInUS("demo", http.StatusOK)
	backup := filepath.Join(t.TempDir(), "backup")
	_, err := us.Backup("create", backup)
	requireNoError(t, err)

	ws := newWorkspace(t, us.env(token.Token))
	ws.write(`resource "lotuscloud_project" "shop" {
  name = "shop"
  org  = "dev"
}`)
	ws.apply()
	eu.Ops.Delete("/v1/ops/projects/shop")
	awaitInUS("shop", http.StatusNotFound)
	if got := ws.apply(); got["lotuscloud_project.shop"] != "create" {
		t.Fatalf("a deleted project is not created again: %v", got)
	}

	requireNoError(t, us.Nodes[0].Terminate(time.Minute))
	requireNoError(t, eu.Nodes[0].Terminate(time.Minute))
	us.MoveStore()
	_, err = us.Backup("restore", backup)
	requireNoError(t, err)
	requireNoError(t, us.Nodes[0].Start())
	ws.fails("plan", `region "eu" cannot confirm`)

	requireNoError(t, eu.Nodes[0].Start())
	awaitInUS("shop", http.StatusOK)
	ws.wantPlan(nil)
}
