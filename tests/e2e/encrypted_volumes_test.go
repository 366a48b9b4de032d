package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func (u volumeUser) createKey(name string) (id string) {
	u.t.Helper()
	var key struct{ ID string }
	if r := u.post("/keys", fields{"name": name}); r.Status != http.StatusCreated {
		u.t.Fatal(r)
	}
	ok(u.t, u.Get("/keys/"+name).Into(&key))
	return key.ID
}

func (u volumeUser) isEncrypted(volume, keyID string) {
	u.t.Helper()
	var v v1.Volume
	if ok(u.t, u.Get("/volumes/"+volume).Into(&v)); v.Key != keyID {
		u.t.Fatalf("volume %s has the key %q, want %q", volume, v.Key, keyID)
	}
}

func (u volumeUser) keyIsInUse(key string) {
	u.t.Helper()
	u.refused(u.Delete("/keys/"+key), http.StatusConflict, "in_use")
}

func TestAnEncryptedVolumeAndItsCopiesNeedTheirKey(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	key := u.createKey("disks")
	u.createKey("other")
	runAsTenant(t, u.w, "volume create data --size-gib 1 --key disks", hcp.ExitOK)
	u.isEncrypted("data", key)
	u.create("plain", fields{"size_gib": 1})
	u.refused(u.post("/volumes", fields{"name": "x", "from_volume": "plain", "key": "disks"}), http.StatusBadRequest, "source_not_encrypted")
	u.refused(u.post("/volumes", fields{"name": "x", "from_volume": "data", "key": "other"}), http.StatusBadRequest, "other_key")
	u.does(u.post("/volume-snapshots", fields{"name": "before", "volume": "data"}))
	u.create("copy", fields{"from_snapshot": "before"})
	u.does(u.attach("data", "web"))
	u.isEncrypted("data", key)
	u.refused(u.post("/vms/web/snapshots", fields{"name": "x"}), http.StatusUnprocessableEntity, "encrypted_volume")

	runAsTenant(t, u.w, "key disable disks", hcp.ExitOK)
	u.refused(u.post("/volumes", fields{"name": "x", "size_gib": 1, "key": "disks"}), http.StatusConflict, "key_disabled")
	u.fails(u.attach("copy", "web"), "key_disabled")
	for verb, body := range map[string]any{"reboot": nil, "suspend": nil, "rebuild": fields{"image": "tiny"}} {
		u.refused(u.post("/vms/web/"+verb, body), http.StatusConflict, "key_disabled")
	}
	u.does(u.post("/vms/web/stop", nil))
	u.fails(u.post("/vms/web/start", nil), "key_disabled")
	u.detach("data")
	u.does(u.Delete("/volume-snapshots/before"))
	u.does(u.Delete("/volumes/data"))
	u.does(u.post("/volumes/copy/grow", fields{"size_gib": 2}))
	u.keyIsInUse("disks")

	runAsTenant(t, u.w, "key enable disks", hcp.ExitOK)
	runAsTenant(t, u.w, "key rotate disks", hcp.ExitOK)
	u.does(u.attach("copy", "web"))
	u.does(u.post("/vms/web/start", nil))
	u.isEncrypted("copy", key)
	u.detach("copy")
	u.does(u.Delete("/volumes/copy"))
	runAsTenant(t, u.w, "key delete disks --yes", hcp.ExitOK)

	asOperator(t, u.w, "cluster update local-sim --option without=encrypted_volumes", hcp.ExitOK)
	harness.Eventually(t, time.Minute, "the zone lacks the capability", func() string {
		r := u.post("/volumes?dry_run=true", fields{"name": "x", "size_gib": 1, "key": "other"})
		return map[bool]string{false: r.String()}[r.Reason() == "capability" && strings.Contains(string(r.Body), "encrypted_volumes")]
	})
}

func TestBackupsAndWhatTheyRestoreHoldTheKey(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	key := u.createKey("disks")
	data := u.create("data", fields{"size_gib": 1, "key": "disks"})
	u.does(u.attach("data", "web"))
	web := string(u.VM(t, "web").ID)
	u.write(web, data, []byte("ciphertext"))
	u.backUp("nightly", fields{"vm": "web"})
	u.write(web, data, []byte("newer"))
	runAsTenant(t, u.w, "key disable disks", hcp.ExitOK)
	runAsTenant(t, u.w, "vm restore-in-place web --backup nightly --disk boot --yes", hcp.ExitConflict, "key_disabled")
	runAsTenant(t, u.w, "key enable disks", hcp.ExitOK)
	u.does(u.post("/vms/web/restore-in-place", fields{"backup": "nightly"}))
	u.holds(web, data, []byte("ciphertext"))
	u.does(u.Delete("/vms/web"))
	u.does(u.Delete("/volumes/data"))
	u.keyIsInUse("disks")

	u.create("volume", fields{"from_backup": "nightly", "backup_disk": "data"})
	u.isEncrypted("volume", key)
	u.does(u.Delete("/volumes/volume"))
	u.does(u.post("/backups/nightly/restore", fields{"name": "restored", "power": "stopped"}))
	u.isEncrypted("data", key)
	u.refused(u.post("/vms/restored/clone", fields{"name": "x"}), http.StatusUnprocessableEntity, "encrypted_volume")
	exported := runAsTenant(t, u.w, "export", hcp.ExitOK)
	runAsTenant(t, u.w, "diff -f "+u.file([]byte(exported)), hcp.ExitOK)
	renamed := strings.Replace(exported, "name: restored", "name: again", 1)
	runAsTenant(t, u.w, "apply --yes -f "+u.file([]byte(renamed)), hcp.ExitConflict, "encrypted")
	asOperator(t, u.w, "vm unmanage "+string(u.VM(t, "restored").ID)+" --reason test --yes", hcp.ExitConflict, "encrypted_volume")
	u.does(u.Delete("/backups/nightly"))
	u.keyIsInUse("disks")
	u.does(u.Delete("/vms/restored"))
	u.keyIsInUse("disks")

	// The volume that the VM has left becomes independent.
	u.w.P.Made(t, "next")
	u.does(u.attach("data", "next"))
	u.detach("data")
	u.isEncrypted("data", key)
	u.keyIsInUse("disks")
	u.does(u.Delete("/volumes/data"))
	runAsTenant(t, u.w, "key delete disks --yes", hcp.ExitOK)
}

