package libvirt_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// tracker writes whole MiB of one disk, and keeps a backup of it from what the driver delivers.
type tracker struct {
	exporter
	ctx    context.Context
	volume string
	device string         // in QEMU
	want   map[int64]byte // by MiB, without the zeros
	stored map[int64]byte
	point  string
	// compares has both the changes and the whole disk read.
	compares bool
}

func newTracker(t *testing.T, options map[string]string) *tracker {
	e := newExporter(t, options, func(*drivers.Spec) {})
	return &tracker{exporter: e, ctx: t.Context(), device: "virtio-disk0", want: map[int64]byte{}}
}

func (k *tracker) io(command string) {
	k.Helper()
	said := k.source.virsh(k.TB, "qemu-monitor-command", "--hmp", k.ref.ID,
		fmt.Sprintf(`qemu-io -d /machine/peripheral/%s/virtio-backend "%s"`, k.device, command))
	if strings.Contains(said, "rror") || strings.Contains(said, "failed") {
		k.Fatalf("%s: %s", command, said)
	}
}

func (k *tracker) write(mib int64, pattern byte) {
	k.Helper()
	k.want[mib] = pattern
	if pattern == 0 {
		delete(k.want, mib)
		k.io(fmt.Sprintf("write -z -u %dM 1M", mib))
	} else {
		k.io(fmt.Sprintf("write -P %d %dM 1M", pattern, mib))
	}
	k.io("flush")
}

// discardObject takes the first of the four MiB of an RBD object.
func (k *tracker) discardObject(mib int64) {
	k.Helper()
	maps.DeleteFunc(k.want, func(at int64, _ byte) bool { return at/4 == mib/4 })
	k.io(fmt.Sprintf("write -z -u %dM 4M", mib))
}

func (k *tracker) asking() context.Context {
	return drivers.WithRawRead(k.ctx, drivers.RawRead{TracksChanges: true, NeedsWhole: k.compares,
		Since: map[string]string{k.volume: k.point}})
}

func (k *tracker) beginTracked() {
	k.Helper()
	k.export.Volumes = []string{k.volume}
	k.repeat(func() (drivers.Task, error) {
		task, err := k.Driver.(drivers.LiveReader).BeginExport(k.asking(), tok(k.spec.VM, "begin"), k.ref, k.export)
		return task.Task, err
	}, drivers.NoteAlreadyThere)
}

// These stand for a number of MiB. Ceph rounds a discard to its objects.
const everything, anyChanges = -1, -2

// backUp requires that the driver delivers so many MiB, and that the backup then equals the disk.
func (k *tracker) backUp(when string, mib int) {
	k.Helper()
	ctx, want, read, isWhole := k.asking(), maps.Clone(k.want), 0, false
	receive := func(l drivers.DiskLayer) error {
		parts := l.Raw.Changes
		if parts == nil {
			parts, k.stored, isWhole = l.Raw.Read, map[int64]byte{}, true
		}
		k.point = l.Raw.Point
		if k.compares {
			k.must(l.Raw.Read(func(offset int64, data []byte) error {
				if offset%(1<<20) == 0 && data[0] != want[offset>>20] {
					return fmt.Errorf("the full read has %d at %d", data[0], offset)
				}
				return nil
			}), when)
		}
		return parts(func(offset int64, data []byte) error {
			for read += len(data); len(data) > 0; offset, data = offset+512, data[512:] {
				if offset%(1<<20) == 0 {
					k.stored[offset>>20] = data[0]
				}
				if bytes.Count(data[:512], []byte{k.stored[offset>>20]}) != 512 {
					return fmt.Errorf("the sector at %d differs from the rest of its MiB", offset)
				}
			}
			return nil
		})
	}
	if k.get(k.ref).Power == hcp.PowerStopped {
		k.must(k.Driver.(drivers.DiskReader).ReadDisk(ctx, tok(k.spec.VM, "read"), k.ref, k.volume, receive), when)
	} else {
		k.beginTracked()
		k.write(999, k.want[999]+1) // Every later backup of the changes has this MiB.
		k.must(k.Driver.(drivers.LiveReader).ReadExport(ctx, tok(k.spec.VM, "read"), k.ref, k.export, k.volume, receive), when)
		k.end()
	}
	maps.DeleteFunc(k.stored, func(_ int64, pattern byte) bool { return pattern == 0 })
	if isWhole != (mib == everything) || mib >= 0 && read != mib<<20 || !maps.Equal(k.stored, want) {
		k.Fatalf("%s, %d MiB were read instead of %d, and the backup has %v instead of %v", when, read>>20, mib, k.stored, want)
	}
}

