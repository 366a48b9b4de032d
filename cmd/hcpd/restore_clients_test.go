package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/persistence"
)

const protectedVM = "{apiVersion: hcp/v1, kind: VM, metadata: {name: db}, spec: {image: tiny, flavor: tiny, deletion_protection: true}}"

// restorable is a lab that is driven through the clients, in the project that hcpd --dev creates.
type restorable struct {
	kindsNode
	lab    *lab
	backup string
}

func startRestorable(t *testing.T) *restorable {
	l := newLab(t, suiteKinds)
	return &restorable{kindsNode{readyFile: l.readyFile, t: t, kinds: l.kinds}, l, filepath.Join(t.TempDir(), "backup")}
}

func (n *restorable) takeBackup() { n.lab.hcpd("backup", "create", n.backup) }

// restore leaves the node in observe mode.
func (n *restorable) restore() {
	n.lab.must(n.lab.stop())
	n.lab.hcpd("backup", "restore", n.backup, "--replace")
	n.lab.start("--provider.inventory-interval", "100ms")
	n.readyFile = n.lab.readyFile
}

func (n *restorable) resume() { n.ok("ops system resume --reason test --yes") }

func (n *restorable) value(command string) string { return strings.TrimSpace(n.ok(command)) }

func (n *restorable) failNext(op simapi.Op) {
	sim := simctl.NewClient(n.SimURL)
	defer sim.Close()
	n.lab.must(sim.Fail(n.t.Context(), op, "400", 1))
}

func (n *restorable) outOfBand(r simapi.OOBRequest) {
	sim := simctl.NewClient(n.SimURL)
	defer sim.Close()
	_, err := sim.OOB(n.t.Context(), r)
	n.lab.must(err)
}

// retryAfterBackup restores a store in which a create has failed, although its retry has succeeded since.
func (n *restorable) retryAfterBackup(get string) {
	n.takeBackup()
	n.ok("job retry " + n.value(get+" --jq .last_job.id"))
	n.await(func() string { return n.ok(get + " --jq .last_job.state") }, "succeeded")
	n.restore()
	n.resume()
}

func TestApplyKeepsAVolumeWhoseCreateWasRetriedAfterTheBackup(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	n.failNext(simapi.OpPlaceVolume)
	n.run(false, protectedVolume, "apply -f -", "hypervisor operation failed")
	id := n.value("volume get data --jq .id")
	n.retryAfterBackup("volume get data")

	n.run(false, protectedVolume, "apply -f -", "database was restored")
	n.run(false, protectedVolume, "apply -f -", "error state")
	n.refused("volume delete data --yes", "deletion_protected")
	n.ok("volume update data --description checked")
	n.run(true, protectedVolume, "apply -f -", "No changes")
	n.ok("volume get data -o json", id, "detached")
}

func TestApplyKeepsAVMWhoseCreateWasRetriedAfterTheBackup(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	n.failNext(simapi.OpClone)
	n.run(false, protectedVM, "apply -f -", "hypervisor operation failed")
	id := n.value("vm get db --jq .id")
	n.retryAfterBackup("vm get db")

	n.run(false, protectedVM, "apply -f -", "database was restored")
	n.run(false, protectedVM, "apply -f -", "database was restored")
	n.refused("job retry "+n.value("vm get db --jq .last_job.id"), "database was restored")
	n.run(true, protectedVM, "apply -f -", "deletion_protection: false -> true")
	n.run(true, protectedVM, "apply -f -", "No changes")
	n.ok("vm get db -o json", id, `"state": "running"`)
	n.ok("vm get db --jq .desired.power", "running")
	n.ok("vm update db --no-protect")
	n.ok("vm delete db --yes")
}

func TestAFailedCreateWithoutDataIsReplacedAfterARestore(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	n.failNext(simapi.OpPlaceVolume)
	n.run(false, protectedVolume, "apply -f -", "hypervisor operation failed")
	n.failNext(simapi.OpClone)
	n.run(false, protectedVM, "apply -f -", "hypervisor operation failed")
	n.takeBackup()
	n.restore()
	n.resume()
	n.run(true, protectedVolume, "apply -f -", "its creation failed")
	n.run(true, protectedVM, "apply -f -", "its creation failed")
}

