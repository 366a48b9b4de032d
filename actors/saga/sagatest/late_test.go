package sagatest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// lateWorld has a VM whose job has ended while the first call of one driver method is still under way.
type lateWorld struct {
	*sagatest.World
	t   *testing.T
	g   *sagatest.Ground
	id  hcp.VMID
	job hcp.JobID
}

// newLateWorld runs the named way. later is what becomes of the calls of op after the first.
func newLateWorld(t *testing.T, name, op string, later sagatest.Strike) *lateWorld {
	t.Helper()
	ways := sagatest.Ways()
	i := slices.IndexFunc(ways, func(w sagatest.Way) bool { return w.Name == name })
	if i < 0 {
		t.Fatalf("there is no way %q", name)
	}
	w := &lateWorld{t: t, g: ground(t)}
	w.World = sagatest.New(t, w.g, steps.Definitions())
	t.Cleanup(w.Close)
	w.id = ways[i].Arrange(w.World)
	strike := sagatest.Late
	w.OnCall = func(c sagatest.Call) (s sagatest.Strike) {
		if c.Op == op && !c.Undo {
			s, strike = strike, later
		}
		return s
	}
	ways[i].Ask(w.World, w.id)
	w.Settle()
	w.OnCall, w.job = nil, w.vm().LastJob.ID
	w.check() // The first check finds nothing yet.
	w.Restart()
	return w
}

func (w *lateWorld) vm() hcp.VM {
	st, _ := w.VM(w.id)
	return st.VM
}

func (w *lateWorld) check() {
	w.Pass(15 * time.Minute)
	w.Tend()
}

func (w *lateWorld) run(c hcp.Command) {
	w.t.Helper()
	c.VM = w.id
	_, err := w.Command(c)
	must(w.t, err)
	w.Settle()
}

// expect checks the job, the condition that the system status looks for, and the invariants.
func (w *lateWorld) expect(state hcp.JobState, residue string) {
	w.t.Helper()
	job, vm, kinds := w.Job(w.job), w.vm(), ""
	for _, r := range job.Residue {
		kinds += r.Kind
	}
	if job.State != state || kinds != residue || vm.HasCondition("leftover") != (state == hcp.JobNeedsAttention) {
		w.t.Errorf("got %s with residue %q and conditions %+v, want %s with %q", job.State, kinds, vm.Conditions, state, residue)
	}
	if wrong := w.Check(); len(wrong) > 0 {
		w.t.Errorf("%v", wrong)
	}
}

func (w *lateWorld) expectRemoved() {
	w.t.Helper()
	w.expect(hcp.JobFailed, "")
	vm, last := w.vm(), w.Job(w.vm().LastJob.ID)
	if len(vm.Volumes)+len(vm.Snapshots)+len(vm.LateCalls) > 0 || last.State != hcp.JobSucceeded || last.Params.Trigger != hcp.JobTriggerLateEffect {
		w.t.Errorf("the VM has %+v, %+v and %+v after %s %s", vm.Volumes, vm.Snapshots, vm.LateCalls, last.Kind, last.State)
	}
}

func strikeAll(op string, strike sagatest.Strike) func(sagatest.Call) sagatest.Strike {
	return func(c sagatest.Call) sagatest.Strike {
		return map[string]sagatest.Strike{op: strike}[c.Op]
	}
}

// CP6: a volume or snapshot that appeared after its job had failed was in no list and no quota.
func TestALateResourceIsDeleted(t *testing.T) {
	for way, ops := range map[string][3]string{
		"volume":   {"CreateVolume", "Volumes", "DeleteVolume"},
		"snapshot": {"TakeSnapshot", "Snapshots", "DeleteSnapshot"},
	} {
		t.Run(way+" after a failed check", func(t *testing.T) {
			t.Parallel()
			w := newLateWorld(t, way, ops[0], sagatest.SentInVain)
			w.Deliver()
			w.OnCall = strikeAll(ops[1], sagatest.NotSent)
			w.Pass(hcp.LateCallWindow)
			w.check()
			w.OnCall = nil
			w.check()
			w.expectRemoved()
		})
		t.Run(way+" or stays as residue", func(t *testing.T) {
			t.Parallel()
			w := newLateWorld(t, way, ops[0], sagatest.SentInVain)
			w.Deliver()
			w.OnCall = strikeAll(ops[2], sagatest.Refused)
			w.check()
			kind := map[string]string{"CreateVolume": "volume", "TakeSnapshot": "snapshot"}[ops[0]]
			w.expect(hcp.JobNeedsAttention, kind)
			w.OnCall = nil
			w.Restart()
			w.run(hcp.Command{Verb: hcp.VerbDelete})
			if kind == "volume" {
				w.expect(hcp.JobNeedsAttention, kind)
				w.run(hcp.Command{Verb: hcp.VerbDeleteVolume, Volume: &hcp.VolumeWish{ID: w.vm().Volumes[0].ID}})
			}
			w.expect(hcp.JobFailed, "")
		})
	}
}

