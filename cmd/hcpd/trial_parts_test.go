package main

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/persistence"
)

func TestTrialDatastoreRollsBack(t *testing.T)       { proveDatastore(t, kindtest.ProveRollback) }
func TestTrialDatastoreSurvivesCrashes(t *testing.T) { proveDatastore(t, kindtest.Prove) }

func proveDatastore(t *testing.T, prove func(*testing.T, kind.Registry, string, kindtest.Check, ...kindtest.Option)) {
	t.Parallel()
	prove(t, datastoreKinds(&guests{}, time.Hour), "datastore", nil, kindtest.WithHypervisor,
		kindtest.WithUpdates(kind.Body{"members": 3}, kind.Body{"members": 1, "flavor": "medium", "storage_gib": 2}))
}

// trial is a world with the datastore "orders", which has two members.
type trial struct {
	*kindtest.World
	*guests
	t *testing.T
}

func newTrial(t *testing.T, observeEvery time.Duration) trial {
	t.Parallel()
	g := &guests{}
	w := trial{kindtest.NewWorld(t, datastoreKinds(g, observeEvery), kindtest.WithHypervisor), g, t}
	w.run(hcp.JobSucceeded, "vpc", "create", "", kind.Body{"name": "prod", "cidr": "10.0.0.0/16"})
	w.run(hcp.JobSucceeded, "subnet", "create", "", kind.Body{"name": "app", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	w.run(hcp.JobSucceeded, "dns-zone", "create", "", kind.Body{"name": "shop", "domain": "shop.example.com"})
	body := kind.Body{"name": "orders"}
	maps.Copy(body, datastoreKind(g, 0).Example)
	w.run(hcp.JobSucceeded, "datastore", "create", "", body)
	return w
}

func (w trial) run(want hcp.JobState, kindName, verb, target string, body kind.Body) hcp.Job {
	w.t.Helper()
	answer, err := w.Submit(kindName, verb, target, body)
	if err != nil {
		w.t.Fatalf("%s %s: %v", kindName, verb, err)
	}
	w.Settle()
	job := w.Job(answer.Job)
	if job.State != want {
		w.t.Fatalf("%s %s is %s (%+v, %s), want %s", kindName, verb, job.State, job.Error, job.Cause, want)
	}
	return job
}

func (w trial) do(verb string, body kind.Body) hcp.Job {
	w.t.Helper()
	return w.run(hcp.JobSucceeded, "datastore", verb, "orders", body)
}

func (w trial) refused(reason, kindName, verb, target string, body kind.Body) {
	w.t.Helper()
	if _, err := w.Submit(kindName, verb, target, body); err == nil || hcp.AsError(err).Reason != reason {
		w.t.Errorf("%s %s: got %v, want a refusal with the reason %s", kindName, verb, err, reason)
	}
}

func (w trial) row() resource.Resource {
	w.t.Helper()
	st, err := w.Store.GetResource(w.t.Context(), w.Project.ID, "datastore", "orders")
	if err != nil {
		w.t.Fatal(err)
	}
	return st.Resource
}

func (w trial) datastore() datastore {
	d, _ := kind.Decode[datastoreSpec, datastoreStatus](w.row())
	return d
}

func (w trial) vm(slot kind.Slot) hcp.VM {
	w.t.Helper()
	k, err := w.Store.GetVM(w.t.Context(), "", w.datastore().PartID(slot))
	if err != nil {
		w.t.Fatal(err)
	}
	return k.VM
}

// expectMachines compares the hypervisor with a number of running members, which each have one volume.
func (w trial) expectMachines(n, vcpus, gib int) {
	w.t.Helper()
	list, err := w.Sim.List(w.t.Context())
	isWrong := func(m simapi.ListedEntry) bool {
		return m.Power != "running" || m.VCPUs != vcpus || !slices.Equal(m.VolumeGiB, []int{gib})
	}
	if err != nil || len(list.Machines) != n || len(list.Volumes) != n || slices.ContainsFunc(list.Machines, isWrong) {
		w.t.Fatalf("got %+v, %v; want %d members with %d vCPUs and %d GiB", list, err, n, vcpus, gib)
	}
}

// expectRecord expects the DNS provider to serve the address of a member.
func (w trial) expectRecord(slot kind.Slot) {
	w.t.Helper()
	address, _, _ := strings.Cut(w.vm(slot).NICs[0].Address, "/")
	for _, o := range w.Objects(dns.Service) {
		if sets := o.(dns.Zone).Sets; len(sets) != 1 || !slices.Equal(sets[0].Data, []string{address}) {
			w.t.Fatalf("the zone has %+v, want the address %s of %s", sets, address, slot)
		}
	}
}

func (w trial) awaitMembers(phase string, health ...string) {
	w.t.Helper()
	w.Await("the datastore is "+phase+" with members that are "+strings.Join(health, " and "), func() bool {
		d := w.datastore()
		return d.Phase == phase && slices.EqualFunc(d.Status.Members, health, func(m member, h string) bool { return m.Health == h })
	})
}

func (w trial) outOfBand(verb string, slot kind.Slot) {
	w.t.Helper()
	if _, err := w.Sim.OOB(w.t.Context(), simapi.OOBRequest{Verb: verb, VM: string(w.vm(slot).ID)}); err != nil {
		w.t.Fatal(err)
	}
}

func (w trial) commit(c persistence.Commit) {
	w.t.Helper()
	if err := w.Store.Commit(w.t.Context(), c); err != nil {
		w.t.Fatal(err)
	}
}

func TestAKindCreatesChangesAndRemovesItsParts(t *testing.T) {
	w := newTrial(t, time.Hour)
	w.expectMachines(2, 1, 1)
	w.expectRecord("m0")
	first := w.vm("m0").ID

	w.do("update", kind.Body{"members": 3, "flavor": "medium", "storage_gib": 2})
	w.expectMachines(3, 2, 2)
	w.do("update", kind.Body{"members": 2, "access": nil})
	w.expectMachines(2, 2, 2)
	if d := w.datastore(); d.PartID("m0") != string(first) || d.PartID("m2") != "" || d.PartID("rule0") != "" {
		t.Errorf("the parts are %+v", w.row().Parts)
	}
	if job := w.do("update", kind.Body{"description": "no part has it"}); len(job.Children) > 0 {
		t.Errorf("an update without a difference sent %+v", job.Children)
	}

	id := w.row().ID
	w.do("delete", nil)
	w.expectMachines(0, 0, 0)
	if state, _ := w.dumps.Load(id); state != hcp.StateRunning {
		t.Errorf("the final backup found the primary %v", state)
	}
	if left := w.Settle(); len(left) != 3 {
		t.Errorf("more than the VPC, the subnet and the zone are left: %+v", left)
	}
	if _, err := w.Store.Secret(t.Context(), resource.Meta{ID: id}.SecretName("password")); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("the password outlives the datastore: %v", err)
	}
}

func TestAVerbWorksAfterAFailedUpdate(t *testing.T) {
	w := newTrial(t, time.Hour)
	project := hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: string(w.Project.ID)}
	w.commit(persistence.Commit{Limits: []persistence.LimitChange{{Subject: project, Resource: hcp.ResourceVMs, Limit: hcp.LimitOf(2)}}})
	if job := w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"members": 3}); job.Error.Code != hcp.CodeQuotaExceeded {
		t.Errorf("the hidden members must count toward the tenant's quota, but got %+v", job.Error)
	}
	w.expectMachines(2, 1, 1)

	w.refused("required", "datastore", "failover", "orders", nil)
	w.refused("unknown_member", "datastore", "failover", "orders", kind.Body{"member": "m7"})
	w.refused("wrong_lifecycle", "datastore", "replace", "orders", kind.Body{"member": "m1"})
	w.do("failover", kind.Body{"member": "m1"})
	w.expectRecord("m1")
	w.refused("removes_primary", "datastore", "update", "orders", kind.Body{"members": 1})
	w.do("update", kind.Body{"members": 2})
	w.awaitMembers("available", "healthy", "healthy")
}

