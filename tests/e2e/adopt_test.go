package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

const adoptPath = "/v1/ops/clusters/local-sim/adopt"

func adoption(ref, project, name string) map[string]any {
	return map[string]any{"provider_ref": ref, "project": project, "name": name, "zone": "local", "consent": true}
}

// orphans are the provider ids of the list, sorted.
func orphans(t *testing.T, w *harness.World) []string {
	t.Helper()
	var list hcp.OrphanList
	r := w.Ops.Get("/v1/ops/clusters/local-sim/orphans")
	if r.Status != http.StatusOK || r.Into(&list) != nil || len(list.Unreached) > 0 {
		t.Fatalf("orphans: %s", r)
	}
	ids := []string{}
	for _, o := range list.Items {
		ids = append(ids, o.Ref.ID)
	}
	slices.Sort(ids)
	return ids
}

// lives is the truth of the hypervisor but for markers and what a boot brings.
func lives(t *testing.T, w *harness.World, ids []string) map[string]simapi.Machine {
	t.Helper()
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	out := map[string]simapi.Machine{}
	for _, m := range list.Machines {
		if slices.Contains(ids, m.ID) {
			m.Marker, m.Addresses, m.Lock = "", nil, nil
			out[m.ID] = m.Machine
		}
	}
	return out
}

// I06: machines that were managed stood in the list of unmanaged ones, and one could
// be adopted twice.
func TestI06_OrphansAreTheProvidersMinusOursAndAdoptedOnce(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{Env: map[string]string{"HCP_JOBS__UNDO_TRIES": "1"}})
	// Ours: forty-five that run or are off, and five in error whose machine is left.
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOn, simapi.CodeInternal, 1000))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpDelete, simapi.CodeInternal, 1000))
	for i := range 5 {
		if j := w.P.Ends(t, w.P.Create(t, name("broken", i)).JobID, 60*time.Second); j.State != hcp.JobNeedsAttention {
			t.Fatalf("want a VM in error with its machine: %s", harness.DescribeJob(j))
		}
	}
	ok(t, w.Sim.Clear(t.Context()))
	accepted := make([]hcp.AcceptedView, 45)
	parallel(len(accepted), func(i int) {
		power := "running"
		if i%3 == 0 {
			power = "stopped"
		}
		accepted[i] = w.P.Create(t, name("ours", i), harness.With("power", power))
	})
	for _, a := range accepted {
		w.P.Succeeds(t, a.JobID, 60*time.Second)
	}
	foreign, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Name: "legacy", N: 50, VCPUs: 2, MemoryMiB: 512, DiskGiB: 3, Power: simapi.Running})
	ok(t, err)
	slices.Sort(foreign)
	if got := orphans(t, w); len(foreign) != 50 || !slices.Equal(got, foreign) {
		t.Fatalf("%d orphans, want exactly the 50 foreign machines: %v", len(got), got)
	}
	before := lives(t, w, foreign)

	// At one instant: while ours come and go the list stays what it is.
	churn := make(chan struct{})
	go func() {
		defer close(churn)
		parallel(8, func(i int) {
			for round := range 3 {
				a := w.Q.Create(t, fmt.Sprintf("churn-%d-%d", i, round))
				w.Q.Post("/vms/"+string(a.ResourceID)+"/stop", "", map[string]any{"mode": "force"})
				w.Q.Succeeds(t, harness.Accepted(t, w.Q.Delete("/vms/"+string(a.ResourceID))).JobID, 60*time.Second)
			}
		})
	}()
	looks := 0
	for busy := true; busy; looks++ {
		select {
		case <-churn:
			busy = false
		default:
		}
		if got := orphans(t, w); !slices.Equal(got, foreign) {
			t.Fatalf("while VMs came and went there were %d orphans: %v", len(got), got)
		}
	}
	t.Logf("%d lists while 24 VMs came and went", looks)

	// Two adoptions of one machine at once, into two projects: ten times one is taken.
	taken, mine := map[string]hcp.VMID{}, 0
	for round := range 10 {
		ref := foreign[round]
		answers := make([]harness.Response, 2)
		parallel(2, func(i int) {
			project := []string{w.Ready.Project, w.Ready.OtherProject}[i]
			answers[i] = w.Ops.Post(adoptPath, fmt.Sprintf("adopt-%d-%d", round, i), adoption(ref, project, name("adopted", round)))
		})
		if answers[0].Status > answers[1].Status {
			slices.Reverse(answers)
		}
		if answers[0].Status != http.StatusAccepted || answers[1].Status != http.StatusConflict || !strings.Contains(string(answers[1].Body), "already_managed") {
			t.Fatalf("want one 202 and one 409, got %s and %s", answers[0], answers[1])
		}
		a := harness.Accepted(t, answers[0])
		taken[ref] = a.ResourceID
		owner := w.Q
		if a.Resource.Project == w.P.VM(t, string(accepted[0].ResourceID)).Project {
			owner, mine = w.P, mine+1
		}
		owner.Succeeds(t, a.JobID, 30*time.Second)
		if v := owner.VM(t, string(a.ResourceID)); v.State != hcp.StateRunning || v.Flavor.MemoryMiB != 512 || !v.DeletionProtection {
			t.Errorf("the adopted VM is %+v", v)
		}
	}
	t.Logf("%d of 10 went to the first project", mine)
	if got := orphans(t, w); !slices.Equal(got, foreign[10:]) {
		t.Errorf("%d orphans after ten adoptions, want 40", len(got))
	}
	w.CheckSums()

	// Let go, all of them: running as before, no marker, and quota free.
	for _, ref := range foreign[:10] {
		r := w.Ops.Post("/v1/ops/vms/"+string(taken[ref])+"/unmanage", "", map[string]any{"reason": "back to its owners"})
		opsEnds(t, w, harness.Accepted(t, r).JobID)
		w.P.Gone(t, taken[ref], 5*time.Second)
	}
	if got := orphans(t, w); !slices.Equal(got, foreign) {
		t.Errorf("%d orphans after all were let go, want 50", len(got))
	}
	if after := lives(t, w, foreign); !reflect.DeepEqual(before, after) {
		t.Errorf("machines were changed: %v, before %v", after, before)
	}
	for _, op := range []simapi.Op{simapi.OpReset, simapi.OpConfigure, simapi.OpResize} {
		if c, err := w.Sim.Count(t.Context(), op); err != nil || c.Calls != 0 {
			t.Errorf("%d calls of %s: %v", c.Calls, op, err)
		}
	}
	releaseAudited(t, w, taken[foreign[0]])
}