// crash kills the VM's QEMU, which libvirt has started for this test.
func (k *tracker) crash() {
	k.Helper()
	name := k.source.virsh(k.TB, "domname", k.ref.ID)
	k.source.sh(k.TB, "sh", "-c", `kill -KILL "$(cat /run/libvirt/qemu/$0.pid)"`, strings.TrimSpace(name))
	eventually(k.TB, time.Minute, "the VM is off", func() bool { return k.get(k.ref).Power == hcp.PowerStopped })
}

func (k *tracker) grow(gib int) {
	k.Helper()
	k.succeed(k.Driver.(drivers.Resizer).GrowDisk(k.ctx, tok(k.spec.VM, "grow"), k.ref, gib))
}

// hasBitmaps needs a stopped VM.
func (k *tracker) hasBitmaps(want int) {
	k.Helper()
	info := k.source.sh(k.TB, "qemu-img", "info", "/var/lib/libvirt/hcp/"+string(k.spec.VM)+".qcow2")
	left := k.source.virsh(k.TB, "checkpoint-list", "--name", k.ref.ID) + k.source.virsh(k.TB, "list", "--name")
	if strings.Count(info, "hcp-point-") != want || strings.Contains(left, "hcp-point-") || strings.Contains(left, "hcp-sync-") {
		k.Fatalf("want %d bitmaps, but the host has %q and:\n%s", want, left, info)
	}
}

func TestOnlyChangesAreReadUnlessTheyAreInDoubt(t *testing.T) {
	k := newTracker(t, nil)
	k.write(1, 1)
	k.write(2, 2)
	k.backUp("at first", everything)
	k.write(2, 0)
	k.write(700, 3)
	k.backUp("after a write and a discard", 3)
	k.stop(k.spec, k.ref)
	k.backUp("after a stop", 1)
	k.backUp("without a change", 0)
	k.hasBitmaps(1)
	k.start(k.spec, k.ref)
	k.write(3, 4)
	k.backUp("after a start", 1)

	k.compares = true
	k.write(6, 7)
	k.backUp("with a full read", 2)
	k.stop(k.spec, k.ref)
	k.backUp("with a full read of a stopped VM", 1)
	k.start(k.spec, k.ref)
	k.compares = false

	k.beginTracked()
	k.end()
	k.backUp("after a backup that stored nothing", everything)

	k.stop(k.spec, k.ref)
	k.start(k.spec, k.ref)
	k.write(4, 5)
	k.crash()
	k.backUp("after a crash", everything)
	k.start(k.spec, k.ref)
	k.write(5, 6)
	k.crash()
	k.start(k.spec, k.ref)
	k.backUp("after a crash and a start", everything)
	k.backUp("after that", 1)
	k.stop(k.spec, k.ref)
	k.hasBitmaps(1)

	t.Log("QEMU does not grow a disk whose bitmap is incomplete.")
	k.start(k.spec, k.ref)
	k.crash()
	k.grow(k.spec.DiskGiB + 1)
	k.backUp("after a resize", everything)
	k.start(k.spec, k.ref)
	k.crash()
	k.start(k.spec, k.ref)
	k.grow(k.spec.DiskGiB + 2)
	k.backUp("after a live resize", everything)
}

// QEMU's bitmap does not mark what a shrink removes, so the backups kept that data.
func TestEverythingIsReadAfterAShrinkThatWasUndone(t *testing.T) {
	k := newTracker(t, nil)
	for _, c := range []struct{ isRunning, compares bool }{{false, false}, {true, false}, {true, true}} {
		k.write(1, 1)
		k.write(1000, 2)
		k.io("write -P 3 1010M 8M")
		for mib := range int64(8) {
			k.want[1010+mib] = 3
		}
		k.point, k.compares = "", false
		k.backUp("before the shrink", everything)
		k.stop(k.spec, k.ref)
		k.source.sh(t, "sh", "-ec", `qemu-img resize --shrink $0 1000M; qemu-img resize $0 $1; qemu-io -c 'write -P 3 1010M 8M' $0`,
			"/var/lib/libvirt/hcp/"+string(k.spec.VM)+".qcow2", fmt.Sprint(k.spec.DiskGiB, "G"))
		delete(k.want, 1000)
		if c.isRunning {
			k.start(k.spec, k.ref)
		}
		k.compares = c.compares
		k.backUp("after the shrink", everything)
		k.backUp("after that", anyChanges)
		if c.isRunning {
			k.stop(k.spec, k.ref)
		}
		k.hasBitmaps(1)
		k.start(k.spec, k.ref)
	}
}

