package libvirt_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// An order that outlasts a call must not end as "outcome unknown": large memories take
// minutes to write.
func TestALongOrderBecomesATask(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	s := l.spec(hcp.FirmwareBIOS)
	ref := l.create(s)
	g := newGate(t, one.socket())
	release := make(chan struct{})
	g.set(func() { g.held, g.release = procSnapshot, release })
	far, other := openAt(t, 6*time.Second, socketURI(one.name, g.path), nil), l.Driver

	task, err := far.(drivers.Snapshotter).TakeSnapshot(t.Context(), tok(s.VM, "snapshot"), ref, "long", false)
	l.must(err, "snapshot")
	if task.Done || task.Ref.ID == "" {
		t.Fatalf("a snapshot that is not done gave %+v", task)
	}
	state := func(d drivers.Driver) drivers.TaskState {
		st, err := d.Poll(t.Context(), task.Ref)
		l.must(err, "poll")
		return st.State
	}
	if now := state(far); now != drivers.TaskRunning {
		t.Errorf("the task is %s", now)
	}
	if now := state(other); now != drivers.TaskLost { // as after a restart of HCP
		t.Errorf("to another process the task is %s", now)
	}
	close(release)
	eventually(t, time.Minute, "the task ends", func() bool { return state(far) == drivers.TaskDone })
	task, err = other.(drivers.Snapshotter).TakeSnapshot(t.Context(), tok(s.VM, "snapshot"), ref, "long", false)
	if err != nil || task.Note != drivers.NoteAlreadyThere {
		t.Errorf("the same snapshot after a restart: %+v %v", task, err)
	}
}

// snapshotUnderWay begins to write the memory of a running machine. Whatever happens
// to libvirtd then, settle takes the same snapshot again and reverts to it.
func (l lab) snapshotUnderWay(p peer, s drivers.Spec, ref hcp.ProviderRef) (settle func()) {
	l.Helper()
	snaps, ended := l.Driver.(drivers.Snapshotter), make(chan struct{})
	take := func() error {
		task, err := snaps.TakeSnapshot(l.Context(), tok(s.VM, "snapshot"), ref, "cut", true)
		if err == nil && !task.Done {
			return busy
		}
		return err
	}
	go func() { defer close(ended); _ = take() }()
	eventually(l.TB, time.Minute, "the host is at work", func() bool {
		select {
		case <-ended:
			return true
		default:
			return !strings.Contains(p.virsh(l.TB, "domjobinfo", ref.ID), "None")
		}
	})
	return func() {
		l.Helper()
		<-ended
		eventually(l.TB, time.Minute, "the snapshot is taken", func() bool { return take() == nil })
		_, err := snaps.RevertSnapshot(l.Context(), tok(s.VM, "revert"), ref, "cut")
		l.must(err, "revert to a snapshot whose first try was cut")
		if o := l.get(ref); o.Power != hcp.PowerRunning {
			l.Fatalf("after the revert the machine is %s", o.Power)
		}
	}
}

var busy = hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "it is under way")
