package vm

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func resizeTo(vcpus, memory, disk int) hcp.Command {
	return hcp.Command{Verb: hcp.VerbResize, Resize: &hcp.ResizeVM{Flavor: &hcp.FlavorPin{Name: "other", VCPUs: vcpus, MemoryMiB: memory, DiskGiB: disk}}}
}

func TestAResizeHoldsTheLargerSizesUntilItIsThrough(t *testing.T) {
	c := newCore()
	st := at(hcp.LifecycleActive, hcp.PowerStopped)
	st.VM.Flavor = hcp.FlavorPin{Name: "small", VCPUs: 4, MemoryMiB: 256, DiskGiB: 5}
	d, err := c.Accept(st, resizeTo(2, 512, 8), t0)
	if err != nil {
		t.Fatal(err)
	}
	books := func(d Decision, vcpus, memory, disk int64, mayRefuse bool) {
		t.Helper()
		if d.Commit == nil || len(d.Commit.Holds) != 1 || len(d.Commit.Claims) != 1 {
			t.Fatalf("want one hold and one claim: %+v", d.Commit)
		}
		h, cl := d.Commit.Holds[0], d.Commit.Claims[0]
		want := hcp.Sizes{VCPUs: vcpus, MemoryMiB: memory, DiskGiB: disk}
		got := hcp.Sizes{VCPUs: h.Amounts[hcp.ResourceVCPUs], MemoryMiB: h.Amounts[hcp.ResourceMemoryMiB], DiskGiB: h.Amounts[hcp.ResourceStorageGiB]}
		if got != want || cl.Sizes != want || h.Standing == mayRefuse || cl.Standing == mayRefuse {
			t.Errorf("held %+v (standing %v), claimed %+v (standing %v), want %+v", got, h.Standing, cl.Sizes, cl.Standing, want)
		}
	}
	books(d, 4, 512, 8, true) // what grows is judged; what shrinks stays until it was seen
	last := d
	for st = d.State; st.Running != nil; st = last.State {
		last = c.Advance(st, *st.Running, results(c, st), t0)
	}
	books(last, 2, 512, 8, false)
	if st.VM.Flavor.Name != "other" || st.VM.Reserved != nil {
		t.Errorf("after the resize the VM is %+v, with %+v reserved", st.VM.Flavor, st.VM.Reserved)
	}
}

func TestWhatAResizeIsRefusedFor(t *testing.T) {
	c := newCore()
	st := at(hcp.LifecycleActive, hcp.PowerRunning)
	st.VM.Flavor.DiskGiB = 5
	for want, cmd := range map[string]hcp.Command{
		"shrink": resizeTo(2, 512, 4), "already_in_state": resizeTo(1, 256, 5), "not_stopped": resizeTo(2, 512, 5),
	} {
		if got := reason(t, c, st, cmd); got != want {
			t.Errorf("%+v is refused as %s, want %s", cmd.Resize.Flavor, got, want)
		}
	}
	accept(t, c, st, hcp.Command{Verb: hcp.VerbResize, Resize: &hcp.ResizeVM{DiskGiB: 9}}) // a disk grows at any time
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbStop})
	accept(t, c, st, resizeTo(2, 512, 5)) // it will be off
}

// A snapshot that was cancelled before it began would have counted for ever.
func TestASnapshotCountsFromItsAcceptUntilItIsGone(t *testing.T) {
	c := newCore()
	take := hcp.Command{Verb: hcp.VerbSnapshot, Snapshot: &hcp.SnapshotVM{Name: "a"}}
	st := accept(t, c, at(hcp.LifecycleActive, hcp.PowerStopped), hcp.Command{Verb: hcp.VerbStart})
	d, err := c.Accept(st, take, t0)
	if err != nil || d.Commit.Holds[0].Amounts[hcp.ResourceSnapshots] != 1 {
		t.Fatalf("the accepted snapshot does not count: %v", err)
	}
	if got := reason(t, c, d.State, take); got != "name_taken" {
		t.Errorf("a second one of the name is refused as %s", got)
	}
	st = accept(t, c, d.State, hcp.Command{Verb: hcp.VerbCancel, Job: d.State.Jobs[1].ID})
	if len(st.VM.Snapshots) != 0 {
		t.Fatalf("the cancelled one is still there: %+v", st.VM.Snapshots)
	}
	if st = run(t, c, accept(t, c, st, take)); len(st.VM.Snapshots) != 1 || st.VM.Snapshots[0].State != hcp.SnapshotReady {
		t.Fatalf("the snapshots are %+v", st.VM.Snapshots)
	}
	id := st.VM.Snapshots[0].ID
	if st = run(t, c, accept(t, c, st, hcp.Command{Verb: hcp.VerbDeleteSnapshot, Snapshot: &hcp.SnapshotVM{ID: id}})); len(st.VM.Snapshots) != 0 {
		t.Errorf("the deleted one is still there: %+v", st.VM.Snapshots)
	}
}

func TestAFailedCreateGivesItsShareBackOnce(t *testing.T) {
	// What a create had taken from a reservation was lost when it failed.
	c := newCore()
	st := at(hcp.LifecycleActive, hcp.PowerStopped)
	st.VM.Holding, st.VM.Took = true, &hcp.ReservationShare{Reservation: "rsv_1", Cluster: "cls_1"}
	turn := c.begin(st, t0)
	turn.release()
	if f := turn.Commit.Refill; f == nil || f.Take || f.Reservation != "rsv_1" {
		t.Errorf("a failure gives back %+v", f)
	}
	turn = c.begin(turn.state(), t0)
	turn.release()
	if f := turn.Commit.Refill; f != nil {
		t.Errorf("the end of the failed VM gives back once more: %+v", f)
	}
	turn.hold(hcp.Sizes{})
	if f := turn.Commit.Refill; f == nil || !f.Take {
		t.Errorf("tried again it takes %+v", f)
	}
	turn = c.begin(st, t0)
	turn.release()
	turn.hold(hcp.Sizes{}) // it goes on elsewhere
	if f := turn.Commit.Refill; f != nil {
		t.Errorf("a create that goes on elsewhere moves %+v", f)
	}
}
