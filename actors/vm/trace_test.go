package vm

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// beginJob returns the decision that starts a job of the kind.
func beginJob(t *testing.T, c *Core, kind hcp.JobKind) Decision {
	t.Helper()
	st, cmd := at(hcp.LifecycleActive, hcp.PowerRunning), hcp.Command{Verb: hcp.Verb(kind), Call: hcp.Call{Actor: "alice", TraceID: "call"}}
	st.VM.Snapshots = []hcp.Snapshot{{ID: "snap_1", Name: "old", State: hcp.SnapshotReady, Flavor: st.VM.Flavor}}
	st.VM.Volumes = []hcp.Volume{{ID: "vol_1", Name: "data", SizeGiB: 1, State: hcp.VolumeAttached}}
	cmd.Snapshot, cmd.Volume = &hcp.SnapshotVM{ID: "snap_1", Name: "new"}, &hcp.VolumeWish{ID: "vol_1", Name: "new", SizeGiB: 2}
	switch kind {
	case hcp.JobCreate, hcp.JobAdopt:
		vm := at(hcp.LifecycleCreating, hcp.PowerStopped).VM
		if kind == hcp.JobAdopt {
			vm.Adoption = &hcp.Adoption{By: "oscar"}
		}
		st, cmd.Create = State{}, &hcp.CreateVM{VM: vm, Start: true}
	case hcp.JobClone:
		st, cmd.Verb, cmd.Create = State{}, hcp.VerbCreate, &hcp.CreateVM{VM: at(hcp.LifecycleCreating, hcp.PowerStopped).VM, CloneOf: "vm_source"}
	case hcp.JobRestoreBackup:
		st, cmd.Verb, cmd.Create = State{}, hcp.VerbCreate, &hcp.CreateVM{VM: at(hcp.LifecycleCreating, hcp.PowerStopped).VM, Backup: &hcp.RestoreBackup{}}
	case hcp.JobRestoreInPlace:
		st.VM.Snapshots, st.VM.Flavor.DiskGiB = nil, 1
		cmd.Restore = &hcp.RestoreInPlace{Backup: hcp.Backup{Disks: []hcp.BackupDisk{{Name: "boot"}}}}
	case hcp.JobBackup:
		cmd.Backup = &hcp.Backup{}
	case hcp.JobRebuild:
		st.VM.Snapshots, cmd.Rebuild = nil, &hcp.RebuildVM{}
	case hcp.JobStart, hcp.JobHoldForClone:
		st.VM.Power = hcp.PowerStopped
	case hcp.JobInsertISO:
		cmd.ISO = &hcp.ISO{ID: "img_1"}
	case hcp.JobCapture:
		st.VM.Power, st.VM.Snapshots, cmd.Capture = hcp.PowerStopped, nil, &hcp.CaptureVM{Name: "base"}
	case hcp.JobResume:
		st.VM.Power = hcp.PowerPaused
	case hcp.JobResize:
		cmd.Resize = &hcp.ResizeVM{DiskGiB: 9}
	case hcp.JobAddNIC, hcp.JobRemoveNIC:
		st.VM.Snapshots, st.VM.NICs = nil, []hcp.NIC{{MAC: "02:00:00:00:00:01"}, {MAC: "02:00:00:00:00:02"}}
		cmd.NIC = &hcp.NICChange{NIC: st.VM.NICs[1]}
	case hcp.JobSetSecurityGroups:
		cmd.SecurityGroups = &hcp.SecurityGroupChange{}
	case hcp.JobBin:
		cmd.Verb, cmd.Delete = hcp.VerbDelete, &hcp.DeleteVM{Retention: time.Hour}
	case hcp.JobAttachVolume, hcp.JobDeleteVolume:
		st.VM.Volumes[0].State = hcp.VolumeDetached
	case hcp.JobMigrateDisk, hcp.JobMigrateVolume:
		st.VM.Power, st.VM.Snapshots, cmd.Storage = hcp.PowerStopped, nil, &hcp.StorageMigration{Class: "bulk", Pool: "nfs"}
	case hcp.JobMigrate:
		cmd.Migrate = &hcp.MigrateVM{From: "a", To: hcp.Seat{Host: "b"}}
	case hcp.JobMove:
		st.VM.Snapshots, cmd.Move = nil, &hcp.MoveVM{To: hcp.Site{Cluster: "other"}}
	case hcp.JobConfirmMove, hcp.JobRollBackMove, hcp.JobReconcileMove:
		st.VM.Counterpart = &hcp.Counterpart{Site: hcp.Site{Cluster: "other"}, IsSource: true}
	case hcp.JobCleanup:
		st.VM.Lifecycle, st.VM.CreateIntent = hcp.LifecycleError, true
		return c.Observe(st, Notice{Residue: true, Seen: &drivers.Observation{Ref: *st.VM.Ref}}, t0)
	}
	d, err := c.Accept(st, cmd, t0)
	if err != nil {
		t.Fatalf("%s: %v", kind, err)
	}
	return d
}

