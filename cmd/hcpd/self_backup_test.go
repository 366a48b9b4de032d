package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

const storedMessage = "MARKER-4111"

// failOnAbort keeps a lab that gives up from ending the other tests.
func failOnAbort(t *testing.T) {
	switch r := recover().(type) {
	case nil:
	case abort:
		t.Error(r)
	default:
		panic(r)
	}
}

// withOwnData returns a lab with a message and a captured image, and the name and the content of that image's file.
func withOwnData(t *testing.T) (l *lab, file string, content []byte) {
	l = newLab(t, func(*webServer) kind.Registry { return services.All() })
	for _, command := range []string{
		"queue create jobs", "queue send jobs " + storedMessage, "vm create a --image tiny --flavor tiny", "vm stop a", "vm capture a golden",
	} {
		l.hcpctlOK(l.Project, "", command)
	}
	files, err := fs.Glob(os.DirFS(filepath.Join(l.data, "images")), "*")
	l.require(err == nil && len(files) > 0, "the capture has left no file: %v", err)
	content, err = os.ReadFile(filepath.Join(l.data, "images", files[0]))
	l.must(err)
	return l, files[0], content
}

// loseServer leaves nothing in the data directory but a copy of a key file.
func (l *lab) loseServer(key string) {
	content, err := os.ReadFile(key)
	l.must(errors.Join(err, l.stop(), os.RemoveAll(l.data), os.Mkdir(l.data, 0o700)))
	l.must(os.WriteFile(filepath.Join(l.data, "hcp.key"), content, 0o600))
}

func (l *lab) expectOwnData(file string, content []byte) {
	l.t.Helper()
	l.hcpctlOK("", "", "system resume --reason test --yes")
	l.hcpctl("", "", "system apply-withheld --all --reason reviewed --yes") // It is needed without a journal.
	if restored, err := os.ReadFile(filepath.Join(l.data, "images", file)); err != nil || !bytes.Equal(restored, content) {
		l.t.Errorf("the file of the captured image is not back: %v", err)
	}
	if got := l.hcpctlOK(l.Project, "", "queue receive jobs").all; !strings.Contains(got, storedMessage) {
		l.t.Errorf("the message is not back: %s", got)
	}
	if status := l.status(); strings.Contains(status, "messages_lost") {
		l.t.Errorf("the restored messages are reported as lost: %s", status)
	}
}

func (l *lab) awaitFiles(dir, pattern string) {
	l.await(dir+" has "+pattern, func() bool {
		files, _ := fs.Glob(os.DirFS(dir), pattern)
		return len(files) > 0
	})
}

func (l *lab) status() string { return l.hcpctlOK("", "", "system status -o json").stdout }

func (l *lab) expectCommand(code int, says string, args ...string) {
	l.t.Helper()
	if said, got := command(append(args, "--data", l.data)...); got != code || !strings.Contains(said, says) {
		l.t.Fatalf("hcpd %s ends with %d, want %d and %q:\n%s", strings.Join(args, " "), got, code, says, said)
	}
}

// CV5: on a new server, the queue was empty and a captured image had no file.
func TestOneBackupFileHasTheMessagesAndTheImageFiles(t *testing.T) {
	t.Parallel()
	defer failOnAbort(t)
	l, image, content := withOwnData(t)
	file := filepath.Join(t.TempDir(), "store.backup")
	l.expectCommand(hcp.ExitOK, "image files: 1 of 1", "backup", "create", file)
	l.expectCommand(hcp.ExitOK, "rows", "backup", "create", file+"2", "--without-images")
	l.expectCommand(hcp.ExitOK, "lacks image files", "backup", "verify", file+"2")
	l.loseServer(filepath.Join(l.data, "hcp.key"))
	l.expectCommand(hcp.ExitOK, "The messages were restored", "backup", "restore", file)
	l.start()
	l.expectOwnData(image, content)
}

