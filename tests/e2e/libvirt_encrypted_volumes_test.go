package e2e

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	volumeMarker = "PLAINTEXT-OF-THE-TENANT"

	// Only the guest named writer writes the marker. Each guest reads its volume once a second, past the page cache.
	reportsItsVolume = `#!/bin/sh
marker=` + volumeMarker + `
while :; do
  if [ -b /dev/vdb ]; then
    if [ "$(hostname)" = writer ] && [ ! -e /run/written ]; then
      echo "$marker" | dd of=/dev/vdb conv=fsync && touch /run/written
    fi
    echo 1 >/proc/sys/vm/drop_caches
    [ "$(head -c ${#marker} /dev/vdb)" != "$marker" ] || echo "GUEST-READ-MARKER sectors=$(cat /sys/block/vdb/size)"
  fi
  sleep 1
done &
`
)

// encryptionLab is two libvirt hosts that share a Ceph pool, and a backup target with restic.
type encryptionLab struct {
	*migrationLab
	backupUser
	ceph   *cephtest.Lab
	folder string
}

func (l encryptionLab) succeeds(r harness.Response) {
	l.t.Helper()
	l.Succeeds(l.t, harness.Accepted(l.t, r).JobID, 10*time.Minute)
}

// readsMarker requires a new report from the guest, on whichever host it runs.
func (l encryptionLab) readsMarker(vm string) {
	l.t.Helper()
	logs := "/var/log/libvirt/qemu/" + vm + "*-serial.log"
	onHosts := func(command string) string { return onHost(l.t, l.source, command) + onHost(l.t, l.target, command) }
	onHosts("truncate -c -s 0 " + logs)
	harness.Eventually(l.t, guestWithin, vm+" reads the marker from a disk of 1 GiB", func() string {
		log := onHosts("cat " + logs + " 2>/dev/null; true")
		return map[bool]string{false: "the serial log has: " + log}[strings.Contains(log, "GUEST-READ-MARKER sectors=2097152")]
	})
}

// storesNoMarker searches the given number of files and RBD images.
func (l encryptionLab) storesNoMarker(volumes int) {
	l.t.Helper()
	const count = " | grep -acF " + volumeMarker + "; done; true"
	const inFiles = "for f in $(find /var/lib/libvirt/hcp -name '*-data-*'); do head -c 64M $f" + count
	counts := strings.Fields(onHost(l.t, l.source, inFiles) + " " + onHost(l.t, l.target, inFiles) + " " +
		l.ceph.Exec(l.t, "sh", "-c", "for i in $(rbd ls vms); do rbd export --no-progress vms/$i - 2>/dev/null | head -c 64M"+count))
	if strings.Join(counts, "") != strings.Repeat("0", volumes) {
		l.t.Fatalf("the stored volumes have the marker %q times, want %d volumes without it", counts, volumes)
	}
}

func (l encryptionLab) backupHasNoMarker(b v1.Backup, disk string) {
	l.t.Helper()
	var key v1.BackupKey
	ok(l.t, l.Get("/backup-key").Into(&key))
	dump := exec.CommandContext(l.t.Context(), "sh", "-c", `restic --no-cache --no-lock dump --tag "$0" latest /disk.raw | head -c 8M`,
		"backup="+b.ID+",disk="+disk)
	dump.Env = append(dump.Environ(), "RESTIC_REPOSITORY="+l.folder+"/"+key.Repository, "RESTIC_PASSWORD="+key.Password)
	start, err := dump.Output()
	if err != nil || !strings.HasPrefix(string(start), "LUKS") || strings.Contains(string(start), volumeMarker) {
		l.t.Fatalf("the repository has the marker, or no LUKS image: %v", err)
	}
}

func TestARealGuestReadsItsEncryptedVolume(t *testing.T) {
	ceph := cephtest.Start(t)
	one, two := harness.LibvirtPair(t)
	cephKey := ceph.Pool(t, "vms")
	one.DefineRBDPool(t, ceph, cephKey)
	two.DefineRBDPool(t, ceph, cephKey)
	hosts := startMigrationCluster(t, one, two)
	w := hosts.w
	l := encryptionLab{hosts, backupUser{volumeUser{w.P, t}, w}, ceph, t.TempDir()}
	asOperator(t, w, "cluster update local-libvirt --option rbd_pools=ceph --option storage_class.fast=ceph", hcp.ExitOK)
	asOperator(t, w, "provider add vault --driver backup-folder --endpoint "+l.folder, hcp.ExitOK, "healthy")
	asOperator(t, w, "flavor create one --vcpus 1 --memory-mib 256 --disk-gib 1", hcp.ExitOK)
	guest := func(name string) string {
		return string(w.P.Made(t, name, harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("flavor", "one"),
			harness.With("user_data", reportsItsVolume)).ID)
	}
	l.createKey("disks")
	writer := guest("writer")
	l.create("data", fields{"size_gib": 1, "key": "disks", "near_vm": "writer"})
	l.does(l.attach("data", "writer"))
	l.readsMarker("writer")
	l.storesNoMarker(1)

	l.operator(t, "vm", "migrate", writer)
	l.readsMarker("writer")
	l.storesNoMarker(1)

	l.source.RestartDaemon(t)
	l.target.RestartDaemon(t)
	l.succeeds(l.request("nightly", fields{"vm": "writer"}))
	l.backupHasNoMarker(l.backup("nightly"), "data")
	l.does(l.Delete("/vms/writer"))

	// The backup of a file becomes an RBD image, which another guest reads before and after a migration.
	l.vm = hcp.VMID(guest("reader"))
	l.does(l.Delete("/volumes/data"))
	l.succeeds(l.post("/volumes", fields{"name": "restored", "from_backup": "nightly", "backup_disk": "data", "storage_class": "fast"}))
	l.does(l.attach("restored", "reader"))
	l.readsMarker("reader")
	l.operator(t, "vm", "migrate", string(l.vm))
	l.readsMarker("reader")
	l.storesNoMarker(1)
	l.does(l.post("/vms/reader/stop", fields{"mode": "force"}))
	l.detach("restored")
	l.does(l.Delete("/volumes/restored"))

	// A restored VM has no user data, so the reader takes its volume.
	if l.recordedHost(t) == l.target.Name {
		l.source, l.target = l.target, l.source
	}
	l.operator(t, "host", "cordon", l.target.Name)
	l.succeeds(l.post("/backups/nightly/restore", fields{"name": "copy", "power": "stopped"}))
	l.detach("data")
	l.does(l.attach("data", "reader"))
	l.succeeds(l.request("of-copy", fields{"volume": "data"}))
	onHost(t, l.source, "echo damage | dd of=$(ls /var/lib/libvirt/hcp/*.luks) bs=2M seek=1 conv=notrunc")
	l.succeeds(l.post("/vms/reader/restore-in-place", fields{"backup": "of-copy"}))
	runAsTenant(t, w, "key disable disks", hcp.ExitOK)
	l.fails(l.post("/vms/reader/start", nil), "key_disabled")
	runAsTenant(t, w, "key enable disks", hcp.ExitOK)
	l.does(l.post("/vms/reader/start", nil))
	l.readsMarker("reader")
	l.storesNoMarker(1)
	l.does(l.Delete("/vms/reader"))
	l.does(l.Delete("/vms/copy"))
	l.does(l.Delete("/volumes/data"))
}