func TestEverythingIsReadAfterARevertOrAMigration(t *testing.T) {
	k := newTracker(t, nil)
	snapshots := k.Driver.(drivers.Snapshotter)
	k.write(1, 1)
	k.succeed(snapshots.TakeSnapshot(k.ctx, tok(k.spec.VM, "snapshot"), k.ref, "early", true))
	early := maps.Clone(k.want)
	for name, before := range map[string]func(){
		"a revert":                 func() {},
		"a revert of a stopped VM": func() { k.stop(k.spec, k.ref) },
		"a revert after a crash":   func() { k.stop(k.spec, k.ref); k.start(k.spec, k.ref); k.crash() },
	} {
		k.write(1, 2)
		k.point = ""
		k.backUp("before "+name, everything)
		before()
		k.succeed(snapshots.RevertSnapshot(k.ctx, tok(k.spec.VM, "revert"), k.ref, "early"))
		k.want = maps.Clone(early)
		k.backUp("after "+name, everything)
	}
	k.succeed(snapshots.DeleteSnapshot(k.ctx, tok(k.spec.VM, "delete"), k.ref, "early"))
	k.backUp("after the snapshot's delete", 1)

	k.arrive(hcp.PowerRunning)
	k.backUp("after a live migration", everything)
	k.backUp("on the new host", 1)
	k.stop(k.spec, k.ref)
	k.arrive(hcp.PowerStopped)
	k.backUp("after a cold migration", everything)
	k.hasBitmaps(1)

	k.options = map[string]string{"track_changes": "false"}
	k.restart()
	k.backUp("without tracking", everything)
	k.hasBitmaps(0)
}

func TestOnlyChangesOfAnRBDImageAreRead(t *testing.T) {
	ceph := newCephLab(t)
	k := newTracker(t, map[string]string{"rbd_pools": "ceph"})
	volume := k.createRBDVolume()
	k.must(k.attach(k.spec, k.ref, volume), "attach")
	k.ctx, k.volume, k.device = k.with(volume), volume.Name, "virtio-disk1"
	hasSnapshots := func(want int) {
		t.Helper()
		if left := strings.Join(ceph.leftovers(t), " "); strings.Count(left, "@") != want {
			t.Fatalf("want %d snapshots, but the pool has %s", want, cmp.Or(left, "nothing"))
		}
	}
	k.write(3, 1)
	k.write(7, 2)
	k.backUp("at first", everything)
	k.write(7, 0) // This truncates an object, and the next line removes one.
	k.discardObject(0)
	k.write(100, 3)
	k.backUp("after a write and a discard", anyChanges)
	k.compares = true
	k.backUp("with a full read", anyChanges)
	k.compares = false
	k.write(3, 4)
	k.stop(k.spec, k.ref)
	k.backUp("after a stop", anyChanges)
	k.backUp("without a change", 0)
	hasSnapshots(1)
	k.succeed(k.Driver.(drivers.DiskManager).GrowVolume(k.ctx, tok(k.spec.VM, "grow"), k.ref, volume.Name, 2))
	k.backUp("after a resize", everything)

	k.options["track_changes"] = "false"
	k.restart()
	k.backUp("without tracking", everything)
	hasSnapshots(0)
	_, err := k.Delete(k.ctx, tok(k.spec.VM, "delete"), k.ref)
	k.must(err, "delete the VM")
	k.deleteVolume(volume)
}

// Unlike QEMU's bitmap, Ceph's difference has what a shrink has removed, also from the parent of a clone.
func TestAnRBDImageIsRightAfterAShrinkThatWasUndone(t *testing.T) {
	ceph := newCephLab(t)
	k := newTracker(t, map[string]string{"rbd_pools": "ceph"})
	volume := k.createRBDVolume()
	k.must(k.attach(k.spec, k.ref, volume), "attach")
	k.ctx, k.volume, k.device = k.with(volume), volume.Name, "virtio-disk1"
	for _, mib := range []int64{1, 500, 900, 903, 1000} {
		k.write(mib, 1)
	}
	k.stop(k.spec, k.ref)
	image := "vms/" + strings.Fields(ceph.leftovers(t)[0])[0]
	shrinkAndGrow := func(mib int64) {
		ceph.Exec(t, "sh", "-ec", `rbd resize --no-progress --allow-shrink -s $1 $0; rbd resize --no-progress -s 1G $0`, image, fmt.Sprint(mib))
		maps.DeleteFunc(k.want, func(at int64, _ byte) bool { return at >= mib })
	}
	k.backUp("at first", everything)
	shrinkAndGrow(902)
	k.backUp("after a shrink", anyChanges)

	ceph.Exec(t, "sh", "-ec", `rbd mv $0 vms/parent; rbd snap create vms/parent@base
		rbd clone --rbd_default_clone_format=2 vms/parent@base $0`, image)
	k.backUp("as a clone", everything)
	shrinkAndGrow(400)
	k.backUp("after a shrink of the clone", anyChanges)
	k.backUp("after that", 0)

	_, err := k.Delete(k.ctx, tok(k.spec.VM, "delete"), k.ref)
	k.must(err, "delete the VM")
	k.deleteVolume(volume)
	ceph.Exec(t, "sh", "-ec", "rbd snap purge vms/parent; rbd rm vms/parent")
}
