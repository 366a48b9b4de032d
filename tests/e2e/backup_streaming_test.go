package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestDisksStreamBetweenResticAndTheOtherHypervisors(t *testing.T) {
	for name, on := range map[string]harness.Options{"Proxmox VE": {OnProxmox: true}, "ESXi": {OnVSphere: true}, "Hyper-V": {OnHyperV: true}} {
		t.Run(name, func(t *testing.T) {
			u, folder := startBackupWorld(t, on), t.TempDir()
			asOperator(t, u.w, "provider add nas --driver backup-folder --endpoint "+folder, hcp.ExitOK, "healthy")
			asOperator(t, u.w, "flavor create one --vcpus 1 --memory-mib 256 --disk-gib 1", hcp.ExitOK)
			u.w.P.Made(t, "web", harness.With("flavor", "one"))
			streams := func(r harness.Response) {
				t.Helper()
				u.w.P.Succeeds(t, harness.Accepted(t, r).JobID, migrationWithin)
			}
			checksum := func(name string) string {
				t.Helper()
				streams(u.request(name, fields{"vm": "web", "target": "nas"}))
				var key v1.BackupKey
				ok(t, u.Get("/backup-key").Into(&key))
				dump := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c",
					`restic --no-cache dump --tag "backup=$0" latest /disk.raw | cksum`, u.backup(name).ID)
				dump.Env = append(harness.CleanEnv(), "RESTIC_REPOSITORY="+filepath.Join(folder, key.Repository), "RESTIC_PASSWORD="+key.Password)
				sum, err := dump.Output()
				ok(t, err)
				return string(sum)
			}
			stored := watchScratch(t, u.w)
			running := checksum("running")
			u.does(u.post("/vms/web/stop", fields{"mode": "force"}))
			streams(u.post("/vms/web/restore-in-place", fields{"backup": "running"}))
			if restored := checksum("restored"); restored != running {
				t.Errorf("the restored disk has the checksum %s instead of %s", restored, running)
			}
			if files := stored(); len(files) > 0 {
				t.Errorf("the scratch directory had %v", files)
			}
		})
	}
}

// watchScratch samples the node's scratch directory until the result is called, which returns the files with a disk's data.
func watchScratch(t *testing.T, w *harness.World) (stored func() []string) {
	ctx, cancel := context.WithCancel(t.Context())
	seen := make(chan []string, 1)
	go func() {
		var files []string
		for ticks := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-ticks {
			now, _ := filepath.Glob(filepath.Join(w.Dir, "data", "moves", "copy-*", "[dl]*")) // These are disk and layer-N.
			files = slices.Compact(append(files, now...))
		}
		seen <- files
	}()
	return func() []string {
		t.Helper()
		cancel()
		if _, err := os.Stat(filepath.Join(w.Dir, "data", "moves")); err != nil {
			t.Errorf("the scratch directory is elsewhere: %v", err)
		}
		return <-seen
	}
}
