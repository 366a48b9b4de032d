package proxmox_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestASnapshotThatBrokeOffIsToldAndRemoved(t *testing.T) {
	// A worker that died left the machine locked and the snapshot in preparation. To
	// the next try it looked as if the snapshot were there.
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	oob := func(verb, name string) {
		_, err := l.ctl.OOB(t.Context(), simapi.OOBRequest{Verb: verb, VM: ref.ID, Name: name})
		ok(t, err)
	}
	verbs := map[string]func() (drivers.Task, error){
		"take":   func() (drivers.Task, error) { return l.TakeSnapshot(t.Context(), tok(spec.VM), ref, "snap_1", false) },
		"revert": func() (drivers.Task, error) { return l.RevertSnapshot(t.Context(), tok(spec.VM), ref, "snap_1") },
		"delete": func() (drivers.Task, error) { return l.DeleteSnapshot(t.Context(), tok(spec.VM), ref, "snap_1") },
	}
	oob("crash_snapshot", "snap_1")
	for _, do := range verbs {
		_, err := do()
		l.refuse(err, hcp.CodeProviderUnavailable, "busy")
	}
	for _, op := range []simapi.Op{simapi.OpSnapshot, simapi.OpRevert, simapi.OpDeleteSnapshot} {
		if n, err := l.ctl.Count(t.Context(), op); err != nil || n.Calls != 0 {
			t.Errorf("%s was sent %d times to a locked machine: %v", op, n.Calls, err)
		}
	}
	oob("unlock", "") // an operator did it
	for _, what := range []string{"take", "revert"} {
		_, err := verbs[what]()
		l.refuse(err, hcp.CodeConflict, "snapshot_broken")
	}
	for _, what := range []string{"delete", "take"} {
		task, err := verbs[what]()
		ok(t, l.over(l.Driver, task, err))
	}
	list, err := l.Snapshots(t.Context(), ref)
	if err != nil || len(list) != 1 || !list[0].IsWhole || !list[0].IsCurrent {
		t.Errorf("the snapshots are %+v: %v", list, err)
	}
}

func TestTheNameOfASnapshotIsOneThatProxmoxTakes(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	spec, ref := l.made()
	for _, name := range []string{"", "a", "current", "pending", "1st", "my snapshot", "a/b", "../config", "ab-c"} {
		_, err := l.TakeSnapshot(t.Context(), tok(spec.VM), ref, name, false)
		l.refuse(err, hcp.CodeInternal, "invalid_name")
	}
}
