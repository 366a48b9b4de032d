package proxmox_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func (l *lab) migrateDisks(vm hcp.VMID, ref hcp.ProviderRef, pool string) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyThere, func(ctx context.Context) (drivers.Task, error) { return l.MigrateDisks(ctx, tok(vm), ref, pool) })
}

func (l *lab) abortDiskMigration(vm hcp.VMID, ref hcp.ProviderRef) {
	l.Helper()
	l.repeat(drivers.NoteAlreadyAbsent, func(ctx context.Context) (drivers.Task, error) {
		return l.AbortDiskMigration(ctx, tok(vm), ref, "shared")
	})
}

// heldDiskMigration starts a copy to the shared storage that hangs at the given progress. Another HCP node then takes over.
func (l *lab) heldDiskMigration(vm hcp.VMID, ref hcp.ProviderRef, progress int) drivers.Task {
	l.Helper()
	ok(l, l.ctl.HangTask(l.Context(), simapi.OpMigrate, 1))
	task, err := l.MigrateDisks(l.Context(), tok(vm), ref, "shared")
	ok(l, err)
	l.Driver = l.open(nil)
	l.until(func() bool {
		status, err := l.Poll(l.Context(), task.Ref)
		return err == nil && status.Progress == progress
	})
	return task
}

// deleteLeaving deletes the stopped VM, and checks that it reports nothing and which volumes with its VMID remain.
func (l *lab) deleteLeaving(vm hcp.VMID, ref hcp.ProviderRef, want ...string) {
	l.Helper()
	l.finish(l.Delete(drivers.WithKeptDisks(l.Context(), func(disks []string) error {
		l.Errorf("the delete keeps %q", disks)
		return nil
	}), tok(vm), ref))
	if got := l.volumesOf(ref); !slices.Equal(got, want) {
		l.Errorf("the volumes %q remain, want %q", got, want)
	}
}

func TestANodeWithALinkedCloneAndALocalVolumeCanBeDrained(t *testing.T) {
	image, _ := smallDisk(t, "image")
	l := newSSHLab(t)
	vm, ref := l.cloneOn("dir")
	l.addVolume(vm, ref, "data")
	l.oob("start", ref)
	err := l.CheckMigration(t.Context(), vm, ref, "pve3")
	l.refuse(err, hcp.CodeConflict, drivers.ReasonCannotMigrate)
	l.expectCause(err, "linked clone", "hcpctl vm migrate VM --storage-class CLASS", "hcpctl volume migrate VOLUME --storage-class CLASS")

	l.migrateDisks(vm, ref, "shared")
	l.refuse(l.CheckMigration(t.Context(), vm, ref, "pve3"), hcp.CodeConflict, drivers.ReasonCannotMigrate)
	l.oob("stop", ref)
	l.finish(l.DetachVolume(t.Context(), tok(vm), ref, "data"))
	moved := l.migrateVolume(drivers.VolumeRecord{Name: "data", Home: vm, Storage: "pve1/disks"}, "shared")
	l.finish(l.AttachVolume(l.withRecord(moved), tok(vm), ref, "data"))

	ok(t, l.CheckMigration(l.withRecord(moved), vm, ref, "pve3"))
	l.migrate(vm, ref, "pve3")
	l.expectWholeOn(t, ref, "pve3")
	l.expectDisk(vm, ref, drivers.BootDisk, image)
}

func TestFirmwareStateAndTheCloudInitDriveMigrateWithTheBootDisk(t *testing.T) {
	for storageType, extension := range map[string]string{"nfs": ".qcow2", "lvm": ".qcow2", "zfspool": "", "rbd": ""} {
		t.Run(storageType, func(t *testing.T) {
			l := newLab(t, proxmoxtest.Options{}, withOptions("seed_storage", "none"))
			l.control("add_storage", object{"name": "new", "type": storageType})
			spec, ref := l.vmWith(func(s *drivers.Spec) {
				secureBoot(s)
				s.Image, s.TPM = strconv.Itoa(l.peer.LocalOnly), true
			})
			l.migrateDisks(spec.VM, ref, "new")
			config := l.configOf(t, ref)
			for _, key := range []string{"scsi0", "efidisk0", "tpmstate0", "ide2"} {
				volume, _, _ := strings.Cut(config[key], ",")
				if !strings.HasPrefix(volume, "new:") || key != "ide2" && !strings.HasSuffix(volume, extension) {
					t.Errorf("%s is %s", key, config[key])
				}
			}
			if strings.Contains(config["description"], "hcp-moving-disk") {
				t.Errorf("the notes are %q", config["description"])
			}
			l.deleteLeaving(spec.VM, ref)
		})
	}
}

