package chaos

import (
	"bytes"
	"encoding/json"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// backupLife takes backups of the VM a and of a volume through their whole life.
func backupLife() []harness.Request {
	return []harness.Request{
		{Path: "/backups", Body: fields{"name": "vm", "vm": "a"}},
		{Path: "/volumes", Body: fields{"name": "data", "from_backup": "vm", "near_vm": "a"}},
		{Path: "/backups", Body: fields{"name": "volume", "volume": "data", "verify": true}},
		{Path: "/backups/vm/restore", Body: fields{"name": "restored", "power": "stopped"}},
		{Method: http.MethodDelete, Path: "/vms/restored"},
		{Method: http.MethodDelete, Path: "/volumes/data"},
		{Method: http.MethodDelete, Path: "/backups/vm"},
		{Method: http.MethodDelete, Path: "/backups/volume"},
	}
}

func wantNoFiles(t *testing.T, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if left, _ := filepath.Glob(pattern); len(left) > 0 {
			t.Errorf("these are left: %v", left)
		}
	}
}

func TestKillsLeaveNoStrayExport(t *testing.T) {
	w := harness.Start(t, harness.Options{})
	for _, op := range []simapi.Op{simapi.OpBeginExport, simapi.OpEndExport, simapi.OpWriteDisk, simapi.OpWriteVolume} {
		if err := w.Sim.Delay(t.Context(), op, 40*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	w.P.Made(t, "a")
	killDuring(t, w, backupLife(), 100, 300*time.Millisecond)
	list, err := w.Sim.List(t.Context())
	if all, _ := json.Marshal(list); err != nil || len(list.Machines) != 1 || len(list.Volumes) > 0 || bytes.Contains(all, []byte(`"backup_`)) {
		t.Errorf("the hypervisor has %s, %v", all, err)
	}
	wantNoFiles(t, w.Dir+"/data/sim-backups/*/*/*", w.Dir+"/data/moves/*")
	left, err := filepath.Glob(w.Dir + "/data/sim-backups/*/*")
	if left = slices.DeleteFunc(left, func(path string) bool { return filepath.Base(path) == "hcp" }); err != nil || len(left) > 0 {
		t.Errorf("besides its empty folder for manifests, the repository has %v, %v", left, err)
	}
}

func TestKillsLeaveNoStrayBackupOnLibvirt(t *testing.T) {
	host, folder := harness.LibvirtHost(t), t.TempDir()
	w := harness.Start(t, harness.Options{Libvirt: host})
	w.ImportImage("guest", "bios", harness.GuestImage(t))
	for path, body := range map[string]fields{"providers": {"name": "vault", "driver": "backup-folder", "endpoint": folder},
		"flavors": {"name": "one", "vcpus": 1, "memory_mib": 256, "disk_gib": 1}} {
		if r := w.Ops.Post("/v1/ops/"+path, "create-"+path, body); r.Status != http.StatusCreated {
			t.Fatal(r)
		}
	}
	w.P.Made(t, "a", harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("flavor", "one"))
	before := len(host.Volumes(t))
	killDuring(t, w, backupLife(), 24, 3*time.Second)
	if after := host.Volumes(t); len(after) != before {
		t.Errorf("the pool had %d volumes, and now has %v", before, after)
	}
	wantNoFiles(t, folder+"/*/snapshots/*", w.Dir+"/data/moves/*")
}
