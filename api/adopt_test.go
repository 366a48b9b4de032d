package api_test

import (
	"testing"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func stray() hcp.Machine {
	return hcp.Machine{Ref: hcp.ProviderRef{ID: "7", Host: "h1"}, Name: "stray", Power: hcp.PowerRunning, VCPUs: 3, MemoryMiB: 3072, DiskGiB: 30,
		Disks: []hcp.MachineDisk{{Name: "a", SizeGiB: 20}, {Name: "b", SizeGiB: 10}}, Firmware: hcp.FirmwareUEFI}
}

func (w *world) adopt(query, body string) reply {
	w.t.Helper()
	return w.do("POST", "/v1/ops/clusters/"+string(w.cluster.ID)+"/adopt"+query, w.ops, body)
}

func (w *world) shows(m hcp.Machine) {
	w.owner.mu.Lock()
	defer w.owner.mu.Unlock()
	w.owner.machine = m
}

const wholeAdopt = `{"provider_ref":"7","project":"demo","name":"stray","zone":"local","consent":true}`

func TestAnAdoptedRecordIsWhatTheMachineIs(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.shows(stray())
	r := w.adopt("", wholeAdopt)
	if r.status != 202 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	c := w.owner.last()
	vm := c.Create.VM
	if c.Verb != hcp.VerbAdopt || vm.Ref == nil || vm.Ref.ID != "7" || vm.ProviderName != "stray" || vm.Power != hcp.PowerRunning || vm.Desired.Power != hcp.PowerRunning ||
		vm.Flavor.Sizes() != stray().Sizes() || c.Create.Claim != stray().Sizes() || vm.Adoption == nil || vm.Adoption.By != "oscar" || vm.Adoption.Done ||
		!vm.DeletionProtection || vm.Project != w.project.ID || vm.Zone != w.zone.ID || vm.Image.Firmware != hcp.FirmwareUEFI {
		t.Errorf("the command is %+v", c.Create)
	}
	var a hcp.AcceptedView
	r.into(t, &a)
	if a.Resource.Flavor.Name != hcp.AdoptedWord || a.Resource.Image.Name != hcp.AdoptedWord || a.Job.Kind != hcp.JobAdopt {
		t.Errorf("the answer is %s", r.body)
	}
	w.acceptedOnce(api.Route{ID: "ops.clusters.adopt"}, r)
}

func TestAnAdoptionIsRefusedBeforeThereIsAJob(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ours := w.created("ours")
	gone := hcp.VMID(w.ids.New(hcp.KindVM))
	marked := func(id hcp.VMID) hcp.Machine { m := stray(); m.Marker = id; return m }
	for name, c := range map[string]struct {
		machine hcp.Machine
		body    string
		status  int
		reason  string
	}{
		"no consent":             {stray(), `{"provider_ref":"7","project":"demo","name":"s","zone":"local"}`, 400, "consent_needed"},
		"consent withheld":       {stray(), `{"provider_ref":"7","project":"demo","name":"s","zone":"local","consent":false}`, 400, "consent_needed"},
		"no such machine":        {stray(), `{"provider_ref":"8","project":"demo","name":"s","zone":"local","consent":true}`, 400, "not_found"},
		"no such project":        {stray(), `{"provider_ref":"7","project":"nowhere","name":"s","zone":"local","consent":true}`, 404, "not_found"},
		"no such zone":           {stray(), `{"provider_ref":"7","project":"demo","name":"s","zone":"nowhere","consent":true}`, 404, "not_found"},
		"a bad name":             {stray(), `{"provider_ref":"7","project":"demo","name":"a/b","zone":"local","consent":true}`, 400, "invalid_name"},
		"a VM of another HCP":    {marked(gone), wholeAdopt, 409, "foreign_marker"},
		"a VM of ours":           {marked(ours.ResourceID), wholeAdopt, 409, "already_managed"},
		"an unknown word beside": {stray(), `{"provider_ref":"7","project":"demo","name":"s","zone":"local","consent":true,"force":true}`, 400, "unknown_field"},
	} {
		w.shows(c.machine)
		r := w.adopt("", c.body)
		if p := r.problem(t); r.status != c.status || p.Reason != c.reason {
			t.Errorf("%s: answered %d %s, want %d %s: %s", name, r.status, p.Reason, c.status, c.reason, r.body)
		}
		w.oneCallRow(r, name, "oscar", string(r.problem(t).Code))
	}
	for _, c := range w.owner.commands() {
		if c.Verb == hcp.VerbAdopt {
			t.Errorf("a command went out: %+v", c)
		}
	}
}

func TestACopyOfALivingVMIsAdoptable(t *testing.T) {
	t.Parallel()
	// A clone carries the marker of the VM that it was made of. It was refused as already
	// managed, though no VM had it.
	w := newWorld(t)
	a := w.created("ours")
	st, err := w.store.LoadVM(t.Context(), a.ResourceID)
	must(t, err)
	st.VM.Ref = &hcp.ProviderRef{ID: "3"}
	w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(a.ResourceID)}, Epoch: st.Epoch, Seq: st.Seq, VM: &st.VM})
	clone := stray()
	clone.Marker = a.ResourceID
	w.shows(clone)
	if r := w.adopt("", wholeAdopt); r.status != 202 {
		t.Fatalf("answered %d: %s", r.status, r.body)
	}
	if c := w.owner.last(); c.Create.VM.Adoption.Was != a.ResourceID {
		t.Errorf("the marker to replace is %q", c.Create.VM.Adoption.Was)
	}
}

func TestADryRunOfAnAdoptionTellsAndDoesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.shows(stray())
	r := w.adopt("?dry_run=true", `{"provider_ref":"7","project":"demo","name":"stray","zone":"local"}`)
	var plan v1.AdoptPlan
	r.into(t, &plan)
	if r.status != 200 || plan.Machine.Name != "stray" || len(plan.Machine.Disks) != 2 || plan.Flavor.DiskGiB != 30 || plan.Zone != "local" || len(plan.Quota) == 0 {
		t.Errorf("answered %d: %s", r.status, r.body)
	}
	if c := w.owner.last(); c.Verb != hcp.VerbAdopt || !c.DryRun {
		t.Errorf("the last command is %+v", c)
	}
	w.do("PUT", "/v1/ops/quotas/project/demo", w.ops, `{"limits":{"vcpus":2}}`)
	if r := w.adopt("?dry_run=true", wholeAdopt); r.problem(t).Code != hcp.CodeQuotaExceeded {
		t.Errorf("beyond the quota it answered %d: %s", r.status, r.body)
	}
}

func TestAReleaseNamesItsReason(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.created("web")
	path := "/v1/ops/vms/" + string(a.ResourceID) + "/unmanage"
	if r := w.do("POST", path, w.ops, `{"reason":""}`); r.status != 400 {
		t.Errorf("without a reason it answered %d: %s", r.status, r.body)
	}
	r := w.do("POST", path, w.ops, `{"reason":"moves"}`)
	if c := w.owner.last(); r.status != 202 || c.Verb != hcp.VerbUnmanage || c.Reason != "moves" || c.VM != a.ResourceID {
		t.Errorf("answered %d: %s", r.status, r.body)
	}
	w.acceptedOnce(api.Route{ID: "ops.vms.unmanage"}, r)
}