func TestARestoredStoreFindsTheKeysOfVolumesAndBackups(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	zone, ops := l.Made(t, "web").Zone, volumeUser{l.node.Ops, t}
	l.backUp("known", fields{"vm": "web"})
	ofVolume, ofBackup := l.createKey("of-volume"), l.createKey("of-backup")
	restoreStore := l.saveStore()
	l.createKey("lost")
	orphan := l.create("orphan", fields{"size_gib": 1, "key": "of-volume"})
	l.create("unreadable", fields{"size_gib": 1, "key": "lost"})
	l.create("data", fields{"size_gib": 1, "key": "of-backup"})
	l.backUp("unknown", fields{"volume": "data"})
	l.backUp("unreadable", fields{"volume": "unreadable"})
	l.does(l.Delete("/volumes/data"))
	l.does(l.Delete("/volumes/unreadable"))
	restoreStore()
	dropPassphrases(t, l.plane.Dir)

	adopt := func(project string) harness.Response {
		return ops.post("/v1/ops/clusters/"+l.plane.Sims[0].Cluster+"/adopt-volume",
			fields{"volume": orphan, "name": "adopted", "project": project, "zone": zone})
	}
	ops.refused(adopt("other"), http.StatusConflict, "key_missing")
	done(t, adopt("demo"))
	l.isEncrypted("adopted", ofVolume)
	l.keyIsInUse("of-volume")
	l.does(l.attach("adopted", "web"))

	importBackups := func() (refusals string) {
		var imported v1.BackupImport
		ok(t, ops.post("/v1/ops/providers/sim-backup/import-backups", fields{"project": "demo"}).Into(&imported))
		for _, b := range imported.Backups {
			if b.JobID != "" {
				awaitOpsJob(t, ops.Client, b.JobID)
			} else {
				refusals += b.Message
			}
		}
		return refusals
	}
	done(t, l.Delete("/keys/of-backup"))
	if refusals := importBackups(); refusals != "the key "+ofBackup+" has been deleted" { // The backup would not keep it.
		t.Errorf("with a deleted key, the import says %q", refusals)
	}
	done(t, l.post("/deleted-keys/"+ofBackup+"/undelete", fields{}))
	importBackups()
	l.keyIsInUse("of-backup")
	l.refused(l.post("/volumes", fields{"name": "x", "from_backup": "unreadable"}), http.StatusConflict, "key_missing")
	l.create("restored", fields{"from_backup": "unknown"})
	l.isEncrypted("restored", ofBackup)
	l.does(l.attach("restored", "web"))
	l.detach("restored")
	l.does(l.Delete("/volumes/restored"))

	var released v1.BackupImport
	ok(t, ops.post("/v1/ops/providers/sim-backup/release-backups", fields{"project": "demo"}).Into(&released))
	for _, b := range released.Backups {
		awaitOpsJob(t, ops.Client, b.JobID)
	}
	if r := l.Delete("/keys/of-backup"); !strings.Contains(fmt.Sprint(r.Header, r), "not destroyed while they exist") {
		t.Errorf("the delete of a key that a released backup needs has the response %s", r)
	}
}

func TestAManifestDeclaresAnEncryptedVolume(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{})
	manifest := func(key string) string {
		return u.file([]byte(`apiVersion: hcp/v1
kind: IndependentVolume
metadata: {name: data, project: demo}
spec: {size_gib: 1, key: ` + key + `}
---
apiVersion: hcp/v1
kind: VaultKey
metadata: {name: ` + key + `, project: demo}
spec: {}
`))
	}
	runAsTenant(t, u.w, "apply --yes -f "+manifest("disks"), hcp.ExitOK)
	runAsTenant(t, u.w, "apply --yes -f "+manifest("disks"), hcp.ExitOK)
	if exported := runAsTenant(t, u.w, "export", hcp.ExitOK); !strings.Contains(exported, "key: disks") {
		t.Errorf("the export lacks the volume's key:\n%s", exported)
	}
	runAsTenant(t, u.w, "apply --yes -f "+manifest("other"), hcp.ExitConflict, "key")
}
