package libvirt_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
	"github.com/lotuscloud/hcp/internal/compute/diskfile"
)

const testKey = "key_1"

// memoryKeyring wraps a secret by remembering it under a random name.
type memoryKeyring struct {
	secrets    sync.Map
	isDisabled bool
	isLost     bool
}

func (k *memoryKeyring) Wrap(_ context.Context, _ hcp.ProjectID, _ string, secret []byte) (string, error) {
	name := rand.Text()
	k.secrets.Store(name, string(secret))
	return name, nil
}

func (k *memoryKeyring) Unwrap(ctx context.Context, project hcp.ProjectID, key, wrapped string) ([]byte, error) {
	secret, isKnown := k.secrets.Load(wrapped)
	if k.isLost || !isKnown {
		return nil, hcp.KeyMissing(key)
	}
	return []byte(secret.(string)), k.CheckUsable(ctx, project, key)
}

func (k *memoryKeyring) CheckUsable(context.Context, hcp.ProjectID, string) error {
	if k.isDisabled {
		return hcp.Errorf(hcp.CodeConflict, "key_disabled", "the key is disabled")
	}
	return nil
}

func (k *memoryKeyring) IsLost(ctx context.Context, project hcp.ProjectID, key, wrapped string) (bool, error) {
	_, err := k.Unwrap(ctx, project, key, wrapped)
	return hcp.IsKeyMissing(err), nil
}

// encrypted is a running VM without a guest, and an encrypted volume that it may have attached.
type encrypted struct {
	exporter
	keys   *memoryKeyring
	volume drivers.VolumeRecord
	pool   string
}

func (e *encrypted) ctx() context.Context {
	return drivers.WithKeyring(e.with(e.volume), e.keys, e.spec.Project)
}

func (e *encrypted) disks() drivers.DiskManager { return e.Driver.(drivers.DiskManager) }

func (e *encrypted) createVolume() {
	e.Helper()
	keeper := e.Driver.(drivers.VolumeKeeper)
	storage, err := keeper.PlaceVolume(e.Context(), drivers.VolumePlacement{Pool: e.pool, SizeGiB: 1, Near: e.ref})
	e.must(err, "place the volume")
	e.volume = newVolume()
	e.volume.Key = testKey
	e.repeat(func() (drivers.Task, error) {
		return keeper.CreateVolumeIn(e.ctx(), tok(e.volume.Home, "create"), storage, e.volume.Name, 1)
	}, drivers.NoteAlreadyThere)
}

func (e *encrypted) attachVolume() (drivers.Task, error) {
	return e.disks().AttachVolume(e.ctx(), tok(e.spec.VM, "attach"), e.ref, e.volume.Name)
}

func (e *encrypted) powerOn() (drivers.Task, error) {
	return e.Start(e.ctx(), tok(e.spec.VM, "start"), e.ref)
}

// replaceVolume deletes the VM's volume, and gives it another one if next is not nil.
func (e *encrypted) replaceVolume(next func()) {
	e.Helper()
	old := e.volume
	e.stop(e.spec, e.ref)
	e.succeed(e.disks().DetachVolume(e.with(old), tok(e.spec.VM, "detach"), e.ref, old.Name))
	if next != nil {
		next()
		e.succeed(e.attachVolume())
		e.succeed(e.powerOn())
	}
	e.deleteVolume(old)
}

func (e *encrypted) migrateTo(power hcp.Power) {
	e.Helper()
	e.repeat(func() (drivers.Task, error) {
		return e.Driver.(drivers.Migrator).Migrate(e.ctx(), tok(e.spec.VM, "migrate"), e.ref, e.target.name)
	}, drivers.NoteAlreadyThere)
	e.requireOnlyOn(e.target, e.source, power)
	e.source, e.target, e.ref.Host = e.target, e.source, e.target.name
}

// firstSector reads through QEMU's LUKS layer.
func (e *encrypted) firstSector() string {
	e.Helper()
	const socket = "/var/lib/libvirt/qemu/read.sock"
	monitor := func(command string) { e.source.virsh(e.TB, "qemu-monitor-command", e.ref.ID, command) }
	var devices struct {
		Return []struct {
			Inserted struct {
				Driver string `json:"drv"`
				Node   string `json:"node-name"`
			}
		}
	}
	e.must(json.Unmarshal([]byte(e.source.virsh(e.TB, "qemu-monitor-command", e.ref.ID, "query-block")), &devices), "list the disks")
	monitor(`{"execute":"nbd-server-start","arguments":{"addr":{"type":"unix","data":{"path":"` + socket + `"}}}}`)
	defer monitor("nbd-server-stop")
	for _, device := range devices.Return {
		if device.Inserted.Driver == "luks" {
			monitor(`{"execute":"nbd-server-add","arguments":{"name":"volume","device":"` + device.Inserted.Node + `"}}`)
		}
	}
	return e.source.sh(e.TB, "sh", "-ec", `qemu-img dd -f raw bs=512 count=1 "if=nbd+unix:///volume?socket=$0" of=$0.out; cat $0.out`, socket)
}

