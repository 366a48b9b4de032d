package chaos

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

// The same on a made-up Proxmox VE cluster, whose verbs are tasks that go on without
// us: 24 kills in the life of six machines. It refuses what the real one refuses, and
// in the end nothing of them is left there.
func TestKillsOnProxmox(t *testing.T) {
	if testing.Short() {
		t.Skip("24 restarts take half a minute")
	}
	random := rand.New(rand.NewPCG(seed(t), 3))
	pve := proxmoxtest.Start(t, proxmoxtest.Options{Timings: proxmoxtest.Timings{Task: 150 * time.Millisecond, Status: time.Second}})
	w := harness.Start(t, harness.Options{})
	token, secret, _ := strings.Cut(pve.Token, "=")
	made := func(r harness.Response) {
		t.Helper()
		if r.Err != nil || r.Status/100 != 2 {
			t.Fatal(r)
		}
	}
	made(w.Ops.Post("/v1/ops/clusters", "", map[string]any{"name": "pve", "driver": "proxmox", "endpoint": pve.URL,
		"credentials": map[string]string{"token_id": token, "token_secret": secret, "ca": pve.CA}}))
	made(w.Ops.Post("/v1/ops/zones", "", map[string]any{"name": "pve", "region": "r1", "members": []any{map[string]any{"cluster": "pve"}}}))
	content := []byte("QFI\xfb, and what follows")
	sum := sha256.Sum256(content)
	made(w.Ops.Post("/v1/ops/images", "", map[string]any{"name": "guest", "version": "1", "sha256": hex.EncodeToString(sum[:]), "firmware": hcp.FirmwareBIOS}))
	zone, image := harness.With("zone", "pve"), harness.With("image", "guest")
	harness.Eventually(t, 30*time.Second, "the image can be used in the zone", func() string {
		if r := w.Ops.Do(w.Context(), harness.Request{Method: http.MethodPut, Path: "/v1/ops/images/guest/artefacts/pve", Body: content,
			Header: map[string]string{"Content-Type": "application/octet-stream"}}); r.Status/100 != 2 { // until the first probe
			return r.String()
		}
		if r := w.P.Post("/vms?dry_run=true", "room", harness.VMSpec("room", zone, image)); r.Status/100 != 2 {
			return r.String()
		}
		return ""
	})
	inside := 0
	for i := range 6 {
		v := &victim{w: w, name: fmt.Sprintf("pve-%d", i), bound: 90 * time.Second, zone: zone, image: image}
		v.life(t, random, 1200*time.Millisecond)
		inside += v.inside
	}
	t.Logf("24 kills, %d of them between the acceptance and the end of a job", inside)
	ctl := simctl.NewClient(pve.ControlURL)
	defer ctl.Close()
	left, err := ctl.List(t.Context())
	if err != nil || len(left.Machines) > 0 || len(left.Volumes) > 0 {
		t.Errorf("machines %+v and volumes %+v are left (%v)", left.Machines, left.Volumes, err)
	}
}
