package vm

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// A create was accepted, its place ran full meanwhile, and the job failed although the
// zone had room elsewhere.
func TestACreateWithoutRoomGoesOnElsewhere(t *testing.T) {
	c := newCore()
	group := hcp.GroupPin{ID: "pgr_1", Rule: hcp.RuleAntiAffinity, Hard: true}
	vm := hcp.VM{ID: "vm_1", Cluster: "cl_1", Host: "h1", Group: &group, Flavor: hcp.FlavorPin{VCPUs: 1, MemoryMiB: 256}}
	elsewhere := []hcp.Site{{Cluster: "cl_2", Artefact: "b", Seat: hcp.Seat{Host: "h9"}}, {Cluster: "cl_3", Artefact: "c"}}
	st := accept(t, c, State{}, hcp.Command{Verb: hcp.VerbCreate, Create: &hcp.CreateVM{VM: vm, Claim: vm.Flavor.Sizes(), Elsewhere: elsewhere}})
	full := hcp.Errorf(hcp.CodeNoCapacity, "no_room", "full")
	fail := func(st State) Decision {
		t.Helper()
		ref := saga.StepResult{Index: 0, Result: saga.Finish("").With(saga.Change{Ref: &hcp.ProviderRef{ID: "7"}})}
		st = c.Advance(st, *st.Running, []saga.StepResult{ref}, t0).State
		st = c.Advance(st, *st.Running, []saga.StepResult{{Index: 1, Result: saga.Fail(full)}}, t0).State
		if st.Jobs[0].Phase != hcp.PhaseUndo {
			t.Fatal("what the create may have made is not removed first")
		}
		gone := saga.StepResult{Index: 1, Result: saga.Finish("").With(saga.Change{Gone: true})}
		return c.Advance(st, *st.Running, []saga.StepResult{gone}, t0)
	}
	d := fail(st)
	job := d.State.Jobs[0]
	if got := d.State.VM; got.Cluster != "cl_2" || got.Host != "h9" || got.Image.Artefact != "b" || got.Ref != nil || job.Cluster != "cl_2" || !job.State.Final() && job.Phase != hcp.PhaseForward {
		t.Fatalf("it is on %s %s %q, the job on %s and %s", got.Cluster, got.Host, got.Image.Artefact, job.Cluster, job.Phase)
	}
	claims, groups := d.Commit.Claims, d.Commit.Groups
	if len(claims) != 2 || claims[0].Cluster != "cl_1" || claims[0].Sizes != (hcp.Sizes{}) || claims[1].Cluster != "cl_2" || claims[1].Sizes.VCPUs != 1 {
		t.Errorf("the claims are %+v", claims)
	}
	if len(groups) != 2 || groups[0].Cluster != "" || groups[1].Host != "h9" {
		t.Errorf("the group hears %+v", groups)
	}
	if job.Steps[1].Attempts == 0 || d.State.placesLeft() != 1 || d.State.withoutNextPlace().placesLeft() != 0 {
		t.Errorf("%d attempts, %d places left", job.Steps[1].Attempts, d.State.placesLeft())
	}
	if d = fail(fail(d.State).State); len(d.State.Jobs) != 0 || d.State.Last.Error.Code != hcp.CodeNoCapacity || d.State.VM.Holding {
		t.Errorf("after the last place: %+v", d.State.Last)
	}

	// What may still appear at the first place keeps the create there.
	st.VM.LateUntil = t0.Add(time.Hour)
	if d = fail(st); len(d.State.Jobs) != 0 {
		t.Error("a create whose machine may come late went elsewhere")
	}
}
