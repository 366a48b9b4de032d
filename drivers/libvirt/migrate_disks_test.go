package libvirt_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const fastDir = "/var/lib/libvirt/fast/"

// diskMigrant is a running VM whose boot disk, with the pattern 1, is to go to the pool "fast".
type diskMigrant struct {
	*migrant
	from, to string
	kept     []string
}

func newDiskMigrant(t *testing.T) *diskMigrant {
	one, _ := hosts(t)
	one.addPool(t, "fast")
	m := &diskMigrant{migrant: newMigrant(t, func(s *drivers.Spec) { s.BlankDisk, s.Image = true, "" })}
	m.from, m.to = poolDir+string(m.spec.VM)+".qcow2", fastDir+string(m.spec.VM)+".qcow2"
	m.start(m.spec, m.ref)
	m.write(1)
	return m
}

func (m *diskMigrant) ctx() context.Context {
	ctx := drivers.WithCopy(m.Context(), drivers.Copy{})
	return drivers.WithKeptDisks(ctx, func(files []string) error { m.kept = append(m.kept, files...); return nil })
}

func (m *diskMigrant) write(pattern byte) {
	m.source.guestWrite(m.TB, m.ref, drivers.BootDisk, pattern)
}

func (m *diskMigrant) check() error {
	return m.Driver.(drivers.DiskMigrator).CheckDiskMigration(m.ctx(), m.spec.VM, m.ref, "fast")
}

func (m *diskMigrant) step() (drivers.Task, error) {
	return m.Driver.(drivers.DiskMigrator).MigrateDisks(m.ctx(), tok(m.spec.VM, "migrate"), m.ref, "fast")
}

func (m *diskMigrant) cancel() (drivers.Task, error) {
	return m.Driver.(drivers.DiskMigrator).AbortDiskMigration(m.ctx(), tok(m.spec.VM, "abort"), m.ref, "fast")
}

// finish makes each call with a new driver, as if hcpd were killed after the previous one.
func (m *diskMigrant) finish() {
	m.Helper()
	m.repeat(func() (drivers.Task, error) { m.restart(); return m.step() }, drivers.NoteAlreadyThere)
}

// beginLongCopy stops the VM, and returns once the copy of its disk has made progress.
func (m *diskMigrant) beginLongCopy() {
	m.Helper()
	m.stop(m.spec, m.ref)
	m.source.sh(m.TB, "qemu-io", "-t", "unsafe", "-c", "write -P 1 0 256M", m.from)
	task, err := m.step()
	m.must(err, "start the copy")
	eventually(m.TB, time.Minute, "the copy makes progress", func() bool {
		status, err := m.Poll(m.Context(), task.Ref)
		return err == nil && status.Progress > 0
	})
}

func (m *diskMigrant) restartLibvirtd() { exporter{migrant: m.migrant}.restartLibvirtd() }

// expectOnly requires that the VM has only this file, with the pattern, and that a delete leaves nothing.
func (m *diskMigrant) expectOnly(file string, pattern byte) {
	m.Helper()
	m.stop(m.spec, m.ref)
	definition := m.source.virsh(m.TB, "dumpxml", m.ref.ID)
	files := m.source.sh(m.TB, "find", poolDir, fastDir, "-name", "vm_*"+m.spec.VM.Short()+"*.qcow2")
	if files != file || !strings.Contains(definition, "'"+file+"'") || strings.Contains(definition, "diskcopy") {
		m.Fatalf("the host has %q, want only %s, in this definition:\n%s", files, file, definition)
	}
	m.source.sh(m.TB, "qemu-io", "-r", "-c", fmt.Sprintf("read -P %d 0 4096", pattern), file)
	m.deleteLeavingNothing()
}

func (m *diskMigrant) deleteLeavingNothing() {
	m.Helper()
	_, err := m.Delete(m.ctx(), tok(m.spec.VM, "delete"), m.ref)
	m.must(err, "delete")
	if left := m.files(m.source) + m.source.sh(m.TB, "ls", fastDir); left != "" || len(m.kept) > 0 {
		m.Fatalf("the files %q are left, and %q are reported", left, m.kept)
	}
}

