package iac_test

import (
	"fmt"
	"testing"
)

const containersConfig = `
resource "lotuscloud_vpc" "prod" {
  name = "prod"
  cidr = "10.0.0.0/16"
}
resource "lotuscloud_subnet" "apps" {
  name = "apps"
  vpc  = lotuscloud_vpc.prod.id
  cidr = "10.0.1.0/24"
  zone = "local"
}
resource "lotuscloud_container_service" "shop" {
  name   = "shop"
  subnet = lotuscloud_subnet.apps.id
  image  = %q
  min    = %d
}
`

func TestTerraformContainers(t *testing.T) {
	t.Parallel()
	const shop = "lotuscloud_container_service.shop"
	w, _, _ := startWithReceiver(t)
	ws := newWorkspace(t, asTenant(w))
	ws.write(fmt.Sprintf(containersConfig, "shop:1", 0))
	ws.apply()
	ws.write(fmt.Sprintf(containersConfig, "shop:2", 2))
	ws.wantApply(actions{shop: "update"})
	ws.write(fmt.Sprintf(containersConfig, "shop:crashed", 2))
	ws.fails("apply -auto-approve", "revision 3 has failed")
	ws.write(fmt.Sprintf(containersConfig, "shop:2", 2))
	ws.wantApply(actions{shop: "update"})
	if got := ws.state()[shop]; fmt.Sprint(got["serving"], " ", got["replicas"]) != "4=100% 2" {
		t.Errorf("the state is %v", got)
	}
	ws.apply("-destroy") // The subnet can go only after the environment.
}