// OB13: vm.started, vm.stopped, vm.failed, resource.updated and resource.deleted had neither a trace ID nor a job.
func TestEveryEventOfAJobHasItsTraceIDAndJobID(t *testing.T) {
	seenTypes := map[hcp.EventType]bool{}
	for _, kind := range hcp.JobKinds() {
		for _, fails := range []bool{false, true} {
			c := newCore()
			d := beginJob(t, c, kind)
			job, events := d.State.Jobs[0], d.Commit.Events
			for d.State.Running != nil {
				run, steps := *d.State.Running, results(c, d.State)
				if fails && !run.Undo {
					steps = []saga.StepResult{{Index: run.Step, Result: saga.Result{Outcome: saga.Failed, NoRetry: true,
						Err: hcp.Errorf(hcp.CodeConflict, "missing", "the VM no longer exists")}}}
				} else if power, changes := job.PowerAfter(); changes && !run.Undo {
					steps[0].Result = steps[0].With(saga.Change{Power: power})
				}
				if d = c.Advance(d.State, run, steps, t0); d.Commit != nil {
					events = append(events, d.Commit.Events...)
				}
			}
			if job.Kind != kind || job.TraceID == "" && kind != hcp.JobCleanup || len(d.State.Jobs) > 0 {
				t.Fatalf("%s did not run to its end: %+v", kind, d.State.Jobs)
			}
			for _, e := range events {
				if seenTypes[e.Type] = true; e.Job != job.ID || e.TraceID != job.TraceID {
					t.Errorf("%s (fails: %t): %s has job %q and trace %q", kind, fails, e.Type, e.Job, e.TraceID)
				}
			}
		}
	}
	for _, typ := range []hcp.EventType{hcp.EventVMStarted, hcp.EventVMStopped, hcp.EventVMFailed, hcp.EventVMUnknown,
		hcp.EventResourceUpdated, hcp.EventResourceDeleted} {
		if !seenTypes[typ] {
			t.Errorf("no job caused %s", typ)
		}
	}
}

// OB13: a queued job that started because another was abandoned got the trace ID of that request.
func TestEventsOfACallAndOfTheNextJobKeepTheirOwnTraceIDs(t *testing.T) {
	c := newCore()
	st := beginJob(t, c, hcp.JobStop).State
	st = accept(t, c, st, hcp.Command{Verb: hcp.VerbStart, Call: hcp.Call{TraceID: "start"}})
	d, err := c.Accept(st, hcp.Command{Verb: hcp.VerbAbandon, Job: st.Jobs[0].ID, Call: hcp.Call{TraceID: "abandon"}}, t0)
	if err != nil {
		t.Fatal(err)
	}
	if e := d.Commit.Events; len(e) != 2 || e[0].TraceID != "abandon" || e[1].TraceID != "start" {
		t.Errorf("got %+v", e)
	}
	d, err = c.Accept(st, hcp.Command{Verb: hcp.VerbUpdate, Update: &hcp.UpdateVM{}, Call: hcp.Call{TraceID: "update"}}, t0)
	if err != nil {
		t.Fatal(err)
	}
	if e := d.Commit.Events; len(e) != 1 || e[0].TraceID != "update" || e[0].Job != "" {
		t.Errorf("an update during a job has %+v", e)
	}
}