func TestAnsibleKeepsAResourceWhoseCreateARestoreHasStopped(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	n.ok("volume create data --size-gib 1")
	n.failNext(simapi.OpCopyVolume)
	n.refused("volume-snapshot create first --volume data", "hypervisor operation failed")
	n.retryAfterBackup("volume-snapshot get first")
	n.refused("job retry "+n.value("volume-snapshot get first --jq .last_job.id"), "database was restored")
	n.play(`
- hosts: localhost
  gather_facts: false
  tasks:
    - lotuscloud.hcp.resource: {kind: volume-snapshot, name: first, fields: {volume: data}}
      register: kept
      failed_when: "kept is changed or 'in_error' not in kept.msg"
`)
}

func TestTerraformKeepsABucketWhoseCreateARestoreHasStopped(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	d := newTofuDir(t, n.kinds)
	d.write("main.tf", `resource "lotuscloud_bucket" "photos" { name = "photos" }`)
	d.run(n.kindsNode, true, "apply -auto-approve")

	store := n.lab.plane.store
	st, err := persistence.ResourcesOf(store).LoadResource(t.Context(), n.value("bucket get photos --jq .id"))
	n.lab.must(err)
	st.Resource.State, st.Resource.LastJob.State = hcp.ResourceError, hcp.JobFailed
	st.Resource.LastJob.Error = &hcp.Fault{Code: hcp.CodeConflict, Reason: "database_restored"}
	actor := persistence.ActorRef{Kind: persistence.ActorResource, ID: st.Resource.ID}
	n.lab.must(store.Commit(t.Context(), persistence.Commit{Actor: actor, Epoch: st.Epoch, Seq: st.Seq, Resource: &st.Resource}))
	d.run(n.kindsNode, false, "plan", "the bucket may have data")
}

func TestAMissingVolumeIsNotUnchanged(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	d := newTofuDir(t, n.kinds)
	d.write("main.tf", `resource "lotuscloud_independent_volume" "data" {
  name                = "data"
  size_gib            = 1
  deletion_protection = true
}`)
	d.run(n.kindsNode, true, "apply -auto-approve")
	n.ok("vm create db --image tiny --flavor tiny")
	n.ok("volume attach db data")
	n.outOfBand(simapi.OOBRequest{Verb: "lose_volume", Volume: n.value("volume get data --jq .id")})
	n.outOfBand(simapi.OOBRequest{Verb: "delete", VM: n.value("vm get db --jq .id")})
	n.ok("vm delete db --yes")
	n.ok("volume get data --jq .state", "missing")

	d.run(n.kindsNode, true, "plan", "The volume's state is missing")
	n.run(false, protectedVolume, "apply -f -", "volume_missing")
	n.play(`
- hosts: localhost
  gather_facts: false
  tasks:
    - lotuscloud.hcp.independent_volume: {name: data, size_gib: 1}
      register: lost
      failed_when: "'volume_missing' not in lost.msg | default('')"
`)
}

func TestRecordsWithoutJobsCanBeDeletedInObserveMode(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	n.ok("subscription create hook --event-types vm.* --target " + n.lab.hookURL + "/revoked")
	n.ok("subscription create kept --event-types vm.* --target " + n.lab.hookURL + "/kept")
	n.ok("volume create data --size-gib 1")
	n.takeBackup()
	n.restore()
	n.ok("subscription delete hook --yes")
	n.refused("volume delete data --yes", "observe_mode")
	n.refused("subscription update kept --description changed", "observe_mode")
	n.resume()
	n.ok("vm create web --image tiny --flavor tiny")
	n.await(n.lab.emitted.String, "POST /kept")
	if strings.Contains(n.lab.emitted.String(), "POST /revoked") {
		t.Error("the deleted subscription has received an event")
	}
}
