package backuptarget

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
)

// encryptImage returns a LUKS image. QEMU's benchmark fails if its first round falls between two ticks of the CPU clock.
func encryptImage(t *testing.T, plain []byte, passphrase string) []byte {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "plain"), plain)
	for try := 1; ; try++ {
		cmd := exec.CommandContext(t.Context(), "qemu-img", "convert", "--object", "secret,id=key,data="+passphrase,
			"-f", "raw", "-O", "luks", "-o", "key-secret=key,iter-time=10", "plain", "luks")
		cmd.Dir = dir
		said, err := cmd.CombinedOutput()
		if err == nil {
			image, err := os.ReadFile(filepath.Join(dir, "luks"))
			must(t, err)
			return image
		}
		if try == 30 || !bytes.Contains(said, []byte("CPU usage")) {
			t.Fatalf("%v: %s", err, said)
		}
	}
}

// commandsInManual returns the block of commands that has a text.
func commandsInManual(t *testing.T, text string) string {
	page, err := os.ReadFile("../../../../docs/operators/vm-backups.md")
	must(t, err)
	for block := range strings.SplitSeq(string(page), "```") {
		if commands, isShell := strings.CutPrefix(block, "sh\n"); isShell && strings.Contains(commands, text) {
			return commands
		}
	}
	t.Fatalf("the manual has no commands with %s", text)
	return ""
}

// The target and the project's key did not open the backup of an encrypted volume.
func TestTheManualDecryptsAVolumeWithoutHCP(t *testing.T) {
	t.Parallel()
	ctx, root, work := t.Context(), t.TempDir(), t.TempDir()
	_, r := open(t, FolderDriver(), backend.Config{Endpoint: root})
	must(t, r.Create(ctx))
	plain, passphrase := random(1), strings.Repeat("5e", 32)
	image := encryptImage(t, plain, passphrase)
	_, err := r.Save(ctx, hcp.Backup{ID: "BACKUP_ID"}, hcp.BackupDisk{Name: "data"}, diskcopy.Stream{
		Size: int64(len(image)),
		Send: func(w io.Writer) error {
			_, err := w.Write(image)
			return err
		},
	})
	must(t, err)
	passphrases, err := json.Marshal(map[string]keyvault.Passphrase{"data": {Value: passphrase}, "more-data": {Value: "0123"}})
	must(t, err)
	must(t, r.Ledger().PutPassphrases(ctx, "BACKUP_ID", passphrases))

	script := exec.CommandContext(ctx, "sh", "-ec", commandsInManual(t, passphrasesSuffix))
	script.Dir = work
	script.Env = append(script.Environ(), "RESTIC_REPOSITORY="+filepath.Join(root, "p"), "RESTIC_PASSWORD=secret", "RESTIC_CACHE_DIR="+work)
	if said, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	if got, err := os.ReadFile(filepath.Join(work, "data.raw")); err != nil || !bytes.Equal(got, plain) {
		t.Errorf("the decrypted disk differs: %v", err)
	}
}

func TestPassphrasesNeedTheKeyAndGoWithTheirBackup(t *testing.T) {
	t.Parallel()
	ctx, root := t.Context(), t.TempDir()
	_, r := open(t, FolderDriver(), backend.Config{Endpoint: root})
	must(t, os.Mkdir(filepath.Join(root, "p"), 0o700))
	ledger := r.Ledger()
	must(t, ledger.PutPassphrases(ctx, "a", []byte("first")))
	must(t, ledger.PutPassphrases(ctx, "a", []byte("second")))
	write(t, filepath.Join(root, "p", "hcp", "a"+passphrasesSuffix+"-tmp-X"), nil)
	if got, err := ledger.Passphrases(ctx, "a"); err != nil || string(got) != "second" {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := ledgerOf(r.storage, r.folder, "other").Passphrases(ctx, "a"); err != nil || got != nil {
		t.Errorf("another key reads %q, %v", got, err)
	}
	if entries, err := ledger.Entries(ctx); err != nil || len(entries) != 1 || entries["a"].HasManifest {
		t.Errorf("the ledger has %+v, %v", entries, err)
	}
	must(t, ledger.forget(ctx, "a"))
	if entries, err := ledger.Entries(ctx); err != nil || len(entries) != 0 {
		t.Errorf("after the delete, the ledger has %+v, %v", entries, err)
	}
}