func (m *diskMigrant) expectRefusal(err error, text string) {
	m.Helper()
	expectReason(m.TB, text, err, drivers.ReasonCannotMigrate)
	if cause := hcp.AsError(err).Err.Error(); !strings.Contains(cause, text) {
		m.Fatalf("the cause is %q, want %q", cause, text)
	}
}

// markPivoting changes the record as a call does just before it pivots.
func (m *diskMigrant) markPivoting() {
	metadata := []string{"metadata", m.ref.ID, "urn:lotuscloud:hcp:diskcopy:1", "--config"}
	record := strings.Replace(m.source.virsh(m.TB, metadata...), `complete="false"`, `complete="true"`, 1)
	m.source.virsh(m.TB, append(metadata, "--key", "hcpdiskcopy", "--set", record)...)
}

func TestDiskMigrationSurvivesInterruptions(t *testing.T) {
	for name, test := range map[string]func(m *diskMigrant){
		"libvirtd restarts before and after the pivot": func(m *diskMigrant) {
			m.await(m.step())
			m.write(2)
			m.restartLibvirtd()
			m.await(m.step())
			m.write(3)
			m.restartLibvirtd()
			m.finish()
			m.expectOnly(m.to, 3)
		},
		"QEMU pivots and libvirtd does not save the definition": func(m *diskMigrant) {
			m.await(m.step())
			m.await(m.step())
			m.write(2)
			m.source.sh(m.TB, "sh", "-c", `virsh dumpxml --inactive --security-info $0 | sed "s|file='$1'|file='$2'|" | virsh define /dev/stdin`,
				m.ref.ID, m.to, m.from)
			m.finish()
			m.expectOnly(m.to, 2)
		},
		"the guest powers off during the copy": func(m *diskMigrant) {
			task, err := m.step()
			m.write(2)
			m.stop(m.spec, m.ref)
			if status := m.await(task, err); status.State != drivers.TaskLost {
				m.Fatalf("the task is %+v, want it lost", status)
			}
			m.finish()
			m.expectOnly(m.to, 2)
		},
		"the guest powers off during the pivot": func(m *diskMigrant) {
			m.await(m.step())
			m.markPivoting()
			m.stop(m.spec, m.ref)
			_, err := m.step()
			m.expectRefusal(err, "may have newer data")
			m.repeat(m.cancel, drivers.NoteAlreadyAbsent)
			if len(m.kept) != 1 || !strings.HasPrefix(m.kept[0], m.to) {
				m.Fatalf("the leftovers are %q, want the copy", m.kept)
			}
			m.expectRefusal(m.check(), "already exists")
			m.source.virsh(m.TB, "vol-delete", m.to)
			m.kept = nil
			m.expectOnly(m.from, 1)
		},
		"the block job is canceled outside HCP": func(m *diskMigrant) {
			task, err := m.step()
			m.source.virsh(m.TB, "blockjob", m.ref.ID, "vda", "--abort")
			if status := m.await(task, err); status.State != drivers.TaskFailed {
				m.Fatalf("the task is %+v, want it failed", status)
			}
			m.repeat(m.cancel, drivers.NoteAlreadyAbsent)
			m.expectOnly(m.from, 1)
		},
		"an abort before the pivot": func(m *diskMigrant) {
			m.await(m.step())
			m.markPivoting()
			m.repeat(m.cancel, drivers.NoteAlreadyAbsent)
			m.write(2)
			m.expectOnly(m.from, 2)
		},
		"an abort after the pivot": func(m *diskMigrant) {
			m.await(m.step())
			m.await(m.step())
			m.write(2)
			m.repeat(m.cancel, drivers.NoteAlreadyAbsent)
			m.expectOnly(m.to, 2)
		},
		"the VM runs after its disk was copied": func(m *diskMigrant) {
			m.stop(m.spec, m.ref)
			m.await(m.step())
			m.start(m.spec, m.ref)
			m.write(2)
			m.stop(m.spec, m.ref)
			m.finish()
			m.expectOnly(m.to, 2)
		},
		"hcpd is killed while a stopped VM's disk is copied": func(m *diskMigrant) {
			m.beginLongCopy()
			m.must(m.Close(), "close the driver")
			m.finish()
			m.expectOnly(m.to, 1)
		},
		"libvirtd restarts while a stopped VM's disk is copied": func(m *diskMigrant) {
			m.beginLongCopy()
			m.restartLibvirtd()
			m.finish()
			m.expectOnly(m.to, 1)
		},
		"an abort while a stopped VM's disk is copied": func(m *diskMigrant) {
			m.beginLongCopy()
			m.repeat(m.cancel, drivers.NoteAlreadyAbsent)
			m.expectOnly(m.from, 1)
		},
		"the VM is deleted with two copies": func(m *diskMigrant) {
			m.await(m.step())
			m.await(m.step())
			m.stop(m.spec, m.ref)
			m.deleteLeavingNothing()
		},
		"the VM is grown, snapshotted and migrated afterwards": func(m *diskMigrant) {
			m.target.addPool(m.TB, "fast")
			m.finish()
			m.await(m.Driver.(drivers.Resizer).GrowDisk(m.ctx(), tok(m.spec.VM, "grow"), m.ref, 2))
			m.source.virsh(m.TB, "snapshot-create-as", m.ref.ID, "one")
			m.source.virsh(m.TB, "snapshot-delete", m.ref.ID, "one")
			m.repeat(m.migrate, drivers.NoteAlreadyThere)
			m.requireOnlyOn(m.target, m.source, hcp.PowerRunning)
			m.source = m.target
			m.expectOnly(m.to, 1)
		},
	} {
		t.Run(name, func(t *testing.T) { test(newDiskMigrant(t)) })
	}
}