// expectOpen checks what QEMU reads and how large it finds the volume, and that no host has kept the passphrase.
func (e *encrypted) expectOpen(when string, pattern byte, gib int) {
	e.Helper()
	if sector := e.firstSector(); sector != strings.Repeat(string(rune(pattern)), 512) {
		e.Errorf("%s, the volume starts with %q, want %c", when, sector, pattern)
	}
	if info := e.source.virsh(e.TB, "domblkinfo", e.ref.ID, "vdb"); !slices.Contains(strings.Fields(info)[:2], strconv.Itoa(gib<<30)) {
		e.Errorf("%s, the guest does not have %d GiB:\n%s", when, gib, info)
	}
	listed, err := e.disks().Volumes(e.ctx(), e.spec.VM, e.ref)
	e.must(err, "list the volumes")
	if len(listed) != 1 || listed[0].SizeGiB != gib || e.get(e.ref).DiskGiB != e.spec.DiskGiB+gib {
		e.Errorf("%s, the VM has %d GiB and the volumes %+v", when, e.get(e.ref).DiskGiB, listed)
	}
	for _, p := range []peer{e.source, e.target} {
		if secrets := p.virsh(e.TB, "secret-list"); strings.Contains(secrets, e.volume.Name) {
			e.Errorf("%s, %s has the secrets\n%s", when, p.name, secrets)
		}
	}
}

// expectKeptOpen checks that the VM, which has no record of its volume, is not stopped if it could not open that again.
func (e *encrypted) expectKeptOpen(t *testing.T) {
	t.Helper()
	ctx := drivers.WithKeyring(t.Context(), e.keys, e.spec.Project)
	e.keys.isDisabled = true
	_, err := e.Stop(drivers.WithReopen(ctx), tok(e.spec.VM, "reboot"), e.ref, hcp.StopForce)
	expectReason(t, "a reboot with a disabled key", err, "key_disabled")
	_, err = e.Driver.(drivers.Suspender).Suspend(ctx, tok(e.spec.VM, "suspend"), e.ref)
	expectReason(t, "a suspend with a disabled key", err, "key_disabled")
	e.keys.isDisabled, e.keys.isLost = false, true
	_, err = e.Stop(ctx, tok(e.spec.VM, "stop"), e.ref, hcp.StopGraceful)
	expectReason(t, "a shutdown with a lost key", err, hcp.ReasonKeyMissing)
	_, err = e.Stop(drivers.AsLastResort(ctx), tok(e.spec.VM, "stop"), e.ref, hcp.StopForce)
	expectReason(t, "the power-off after a shutdown with a lost key", err, hcp.ReasonKeyMissing)
	orphans, _, err := e.Driver.(drivers.VolumeLister).ListVolumes(ctx, func(name, _ string) bool { return name != e.volume.Name })
	if err != nil || len(orphans) != 1 || !orphans[0].IsKeyLost {
		t.Errorf("without its key, the volume is listed as %+v: %v", orphans, err)
	}
	e.keys.isLost = false
}

// save stores a layer as a backup does.
func save(t *testing.T, file *drivers.DiskFile) func(drivers.DiskLayer) error {
	return func(l drivers.DiskLayer) error {
		f, err := os.Create(filepath.Join(t.TempDir(), "disk"))
		if err != nil {
			return err
		}
		t.Cleanup(func() { _ = f.Close() })
		sum := sha256.New()
		size, err := io.Copy(io.MultiWriter(&diskfile.SparseWriter{File: f}, sum), l.Content)
		*file = drivers.DiskFile{Format: l.Format, Size: size, Content: f, SHA256: func() string { return fmt.Sprintf("%x", sum.Sum(nil)) }}
		file.Passphrase = l.Passphrase
		return errors.Join(err, f.Truncate(size))
	}
}

func TestAnEncryptedFileStaysEncrypted(t *testing.T) { testEncryptedVolume(t, "", nil) }

func TestAnEncryptedFileInASharedPoolStaysEncrypted(t *testing.T) {
	one, two := hosts(t)
	dir := t.TempDir()
	for _, p := range []peer{one, two} {
		p.virsh(t, "pool-create-as", "common", "dir", "--target", dir)
		t.Cleanup(func() { p.virsh(t, "pool-destroy", "common") })
	}
	testEncryptedVolume(t, "common", nil)
}

