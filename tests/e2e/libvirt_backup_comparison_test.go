package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestAVerifiedBackupFindsAWriteThatBypassedTheBitmap(t *testing.T) {
	g := startWritingGuest(t)
	w := g.backupUser.w
	compares := func(name, want string) {
		t.Helper()
		g.Succeeds(t, harness.Accepted(t, g.request(name, fields{"vm": "writer", "verify": true})).JobID, migrationWithin)
		if b := g.backup(name); !b.Usable || b.Comparison != want || b.ReadBytes != 2<<30 {
			t.Fatalf("the backup is %+v, and its comparison should be %q", b, want)
		}
	}
	g.take("first", func() {})
	compares("running", string(hcp.BackupMatched))
	g.power("stop", fields{"mode": "force"})
	g.take("parent", func() {})

	t.Log("The storage changes a sector behind QEMU's back.")
	onHost(t, g.host(), `set -e; disk=$(virsh domblklist `+g.vm.UUID()+` | awk '$1 == "vdb" {print $2}')
		at=$(qemu-img map --output=json $disk | grep '"data": true' | grep -o '"offset": [0-9]*' | head -1 | cut -c11-)
		dd if=/dev/urandom of=$disk bs=512 count=1 seek=$((at / 512)) conv=notrunc`)
	compares("stopped", string(hcp.BackupDiffered))
	awaitAttention(t, w.Ops, "backup_changes_missed", true)

	t.Log("An installation that imports the backups learns of the difference.")
	other := startBackupWorld(t, harness.Options{})
	key := other.file([]byte(runAsTenant(t, w, "backup key", hcp.ExitOK)))
	asOperator(t, other.w, "provider add vault --driver backup-folder --endpoint "+g.folder, hcp.ExitOK)
	asOperator(t, other.w, "backup-target import vault demo --key-file "+key, hcp.ExitOK, "parent", "stopped")
	awaitAttention(t, other.w.Ops, "backup_changes_missed", true)

	g.does(g.post("/backups/parent/verify", nil))
	if b := g.backup("parent"); b.Comparison != string(hcp.BackupDoubted) {
		t.Errorf("the previous backup is %+v", b)
	}
	g.does(g.Delete("/backups/parent"))
	g.does(g.Delete("/backups/running"))
	awaitAttention(t, w.Ops, "backup_changes_missed", false)
	g.does(g.Delete("/vms/writer?volumes=delete"))
}

func TestARestoreInPlaceThatMeetsDamageWhileItWritesPutsTheDisksBack(t *testing.T) {
	g := startWritingGuest(t)
	g.take("damaged", func() {})
	g.power("stop", fields{"mode": "force"})
	before := g.checksums(g.host())

	packs, _ := filepath.Glob(filepath.Join(g.folder, "*", "data", "*", "*"))
	for _, pack := range packs {
		if info, err := os.Stat(pack); err == nil && info.Size() > 1<<20 { // The others have the lists of blobs.
			ok(t, os.Chmod(pack, 0o600))
			f, err := os.OpenFile(pack, os.O_WRONLY, 0)
			ok(t, err)
			_, err = f.WriteAt([]byte("damage"), info.Size()/2)
			ok(t, errors.Join(err, f.Close()))
		}
	}
	job := g.Ends(t, harness.Accepted(t, g.post("/vms/writer/restore-in-place", fields{"backup": "damaged"})).JobID, migrationWithin)
	if job.Error == nil || job.Error.Reason != "backup_damaged" {
		t.Fatalf("the restore ended as %+v", job)
	}
	if after := g.checksums(g.host()); !slices.Equal(after, before) {
		t.Errorf("the disks have the checksums %v instead of %v", after, before)
	}
	g.power("start", fields{})
	g.power("stop", fields{"mode": "force"})
	g.does(g.Delete("/vms/writer?volumes=delete"))
}
