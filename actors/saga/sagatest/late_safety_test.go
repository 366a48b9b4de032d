package sagatest_test

import (
	"testing"

	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// CP6: HCP's own deletion of a late volume or snapshot must wait for the end of a freeze.
func TestALateResourceIsKeptDuringAFreeze(t *testing.T) {
	for way, op := range map[string]string{"volume": "CreateVolume", "snapshot": "TakeSnapshot"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			w := newLateWorld(t, way, op, sagatest.SentInVain)
			w.Deliver()
			w.Freeze()
			w.OnCall = func(c sagatest.Call) sagatest.Strike {
				if c.Op == "DeleteVolume" || c.Op == "DeleteSnapshot" {
					t.Errorf("%s was called during the freeze", c.Op)
				}
				return sagatest.Pass
			}
			w.check()
			w.check()
			if vm := w.vm(); len(vm.Volumes)+len(vm.Snapshots) != 1 {
				t.Fatalf("the VM has %+v and %+v, want the late %s", vm.Volumes, vm.Snapshots, way)
			}
			w.OnCall = nil
			w.Unfreeze()
			w.Settle()
			w.expectRemoved()
		})
	}
}

// CP6: the cleanup must not delete what the tenant created by repeating the failed request.
func TestTheResultOfARepeatedRequestSurvivesTheCleanup(t *testing.T) {
	for _, way := range sagatest.Ways() {
		op := map[string]string{"volume": "CreateVolume", "snapshot": "TakeSnapshot"}[way.Name]
		if op == "" {
			continue
		}
		t.Run(way.Name, func(t *testing.T) {
			t.Parallel()
			w := newLateWorld(t, way.Name, op, sagatest.SentInVain)
			way.Ask(w.World, w.id)
			w.Settle()
			repeated := w.Job(w.vm().LastJob.ID)
			if repeated.ID == w.job || repeated.State != hcp.JobSucceeded {
				t.Fatalf("the repeated request ended as %+v", repeated)
			}
			w.Deliver()
			w.check()
			w.expect(hcp.JobFailed, "")
			vm := w.vm()
			isKept := vm.VolumeAt(repeated.Params.Volume) >= 0 || vm.Snapshot(string(repeated.Params.Snapshot)) != nil
			if !isKept || len(vm.Volumes)+len(vm.Snapshots) != 1 {
				t.Errorf("the VM has %+v and %+v, want only the result of the repeated request", vm.Volumes, vm.Snapshots)
			}
		})
	}
}