func TestDiskMigrationKeepsTheRecordOfAnAdoptedVM(t *testing.T) {
	for name, isRunning := range map[string]bool{"running": true, "stopped": false} {
		t.Run(name, func(t *testing.T) {
			one, _ := hosts(t)
			one.addPool(t, "fast")
			l := newLab(t, time.Minute, one)
			a := &adminVM{lab: l, host: one, spec: l.spec(hcp.FirmwareBIOS), initial: one.volumes(t)}
			a.ref = l.create(a.spec)
			boot, raw := string(a.spec.VM)+".qcow2", a.addDisk("vdb")
			one.sh(t, "qemu-io", "-f", "raw", "-c", "write -P 7 0 4096", poolDir+raw)
			a.adopt(false)
			added := a.addDisk("vdc")
			m := &diskMigrant{migrant: &migrant{lab: l, spec: a.spec, ref: a.ref, source: one}}
			if isRunning {
				m.start(m.spec, m.ref)
			}
			m.finish()
			m.stop(m.spec, m.ref)
			m.start(m.spec, m.ref)
			m.stop(m.spec, m.ref)
			if files := strings.Fields(one.sh(t, "ls", fastDir)); !slices.Equal(files, []string{raw + ".qcow2", boot}) {
				t.Fatalf("the pool has %q", files)
			}
			one.sh(t, "qemu-io", "-r", "-f", "qcow2", "-c", "read -P 7 0 4096", fastDir+raw+".qcow2")
			one.sh(t, "qemu-img", "check", fastDir+boot)
			if info := one.sh(t, "qemu-img", "info", fastDir+boot); strings.Contains(info, "backing") {
				t.Errorf("the copy is not a full one: %s", info)
			}
			a.deleteKeeps(added)
			if left := one.sh(t, "ls", fastDir); left != "" {
				t.Errorf("the delete left %q", left)
			}
		})
	}
}