func TestAnEncryptedFileMigratesToAnotherPool(t *testing.T) {
	e := &encrypted{exporter: newExporter(t, nil, func(*drivers.Spec) {}), keys: &memoryKeyring{}}
	e.source.addPool(t, "other")
	e.createVolume()
	e.succeed(e.attachVolume())
	e.source.guestWrite(t, e.ref, e.volume.Name, 'M')
	from, to := e.source.name+"/hcp", e.source.name+"/other"
	e.stop(e.spec, e.ref)
	e.succeed(e.disks().DetachVolume(e.ctx(), tok(e.spec.VM, "detach"), e.ref, e.volume.Name))
	e.repeat(func() (drivers.Task, error) {
		return e.Driver.(drivers.VolumeMigrator).CopyVolumeTo(t.Context(), tok(e.volume.Home, "copy"), e.volume.Name, from, to)
	}, drivers.NoteAlreadyThere)
	source := drivers.VolumeRecord{Name: e.volume.Name, Storage: from, IsUnwanted: true}
	e.succeed(e.disks().DeleteVolume(e.with(source), tok(e.volume.Home, "delete"), hcp.ProviderRef{}, source.Name))
	e.volume.Storage = to
	// cryptsetup luksHeaderRestore erases these bytes.
	file := strings.TrimSpace(e.source.virsh(t, "vol-path", "--pool", "other", string(e.volume.Home)+"-data-"+e.volume.Name+".luks"))
	e.source.sh(t, "dd", "if=/dev/zero", "of="+file, "bs=1024", "seek=1", "count=3", "conv=notrunc")
	e.succeed(e.attachVolume())
	e.succeed(e.powerOn())
	e.expectOpen("in the other pool", 'M', 1)
	e.replaceVolume(nil)
}

// libvirt reports no error if only the last packet of an upload does not fit.
func TestAnEncryptedCopyThatDoesNotFitFails(t *testing.T) {
	e := &encrypted{exporter: newExporter(t, nil, func(*drivers.Spec) {}), keys: &memoryKeyring{}}
	const dir = "/var/lib/libvirt/small"
	e.source.sh(t, "sh", "-ec", `mkdir -p $0; mount -t tmpfs -o size=2g tmpfs $0`, dir)
	e.source.virsh(t, "pool-create-as", "small", "dir", "--target", dir)
	t.Cleanup(func() {
		e.source.virsh(t, "pool-destroy", "small")
		e.source.sh(t, "umount", dir)
	})
	e.createVolume()
	// The header's chunk has 8192 KiB. Its end needs data, because a copy that only lacks zeros is complete.
	file := strings.TrimSpace(e.source.virsh(t, "vol-path", "--pool", "hcp", string(e.volume.Home)+"-data-"+e.volume.Name+".luks"))
	e.source.sh(t, "dd", "if=/dev/urandom", "of="+file, "bs=1024", "seek=8191", "count=1", "conv=notrunc")
	e.source.sh(t, "mount", "-o", "remount,size=8180k", dir)
	from, to := e.source.name+"/hcp", e.source.name+"/small"
	task, err := e.Driver.(drivers.VolumeMigrator).CopyVolumeTo(t.Context(), tok(e.volume.Home, "copy"), e.volume.Name, from, to)
	if err == nil && e.await(task, nil).Err == nil {
		t.Error("a copy into a full pool has succeeded")
	}
	if files := e.source.sh(t, "ls", dir); !strings.Contains(files, ".luks") {
		t.Errorf("the copy has not even begun: %v", err)
	}
	source := drivers.VolumeRecord{Name: e.volume.Name, Storage: from, IsUnwanted: true}
	e.succeed(e.disks().DeleteVolume(e.with(source), tok(e.volume.Home, "delete"), hcp.ProviderRef{}, source.Name))
}

func TestAnEncryptedRBDImageStaysEncrypted(t *testing.T) {
	ceph := newCephLab(t)
	testEncryptedVolume(t, "ceph", map[string]string{"rbd_pools": "ceph"})
	if left := ceph.leftovers(t); len(left) > 0 {
		t.Errorf("the pool still has %q", left)
	}
}