// The stop has succeeded when the resize fails, so going back must start the members, although their flavor never changed.
func TestASettingThatFailedHalfwayIsAppliedAgain(t *testing.T) {
	w := newTrial(t, time.Hour)
	w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"flavor": "unknown"})
	w.do("update", kind.Body{"flavor": "small"})
	w.expectMachines(2, 1, 1)
}

// After a restore of the store, the status names m0 as the primary, although the guests have since promoted m1.
func TestAScaleInKeepsTheOnlyCurrentCopy(t *testing.T) {
	w := newTrial(t, time.Hour)
	w.primaries.Store(w.row().ID, "m1")
	if job := w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"members": 1}); job.Error.Reason != "part_has_data" {
		t.Errorf("got %+v", job.Error)
	}
	w.expectMachines(2, 1, 1)
	w.do("failover", kind.Body{"member": "m0"})
	w.do("update", kind.Body{"members": 1})
	w.expectMachines(1, 1, 1)
}

// The repair is refused in the state error, which leaves m0 lost.
func TestAScaleInKeepsDataWhileAnotherPartIsLost(t *testing.T) {
	w := newTrial(t, time.Hour)
	w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"access": kind.Body{"cidrs": []string{"nonsense"}}})
	w.outOfBand("delete", "m0")
	w.Await("m0 is lost", func() bool { return w.datastore().Status.Members[0].Health == "lost" })
	spare := w.datastore().PartID("m1-data")
	job := w.run(hcp.JobFailed, "datastore", "update", "orders", kind.Body{"members": 1, "access": nil})
	if job.Error.Reason != "part_lost" || w.datastore().PartID("m1-data") != spare {
		t.Errorf("got %+v, and the parts %+v", job.Error, w.row().Parts)
	}
	w.do("update", kind.Body{"members": 2})
	w.awaitMembers("available", "healthy", "healthy")
	w.expectMachines(2, 1, 1)
}