// CV5: nothing backed HCP up, and an installation without any backup was ok.
func TestTheTargetAndTheExportedKeyAreEnoughForANewServer(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "restic")
	defer failOnAbort(t)
	l, image, content := withOwnData(t)
	nas, key, otherKey := t.TempDir(), filepath.Join(t.TempDir(), "escrow.key"), filepath.Join(t.TempDir(), "other.key")
	robot := grantRevocable(l)
	l.must(l.stop())
	l.readyFile, l.stop = start(t, l.data, "--events.disabled")
	l.hcpctlOK("", "", "provider delete sim-backup --yes")
	if status := l.status(); !strings.Contains(status, "hcp_backup_only_local") || !strings.Contains(status, "master_key_not_exported") {
		t.Fatalf("the status does not say that HCP cannot be recovered: %s", status)
	}
	l.expectCommand(hcp.ExitUsage, "would be lost with the data directory", "key", "export", filepath.Join(l.data, "copy.key"))
	l.expectCommand(hcp.ExitOK, "Exported", "key", "export", key)
	l.expectCommand(hcp.ExitConflict, "already exists", "key", "export", key)
	l.hcpctlOK("", "", "provider add nas --driver backup-folder --endpoint "+nas)
	l.awaitFiles(nas, "control-plane-*/config")
	l.awaitFiles(nas, "control-plane-*/labels/*Z")
	l.awaitFiles(nas, "control-plane-*/hcp/"+image)
	if status := l.status(); strings.Contains(status, "master_key_not_exported") || strings.Contains(status, "hcp_backup_missing") {
		t.Fatalf("the status is out of date: %s", status)
	}
	local, _ := filepath.Glob(filepath.Join(l.data, "backups", l.installation, "hcp-*"))
	l.expectCommand(hcp.ExitOK, "image files: 1 of 1", "backup", "verify", local[len(local)-1])

	l.hcpctlOK("", "", "service-account delete-key robot "+robot.keyID+" --yes")
	journal, err := os.ReadDir(l.plane.journalDir())
	l.must(err)
	for _, file := range journal {
		info, err := file.Info()
		l.must(err)
		l.awaitFiles(nas, fmt.Sprintf("control-plane-*/revocations/%s@%d", file.Name(), info.Size()))
	}
	l.awaitFiles(nas, "control-plane-*/revocations/current")
	l.hcpctlOK("", "", "project create late --org dev")
	l.awaitRecoveryLog(nas)

	l.loseServer(key)
	restore := []string{"backup", "restore", "latest", "--target", nas}
	_, _ = command("new-key", otherKey)
	l.expectCommand(hcp.ExitUnavailable, "the master key does not open", append(restore, "--key-file", otherKey)...)
	l.expectCommand(hcp.ExitNotFound, "has no backup of HCP", "backup", "restore", "latest", "--target", t.TempDir())
	packs, _ := filepath.Glob(filepath.Join(nas, "control-plane-*", "data"))
	l.must(errors.Join(os.Rename(packs[0], packs[0]+"-away"), os.Mkdir(packs[0], 0o700)))
	l.expectCommand(hcp.CodeVerificationFailed.Entry().Exit, "is damaged", restore...)
	l.must(errors.Join(os.Remove(packs[0]), os.Rename(packs[0]+"-away", packs[0])))
	if left, _ := fs.Glob(os.DirFS(l.data), "*"); strings.Join(left, " ") != "hcp.db.lock hcp.key" {
		t.Errorf("the refused restores have left %v", left)
	}

	l.expectCommand(hcp.ExitOK, l.installation, "backup", "list", "--target", nas)
	failedIn := func(d time.Duration) []string {
		return append(restore, "--failed-at", clock.Real().Now().Add(d).Format(time.RFC3339))
	}
	l.expectCommand(hcp.ExitConflict, "hcpd was still running", failedIn(-time.Hour)...)
	l.expectCommand(hcp.ExitOK, "HCP withholds all credentials", failedIn(time.Hour)...)
	l.start()
	if status := l.status(); !strings.Contains(status, "the revocation journal has a gap") {
		t.Errorf("a stale journal is trusted: %s", status)
	}

	l.loseServer(key)
	l.expectCommand(hcp.ExitOK, "has 1 of the 1 image files", failedIn(0)...)
	l.start()
	if got := robot.exchange(); got.refusal != "bad_access_key" {
		t.Errorf("the key that was revoked after the backup gives %s", got.text)
	}
	if lost := l.lostRecords(); lost["late"].Record == nil {
		t.Errorf("the target's recovery log lacks the project that is newer than the backup: %v", lost)
	}
	l.expectOwnData(image, content)
}

