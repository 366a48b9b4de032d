package proxmox_test

import (
	"context"
	"path"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func (l *lab) discardVolume(r drivers.VolumeRecord) {
	l.Helper()
	unwanted := l.withRecord(drivers.VolumeRecord{Name: r.Name, Storage: r.Storage, IsUnwanted: true})
	l.finish(l.DeleteVolume(unwanted, tok(r.Home), hcp.ProviderRef{}, r.Name))
}

// migrateVolume moves a detached volume off the cordoned node pve1, and returns its new record.
func (l *lab) migrateVolume(r drivers.VolumeRecord, pool string) drivers.VolumeRecord {
	l.Helper()
	to, err := l.PlaceVolume(l.Context(), drivers.VolumePlacement{Pool: pool, SizeGiB: 1, From: r.Storage, Cordoned: []string{"pve1"}})
	ok(l, err)
	l.repeat(drivers.NoteAlreadyThere, func(ctx context.Context) (drivers.Task, error) {
		return l.CopyVolumeTo(ctx, tok(r.Home), r.Name, r.Storage, to)
	})
	l.discardVolume(r)
	r.Storage = to
	return r
}

func TestAVolumeKeepsItsNameOnEveryStorageType(t *testing.T) {
	l := newSSHLab(t)
	r := l.volumeIn("pve1/local-lvm")
	name := strings.TrimPrefix(l.dataVolumes()[0], "local-lvm:")
	for _, c := range []struct{ kind, extension string }{{"nfs", ".qcow2"}, {"rbd", ""}, {"lvm", ".qcow2"}, {"zfspool", ""}} {
		l.control("add_storage", object{"name": c.kind, "type": c.kind, "shared": c.kind != "zfspool"})
		r = l.migrateVolume(r, c.kind)
		got := l.dataVolumes()
		if len(got) != 1 || path.Base(strings.TrimPrefix(got[0], c.kind+":")) != name+c.extension {
			t.Fatalf("on %s, the volumes are %q", c.kind, got)
		}
	}
}

func TestACopyIsPlacedWhereOneNodeReachesBothStorages(t *testing.T) {
	l := newSSHLab(t)
	l.control("add_storage", object{"name": "zfs", "type": "zfspool"})
	l.control("add_storage", object{"name": "far", "type": "nfs", "shared": true, "nodes": []string{"pve3"}})
	for pool, want := range map[string]string{"shared": "shared", "zfs": "pve2/zfs", "local-lvm": "pve2/local-lvm", "far": ""} {
		got, err := l.PlaceVolume(t.Context(), drivers.VolumePlacement{Pool: pool, SizeGiB: 1, From: "pve2/local-lvm"})
		if want == "" {
			l.refuse(err, hcp.CodeConflict, drivers.ReasonCannotMigrate)
		} else if got != want {
			t.Errorf("in %s, the copy goes to %q (%v), want %s", pool, got, err, want)
		}
	}
}

func TestAVolumeInASnapshotIsNotCopiedAndTheRollbackSucceeds(t *testing.T) {
	l := newSSHLab(t)
	vm, ref := l.localVM()
	l.addVolume(vm, ref, "data")
	w := l.wire(t)
	w.exit(w.do("POST", "/nodes/pve1/qemu/"+ref.ID+"/snapshot", "snapname=before"))
	l.finish(l.DetachVolume(t.Context(), tok(vm), ref, "data"))
	_, err := l.CopyVolumeTo(t.Context(), tok(vm), "data", "pve1/local-lvm", "shared")
	l.refuse(err, hcp.CodeConflict, "in_snapshot")
	l.discardVolume(drivers.VolumeRecord{Name: "data", Home: vm, Storage: "shared"})
	if got := l.dataVolumes(); len(got) != 1 {
		t.Errorf("the volumes are %q, want only the source", got)
	}
}

// qemu-img exits with 0 if only its last flush fails. The incomplete copy was published, and its source was then deleted.
func TestACopyThatTheStorageCannotFlushFails(t *testing.T) {
	l := newSSHLab(t)
	r := l.volumeIn("pve1/local-lvm")
	l.control("storage", object{"name": "shared", "fails_flush": true})
	task, err := l.CopyVolumeTo(t.Context(), tok(r.Home), r.Name, r.Storage, "shared")
	l.refuse(l.over(l.Driver, task, err), hcp.CodeNoCapacity, "no_room")
}

// A copy reported no progress, so the step timeout ended a large one that was advancing.
func TestAVolumeCopyReportsItsProgress(t *testing.T) {
	l := newSSHLab(t)
	r := l.volumeIn("pve1/local-lvm")
	l.control("hold_copies", object{"held": true})
	task, err := l.CopyVolumeTo(t.Context(), tok(r.Home), r.Name, r.Storage, "shared")
	ok(t, err)
	l.until(func() bool {
		status, err := l.Poll(t.Context(), task.Ref)
		return err == nil && status.State == drivers.TaskRunning && status.Progress == 50
	})
	l.control("hold_copies", object{})
	l.finish(task, nil)
}