// opsEnds waits for a job that must succeed, as operators do.
func opsEnds(t *testing.T, w *harness.World, id hcp.JobID) {
	t.Helper()
	harness.Eventually(t, 30*time.Second, "the job succeeds", func() string {
		var j v1.OpsJob
		if r := w.Ops.Get("/v1/ops/jobs/" + string(id)); r.Into(&j) != nil || j.State != hcp.JobSucceeded {
			return r.String()
		}
		return ""
	})
}

// releaseAudited: the audit says who let the machine go, and that it came to pass;
// the job says why.
func releaseAudited(t *testing.T, w *harness.World, vm hcp.VMID) {
	t.Helper()
	said := map[string]bool{}
	for _, action := range []string{"ops.vm.unmanage", "vm.unmanage"} {
		var page v1.Page[hcp.AuditRecord]
		if r := w.Ops.Get("/v1/ops/audit?page_size=1000&action=" + action); r.Into(&page) != nil {
			t.Fatalf("audit: %s", r)
		}
		for _, row := range page.Items {
			if strings.HasSuffix(row.Target, string(vm)) {
				said[string(row.Kind)+" "+row.Result] = row.Actor != "hcp"
			}
		}
	}
	for _, want := range []string{"call accepted", "job_started running", "job_succeeded succeeded"} {
		if !said[want] {
			t.Errorf("the audit lacks %q of the release: %v", want, said)
		}
	}
	found := false
	for _, j := range w.Jobs() {
		if j.Kind == hcp.JobUnmanage && j.Target.ID == vm {
			trail, err := json.Marshal(j.Trail)
			ok(t, err)
			found = strings.Contains(string(trail), "back to its owners")
		}
	}
	if !found {
		t.Error("the job does not say why the machine was let go")
	}
}