// An import of backups created a lost key again, and enabled, although its owner had disabled it.
func TestALostKeyThatWasDisabledComesBackDisabled(t *testing.T) {
	for name, hasJournal := range map[string]bool{"with the journal": true, "without it": false} {
		t.Run(name, func(t *testing.T) {
			runInLab(t, func(n *restorable, l *lab) { importDisabledKey(n, l, hasJournal) })
		})
	}
}

func importDisabledKey(n *restorable, l *lab, hasJournal bool) {
	n.ok("vm create a --image tiny --flavor tiny")
	n.takeBackup()
	n.ok("key create disks")
	n.ok("volume create enc --size-gib 1 --key disks --near-vm a")
	n.ok("backup create safe --volume enc")
	n.ok("key disable disks")
	l.must(l.stop())
	if !hasJournal {
		l.must(os.RemoveAll(l.plane.journalDir()))
	}
	n.restore()
	n.resume()
	if !hasJournal {
		n.ok("ops system apply-withheld --all --reason reviewed --yes")
	}
	n.ok("ops backup-target import sim-backup demo")
	refused := l.hcpctl(l.Project, "", "volume create again --from-backup safe")
	l.expect(strings.Contains(refused.all, "key_disabled"), "the restore gives %s", refused.all)
	n.ok("key enable disks")
	n.ok("volume create again --from-backup safe")
}

// The seeds of backup keys, storage keys and agents were random, and so were lost with a store from before their first use.
func TestARestoredStoreDerivesTheSameKeysAgain(t *testing.T) {
	runInLab(t, func(n *restorable, l *lab) {
		n.takeBackup()
		before := n.ok("backup key")
		n.restore()
		n.resume()
		l.expect(n.ok("backup key") == before, "the project has another backup key")
	})
}

func TestADatabaseIsBackedUpBeforeItsSchemaIsMigrated(t *testing.T) {
	t.Parallel()
	defer failOnAbort(t)
	const schema = 25
	l := &lab{t: t, data: t.TempDir()}
	stage, err := sqlite.NewStage(filepath.Join(l.data, "hcp.db"), false)
	l.must(err)
	l.must(stage.Fill(t.Context(), schema, func(backup.Filler) error { return nil }))
	_, err = stage.Swap(t.Context(), clock.Real().Now())
	l.must(errors.Join(err, stage.Close()))
	_, _ = command("new-key", filepath.Join(l.data, "hcp.key"))

	l.expectCommand(hcp.ExitUnavailable, "was not upgraded", "restore", "--backup.dir", filepath.Join(l.data, "hcp.key", "backups"))
	_, stop := start(t, l.data, "--events.disabled")
	l.must(stop())
	files, _ := fs.Glob(os.DirFS(l.data), "backups/before-upgrade-from-schema-025-*.backup")
	l.require(len(files) == 1, "the backups are %v", files)
	head, err := backup.ReadHead(filepath.Join(l.data, files[0]))
	if err != nil || head.Schema != schema || head.Format != 1 {
		t.Errorf("the backup has schema %d and format %d: %v", head.Schema, head.Format, err)
	}
}
