package main

import (
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
)

// Such a resource accepts no update, so no apply could disable its protection.
func TestTerraformDestroysAProtectedResourceWhoseCreateFailed(t *testing.T) {
	t.Parallel()
	n, _ := startTrial(t)
	d := newTofuDir(t, n.kinds)
	sim := simctl.NewClient(n.SimURL)
	defer sim.Close()
	d.write("main.tf", `
resource "lotuscloud_independent_volume" "data" {
  name                = "data"
  size_gib            = 1
  deletion_protection = true
}
resource "lotuscloud_datastore" "orders" {
  name                = "orders"
  vpc                 = "prod"
  subnet              = "app"
  dns_zone            = "shop"
  flavor              = "small"
  storage_gib         = 1
  members             = 1
  deletion_protection = true
}`)
	const apply, volume, datastore = "apply -auto-approve", "lotuscloud_independent_volume.data", "lotuscloud_datastore.orders"
	failCreates := func() {
		for address, op := range map[string]simapi.Op{volume: simapi.OpPlaceVolume, datastore: simapi.OpClone} {
			if err := sim.Fail(t.Context(), op, "400", 1); err != nil {
				t.Fatal(err)
			}
			d.run(n, false, apply+" -target="+address, "tainted")
		}
	}
	failCreates()
	d.run(n, true, "destroy -auto-approve", "2 destroyed")

	failCreates()
	d.run(n, true, "untaint "+volume)
	d.run(n, true, "untaint "+datastore)
	d.run(n, true, "plan", "orders must be replaced", "data will be updated in-place", "The volume's state is error")
	d.run(n, true, apply+" -replace="+volume, "2 added, 0 changed, 2 destroyed")
	d.run(n, false, "plan -destroy", "the datastore has deletion protection", "the volume has deletion protection")
}

func TestTerraformFailsUntilAMissingVolumeIsBack(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	d := newTofuDir(t, n.kinds)
	tofu := func(succeeds bool, command string, patterns ...string) {
		t.Helper()
		d.run(n.kindsNode, succeeds, command, patterns...)
	}
	configure := func(isProtected bool) {
		d.write("main.tf", fmt.Sprintf(`
resource "lotuscloud_independent_volume" "data" {
  name                = "data"
  size_gib            = 1
  deletion_protection = %t
}
resource "lotuscloud_volume_attachment" "data" {
  volume = lotuscloud_independent_volume.data.id
  vm     = "db"
}`, isProtected))
	}
	const apply, replace = "apply -auto-approve", " -replace=lotuscloud_independent_volume.data"
	n.ok("vm create db --image tiny --flavor tiny")
	configure(true)
	tofu(true, apply)
	id := n.value("volume get data --jq .id")
	lose := func() {
		n.outOfBand(simapi.OOBRequest{Verb: "lose_volume", Volume: id})
		n.ok("vm refresh db")
	}

	lose()
	tofu(false, "plan -detailed-exitcode", "usable = false -> true", "0 to add, 1 to change, 0 to destroy")
	tofu(false, apply, "volume_missing", "apply again once its disk is back")
	tofu(false, "plan"+replace, "the volume has deletion protection")
	n.outOfBand(simapi.OOBRequest{Verb: "return_volume", Volume: id})
	tofu(true, apply, "0 added, 1 changed, 0 destroyed")
	tofu(true, "plan -detailed-exitcode")
	n.ok("volume get "+id+" --jq .state", "attached")

	lose()
	configure(false)
	tofu(false, apply, "volume_missing")
	tofu(true, apply+replace, "2 added, 0 changed, 2 destroyed")
	n.refused("volume get "+id, "NOT_FOUND")
}