func TestTheCloudInitDriveOfARunningVMLeavesNoSource(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, withOptions("seed_storage", "none"))
	vm, ref := l.localVM()
	l.oob("start", ref)
	l.migrateDisks(vm, ref, "shared")
	if got := l.volumesOf(ref); len(got) != 1 || !strings.HasPrefix(got[0], "shared:") {
		t.Errorf("the VM's other volumes are %q, want only the new cloud-init drive", got)
	}
}

// A disk with a serial number from its template is recorded by its volume ID, which the task changes.
func TestTheDiskRecordHoldsWhereverADiskMigrationEnds(t *testing.T) {
	for name, interrupt := range map[string]func(*lab, hcp.VMID, hcp.ProviderRef){
		"at its end": func(l *lab, vm hcp.VMID, ref hcp.ProviderRef) { l.migrateDisks(vm, ref, "shared") },
		"after the task": func(l *lab, vm hcp.VMID, ref hcp.ProviderRef) {
			l.finish(l.MigrateDisks(l.Context(), tok(vm), ref, "shared"))
			l.refuse(l.CheckDiskMigration(l.Context(), vm, ref, "shared"), hcp.CodeConflict, "already_in_state")
		},
		"before the source is deleted": func(l *lab, vm hcp.VMID, ref hcp.ProviderRef) {
			l.oob("leave_copies", ref)
			l.finish(l.MigrateDisks(l.Context(), tok(vm), ref, "shared"))
		},
		"with a lost request": func(l *lab, vm hcp.VMID, ref hcp.ProviderRef) {
			l.control("lose_answer", object{"op": simapi.OpMigrate, "answer": 596})
			_, err := l.MigrateDisks(l.Context(), tok(vm), ref, "shared")
			l.refuse(err, hcp.CodeOutcomeUnknown, "connection_lost")
			l.migrateDisks(vm, ref, "shared")
		},
		"with an abort": func(l *lab, vm hcp.VMID, ref hcp.ProviderRef) {
			l.heldDiskMigration(vm, ref, 50)
			l.abortDiskMigration(vm, ref)
			ok(l, l.CheckDiskMigration(l.Context(), vm, ref, "shared"))
		},
		"with a killed task": func(l *lab, vm hcp.VMID, ref hcp.ProviderRef) {
			task := l.heldDiskMigration(vm, ref, 50)
			l.oob("kill_move", ref)
			l.refuse(l.over(l, task, nil), hcp.CodeOutcomeUnknown, "interrupted")
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, proxmoxtest.Options{}, nil)
			l.setConfig(t, l.peer.LocalOnly, "scsi0=local-lvm:base-9001-disk-0,serial=template")
			vm, ref := l.localVM()
			earlier := "vm-" + ref.ID + "-disk-0.qcow2" // It was kept from an earlier VM with this VMID.
			l.wire(t).do("POST", "/nodes/pve1/storage/shared/content", "vmid="+ref.ID, "size=1G", "filename="+earlier)
			if notes := l.configOf(t, ref)["description"]; !strings.Contains(notes, "volumes=scsi0:local-lvm:") {
				t.Fatalf("the notes are %q", notes)
			}
			interrupt(l, vm, ref)
			l.Driver = l.open(nil)
			l.deleteLeaving(vm, ref, "shared:"+ref.ID+"/"+earlier)
		})
	}
}

func TestADiskMigrationIsNotStoppedWhileItSwitchesToTheCopy(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	vm, ref := l.localVM()
	l.oob("start", ref)
	l.oob("switch_drive", ref)
	l.heldDiskMigration(vm, ref, 99)
	task, err := l.AbortDiskMigration(t.Context(), tok(vm), ref, "shared")
	l.releaseMigration()
	l.finish(task, err)
	l.abortDiskMigration(vm, ref)
	l.refuse(l.CheckDiskMigration(t.Context(), vm, ref, "shared"), hcp.CodeConflict, "already_in_state")
}

