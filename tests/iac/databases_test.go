package iac_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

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
  flavor      = "small"
  members     = %d
  storage_gib = %d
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
	w, _, _ := startWithReceiver(t)
	ws := newWorkspace(t, asTenant(w))
	ws.write(fmt.Sprintf(databaseConfig, 1, 1))
	ws.apply()
	ws.wantPlan(nil)
	created := ws.state()[orders]
	if created["password"] == nil || created["endpoint"] == nil || created["member_secret"] != nil {
		t.Errorf("the state has %v", created)
	}

	ws.write(fmt.Sprintf(databaseConfig, 3, 1))
	ws.fails("apply -auto-approve", "members cannot be changed")

	// Another job after a failed update must not make the database look like one whose create has failed.
	ws.write(fmt.Sprintf(databaseConfig, 1, 16000))
	ws.fails("apply -auto-approve", "NO_CAPACITY")
	w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/databases/orders/backup", "back-up-orders", nil)).JobID, time.Minute)
	ws.write(fmt.Sprintf(databaseConfig, 1, 2))
	ws.wantApply(actions{orders: "update"})

	ws.apply("-destroy")
	if got := w.P.Get(fmt.Sprint("/database-archives/", created["archive"])).Status; got != http.StatusOK {
		t.Errorf("after the destroy, the archive gives %d", got)
	}
}
