package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// passphraseFiles returns those on the simulated target.
func passphraseFiles(t *testing.T, dir string) []string {
	files, err := filepath.Glob(filepath.Join(dir, "*", "sim-backups", "*", "hcp", "*.passphrases"))
	ok(t, err)
	return files
}

// dropPassphrases leaves the backups on the simulated target as release 0.3.0 has made them.
func dropPassphrases(t *testing.T, dir string) {
	files := passphraseFiles(t, dir)
	if len(files) == 0 {
		t.Fatal("the target has no passphrases")
	}
	for _, file := range files {
		ok(t, os.Remove(file))
	}
}

// The backup of an encrypted volume was lost with its key, even with the project's backup key.
func TestTheBackupKeyRestoresEncryptedVolumesInANewInstallation(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{Env: eagerLeader()}, "web")
	key := u.createKey("disks")
	data := u.create("data", fields{"size_gib": 1, "key": "disks"})
	u.backUp("of-volume", fields{"volume": "data"})
	u.does(u.attach("data", "web"))
	u.write(string(u.VM(t, "web").ID), data, []byte("ciphertext"))
	u.backUp("of-vm", fields{"vm": "web"})
	importBackups := "backup-target import sim-backup demo --key-file " + u.file([]byte(runAsTenant(t, u.w, "backup key", hcp.ExitOK)))
	u.does(u.Delete("/vms/web"))
	u.does(u.Delete("/volumes/data"))

	u.w.Reinstall()
	asOperator(t, u.w, importBackups+" --dry-run", hcp.ExitOK, "gets back the passphrases of the disks data")
	runAsTenant(t, u.w, "key get disks", hcp.ExitNotFound)
	asOperator(t, u.w, importBackups, hcp.ExitOK, "gets back the passphrases of the disks data")
	u.keyIsInUse("disks")
	u.does(u.post("/backups/of-volume/verify", nil))

	runAsTenant(t, u.w, "key disable disks", hcp.ExitOK)
	u.refused(u.restore("of-vm", "restored"), http.StatusConflict, "key_disabled")
	u.refused(u.post("/volumes", fields{"name": "again", "from_backup": "of-volume"}), http.StatusConflict, "key_disabled")
	runAsTenant(t, u.w, "key enable disks", hcp.ExitOK)

	u.does(u.restore("of-vm", "restored"))
	vm := u.VM(t, "restored")
	u.holds(string(vm.ID), string(vm.Volumes[0].ID), []byte("ciphertext"))
	u.create("again", fields{"from_backup": "of-volume"})
	u.isEncrypted("again", key)
	u.does(u.attach("again", "restored"))
	u.does(u.post("/vms/restored/reboot", nil))

	u.backUp("newer", fields{"volume": "again"})
	if files := passphraseFiles(t, u.w.Dir); len(files) != 3 {
		t.Errorf("after a backup of the restored volume, the target has %v", files)
	}
}

func TestAnImportReopensAVolumeWhoseKeyVersionIsLost(t *testing.T) {
	t.Parallel()
	l, web, volume := loseKeyVersion(t)
	l.fails(l.post("/vms/web/reboot", nil), "key_missing")
	var imported v1.BackupImport
	ok(t, l.node.Ops.Post("/v1/ops/providers/sim-backup/import-backups", "", fields{"project": "demo"}).Into(&imported))
	for _, b := range imported.Backups {
		awaitOpsJob(t, l.node.Ops, b.JobID)
	}
	for _, name := range []string{"of-volume", "of-vm"} {
		if b := l.backup(name); !b.Usable || len(b.KeyMissing) > 0 {
			t.Errorf("the backup %s is %+v", name, b)
		}
	}
	l.does(l.post("/vms/web/reboot", nil))
	done(t, l.node.Ops.Post("/v1/ops/clusters/"+l.plane.Sims[0].Cluster+"/adopt-volume", "",
		fields{"volume": volume, "name": "adopted", "project": "demo", "zone": web.Zone}))
	l.Made(t, "other")
	l.create("restored", fields{"from_backup": "of-volume"})
	l.does(l.attach("restored", "other"))
}

func TestAScanAddsThePassphraseThatABackupLacks(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{Env: eagerLeader()})
	u.createKey("disks")
	u.create("data", fields{"size_gib": 1, "key": "disks"})
	runAsTenant(t, u.w, "key disable disks", hcp.ExitOK)
	runAsTenant(t, u.w, "backup create nightly --volume data", hcp.ExitOK, "backup key alone will not open")
	if files := passphraseFiles(t, u.w.Dir); len(files) != 0 {
		t.Fatalf("a disabled key has given out %v", files)
	}
	runAsTenant(t, u.w, "key enable disks", hcp.ExitOK)
	u.w.Kill()
	u.w.Restart() // The leader scans when it starts.
	u.until("the target has the passphrase", func() string {
		files := passphraseFiles(t, u.w.Dir)
		return map[bool]string{false: fmt.Sprint("it has ", files)}[len(files) == 1]
	})
	u.does(u.Delete("/backups/nightly"))
	if files := passphraseFiles(t, u.w.Dir); len(files) != 0 {
		t.Errorf("the deleted backup has left %v", files)
	}
}

// The backup of a VM with a TPM did not say that it lacks the TPM's state.
func TestABackupSaysThatItLacksTheTPM(t *testing.T) {
	t.Parallel()
	const warning = "does not include the state of the VM's TPM"
	u := startBackupWorld(t, harness.Options{Env: eagerLeader()}, "plain")
	if out := runAsTenant(t, u.w, "backup create plain --vm plain -o json", hcp.ExitOK); strings.Contains(out, "TPM") {
		t.Errorf("the backup of a VM without a TPM is %s", out)
	}
	runAsTenant(t, u.w, "vm create desk --zone local --flavor small --image tiny-uefi --tpm", hcp.ExitOK)
	runAsTenant(t, u.w, "backup create nightly --vm desk", hcp.ExitOK, warning)
	saysSo := func() {
		t.Helper()
		runAsTenant(t, u.w, "backup describe nightly", hcp.ExitOK, warning)
		runAsTenant(t, u.w, "backup get nightly -o json", hcp.ExitOK, hcp.ConditionTPMNotIncluded, `"health": "ok"`)
		runAsTenant(t, u.w, "backup restore nightly copy --dry-run", hcp.ExitOK, warning)
		runAsTenant(t, u.w, "volume create root --from-backup nightly --dry-run", hcp.ExitOK, warning)
	}
	saysSo()
	runAsTenant(t, u.w, "vm restore-in-place desk --backup nightly --yes", hcp.ExitOK, warning)
	key := u.file([]byte(runAsTenant(t, u.w, "backup key", hcp.ExitOK)))
	u.does(u.Delete("/vms/desk"))
	u.does(u.Delete("/vms/plain"))

	u.w.Reinstall()
	asOperator(t, u.w, "backup-target import sim-backup demo --key-file "+key, hcp.ExitOK, warning)
	saysSo()
}