// I06: what must not be adopted is refused with the reason, and consent is a word of
// its own; nothing is touched.
func TestI06_WhatMustNotBeAdoptedIsRefused(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	ours := w.P.Made(t, "ours")
	theirs, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Name: "theirs", Marker: "vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071"})
	ok(t, err)
	free, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Name: "free", VCPUs: 4, MemoryMiB: 512, DiskGiB: 3})
	ok(t, err)
	all := append(append([]string{w.VMs()[0].ProviderRef.ID}, theirs...), free...)
	before := lives(t, w, all)
	silent := adoption(free[0], "demo", "free")
	delete(silent, "consent")
	if r := w.Ops.Put("/v1/ops/quotas/project/demo", map[string]any{"limits": map[string]any{"vcpus": 3}}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	for what, c := range map[string]struct {
		body   map[string]any
		status int
		reason string
	}{
		"a VM of ours":        {adoption(all[0], "demo", "x"), 409, "already_managed"},
		"a VM of another HCP": {adoption(theirs[0], "demo", "x"), 409, "foreign_marker"},
		"without consent":     {silent, 400, "consent_needed"},
		"nothing there":       {adoption("999999", "demo", "x"), 400, "not_found"},
		"beyond the quota":    {adoption(free[0], "demo", "x"), 429, "quota_exceeded"},
		"a name that is had":  {adoption(free[0], "demo", "ours"), 409, "name_taken"},
	} {
		r := w.Ops.Post(adoptPath, "", c.body)
		var p v1.Problem
		if r.Into(&p) != nil || r.Status != c.status || p.Reason != c.reason {
			t.Errorf("%s: want %d %s, got %s", what, c.status, c.reason, r)
		}
	}
	if r := w.P.Post(adoptPath, "", adoption(free[0], "demo", "x")); r.Status != http.StatusForbidden {
		t.Errorf("a tenant may adopt: %s", r)
	}
	if after := lives(t, w, all); !reflect.DeepEqual(before, after) || machines(t, w) != 2 {
		t.Errorf("machines were changed: %v, before %v", after, before)
	}
	if v := w.P.VM(t, string(ours.ID)); v.State != hcp.StateRunning {
		t.Errorf("our VM is %s", v.State)
	}
	_, err = w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: theirs[0]}) // the sums know of no other HCP
	ok(t, err)
}

// I06: hcpd is killed while a marker is written, and while one is taken off.
func TestI06_AdoptionAndReleaseSurviveAKill(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	for round, when := range []time.Duration{0, 150 * time.Millisecond} {
		ids, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "create", Name: "legacy", VCPUs: 1, MemoryMiB: 512, DiskGiB: 3, Power: simapi.Running})
		ok(t, err)
		before := lives(t, w, ids)
		for _, op := range []simapi.Op{simapi.OpMark, simapi.OpUnmark} {
			ok(t, w.Sim.Delay(t.Context(), op, 100*time.Millisecond))
		}
		kill := func() {
			over := time.NewTimer(when)
			<-over.C
			w.Kill()
			w.Restart()
		}
		a := harness.Accepted(t, w.Ops.Post(adoptPath, "", adoption(ids[0], "demo", name("legacy", round))))
		kill()
		w.P.Succeeds(t, a.JobID, 60*time.Second)
		w.CheckSums()
		r := w.Ops.Post("/v1/ops/vms/"+string(a.ResourceID)+"/unmanage", "", map[string]any{"reason": "back"})
		kill()
		opsEnds(t, w, harness.Accepted(t, r).JobID)
		if got := orphans(t, w); !slices.Contains(got, ids[0]) {
			t.Errorf("orphans are %v, want %s among them", got, ids[0])
		}
		if after := lives(t, w, ids); !reflect.DeepEqual(before, after) {
			t.Errorf("the machine was changed: %v, before %v", after, before)
		}
	}
}