// CP6: a late volume outlived the deletion of its VM.
func TestALateVolumeOfADeletedVMIsDeleted(t *testing.T) {
	t.Parallel()
	w := newLateWorld(t, "volume", "CreateVolume", sagatest.SentInVain)
	w.Deliver()
	w.run(hcp.Command{Verb: hcp.VerbDelete})
	w.check()
	w.expectRemoved()
}

// CP6: the first call created a volume again after a second attempt had succeeded and the tenant had deleted it.
func TestAVolumeThatReappearsIsListedAndKept(t *testing.T) {
	t.Parallel()
	w := newLateWorld(t, "volume", "CreateVolume", sagatest.Pass)
	w.expect(hcp.JobSucceeded, "")
	volume := &hcp.VolumeWish{ID: w.vm().Volumes[0].ID}
	w.run(hcp.Command{Verb: hcp.VerbDetachVolume, Volume: volume})
	w.run(hcp.Command{Verb: hcp.VerbDeleteVolume, Volume: volume})
	w.Deliver()
	w.check()
	w.expect(hcp.JobSucceeded, "volume")
	if volumes := w.vm().Volumes; len(volumes) != 1 {
		t.Errorf("the VM has %+v", volumes)
	}
}

// CP6: a change that took effect after its job had failed was not recorded, or not attributed to that job.
func TestALateChangeIsRecorded(t *testing.T) {
	for way, tc := range map[string]struct{ op, residue string }{
		"attach":             {"AttachVolume", "attachment"},
		"detach":             {"DetachVolume", ""},
		"grow":               {"GrowVolume", "size"},
		"delete of a volume": {"DeleteVolume", ""},
		"resize":             {"Resize", "size"},
		"pause":              {"Pause", "power"},
		"suspend":            {"Suspend", "power"},
	} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			w := newLateWorld(t, way, tc.op, sagatest.SentInVain)
			before := w.vm()
			w.Deliver()
			w.check()
			if vm := w.vm(); vm.Flavor == before.Flavor && vm.Power == before.Power && slices.Equal(vm.Volumes, before.Volumes) {
				t.Errorf("the record is unchanged: %+v", vm)
			}
			if tc.residue != "" {
				w.expect(hcp.JobNeedsAttention, tc.residue)
				w.run(hcp.Command{Verb: hcp.VerbRefresh})
			}
			w.expect(hcp.JobFailed, "")
		})
	}
}

// CP6: a start that took effect late left a VM running in the recycle bin, where no scan looks at its power.
func TestALateStartInTheRecycleBinIsReversed(t *testing.T) {
	t.Parallel()
	w := newLateWorld(t, "start", "Start", sagatest.SentInVain)
	w.run(hcp.Command{Verb: hcp.VerbDelete, Delete: &hcp.DeleteVM{Retention: 48 * time.Hour}})
	w.Deliver()
	w.check()
	w.expectRemoved()
}

// CP6: the checks must end, and must not bring a VM's expiry forward or look like a change to the tenant.
func TestChecksForACallWithoutEffectEnd(t *testing.T) {
	t.Parallel()
	w := newLateWorld(t, "volume", "CreateVolume", sagatest.SentInVain)
	before := w.vm()
	w.Pass(hcp.LateCallWindow)
	w.check()
	if vm := w.vm(); len(before.LateCalls) != 1 || !vm.DueAt().IsZero() || !vm.UpdatedAt.Equal(before.UpdatedAt) || vm.Expiry != "" {
		t.Errorf("the VM went from %+v to %+v", before, vm)
	}
	w.expect(hcp.JobFailed, "")
}
