package vm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// runAll completes every job, and returns their kinds and states in the order of their ends.
func runAll(c *Core, st State, now time.Time) (ends []string) {
	for st.Running != nil {
		d := c.Advance(st, *st.Running, results(c, st), now)
		for _, job := range d.Done {
			ends = append(ends, job.Kind.Word()+" "+string(job.State))
		}
		st = d.State
	}
	return ends
}

// CV6: a delete cancelled the VM's backup, and both were lost.
func TestADeleteWaitsForTheCopiesThatOutliveTheVM(t *testing.T) {
	copies := append(copyingCommands()[:2:2], hcp.Command{Verb: hcp.VerbHoldForClone, Clone: "vm_clone"})
	for _, cmd := range copies {
		for last, way := range map[string]hcp.DeleteVM{"delete": {}, "bin": {Retention: time.Hour}} {
			c := newCore()
			st := accept(t, c, stoppedWithDisk(), cmd)
			st = accept(t, c, st, hcp.Command{Verb: hcp.VerbStart})
			st = accept(t, c, st, hcp.Command{Verb: hcp.VerbDelete, Delete: &way})
			if len(st.Jobs) != 2 || st.Jobs[0].Cancel != nil {
				t.Fatalf("%s and %s: the jobs are %+v", cmd.Verb, last, st.Jobs)
			}
			if warnings := st.Jobs[1].View().Warnings; len(warnings) != 1 || !strings.Contains(warnings[0], string(st.Jobs[0].ID)) {
				t.Errorf("%s and %s: the warnings are %q", cmd.Verb, last, warnings)
			}
			want := []string{hcp.JobKind(cmd.Verb).Word() + " succeeded", last + " succeeded"}
			if got := runAll(c, st, t0); !slices.Equal(got, want) {
				t.Errorf("the jobs ended as %q, want %q", got, want)
			}
		}
	}
}

// CV6: a capture needs the stop before it.
func TestADeleteKeepsTheStopBeforeACopy(t *testing.T) {
	c, st := newCore(), stoppedWithDisk()
	st.VM.Power = hcp.PowerRunning
	for _, cmd := range []hcp.Command{{Verb: hcp.VerbStop}, copyingCommands()[1], {Verb: hcp.VerbDelete}} {
		st = accept(t, c, st, cmd)
	}
	if got, want := runAll(c, st, t0), []string{"stop succeeded", "capture succeeded", "delete succeeded"}; !slices.Equal(got, want) {
		t.Errorf("the jobs ended as %q, want %q", got, want)
	}
}

// CV6: a job that was queued behind a long copy had no time left when its turn came.
func TestADeleteBehindALongBackupHasTimeToRun(t *testing.T) {
	c := newCore()
	st := accept(t, c, accept(t, c, stoppedWithDisk(), copyingCommands()[0]), hcp.Command{Verb: hcp.VerbDelete})
	now := t0
	for percent := 1; percent <= 30; percent++ {
		now = now.Add(10 * time.Minute)
		st = poll(c, st, saga.Result{Outcome: saga.Again, After: time.Second, Progress: percent}, now)
	}
	for st.Jobs[0].Kind == hcp.JobBackup {
		st = c.Advance(st, *st.Running, results(c, st), now).State
	}
	if left := st.Jobs[0].Current().Deadline.Sub(now); st.Last.State != hcp.JobSucceeded || left < 20*time.Minute {
		t.Errorf("the backup is %s, and the delete has %s left", st.Last.State, left)
	}
}

// CV6: a delete that had waited for a backup also ran after that had failed.
func TestWhatWaitsForABackupFailsWithIt(t *testing.T) {
	const volume, snapshot = hcp.VolumeID("vol_data"), hcp.SnapshotID("snap_old")
	backup := hcp.Command{Verb: hcp.VerbBackup, Backup: &hcp.Backup{Disks: []hcp.BackupDisk{{Name: "boot"}, {Name: "data", Volume: volume}}}}
	for name, cmd := range map[string]hcp.Command{
		"delete":        {Verb: hcp.VerbDelete},
		"bin":           {Verb: hcp.VerbDelete, Delete: &hcp.DeleteVM{Retention: time.Hour}},
		"delete_volume": {Verb: hcp.VerbDeleteVolume, Volume: &hcp.VolumeWish{ID: volume}},
		"revert":        {Verb: hcp.VerbRevert, Snapshot: &hcp.SnapshotVM{ID: snapshot}},
	} {
		c, st := newCore(), stoppedWithDisk()
		st.VM.Power, st.VM.Desired.Power = hcp.PowerRunning, hcp.PowerRunning
		st.VM.Volumes = []hcp.Volume{{ID: volume, Name: "data", SizeGiB: 1, State: hcp.VolumeDetached}}
		st.VM.Snapshots = []hcp.Snapshot{{ID: snapshot, Name: "old", State: hcp.SnapshotReady, Flavor: st.VM.Flavor, Volumes: &[]hcp.VolumeID{}}}
		st = accept(t, c, accept(t, c, st, backup), cmd)
		copying := st.Jobs[0].ID
		full := saga.Result{Outcome: saga.Failed, NoRetry: true, Err: hcp.Errorf(hcp.CodeConflict, "full", "the target is full")}
		d := c.Advance(st, *st.Running, []saga.StepResult{{Index: st.Running.Step, Result: full}}, t0)
		for d.State.Running != nil {
			d = c.Advance(d.State, *d.State.Running, results(c, d.State), t0)
		}
		job, vm := d.Done[len(d.Done)-1], d.State.VM
		if job.Kind.Word() != name || job.State != hcp.JobFailed || job.Error.Reason != hcp.ReasonCopyFailed {
			t.Fatalf("%s: the last job is %+v", name, job)
		}
		if text := job.Error.Message; !strings.Contains(text, string(copying)) || !strings.Contains(text, "the target is full") {
			t.Errorf("%s: the error is %q", name, text)
		}
		if vm.State() != hcp.StateRunning || vm.Desired.Power != hcp.PowerRunning || vm.Bin != nil || len(vm.Volumes) != 1 {
			t.Errorf("%s: the VM is %+v", name, vm)
		}
		if got, want := runAll(c, accept(t, c, d.State, cmd), t0), []string{name + " succeeded"}; !slices.Equal(got, want) {
			t.Errorf("the repeated request ended as %q, want %q", got, want)
		}
	}
}
