package sqlite

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/backup"
)

func linkedStore(t *testing.T) (target, link string) {
	t.Helper()
	target, link = filepath.Join(t.TempDir(), "real.db"), filepath.Join(t.TempDir(), "hcp.db")
	if err := errors.Join(os.WriteFile(target, nil, 0o600), os.Symlink(target, link)); err != nil {
		t.Fatal(err)
	}
	return target, link
}

// S2: a second process could open a store that was in use by naming it through a symbolic link.
func TestStoreLockCoversLinks(t *testing.T) {
	t.Parallel()
	target, link := linkedStore(t)
	for _, paths := range [][2]string{{target, link}, {link, target}} {
		first, err := Open(t.Context(), Config{Path: paths[0], NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		_, openErr := Open(t.Context(), Config{Path: paths[1], NoSync: true})
		_, stageErr := NewStage(paths[1], true)
		for _, err := range []error{openErr, stageErr} {
			if err == nil || hcp.AsError(err).Reason != "database_in_use" {
				t.Fatalf("second use of the store: %v", err)
			}
		}
		if err := first.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// S2: a restore replaced the link to the store and left the old database at its target.
func TestRestoreReplacesTheTargetOfALink(t *testing.T) {
	t.Parallel()
	target, link := linkedStore(t)
	unrelated := filepath.Join(filepath.Dir(target), stageFolder)
	if err := errors.Join(os.WriteFile(target, []byte("old"), 0o600), os.Chmod(target, 0o640), os.Mkdir(unrelated, 0o700)); err != nil {
		t.Fatal(err)
	}
	stage, err := NewStage(link, true)
	if err != nil {
		t.Fatal(err)
	}
	if err := stage.Fill(t.Context(), 1, func(backup.Filler) error { return nil }); err != nil {
		t.Fatal(err)
	}
	aside, err := stage.Swap(t.Context(), time.Time{})
	if err = errors.Join(err, stage.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Readlink(link); err != nil {
		t.Error(err)
	}
	if info, err := os.Stat(target); err != nil || info.Size() <= 3 || info.Mode() != 0o640 {
		t.Errorf("the target is %v, %v", info, err)
	}
	if old, err := os.ReadFile(filepath.Join(aside, "real.db")); string(old) != "old" {
		t.Errorf("the replaced database is %q, %v", old, err)
	}
	if _, err := os.Stat(unrelated); err != nil {
		t.Errorf("a directory outside the data directory was removed: %v", err)
	}
}
