package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestANewInstallationImportsATarget(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{Env: eagerLeader()}, "web")
	data := u.create("data", fields{"size_gib": 1})
	u.does(u.attach("data", "web"))
	u.write(string(u.VM(t, "web").ID), data, []byte("precious"))
	locked := u.backUp("locked", fields{"vm": "web", "labels": fields{"env": "prod"}})
	until := inDays(3)
	done(t, u.update("/backups/locked", fields{"locked_until": until}))
	u.backUp("plain", fields{"volume": "data"})
	key, old := u.file([]byte(runAsTenant(t, u.w, "backup key", hcp.ExitOK))), string(locked.Project)
	asOperator(t, u.w, "backup-target import sim-backup other --key-file "+key, hcp.ExitConflict, "belongs to the project demo")
	u.does(u.Delete("/vms/web"))
	u.does(u.Delete("/volumes/data"))

	u.w.Reinstall()
	u.until("the scan has found the repository", func() string {
		out := asOperator(t, u.w, "backup-target repositories sim-backup", hcp.ExitOK, old)
		return map[bool]string{false: out}[strings.Contains(out, "needs key")]
	})
	asOperator(t, u.w, "backup-target import sim-backup demo --repository "+old, hcp.ExitConflict, "does not open")
	asOperator(t, u.w, "backup-target import sim-backup demo --dry-run --key-file "+key, hcp.ExitOK, "locked", "plain")
	u.keeps()
	asOperator(t, u.w, "backup-target import sim-backup demo --key-file "+key, hcp.ExitOK, "locked", "plain")
	b := u.backup("locked")
	if b.ID != locked.ID || !b.Usable || !b.ReadOnly || b.LockedUntil != until || b.TakenAt != locked.TakenAt || b.Labels["env"] != "prod" {
		t.Fatalf("the imported backup is %+v, and was %+v", b, locked)
	}
	u.refused(u.Delete("/backups/plain"), 409, "backup_read_only")
	u.refused(u.update("/backups/plain", fields{"name": "mine"}), 409, "backup_read_only")
	u.does(u.post("/backups/plain/verify", nil))
	u.does(u.restore("locked", "restored"))
	vm := u.VM(t, "restored")
	u.holds(string(vm.ID), string(vm.Volumes[0].ID), []byte("precious"))

	stored := len(u.stored())
	asOperator(t, u.w, "backup-target release sim-backup demo", hcp.ExitOK, "released")
	u.keeps()
	asOperator(t, u.w, "backup-target import sim-backup demo --repository "+old, hcp.ExitOK, "locked", "plain")
	asOperator(t, u.w, "backup-target adopt sim-backup demo --yes", hcp.ExitOK, "adopted")
	u.refused(u.Delete("/backups/locked"), 409, "backup_locked")
	if u.does(u.Delete("/backups/plain")); len(u.stored()) != stored-1 {
		t.Errorf("the target had %d disks, and has %v", stored, u.stored())
	}
}

// The dry run of an import checked each backup against the quota alone, and a release did not count its backups as unknown.
func TestAnImportIsForeseenAndItsReleaseIsCounted(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "web")
	size := l.backUp("known", fields{"vm": "web"}).SizeGiB
	restoreStore := l.saveStore()
	for _, name := range []string{"a", "b", "c"} {
		l.backUp(name, fields{"vm": "web"})
	}
	restoreStore()
	ops := l.node.Ops
	awaitAttention(t, ops, "backups_unknown", true)
	call := func(path string) (results []string) {
		var result v1.BackupImport
		ok(t, ops.Post("/v1/ops/providers/sim-backup/"+path, "", fields{"project": "demo"}).Into(&result))
		for _, b := range result.Backups {
			if results = append(results, b.Result+" "+b.Message); b.JobID != "" {
				awaitOpsJob(t, ops, b.JobID)
			}
		}
		return results
	}
	for _, limits := range []fields{{"backups": 2}, {"backups": 9, "backup_gib": 3 * size}} {
		done(t, ops.Put("/v1/ops/quotas/project/demo", fields{"limits": limits}))
		foreseen, actual := call("import-backups?dry_run=true"), call("import-backups")
		if len(actual) != 3 || !strings.Contains(actual[2], "quota") || !slices.Equal(foreseen, actual) {
			t.Errorf("with %v, the dry run gives %q and the import %q", limits, foreseen, actual)
		}
		call("release-backups?dry_run=true")
		call("release-backups")
		if got := listOf[v1.BackupRepository](t, ops, "/v1/ops/providers/sim-backup/repositories"); got[0].Unknown != 3 {
			t.Errorf("after the release, the repository is %+v", got[0])
		}
	}
}

