package main

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/persistence"
)

func (w trial) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w trial) isOutdated() bool {
	return slices.ContainsFunc(w.row().Conditions, func(c hcp.Condition) bool { return c.Type == kind.ConditionPartsOutdated })
}

// abandonDelete submits a verb that deletes a member, and abandons that delete while the VM still exists.
func (w trial) abandonDelete(slot kind.Slot, verb string, body kind.Body) (left hcp.VMID) {
	w.t.Helper()
	left = w.vm(slot).ID
	w.must(w.Sim.Fail(w.t.Context(), simapi.OpDelete, "400", 100))
	w.run(map[bool]hcp.JobState{true: hcp.JobNeedsAttention, false: hcp.JobFailed}[verb == "delete"], "datastore", verb, "orders", body)
	_, err := w.Command(hcp.VerbAbandon, w.Job(w.vm(slot).LastJob.ID))
	w.must(errors.Join(err, w.Sim.Clear(w.t.Context())))
	return left
}

func (w trial) removeMachine(id hcp.VMID) {
	w.t.Helper()
	_, err := w.Sim.OOB(w.t.Context(), simapi.OOBRequest{Verb: "delete", VM: string(id)})
	w.must(err)
}

// Every member is healthy, but the DNS record still leads to the former primary.
func TestAVerbThatFailsHalfwayIsReported(t *testing.T) {
	w := newTrial(t, time.Hour)
	w.Put(persistence.RecordPolicy, "policy", hcp.Policy{Actions: []hcp.Verb{"dns_record.update"}, Deny: "true", Mode: hcp.PolicyEnforce})
	w.Restart() // A node caches the policies.
	w.run(hcp.JobFailed, "datastore", "failover", "orders", kind.Body{"member": "m1"})
	w.expectRecord("m0")
	w.Await("the record is reported", w.isOutdated)
	w.awaitMembers("degraded", "healthy", "healthy")

	policy := persistence.Record{Kind: persistence.RecordPolicy, ID: "policy", Version: 1}
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: policy, Delete: true}}})
	w.Restart()
	w.do("update", kind.Body{"description": "applies every part"})
	w.expectRecord("m1")
	if d := w.row(); d.Phase != "available" {
		t.Errorf("the conditions are %+v", d.Conditions)
	}
}

// An update that failed at the lost member would leave a state that allows no repair, and so would the update back.
func TestAMemberThatIsLostDuringAnUpdateIsRepaired(t *testing.T) {
	w := newTrial(t, 20*time.Millisecond)
	w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"flavor": "unknown"})
	w.outOfBand("delete", "m0")
	w.Await("m0 is lost", func() bool { return w.datastore().Status.Members[0].Health == "lost" })
	w.do("update", kind.Body{"flavor": "medium", "storage_gib": 2})
	w.awaitMembers("available", "healthy", "healthy")
	w.expectMachines(2, 2, 2)
}

// Only a detach frees the volume of a VM whose delete was abandoned, and nobody but its owner can address a hidden one.
func TestAVolumeIsReclaimedFromAnAbandonedMember(t *testing.T) {
	w := newTrial(t, time.Hour)
	volume := w.datastore().PartID("m1-data")
	left := w.abandonDelete("m1", "replace", kind.Body{"member": "m1"})
	w.run(hcp.JobFailed, "datastore", "replace", "orders", kind.Body{"member": "m1"})
	w.removeMachine(left)
	w.do("replace", kind.Body{"member": "m1"})
	w.expectMachines(2, 1, 1)
	if now := w.vm("m1").Volumes[0].ID; string(now) != volume {
		t.Errorf("the member has the volume %s, want %s", now, volume)
	}

	w.removeMachine(w.abandonDelete("m1", "delete", nil))
	w.do("delete", nil)
	w.expectMachines(0, 0, 0)
}

// The volume was spare when its delete failed, and has become the last copy since.
func TestAFailedDeleteOfAVolumeIsNotRepeatedUnchecked(t *testing.T) {
	w := newTrial(t, time.Hour)
	w.must(w.Sim.Fail(t.Context(), simapi.OpDeleteVolume, "400", 100))
	w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"members": 1})
	w.must(w.Sim.Clear(t.Context()))
	spare := w.datastore().PartID("m1-data")
	w.failures.Store(string(w.vm("m0").ID), hcp.Errorf(hcp.CodeConflict, "corrupt", "the primary is corrupt"))
	for _, members := range []int{1, 2} {
		w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"members": members})
		if w.datastore().PartID("m1-data") != spare {
			t.Fatalf("an update to %d members has deleted the volume", members)
		}
	}
	w.failures.Clear()
	w.do("update", kind.Body{"members": 2})
	w.expectMachines(2, 1, 1)
}

