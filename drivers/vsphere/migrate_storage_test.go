package vsphere_test

import (
	"strings"
	"testing"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

func (l *lab) migrateDisks(vm hcp.VMID, ref hcp.ProviderRef, pool string) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyThere, func() (drivers.Task, error) { return l.MigrateDisks(l.Context(), tok(vm), ref, pool) })
}

// wantFilesOn requires that the VM's configuration and its boot disk are in one directory of the datastore.
func (l *lab) wantFilesOn(spec drivers.Spec, ref hcp.ProviderRef, datastore string) {
	l.Helper()
	admin := l.asAdmin(spec, ref)
	_, boot := admin.firstDisk()
	directory, _, _ := strings.Cut(admin.configInfo().Files.VmPathName, "/")
	if !strings.HasPrefix(directory, "["+datastore+"]") || !strings.HasPrefix(boot.FileName, directory+"/") {
		l.Fatalf("the VM is in %s and has the disk %s, want both on %s", directory, boot.FileName, datastore)
	}
}

func (l *lab) wantCause(err error, text string) {
	l.Helper()
	l.refuse(err, hcp.CodeConflict, drivers.ReasonCannotMigrate)
	if e := hcp.AsError(err); !strings.Contains(e.Err.Error(), text) || strings.Contains(e.Message, "this host") {
		l.Errorf("got %v, want the obstacle %q", err, text)
	}
}

func (l *lab) snapshotAsAdmin(spec drivers.Spec, ref hcp.ProviderRef) {
	l.Helper()
	task, err := l.asAdmin(spec, ref).vm.CreateSnapshot(l.Context(), "before", "", false, false)
	ok(l, err)
	l.do(drivers.Task{Ref: hcp.TaskRef{ID: task.Reference().Value}}, nil)
}

func TestDiskMigrationNamesItsObstacles(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.start(spec, ref)
	wantObstacle := func(pool, text string) {
		t.Helper()
		l.wantCause(l.CheckDiskMigration(t.Context(), spec.VM, ref, pool), text)
		l.wantCause(l.errOf(l.MigrateDisks(t.Context(), tok(spec.VM), ref, pool)), text)
	}
	wantObstacle("", "names no datastore")

	l.control("vmotion", map[string]any{"unlicensed": true})
	wantObstacle(otherDatastore, "VMotionNotLicensed")
	l.control("vmotion", map[string]any{})

	restore := l.lack("Datastore.AllocateSpace", "Datastores")
	wantObstacle(otherDatastore, "Datastore.AllocateSpace on datastore "+otherDatastore)
	restore()

	l.control("datastore", map[string]any{"name": otherDatastore, "free_gib": 1})
	l.refuse(l.CheckDiskMigration(t.Context(), spec.VM, ref, l.peer.Pod), hcp.CodeNoCapacity, "no_room")
	l.control("datastore", map[string]any{"name": otherDatastore, "free_gib": 100})

	l.snapshotAsAdmin(spec, ref)
	wantObstacle(otherDatastore, "delete its snapshots")

	host, away := l.hostsOf(ref)
	l.control("local_datastores", map[string]any{"keep": l.peer.Datastore})
	wantObstacle("local-"+away, host+" has not mounted")
	l.wantFilesOn(spec, ref, l.peer.Datastore)
}

func TestRunningDiskMigrationIsResumedOrCanceled(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	l.start(spec, ref)
	ok(t, l.ctl.HangTask(t.Context(), simapi.OpMigrate, 1))
	first, err := l.MigrateDisks(t.Context(), tok(spec.VM), ref, otherDatastore)
	ok(t, err)
	again, err := l.open(nil).MigrateDisks(t.Context(), tok(spec.VM), ref, otherDatastore)
	ok(t, err)
	if status, err := l.Poll(t.Context(), again.Ref); err != nil || again.Ref != first.Ref || status.Progress != 50 {
		t.Fatalf("after a restart, the task is %+v with %+v (%v), want %+v", again, status, err, first)
	}
	l.repeat(drivers.NoteAlreadyAbsent, func() (drivers.Task, error) {
		return l.AbortDiskMigration(t.Context(), tok(spec.VM), ref, otherDatastore)
	})
	l.wantFilesOn(spec, ref, l.peer.Datastore)
}

