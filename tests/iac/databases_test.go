package iac_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

const databaseConfig = `
resource "lotuscloud_vpc" "prod" {
  name = "prod"
  cidr = "10.0.0.0/16"
}
resource "lotuscloud_subnet" "db" {
  name = "db"
  vpc  = lotuscloud_vpc.prod.id
  cidr = "10.0.1.0/24"
  zone = "local"
}
resource "lotuscloud_database" "orders" {
  name        = "orders"
  engine      = "postgres"
  subnet      = lotuscloud_subnet.db.id
  flavor      = %q
  members     = %d
  storage_gib = 1
}
resource "lotuscloud_database_user" "shop" {
  name     = "shop"
  database = lotuscloud_database.orders.id
}
resource "lotuscloud_logical_database" "shop" {
  name     = "shop"
  database = lotuscloud_database.orders.id
  user     = lotuscloud_database_user.shop.id
}
`

func TestTerraformDatabase(t *testing.T) {
	t.Parallel()
	const orders = "lotuscloud_database.orders"
	w, project, _ := startWithReceiver(t)
	ws := newWorkspace(t, asTenant(w))
	ws.write(fmt.Sprintf(databaseConfig, "small", 1))
	ws.apply()
	ws.wantPlan(nil)
	created := ws.state()[orders]
	if created["password"] == nil || created["endpoint"] == nil || created["member_secret"] != nil {
		t.Errorf("the state has %v", created)
	}

	ws.write(fmt.Sprintf(databaseConfig, "small", 3))
	ws.fails("apply -auto-approve", "members cannot be changed")
	checkPlansThatWouldDropData(ws)

	// The repair after a failed resize must not make the database look like one whose create has failed.
	simOK(t, w.Sim.FailInTask(t.Context(), simapi.OpClone, simapi.CodeBadRequest, 1))
	ws.write(fmt.Sprintf(databaseConfig, "medium", 1))
	ws.fails("apply -auto-approve", "child_failed")
	harness.Eventually(t, time.Minute, "the member has a VM again", func() string {
		d, _, err := project.Databases().Get(t.Context(), "orders")
		if err != nil || d.LastJob.Kind != "database.replace" || d.Phase != "available" {
			return fmt.Sprint(d.Phase, d.LastJob, d.Conditions, err)
		}
		return ""
	})
	ws.wantApply(actions{orders: "update"})

	ws.apply("-destroy")
	if got := w.P.Get(fmt.Sprint("/database-archives/", created["archive"])).Status; got != http.StatusOK {
		t.Errorf("after the destroy, the archive gives %d", got)
	}
}

func checkPlansThatWouldDropData(ws *workspace) {
	edit := func(from, to string) {
		ws.write(strings.ReplaceAll(fmt.Sprintf(databaseConfig, "small", 1), from, to) + `resource "terraform_data" "unknown" {}`)
	}
	const reference, size = "lotuscloud_database.orders.id", "storage_gib = 1"
	edit(reference+"\n  user", `"ordres"`+"\n  user")
	ws.fails("plan", "database has changed, which would delete the logical database shop")
	edit(reference, "terraform_data.unknown.id")
	ws.fails("plan", "database is unknown until the apply, which would delete the database user shop")
	edit(size, size+"\nproject = terraform_data.unknown.id")
	ws.fails("plan", "project is unknown until the apply, which would delete the database orders")

	all := []string{"lotuscloud_database.orders", "lotuscloud_database_user.shop", "lotuscloud_logical_database.shop"}
	untainted := ws.stateFile()
	for _, address := range all {
		ws.run("taint", address)
	}
	edit(size, size+"\n"+`restore_from = "gone"`)
	if out := strings.Join(strings.Fields(ws.run("plan")), " "); !strings.Contains(out, "3 to destroy") ||
		!strings.Contains(out, "The source gone may not exist") {
		ws.t.Errorf("the plan of a replacement without its source is: %s", out)
	}
	ws.writeFile("terraform.tfstate", string(untainted))
}

func TestTerraformNeverChangesAnEngine(t *testing.T) {
	t.Parallel()
	const config = subnetConfig + `
resource "lotuscloud_database" "all" {
  for_each    = { billing = %q, catalog = "mongodb" }
  name        = each.key
  engine      = each.value
  subnet      = lotuscloud_subnet.apps.id
  flavor      = "medium"
  members     = 1
  storage_gib = 3
}
`
	w, _, _ := startWithReceiver(t)
	ws := newWorkspace(t, asTenant(w))
	ws.write(fmt.Sprintf(config, "mysql"))
	ws.apply()
	ws.wantPlan(nil)
	ws.write(fmt.Sprintf(config, "postgres"))
	ws.fails("plan", "engine has changed, which would delete the database billing")
}