func testEncryptedVolume(t *testing.T, pool string, options map[string]string) {
	const pattern = 'M'
	e := &encrypted{exporter: newExporter(t, options, func(*drivers.Spec) {}), keys: &memoryKeyring{}, pool: pool}
	e.createVolume()
	orphans, _, err := e.Driver.(drivers.VolumeLister).ListVolumes(t.Context(), func(name, _ string) bool { return name != e.volume.Name })
	if err != nil || len(orphans) != 1 || orphans[0].Key != testKey || orphans[0].SizeGiB != 1 {
		t.Errorf("without its record, the volume is listed as %+v: %v", orphans, err)
	}
	e.succeed(e.attachVolume())
	e.source.guestWrite(t, e.ref, e.volume.Name, pattern)
	e.expectKeptOpen(t)
	e.expectOpen("after the attach", pattern, 1)
	_, err = e.Driver.(drivers.Snapshotter).TakeSnapshot(e.ctx(), tok(e.spec.VM, "snapshot"), e.ref, "one", false)
	expectReason(t, "a snapshot of the VM", err, "encrypted_volume")

	var backup drivers.DiskFile
	e.export.Volumes = append(e.export.Volumes, e.volume.Name)
	e.source.guestWrite(t, e.ref, drivers.BootDisk, 7)
	e.repeat(func() (drivers.Task, error) {
		task, err := e.Driver.(drivers.LiveReader).BeginExport(e.ctx(), tok(e.spec.VM, "begin"), e.ref, e.export)
		return task.Task, err
	}, drivers.NoteAlreadyThere)
	e.source.guestWrite(t, e.ref, e.volume.Name, pattern+1)
	e.expect(drivers.BootDisk, 7)
	e.must(e.read(e.volume.Name, save(t, &backup)), "read the export")
	e.end()
	_, err = backup.Passphrase.Unwrap(e.ctx())
	e.must(err, "unwrap the passphrase that came with the export")
	start := make([]byte, 2*hcp.EncryptionHeaderBytes+drivertest.GuestWriteBytes)
	_, err = backup.Content.ReadAt(start, 0)
	e.must(err, "read the backup")
	if backup.Size != hcp.StoredBytes(1, true) || bytes.Contains(start, bytes.Repeat([]byte{pattern}, 16)) {
		t.Errorf("the export has %d bytes, or has the plaintext", backup.Size)
	}
	if unused := start[len(start)-hcp.EncryptionHeaderBytes:]; bytes.Count(unused, []byte{0}) != len(unused) {
		t.Error("the export has other ciphertext than the volume, so no two backups would share data")
	}

	e.migrateTo(hcp.PowerRunning)
	e.expectOpen("after a live migration", pattern+1, 1)
	e.succeed(e.Driver.(drivers.Suspender).Suspend(e.ctx(), tok(e.spec.VM, "suspend"), e.ref))
	e.succeed(e.powerOn())
	e.expectOpen("after a suspend", pattern+1, 1)

	// Nothing but opening the volume needs the key.
	e.keys.isDisabled = true
	e.stop(e.spec, e.ref)
	_, err = e.powerOn()
	expectReason(t, "a start with a disabled key", err, "key_disabled")
	e.migrateTo(hcp.PowerStopped)
	e.keys.isDisabled = false
	e.replaceVolume(func() {
		source := e.volume
		e.volume = newVolume()
		e.volume.Key = testKey
		e.repeat(func() (drivers.Task, error) {
			return e.Driver.(drivers.VolumeCopier).CopyVolume(t.Context(), tok(e.volume.Home, "copy"), e.volume.Name, source)
		}, drivers.NoteAlreadyThere)
	})
	e.expectOpen("after an offline migration and a copy", pattern+1, 1)

	e.replaceVolume(func() {
		e.createVolume()
		transfer, plain := e.Driver.(drivers.VolumeTransferrer), backup
		plain.Content = io.NewSectionReader(backup.Content, hcp.EncryptionHeaderBytes, backup.Size)
		expectReason(t, "writing a plain disk", transfer.WriteVolume(t.Context(), tok(e.volume.Home, "write"), e.volume, plain),
			"encryption_header_damaged")
		e.must(transfer.WriteVolume(t.Context(), tok(e.volume.Home, "write"), e.volume, backup), "restore the export")
	})
	e.expectOpen("after a restore", pattern, 1)
	e.succeed(e.disks().GrowVolume(e.ctx(), tok(e.spec.VM, "grow"), e.ref, e.volume.Name, 2))
	e.expectOpen("after growing it in use", pattern, 2)
	e.stop(e.spec, e.ref)
	e.succeed(e.disks().GrowVolume(e.ctx(), tok(e.spec.VM, "grow"), e.ref, e.volume.Name, 3))
	e.succeed(e.powerOn())
	e.expectOpen("after growing it at rest", pattern, 3)
	if pool == "" {
		used := e.source.sh(t, "sh", "-c", "du -m "+poolDir+"*"+e.volume.Name+".luks")
		if mib, err := strconv.Atoi(strings.Fields(used)[0]); err != nil || mib > 32 {
			t.Errorf("the restored file is not sparse: %s", used)
		}
	}
	e.keys.secrets.Range(func(_, passphrase any) bool {
		const search = `grep -rlsF -D skip --exclude '*.luks' --exclude '*.qcow2' -e "$0" -e "$(printf %s "$0" | base64 -w0)" \
			/etc/libvirt /var/lib/libvirt /var/log/libvirt /run/libvirt || true`
		if files := e.source.sh(t, "sh", "-c", search, passphrase.(string)); files != "" {
			t.Errorf("a passphrase is in %s", files)
		}
		return true
	})
	e.keys.isDisabled = true
	e.replaceVolume(nil)
}