func TestARenamedSlotKeepsItsData(t *testing.T) {
	t.Parallel()
	type spec struct {
		Slot string `json:"slot" doc:"The slot of its volume"`
	}
	type shelf = kind.Object[spec, struct{}]
	apply := []kind.Step[spec, struct{}]{kind.ApplyParts[spec, struct{}]()}
	k := kind.Define(kind.Definition[spec, struct{}]{Name: "shelf", Summary: "A shelf", Create: apply, Update: apply,
		Observe: func(context.Context, *shelf, kind.Sight) (kind.Finding, error) { return kind.Finding{}, nil },
		Parts: func(s shelf) []kind.Part {
			return []kind.Part{{Slot: kind.Slot(s.Spec.Slot), Kind: "volume", Body: kind.Body{"size_gib": 1, "zone": "local"}}}
		}})
	w := trial{World: kindtest.NewWorld(t, append(services.All(), k), kindtest.WithHypervisor), t: t}
	w.run(hcp.JobSucceeded, "shelf", "create", "", kind.Body{"name": "books", "slot": "old"})
	if job := w.run(hcp.JobFailed, "shelf", "update", "books", kind.Body{"slot": "new"}); job.Error.Reason != "part_has_data" {
		t.Errorf("got %+v", job.Error)
	}
	if list, err := w.Sim.List(t.Context()); err != nil || len(list.Volumes) != 2 {
		t.Errorf("the old volume must be there beside the new one, but got %+v, %v", list.Volumes, err)
	}
	w.run(hcp.JobSucceeded, "shelf", "delete", "books", nil)
	w.expectMachines(0, 0, 0)
}

func TestOnlyItsOwnerChangesAPart(t *testing.T) {
	w := newTrial(t, time.Hour)
	d := w.datastore()
	w.run(hcp.JobSucceeded, "vm", "create", "", kind.Body{"name": "mine", "image": "tiny", "flavor": "small"})
	for _, r := range []struct {
		kind, verb, target string
		body               kind.Body
	}{
		{"vm", "stop", d.PartID("m0"), nil},
		{"vm", "resize", d.PartID("m0"), kind.Body{"flavor": "medium"}},
		{"volume", "attach", d.PartID("m0-data"), kind.Body{"vm": "mine"}},
		{"volume", "create", "", kind.Body{"name": "copy", "from_volume": d.PartID("m0-data")}},
		{"volume-snapshot", "create", "", kind.Body{"name": "copy", "volume": d.PartID("m0-data")}},
		{"backup", "create", "", kind.Body{"name": "copy", "vm": d.PartID("m0")}},
		{"security-group-rule", "update", d.PartID("rule0"), kind.Body{"cidr": "0.0.0.0/0"}},
		{"security-group-rule", "create", "", kind.Body{"name": "all", "security_group": d.PartID("group"), "protocol": "any", "cidr": "::/0"}},
	} {
		if _, err := w.Submit(r.kind, r.verb, r.target, r.body); !hcp.IsCode(err, hcp.CodeNotFound) {
			t.Errorf("%s %s: got %v, want NOT_FOUND", r.kind, r.verb, err)
		}
	}
	w.refused("owned", "dns-record", "update", d.PartID("record"), kind.Body{"vm": "mine"})
	w.refused("owned", "dns-record", "delete", d.PartID("record"), nil)
	w.refused("in_use", "subnet", "delete", "app", nil)
}

func TestADeleteChecksEverythingBeforeItRemovesAnything(t *testing.T) {
	w := newTrial(t, time.Hour)
	w.do("update", kind.Body{"deletion_protection": true})
	w.refused("deletion_protected", "datastore", "delete", "orders", nil)
	w.do("update", kind.Body{"deletion_protection": false})

	vm := w.vm("m0")
	protect := func(is bool) {
		_, err := w.SubmitRequest(resource.Request{Command: &hcp.Command{Verb: hcp.VerbUpdate, Cluster: vm.Cluster, VM: vm.ID,
			Update: &hcp.UpdateVM{DeletionProtection: &is}}})
		if err != nil {
			t.Fatal(err)
		}
	}
	protect(true)
	w.refused("deletion_protected", "datastore", "delete", "orders", nil)
	w.run(hcp.JobSucceeded, "datastore", "update", "orders", kind.Body{"members": 2})
	w.expectMachines(2, 1, 1)
	protect(false)
	w.do("delete", nil)
}
