package node

import (
	"context"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// VS12: a VM whose marker was under another provider ID was reported like one that is gone.
func TestAScanReportsAChangedIDAndNeverRebinds(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	a := b.create("web")
	b.final(a.Job)
	original := *b.vm(a.VM).Ref
	remove := func(id string) {
		_, err := b.sim.OOB(context.Background(), simapi.OOBRequest{Verb: "delete", VM: id})
		b.must(err)
	}
	expect := func(reason string) {
		t.Helper()
		b.eventually("the VM is missing with the reason "+reason, func() bool {
			return slices.ContainsFunc(b.vm(a.VM).Conditions, func(c hcp.Condition) bool { return c.Type == "missing" && c.Reason == reason })
		})
	}
	remove(original.ID)
	expect("not_found")
	restored := b.copied(a.VM, "", simapi.Running)
	expect(hcp.ReasonIDChanged)
	second := b.copied(a.VM, "", simapi.Running)
	expect("not_found")
	remove(second.ID)
	expect(hcp.ReasonIDChanged)
	b.final(b.do(hcp.Command{Verb: hcp.VerbRefresh, VM: a.VM}).Job)
	if v := b.vm(a.VM); *v.Ref != original || !v.HasChangedID() {
		t.Fatalf("after a refresh the VM is at %+v with %+v", v.Ref, v.Conditions)
	}

	rebind := hcp.Command{Verb: hcp.VerbRebind, VM: a.VM, Machine: &hcp.ProviderRef{ID: restored.ID, Host: restored.Host}}
	if job := b.final(b.do(rebind).Job); job.State != hcp.JobSucceeded {
		t.Fatalf("%s; error %+v", stepsOf(job), job.Error)
	}
	b.swept()
	if v := b.vm(a.VM); v.Ref.ID != restored.ID || v.Power != hcp.PowerRunning || len(v.Conditions) > 0 || len(b.orphans()) > 0 {
		t.Errorf("the VM is %s at %+v with %+v, and the orphans are %v", v.Power, v.Ref, v.Conditions, b.orphans())
	}
	b.onlyMarker(restored, a.VM)
}