func TestStorageMigrationRefusesWhatWouldLoseData(t *testing.T) {
	m := newDiskMigrant(t)
	m.stop(m.spec, m.ref)
	file := m.addVolume("data", true)
	from, to := m.source.name+"/hcp", m.source.name+"/fast"
	migrator, disks := m.Driver.(drivers.DiskMigrator), m.Driver.(drivers.DiskManager)

	m.source.virsh(t, "snapshot-create-as", m.ref.ID, "one")
	m.expectRefusal(m.check(), "snapshots")
	m.await(disks.DetachVolume(t.Context(), tok(m.spec.VM, "detach"), m.ref, "data"))
	_, err := m.Driver.(drivers.VolumeMigrator).CopyVolumeTo(t.Context(), tok(m.spec.VM, "copy"), "data", from, to)
	expectReason(t, "copy a volume of a snapshot", err, "in_snapshot")
	m.source.virsh(t, "snapshot-delete", m.ref.ID, "one")

	moving := drivers.WithCopy(t.Context(), drivers.Copy{IsOneOfTwo: true})
	m.expectRefusal(migrator.CheckDiskMigration(moving, m.spec.VM, m.ref, "fast"), "being moved")

	withCeph := openAt(t, time.Minute, m.source.uri(), map[string]string{"rbd_pools": "ceph"})
	m.expectRefusal(withCeph.(drivers.DiskMigrator).CheckDiskMigration(t.Context(), m.spec.VM, m.ref, "ceph"), "RBD")
	for _, want := range []drivers.VolumePlacement{{Pool: "ceph", From: from}, {Pool: "fast", From: "rbd:ceph"}} {
		_, err = withCeph.(drivers.VolumeKeeper).PlaceVolume(t.Context(), want)
		m.expectRefusal(err, "RBD")
	}

	// A second name for the VM's directory must show its files, even if libvirt has not listed them yet.
	const alias = "/var/lib/libvirt/alias"
	m.source.sh(t, "mkdir", alias)
	m.source.virsh(t, "pool-create-as", "alias", "dir", "--target", alias)
	m.source.sh(t, "sh", "-c", "rmdir $0 && ln -s $1 $0", alias, poolDir)
	defer m.source.sh(t, "sh", "-c", "virsh -q pool-destroy alias; rm $0", alias)
	unwanted := []drivers.VolumeRecord{{Name: "data", Storage: m.source.name + "/alias", IsUnwanted: true}}
	found, err := disks.Volumes(drivers.WithVolumeRecords(t.Context(), unwanted), m.spec.VM, hcp.ProviderRef{})
	if err != nil || len(found) != 1 || found[0].Storage != unwanted[0].Storage {
		t.Fatalf("the second pool lists %+v (%v), want %s", found, err, file)
	}
	_, err = migrator.MigrateDisks(t.Context(), tok(m.spec.VM, "migrate"), m.ref, "alias")
	m.expectRefusal(err, "already exists")
	m.repeat(m.cancel, drivers.NoteAlreadyAbsent)
	m.source.sh(t, "test", "-f", m.from)
}

func TestVolumeMigratesOnTheHostOfItsVM(t *testing.T) {
	one, two := hosts(t)
	l := newLab(t, time.Minute, one, two)
	keeper, migrator := l.Driver.(drivers.VolumeKeeper), l.Driver.(drivers.VolumeMigrator)
	dir := t.TempDir()
	for _, p := range []peer{one, two} {
		p.virsh(t, "pool-create-as", "common", "dir", "--target", dir)
		t.Cleanup(func() { p.virsh(t, "pool-destroy", "common") })
		p.addPool(t, "local")
	}
	two.addPool(t, "fast")
	spec := l.spec(hcp.FirmwareBIOS)
	spec.Host = two.name
	ref := l.create(spec)
	for pool, isShared := range map[string]bool{"common": true, "local": false} {
		r, from := newVolume(), one.name+"/"+pool
		_, err := keeper.CreateVolumeIn(t.Context(), tok(r.Home, "create"), from, r.Name, 1)
		l.must(err, "create a volume")
		to, err := keeper.PlaceVolume(t.Context(), drivers.VolumePlacement{Pool: "fast", SizeGiB: 1, Near: ref, From: from})
		l.must(err, "place the copy")
		_, err = migrator.CopyVolumeTo(t.Context(), tok(r.Home, "copy"), r.Name, from, to)
		if !isShared {
			expectReason(t, "copy from another host's pool", err, drivers.ReasonCannotMigrate)
			continue
		}
		l.must(err, "copy from a shared pool")
		two.sh(t, "qemu-img", "check", fastDir+string(r.Home)+"-data-"+r.Name+".qcow2")
	}
}
