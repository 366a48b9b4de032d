package e2e

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// The revert and the detach each take several jobs on the host, which HCP follows as one task.
func TestAHyperVVMFromAQCOW2ImageGoesThroughSnapshotsWithAVolume(t *testing.T) {
	t.Parallel()
	testenv.NeedImageTools(t)
	path := filepath.Join(t.TempDir(), "disk.qcow2")
	ok(t, exec.Command("qemu-img", "create", "-f", "qcow2", path, "4M").Run())
	file, err := os.ReadFile(path)
	ok(t, err)
	w := system(t, harness.Options{OnHyperV: true})
	expecting(t, w, "os", fmt.Sprintf("%x", sha256.Sum256(file)), int64(len(file)))
	if status, body, err := put(t, w, "os", 0, int64(len(file)), bytes.NewReader(file)); status != http.StatusOK {
		t.Fatalf("%d %s, %v", status, body, err)
	}
	everywhereReady(t, w, "os")
	w.P.Made(t, "db", harness.With("image", "os"))
	for _, c := range []struct {
		path   string
		body   any
		state  hcp.State
		volume hcp.VolumeState
	}{
		{"/snapshots", map[string]any{"name": "empty", "memory": true}, hcp.StateRunning, ""},
		{"/volumes", map[string]any{"name": "data", "size_gib": 2}, hcp.StateRunning, hcp.VolumeAttached},
		{"/snapshots", map[string]any{"name": "full"}, hcp.StateRunning, hcp.VolumeAttached},
		{"/snapshots/empty/revert", nil, hcp.StateRunning, hcp.VolumeDetached},
		{"/snapshots/full/revert", nil, hcp.StateStopped, hcp.VolumeDetached},
		{"/snapshots/full/revert", map[string]any{"overwrite_detached_volumes": true}, hcp.StateStopped, hcp.VolumeAttached},
		{"/volumes/data/detach", nil, hcp.StateStopped, hcp.VolumeDetached},
		{"/volumes/data/attach", nil, hcp.StateStopped, hcp.VolumeAttached},
		{"/snapshots", map[string]any{"name": "last"}, hcp.StateStopped, hcp.VolumeAttached},
	} {
		w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/db"+c.path, "", c.body)).JobID, 2*time.Minute)
		if state := w.P.VM(t, "db").State; state != c.state || c.volume != "" && volumeOf(t, w, "db").State != c.volume {
			t.Fatalf("after %s the VM is %s, and its volume is %+v", c.path, state, volumeOf(t, w, "db"))
		}
	}
	for _, path := range []string{"/vms/db/snapshots/full", "/vms/db"} {
		w.P.Succeeds(t, harness.Accepted(t, w.P.Delete(path)).JobID, 2*time.Minute)
	}
	list, err := w.Sim.List(t.Context())
	if ok(t, err); len(list.Machines) != 0 || len(list.Volumes) != 1 {
		t.Errorf("the hosts keep %+v, want only the volume", list)
	}
	w.CheckSums()
}