// Release 48b4a5ad wrote no manifests.
func TestBackupsWithoutAManifestAreRecovered(t *testing.T) {
	u, folder := startBackupWorld(t, harness.Options{Env: eagerLeader()}), t.TempDir()
	addTarget := func() { asOperator(t, u.w, "provider add nas --driver backup-folder --endpoint "+folder, hcp.ExitOK) }
	addTarget()
	asOperator(t, u.w, "flavor create one --vcpus 1 --memory-mib 256 --disk-gib 1", hcp.ExitOK)
	vm := string(u.Made(t, "web", harness.With("flavor", "one")).ID)
	u.does(u.post("/vms/web/volumes", fields{"name": "data", "size_gib": 1}))
	u.write(vm, string(u.VM(t, "web").Volumes[0].ID), []byte("precious"))
	b := u.backUp("b", fields{"vm": "web"})
	key, ledger := u.file([]byte(runAsTenant(t, u.w, "backup key", hcp.ExitOK))), filepath.Join(folder, string(b.Project), "hcp")
	u.does(u.Delete("/vms/web?volumes=delete"))

	u.w.Kill()
	ok(t, os.RemoveAll(ledger))
	u.w.Restart()
	u.until("the scan has written the manifest", func() string {
		_, err := os.Stat(filepath.Join(ledger, b.ID))
		return map[bool]string{true: fmt.Sprint(err)}[err != nil]
	})

	u.w.Reinstall()
	ok(t, os.RemoveAll(ledger))
	addTarget()
	asOperator(t, u.w, "backup-target import nas demo --key-file "+key, hcp.ExitOK, "imported")
	u.does(u.restore(b.ID, "restored"))
	restored := u.VM(t, "restored")
	u.holds(string(restored.ID), string(restored.Volumes[0].ID), []byte("precious"))
}

func TestARealGuestIsRecoveredFromItsTargetAlone(t *testing.T) {
	ceph, host := cephtest.Start(t), harness.LibvirtHost(t)
	host.DefineRBDPool(t, ceph, ceph.Pool(t, "vms"))
	gateway := cephtest.Gateway{Endpoint: ceph.Gateway(t).Endpoint, AccessKey: "BACKUPS", SecretKey: "secret"}
	ceph.Exec(t, "radosgw-admin", "user", "create", "--uid", "backups", "--display-name", "Backups",
		"--access-key", "BACKUPS", "--secret-key", "secret")
	if status, response := gateway.Do(http.MethodPut, "/backups", ""); status != http.StatusOK {
		t.Fatal(status, response)
	}
	u := startBackupWorld(t, harness.Options{Libvirt: host})
	install := func() {
		asOperator(t, u.w, "cluster update local-libvirt --option rbd_pools=ceph --option pool=ceph", hcp.ExitOK)
		u.until("the cluster has been probed with its pool", func() string {
			cluster := string(u.w.Ops.Get("/v1/ops/clusters/local-libvirt").Body)
			return map[bool]string{false: cluster}[strings.Contains(cluster, "disks are on Ceph RBD")]
		})
		done(t, u.w.Ops.Post("/v1/ops/providers", "", fields{
			"name": "s3", "driver": "backup-s3", "endpoint": gateway.Endpoint + "/backups/hcp",
			"options": fields{"region": "default"}, "credentials": fields{"access_key": "BACKUPS", "secret_key": "secret"},
		}))
		u.w.ImportImage("guest", hcp.FirmwareBIOS, harness.GuestImage(t))
		asOperator(t, u.w, "flavor create one --vcpus 1 --memory-mib 256 --disk-gib 1", hcp.ExitOK)
	}
	guest := func(name string) {
		u.Made(t, name, harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("flavor", "one"),
			harness.With("user_data", checksItsVolume))
	}
	const checked = `GUEST-CHECKED ([0-9a-f]{64})`
	install()
	guest("original")
	u.does(u.post("/vms/original/volumes", fields{"name": "data", "size_gib": 1}))
	file := awaitSerial(t, host, "original", checked)[1]
	u.does(u.post("/vms/original/stop", nil))
	disks := rbdChecksums(t, ceph, u.VM(t, "original"))
	u.backUp("nightly", fields{"vm": "original", "locked_until": inDays(3)})
	key := u.file([]byte(runAsTenant(t, u.w, "backup key -o json", hcp.ExitOK)))
	u.does(u.Delete("/vms/original?volumes=delete"))

	u.w.Reinstall()
	install()
	asOperator(t, u.w, "backup-target import s3 demo --key-file "+key, hcp.ExitOK, "nightly", "imported")
	if b := u.backup("nightly"); b.LockedUntil == "" || !b.ReadOnly {
		t.Errorf("the imported backup is %+v", b)
	}
	runAsTenant(t, u.w, "backup restore nightly restored --zone libvirt --stopped", hcp.ExitOK)
	if got := rbdChecksums(t, ceph, u.VM(t, "restored")); got != disks {
		t.Errorf("the restored disks have the checksums\n%swant\n%s", got, disks)
	}
	u.does(u.post("/vms/restored/start", nil))
	awaitSerial(t, host, "restored", "GUEST-READY")
	u.does(u.post("/vms/restored/stop", nil))

	// A backup has no user data, so another guest reads the file.
	volume := string(u.VM(t, "restored").Volumes[0].ID)
	u.detach(volume)
	guest("reader")
	u.does(u.attach(volume, "reader"))
	if got := awaitSerial(t, host, "reader", checked)[1]; got != file {
		t.Errorf("the restored file has the checksum %s, want %s", got, file)
	}
}

// rbdChecksums returns the checksums of a VM's boot disk and its only volume.
func rbdChecksums(t *testing.T, ceph *cephtest.Lab, vm hcp.VMView) string {
	t.Helper()
	return ceph.Exec(t, "bash", "-c", fmt.Sprintf(`set -eo pipefail
		for image in %s $(rbd ls vms | grep %s); do rbd export --no-progress vms/$image - | sha256sum; done`, vm.ID, vm.Volumes[0].ID))
}
