package chaos

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

type fields = map[string]any

func TestOneOfTwentyAttachesFromTwoNodesWins(t *testing.T) {
	p := harness.StartPlane(t, harness.PlaneOptions{})
	tenant := p.Nodes[0].P
	done := func(r harness.Response) { t.Helper(); tenant.Succeeds(t, harness.Accepted(t, r).JobID, time.Minute) }
	const vms = 20
	for i := range vms {
		tenant.Made(t, fmt.Sprint("vm-", i))
	}
	tenant.Made(t, "first")
	done(tenant.Post("/vms/first/volumes", "", fields{"name": "owned", "size_gib": 1, "detached": true}))
	done(tenant.Post("/volumes", "create-volume", fields{"name": "independent", "size_gib": 1}))

	for _, volume := range []string{"owned", "independent", "owned", "independent"} {
		responses := make([]harness.Response, vms)
		var requests sync.WaitGroup
		for i := range vms {
			requests.Go(func() {
				responses[i] = p.Nodes[i%2].P.Post("/volumes/"+volume+"/attach", "", fields{"vm": fmt.Sprint("vm-", i)})
			})
		}
		requests.Wait()
		accepted := 0
		for _, r := range responses {
			if r.Status == http.StatusAccepted {
				accepted++
				done(r)
			} else if r.Status != http.StatusConflict || r.Reason() != "volume_attached" {
				t.Errorf("an attach of %s got %s", volume, r)
			}
		}
		if accepted != 1 {
			t.Fatalf("%d attaches of %s were accepted, want 1", accepted, volume)
		}
		done(tenant.Post("/volumes/"+volume+"/detach", "", nil))
	}
	done(tenant.Delete("/volumes/owned"))
	done(tenant.Delete("/volumes/independent"))
}

func TestKillsLeaveNoStrayVolume(t *testing.T) {
	w := harness.Start(t, harness.Options{})
	for _, op := range []simapi.Op{simapi.OpCreateVolume, simapi.OpCopyVolume, simapi.OpAttach, simapi.OpDetach, simapi.OpGrowVolume, simapi.OpDeleteVolume} {
		if err := w.Sim.Delay(t.Context(), op, 40*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	w.P.Made(t, "a")
	w.P.Made(t, "b")
	killDuring(t, w, volumeLife(), 100, 150*time.Millisecond)
	list, err := w.Sim.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range list.Volumes {
		if v.Owner != "" {
			t.Errorf("the hypervisor still has %+v", v)
		}
	}
}

// volumeLife takes volumes through their whole life on the VMs a and b.
func volumeLife() []harness.Request {
	return []harness.Request{
		{Path: "/volumes", Body: fields{"name": "data", "size_gib": 1, "near_vm": "a"}},
		{Path: "/volumes/data/attach", Body: fields{"vm": "a"}},
		{Path: "/volumes/data/grow", Body: fields{"size_gib": 2}},
		{Path: "/volumes/data/detach"},
		{Path: "/volume-snapshots", Body: fields{"name": "snapshot", "volume": "data"}},
		{Path: "/volumes", Body: fields{"name": "copy", "from_snapshot": "snapshot"}},
		{Path: "/vms/a/volumes", Body: fields{"name": "own", "size_gib": 1, "detached": true}},
		{Path: "/volumes/own/attach", Body: fields{"vm": "b"}},
		{Path: "/volumes/own/detach"},
		{Method: http.MethodDelete, Path: "/volume-snapshots/snapshot"},
		{Method: http.MethodDelete, Path: "/volumes/data"},
		{Method: http.MethodDelete, Path: "/volumes/copy"},
		{Method: http.MethodDelete, Path: "/volumes/own"},
	}
}

// killDuring repeats a series of requests, and kills hcpd within span of each.
func killDuring(t *testing.T, w *harness.World, life []harness.Request, kills int, span time.Duration) {
	random, inside := rand.New(rand.NewPCG(seed(t), 2)), 0
	for i := 0; i < kills || i%len(life) != 0; i++ {
		request := life[i%len(life)]
		if request.Header = map[string]string{"Idempotency-Key": fmt.Sprint("request-", i)}; request.Method == "" {
			request.Method = http.MethodPost
		}
		cut := make(chan harness.Response, 1)
		go func() { cut <- w.P.Do(t.Context(), request) }()
		harness.Pause(time.Duration(random.Int64N(int64(span))))
		w.Kill()
		killed, before := time.Now(), <-cut
		w.Restart()
		id := harness.Accepted(t, w.P.Do(t.Context(), request)).JobID
		if before.Status == http.StatusAccepted && harness.Accepted(t, before).JobID != id {
			t.Fatalf("%s %s has two jobs", request.Method, request.Path)
		}
		if job := w.P.Succeeds(t, id, 3*time.Minute); job.CreatedAt.Before(killed) && job.FinishedAt.After(killed) {
			inside++
		}
	}
	if t.Logf("%d kills hit a running job", inside); inside == 0 {
		t.Error("no kill hit a job")
	}
}

func TestKillsLeaveNoStrayImageOnCeph(t *testing.T) {
	ceph, host := cephtest.Start(t), harness.LibvirtHost(t)
	host.DefineRBDPool(t, ceph, ceph.Pool(t, "vms"))
	w := harness.Start(t, harness.Options{Libvirt: host})
	for _, r := range []harness.Request{
		{Method: http.MethodPatch, Header: map[string]string{"If-Match": "*"}, Body: fields{"options": fields{"rbd_pools": "ceph", "pool": "ceph"}}},
		{Method: http.MethodPost, Path: "/probe"},
	} {
		r.Path = "/v1/ops/clusters/local-libvirt" + r.Path
		if got := w.Ops.Do(t.Context(), r); got.Status != http.StatusOK {
			t.Fatal(got)
		}
	}
	w.ImportImage("guest", "bios", harness.GuestImage(t))
	for _, name := range []string{"a", "b"} {
		w.P.Made(t, name, harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("power", "stopped"))
	}
	images := func() string { return ceph.Exec(t, "sh", "-c", "rbd ls --long vms; rbd trash ls --all vms") }
	before := images()
	killDuring(t, w, append(volumeLife(), backupLife()...), 100, time.Second)
	if after := images(); after != before || !strings.Contains(before, "vm_") {
		t.Errorf("the pool had\n%s\nand now has\n%s", before, after)
	}
}