func TestDiskMigrationMovesOnlyTheOwnedDisksAndKeepsOwningThem(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, withDevices)
	spec, ref := l.made()
	l.do(l.CreateVolume(t.Context(), tok(spec.VM), ref, dataVolume, 1))
	l.do(l.AttachVolume(t.Context(), tok(spec.VM), ref, dataVolume))
	admin := l.asAdmin(spec, ref)
	foreign := admin.addDisk(0, "")
	seed := admin.advanced("guestinfo.metadata")

	for _, datastore := range []string{otherDatastore, l.peer.Datastore, otherDatastore} {
		l.migrateDisks(spec.VM, ref, datastore)
		l.wantFilesOn(spec, ref, datastore)
	}
	l.wantVolumeOn(drivers.VolumeRecord{Name: dataVolume, Home: spec.VM}, l.peer.Datastore)
	if got := admin.advanced("guestinfo.metadata"); got == nil || got != seed {
		t.Errorf("the seed is %v, want %v", got, seed)
	}
	var log string
	for _, device := range admin.configInfo().Hardware.Device {
		if backing, is := device.GetVirtualDevice().Backing.(*types.VirtualSerialPortFileBackingInfo); is {
			log = backing.FileName
		}
	}
	if !strings.HasPrefix(log, "["+otherDatastore+"]") {
		t.Errorf("the boot log is %q", log)
	}
	l.do(l.GrowDisk(t.Context(), tok(spec.VM), ref, 3))
	_, away := l.hostsOf(ref)
	l.migrate(spec.VM, ref, away)
	admin.deleteKeeps(foreign)
}

func TestDiskMigrationRecordsTheDisksOfAnEarlierReleaseFirst(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	admin := l.asAdmin(spec, ref)
	admin.dropRecord()
	l.migrateDisks(spec.VM, ref, otherDatastore)
	if record, _ := admin.advanced("hcp.owned_disks").(string); !strings.Contains(record, otherDatastore) {
		t.Errorf("the record is %q", record)
	}
	admin.deleteKeeps()
}

func TestDiskMigrationRefusesToLoseTrackOfADisk(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	admin := l.asAdmin(spec, ref)
	boot, backing := admin.firstDisk()
	admin.addDisk(0, backing.Uuid)
	l.wantCause(l.CheckDiskMigration(t.Context(), spec.VM, ref, otherDatastore), "no UUID of its own")
	admin.change(boot, types.VirtualDeviceConfigSpecOperationRemove, "")
	l.wantCause(l.CheckDiskMigration(t.Context(), spec.VM, ref, otherDatastore), "does not own")
}

func TestVolumeMigrationNamesItsObstacles(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec, ref := l.made()
	r := l.independent(l.peer.Datastore)
	place := func(from, pool string) (string, error) {
		return l.PlaceVolume(t.Context(), drivers.VolumePlacement{From: from, Pool: pool, SizeGiB: 2})
	}
	copyIt := func(name, to string) error {
		return l.errOf(l.CopyVolumeTo(t.Context(), tok(r.Home), name, l.peer.Datastore, to))
	}
	l.refuse(copyIt(r.Name, l.peer.Datastore), hcp.CodeConflict, "already_in_state")
	if err := copyIt("missing", otherDatastore); !hcp.IsCode(err, hcp.CodeNotFound) {
		t.Errorf("the copy of a missing volume gave %v", err)
	}

	l.control("datastore", map[string]any{"name": otherDatastore, "free_gib": 1})
	l.refuse(copyIt(r.Name, otherDatastore), hcp.CodeNoCapacity, "no_room")
	if storage, err := place(otherDatastore, l.peer.Pod); err != nil || storage != otherDatastore {
		t.Errorf("a volume that is in the full pool is placed on %q (%v)", storage, err)
	}
	l.control("datastore", map[string]any{"name": otherDatastore, "free_gib": 100})

	restore := l.lack("Datastore.FileManagement", "Datastores")
	_, err := place(l.peer.Datastore, otherDatastore)
	l.wantCause(err, "Datastore.FileManagement")
	restore()

	l.do(l.AttachVolume(l.records(r), tok(spec.VM), ref, r.Name))
	l.snapshotAsAdmin(spec, ref)
	l.do(l.DetachVolume(l.records(r), tok(spec.VM), ref, r.Name))
	l.refuse(copyIt(r.Name, otherDatastore), hcp.CodeConflict, "in_snapshot")

	l.control("local_datastores", map[string]any{"keep": l.peer.Datastore})
	_, err = place("local-"+l.peer.Hosts[0], "local-"+l.peer.Hosts[1])
	l.wantCause(err, "shared datastore first")
	_, err = l.PlaceVolume(t.Context(),
		drivers.VolumePlacement{From: "local-" + l.peer.Hosts[0], Pool: l.peer.Datastore, Cordoned: l.peer.Hosts[:1]})
	ok(t, err)
}