func TestACopyThatTheGuestMayUseIsKept(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	vm, ref := l.localVM()
	l.oob("start", ref)
	l.oob("switch_drive", ref)
	task := l.heldDiskMigration(vm, ref, 99)
	l.oob("kill_move", ref)
	l.refuse(l.over(l, task, nil), hcp.CodeOutcomeUnknown, "interrupted")
	var kept []string
	ctx := drivers.WithKeptDisks(t.Context(), func(disks []string) error { kept = disks; return nil })
	_, err := l.MigrateDisks(ctx, tok(vm), ref, "shared")
	l.expectCause(err, "may be writing to the copy")
	l.abortDiskMigration(vm, ref)
	if got := l.volumesOf(ref); len(kept) != 1 || !slices.Equal(got, kept) {
		t.Errorf("the volumes %q remain, and %q are reported", got, kept)
	}
}

// A stop can reach the task just after the switch. The task then deletes the file that QEMU writes, which went unnoticed.
func TestACopyThatWasDeletedUnderTheGuestIsReported(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{ExpectViolations: true}, nil)
	vm, ref := l.localVM()
	l.oob("start", ref)
	l.oob("switch_drive", ref)
	task := l.heldDiskMigration(vm, ref, 99)
	l.wire(t).do("DELETE", "/nodes/pve1/tasks/"+task.Ref.ID)
	l.refuse(l.over(l, task, nil), hcp.CodeOutcomeUnknown, "interrupted")
	_, err := l.AbortDiskMigration(t.Context(), tok(vm), ref, "shared")
	l.expectCause(err, "a copy that it has deleted")
	l.abortDiskMigration(vm, ref)
}

func TestADiskMigrationIsRefusedBeforeAnyChange(t *testing.T) {
	for cause, prepare := range map[string]func(*testing.T, *lab, hcp.ProviderRef){
		"snapshot before": func(t *testing.T, l *lab, ref hcp.ProviderRef) {
			w := l.wire(t)
			w.exit(w.do("POST", "/nodes/pve1/qemu/"+ref.ID+"/snapshot", "snapname=before"))
		},
		"suspended to disk": func(t *testing.T, l *lab, ref hcp.ProviderRef) {
			l.oob("start", ref)
			w := l.wire(t)
			w.exit(w.do("POST", "/nodes/pve1/qemu/"+ref.ID+"/status/suspend", "todisk=1"))
		},
		"TPM state": func(t *testing.T, l *lab, ref hcp.ProviderRef) {
			l.setConfig(t, vmid(t, ref), "tpmstate0=local-lvm:1")
			l.oob("start", ref)
		},
		"no boot disk that HCP owns": func(t *testing.T, l *lab, ref hcp.ProviderRef) { l.setConfig(t, vmid(t, ref), "scsi0=local-lvm:1") },
		"replicated to pve3": func(t *testing.T, l *lab, ref hcp.ProviderRef) {
			l.control("replicate", object{"vmid": vmid(t, ref)})
		},
		"qm unlock":  func(_ *testing.T, l *lab, ref hcp.ProviderRef) { l.oob("lock", ref) },
		"ha disable": func(_ *testing.T, l *lab, ref hcp.ProviderRef) { l.oob("ha", ref) },
		"pve3 does not have": func(_ *testing.T, l *lab, ref hcp.ProviderRef) {
			l.control("oob", simapi.OOBRequest{Verb: "migrate", VM: ref.ID, Host: "pve3"})
		},
	} {
		t.Run(cause, func(t *testing.T) {
			l := newLab(t, proxmoxtest.Options{}, nil)
			l.control("add_storage", object{"name": "new", "type": "zfspool", "nodes": []string{"pve1"}})
			vm, ref := l.localVM()
			prepare(t, l, ref)
			ref = l.observed(ref).Ref
			before := l.configOf(t, ref)["digest"]
			l.expectCause(l.CheckDiskMigration(t.Context(), vm, ref, "new"), cause)
			_, err := l.MigrateDisks(t.Context(), tok(vm), ref, "new")
			l.refuse(err, hcp.CodeConflict, drivers.ReasonCannotMigrate)
			l.expectConfig(t, ref, map[string]string{"digest": before})
		})
	}
}