func TestAMemberWithoutItsVolumeIsUnhealthy(t *testing.T) {
	w := newTrial(t, 20*time.Millisecond)
	_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "move_volume", Volume: w.datastore().PartID("m1-data")})
	w.must(err)
	w.Await("a scan has noticed that", func() bool { return len(w.vm("m1").Volumes) == 0 })
	w.awaitMembers("degraded", "healthy", "unhealthy")
}

// What is put there has no owner, so its tenant could neither see nor delete it, and it would outlive the tenant's project.
func TestOnlyPartsEnterASystemProject(t *testing.T) {
	n, _ := startTrial(t)
	n.accepted("POST", demoPath+"/datastores", ordersBody, "Idempotency-Key", "k")
	system := strings.TrimSpace(n.ok("ops vm list --jq .items[0].project"))
	n.Token = n.OpsToken
	in := `"project":"` + system + `"`
	for _, r := range [][3]string{
		{"POST", "/clusters/local-sim/adopt", `{"provider_ref":"100","consent":true,"name":"old","zone":"local",` + in + `}`},
		{"POST", "/clusters/local-sim/adopt-volume", `{"volume":"old","name":"old","zone":"local",` + in + `}`},
		{"POST", "/buckets/adopt", `{"bucket_name":"old",` + in + `}`},
		{"POST", "/providers/sim-backup/import-backups", `{"repository":"` + string(hcp.ProjectID(system).Tenant()) + `",` + in + `}`},
		{"POST", "/policies", `{"name":"ignored","actions":["vm.create"],"deny":"true",` + in + `}`},
		{"POST", "/role-bindings", `{"subject":"corp:ann","role":"project-owner",` + in + `}`},
		{"PUT", "/quotas/project/" + system, `{"limits":{"vms":1}}`},
		{"DELETE", "/projects/" + system, ""},
	} {
		refusal, _ := n.request(http.StatusBadRequest, r[0], "/v1/ops"+r[1], r[2], "Idempotency-Key", "k", "If-Match", "*")
		n.match(r[1], refusal, []string{"system_project"})
	}
}

// The backups of a hidden schedule would be hidden too, and outlive their owner.
func TestAHiddenPartCannotBeABackupSchedule(t *testing.T) {
	t.Parallel()
	type none = struct{}
	type shelf = kind.Object[none, none]
	k := kind.Define(kind.Definition[none, none]{Name: "shelf", Summary: "A shelf",
		Create:  []kind.Step[none, none]{kind.ApplyParts[none, none]()},
		Observe: func(context.Context, *shelf, kind.Sight) (kind.Finding, error) { return kind.Finding{}, nil },
		Parts: func(shelf) []kind.Part {
			return []kind.Part{{Slot: "nightly", Kind: "backup-schedule", Body: kind.Body{"selector": kind.Body{"a": "b"}, "cron": "0 2 * * *"}}}
		}})
	w := trial{World: kindtest.NewWorld(t, append(services.All(), k), kindtest.WithHypervisor), t: t}
	if job := w.run(hcp.JobFailed, "shelf", "create", "", kind.Body{"name": "books"}); !strings.Contains(job.Error.Message, "hidden part") {
		t.Errorf("got %+v", job.Error)
	}
}

// The runtime goes on using the rate card of the spec that last took effect.
func TestAFailedUpdateKeepsItsFormerReferences(t *testing.T) {
	t.Parallel()
	w := trial{World: kindtest.NewWorld(t, opsKinds()), t: t}
	for _, name := range []string{"old", "new"} {
		_, err := w.Submit("rate-card", "create", "", kind.Body{"name": name, "currency": "EUR"})
		w.must(err)
	}
	w.run(hcp.JobSucceeded, "runtime", "create", "", kind.Body{"name": "go", "version": "1", "rate_card": "old"})
	for _, list := range []string{"new", "old", "new", "new"} {
		w.run(hcp.JobFailed, "runtime", "update", "go", kind.Body{"version": "0", "rate_card": list})
		w.refused("in_use", "rate-card", "delete", "old", nil)
	}
	w.run(hcp.JobSucceeded, "runtime", "update", "go", kind.Body{"version": "2"})
	w.refused("in_use", "rate-card", "delete", "new", nil)
	_, err := w.Submit("rate-card", "delete", "old", nil)
	w.must(err)
}
