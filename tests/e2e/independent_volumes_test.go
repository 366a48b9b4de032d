package e2e

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

type fields = map[string]any

// volumeUser is a tenant who works with volumes.
type volumeUser struct {
	*harness.Client
	t *testing.T
}

// does waits for the job of a request, and returns the ID of the resource in the response.
func (u volumeUser) does(r harness.Response) string {
	u.t.Helper()
	a := harness.Accepted(u.t, r)
	u.Succeeds(u.t, a.JobID, 10*time.Minute) // A backup reads gigabytes, while other suites take most of the CPU.
	return string(a.ResourceID)
}

func (u volumeUser) post(path string, body any) harness.Response {
	return u.Post(path, uuid.NewString(), body)
}

func (u volumeUser) create(name string, more fields) string {
	u.t.Helper()
	more["name"] = name
	return u.does(u.post("/volumes", more))
}

func (u volumeUser) attach(volume, vm string) harness.Response {
	return u.post("/volumes/"+volume+"/attach", fields{"vm": vm})
}

func (u volumeUser) detach(volume string) {
	u.t.Helper()
	u.does(u.post("/volumes/"+volume+"/detach", nil))
}

// is requires a volume to be "STATE GIB [VM]".
func (u volumeUser) is(volume, want string) (v v1.Volume) {
	u.t.Helper()
	ok(u.t, u.Get("/volumes/"+volume).Into(&v))
	if got := strings.TrimSpace(fmt.Sprint(v.State, " ", v.SizeGiB, " ", v.VMName)); got != want {
		u.t.Fatalf("volume %s is %q, want %q", volume, got, want)
	}
	return v
}

func (u volumeUser) refused(r harness.Response, status int, reason string, words ...string) {
	u.t.Helper()
	if r.Status != status || r.Reason() != reason || slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(string(r.Body), w) }) {
		u.t.Fatalf("got %s, want %d %s with %q", r, status, reason, words)
	}
}

func (u volumeUser) usage(resource hcp.Resource) int64 {
	var q v1.Quota
	ok(u.t, u.Get("/quota").Into(&q))
	project := q.Subjects[slices.IndexFunc(q.Subjects, func(s v1.QuotaSubject) bool { return s.Scope == hcp.QuotaProject })]
	return project.Lines[slices.IndexFunc(project.Lines, func(l hcp.QuotaLine) bool { return l.Resource == resource })].Used
}

// storedVolumes describes the volumes that HCP has on the simulated hypervisor, as "GIB[@POOL]", sorted.
func storedVolumes(t *testing.T, w *harness.World) string {
	t.Helper()
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	var all []string
	for _, v := range list.Volumes {
		if v.Owner != "" {
			all = append(all, strings.TrimSuffix(fmt.Sprint(v.GiB, "@", cmp.Or(v.Pool, "sim")), "@sim"))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func startVolumeWorld(t *testing.T, vms ...string) (*harness.World, volumeUser) {
	t.Parallel()
	w := system(t, harness.Options{})
	for _, name := range vms {
		w.P.Made(t, name)
	}
	return w, volumeUser{w.P, t}
}

func TestVolumesOutliveTheirVMs(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		u := volumeUser{w.P, t}
		w.P.Made(t, "a")
		id := u.create("data", fields{"size_gib": 1, "near_vm": "a"})
		u.does(u.attach("data", "a"))
		u.does(u.post("/volumes/data/grow", fields{"size_gib": 2}))
		u.is(id, "attached 2 a")
		u.does(u.post("/vms/a/volumes", fields{"name": "own", "size_gib": 1}))
		u.does(w.P.Delete("/vms/a"))
		u.is("data", "detached 2")
		u.does(u.post("/volumes/data/grow", fields{"size_gib": 3}))

		b := w.P.Made(t, "b")
		u.does(u.attach("data", "b"))
		u.does(u.attach("own", "b"))
		u.does(u.post("/vms/b/refresh", nil))
		if got := w.P.VM(t, "b"); len(got.Volumes) != 2 || len(got.Drift) > 0 {
			t.Errorf("the VM has the volumes %+v and the drift %+v", got.Volumes, got.Drift)
		}
		u.is("data", "attached 3 b")
		if got, want := u.usage(hcp.ResourceStorageGiB), int64(b.Flavor.DiskGiB+4); got != want {
			t.Errorf("the project uses %d GiB, want %d", got, want)
		}
		u.does(w.P.Delete("/vms/b?volumes=delete"))
		for _, name := range []string{"data", "own"} {
			u.does(w.P.Delete("/volumes/" + name))
		}
		if got := u.usage(hcp.ResourceStorageGiB); got != 0 {
			t.Errorf("the project still uses %d GiB", got)
		}
	})
}

func TestVolumeStaysWithAVMThatCouldAttachItAgain(t *testing.T) {
	w, u := startVolumeWorld(t, "a", "b")
	u.create("data", fields{"size_gib": 1})
	u.does(u.post("/vms/a/snapshots", fields{"name": "without"}))
	u.does(u.attach("data", "a"))
	u.refused(u.attach("data", "b"), 409, "volume_attached", "VM a")
	u.refused(u.attach("data", "a"), 409, "already_in_state")
	u.refused(w.P.Delete("/volumes/data"), 409, "volume_attached")
	u.refused(w.P.Delete("/vms/a/volumes/data"), 409, "independent_volume")
	u.refused(w.Ops.Post("/v1/ops/vms/"+string(w.P.VM(t, "a").ID)+"/unmanage", "", fields{"reason": "test"}), 409, "independent_volume")

	u.does(u.post("/vms/a/snapshots", fields{"name": "with"}))
	u.does(u.post("/vms/a/volumes/data/detach", nil))
	u.is("data", "detached 1 a")
	u.refused(u.attach("data", "b"), 409, "in_snapshot", "with")
	u.does(u.post("/vms/a/volumes/data/attach", nil))
	u.does(u.post("/vms/a/volumes/data/grow", fields{"size_gib": 2}))
	if got := u.usage(hcp.ResourceStorageGiB) - 2*int64(w.P.VM(t, "a").Flavor.DiskGiB); got != 2 {
		t.Errorf("the volume counts as %d GiB, want 2", got)
	}
	u.detach("data")
	u.does(w.P.Delete("/vms/a/snapshots/with"))
	u.is("data", "detached 2")

	// An attach that was accepted holds the volume, and one that fails frees it.
	ok(t, w.Sim.Hang(t.Context(), simapi.OpAttach, 1))
	first := u.attach("data", "b")
	u.refused(u.attach("data", "a"), 409, "volume_attached")
	release(t, w, simapi.OpAttach)
	u.does(first)
	u.detach("data")
	ok(t, w.Sim.Fail(t.Context(), simapi.OpAttach, "400", 1))
	job := w.P.Ends(t, harness.Accepted(t, u.attach("data", "a")).JobID, time.Minute)
	if job.State != hcp.JobFailed {
		t.Fatalf("the attach is %s", job.State)
	}
	u.refused(u.post("/jobs/"+string(job.ID)+"/retry", nil), 409, "not_retryable", "attach the volume again")
	u.is("data", "detached 2")
}

func TestVolumeOfAVMBecomesIndependent(t *testing.T) {
	w, u := startVolumeWorld(t, "a", "b", "c")
	ids := map[string]string{}
	for _, vm := range []string{"a", "b"} {
		u.does(u.post("/vms/"+vm+"/volumes", fields{"name": "data", "size_gib": 2}))
		ids[vm] = string(w.P.VM(t, vm).Volumes[0].ID)
	}
	u.refused(u.attach("data", "c"), 409, "ambiguous", ids["a"], ids["b"])
	u.refused(u.attach(ids["a"], "c"), 409, "volume_attached")
	u.detach(ids["a"])
	u.detach(ids["b"])

	// Neither a dry run nor a refusal changes the volume, and a project at its quota can move it.
	used := u.usage(hcp.ResourceStorageGiB)
	if r := w.Ops.Put("/v1/ops/quotas/project/"+w.Ready.Project, fields{"limits": fields{"storage_gib": used}}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	if r := u.post("/volumes/"+ids["a"]+"/attach?dry_run=true", fields{"vm": "c"}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	u.does(u.post("/vms/c/suspend", nil))
	u.refused(u.attach(ids["a"], "c"), 409, "wrong_power")
	if u.is(ids["a"], "detached 2 a").Independent {
		t.Fatal("the volume has become independent")
	}
	u.does(u.post("/vms/c/resume", nil))
	u.does(u.attach(ids["a"], "c"))
	u.does(u.attach(ids["b"], "c"))
	if a, b := u.is(ids["a"], "attached 2 c"), u.is(ids["b"], "attached 2 c"); a.Name != "data" || !strings.HasPrefix(b.Name, "data-") || !a.Independent {
		t.Errorf("the volumes are %+v and %+v", a, b)
	}
	if got := u.usage(hcp.ResourceStorageGiB); got != used {
		t.Errorf("the project uses %d GiB, want %d", got, used)
	}

	// The hypervisor still has them under their first VMs, which must not take them back.
	u.does(w.P.Delete("/vms/b?volumes=delete"))
	u.does(u.post("/vms/a/volumes", fields{"name": "new", "size_gib": 1}))
	if got := w.P.VM(t, "a").Volumes; len(got) != 1 {
		t.Errorf("the first VM has the volumes %+v", got)
	}
	u.detach(ids["a"])
	u.does(u.attach(ids["a"], "a"))
	u.does(w.P.Delete("/vms/a?volumes=delete"))
	if got := storedVolumes(t, w); got != "2 2" {
		t.Errorf("the hypervisor has the volumes %q", got)
	}
}

func TestVolumeSnapshotsAndClones(t *testing.T) {
	w, u := startVolumeWorld(t, "a")
	id := u.create("data", fields{"size_gib": 2})
	ok(t, w.Sim.Hang(t.Context(), simapi.OpCopyVolume, 1))
	snapshot := u.post("/volume-snapshots", fields{"name": "nightly", "volume": "data"})
	u.refused(u.attach("data", "a"), 409, "job_running", "snapshot")
	u.refused(u.post("/volumes", fields{"name": "early", "from_snapshot": "nightly"}), 409, "wrong_lifecycle")
	release(t, w, simapi.OpCopyVolume)
	u.does(snapshot)
	if body := string(w.P.Get("/volume-snapshots/nightly").Body); !strings.Contains(body, id) || strings.Contains(body, "cl_") || strings.Contains(body, "private") {
		t.Errorf("the snapshot is %s", body)
	}
	u.refused(w.P.Delete("/volumes/data"), 409, "in_use", "nightly")
	u.refused(u.post("/volumes", fields{"name": "small", "from_snapshot": "nightly", "size_gib": 1}), 400, "shrink")

	u.does(u.attach("data", "a"))
	u.create("clone", fields{"from_volume": "data"})
	u.create("restored", fields{"from_snapshot": "nightly", "size_gib": 5})
	u.detach("data")
	u.does(w.P.Delete("/volume-snapshots/nightly"))
	u.does(w.P.Delete("/volumes/data"))
	u.does(u.attach("restored", "a"))
	if got := storedVolumes(t, w); got != "2 5" {
		t.Errorf("the hypervisor has the volumes %q", got)
	}
}

func TestVolumePlacement(t *testing.T) {
	w, u := startVolumeWorld(t, "a")
	w.AddSim("far", "far")
	u.create("far", fields{"size_gib": 1, "zone": "far"})
	u.refused(u.attach("far", "a"), 409, "other_cluster")
	u.refused(w.Ops.Delete("/v1/ops/zones/far"), 409, "in_use", "independent volume")
	u.refused(u.post("/volumes", fields{"name": "x", "size_gib": 1, "zone": "far", "near_vm": "a"}), 400, "other_zone")
	u.refused(u.post("/volumes", fields{"name": "x", "size_gib": 1, "zone": "nowhere"}), 404, "not_found", "/zone")
	u.refused(u.post("/volumes", fields{"name": "x"}), 400, "required", "/size_gib")
	u.refused(u.post("/volumes", fields{"name": "far", "size_gib": 1}), 409, "name_taken")
	u.refused(w.Q.Post("/volumes", "create-volume", fields{"name": "x", "from_volume": u.is("far", "detached 1").ID}), 404, "not_found")

	if code, _, stderr := hcpctlAs(t, w, w.Ready.OpsToken, "cluster", "update", "local-sim", "--option", "storage_class.fast=ssd"); code != 0 {
		t.Fatal(stderr)
	}
	u.refused(u.post("/volumes", fields{"name": "x", "size_gib": 1, "storage_class": "slow"}), 400, "unknown_storage_class", "one of fast")
	u.create("fast", fields{"size_gib": 3, "storage_class": "fast"})
	if got, body := storedVolumes(t, w), string(w.P.Get("/volumes/fast").Body); got != "3@ssd" || strings.Contains(body, "ssd") {
		t.Errorf("the hypervisor has the volumes %q, and the tenant sees %s", got, body)
	}

	// Pages of one item have both sorts of volume, each once.
	u.does(u.post("/vms/a/volumes", fields{"name": "own", "size_gib": 1}))
	u.does(u.attach("fast", "a"))
	var names []string
	for page := (v1.Page[v1.Volume]{NextPageToken: "first"}); page.NextPageToken != ""; {
		query := strings.TrimSuffix("?page_size=1&page_token="+page.NextPageToken, "&page_token=first")
		page = v1.Page[v1.Volume]{}
		ok(t, w.P.Get("/volumes"+query).Into(&page))
		for _, v := range page.Items {
			names = append(names, v.Name+"@"+v.VMName)
		}
	}
	if got := strings.Join(names, " "); got != "fast@a far@ own@a" {
		t.Errorf("the list is %q", got)
	}
	if graph := string(w.P.Get("/graph?from=volume/fast").Body); !strings.Contains(graph, `"attached_to"`) || strings.Contains(graph, "cl_") {
		t.Errorf("the graph is %s", graph)
	}
}

func TestVolumeJobsSurviveProviderFaults(t *testing.T) {
	w, u := startVolumeWorld(t, "a")
	ok(t, w.Sim.CommitThenDrop(t.Context(), simapi.OpCreateVolume, 1))
	u.create("data", fields{"size_gib": 1})
	fails := func(r harness.Response, code hcp.Code) hcp.JobID {
		t.Helper()
		job := w.P.Ends(t, harness.Accepted(t, r).JobID, time.Minute)
		if job.State != hcp.JobFailed || job.Error.Code != code {
			t.Fatalf("the job is %s with %+v, want %s", job.State, job.Error, code)
		}
		return job.ID
	}

	ok(t, w.Sim.Fail(t.Context(), simapi.OpCreateVolume, "no_capacity", 1))
	job := fails(u.post("/volumes", fields{"name": "late", "size_gib": 2}), hcp.CodeNoCapacity)
	u.is("late", "error 2")
	u.refused(u.attach("late", "a"), 409, "wrong_lifecycle")
	u.does(u.post("/jobs/"+string(job)+"/retry", nil))

	// A full pool leaves a volume usable at its old size.
	u.does(u.attach("data", "a"))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpGrowVolume, "no_capacity", 2))
	fails(u.post("/volumes/data/grow", fields{"size_gib": 9}), hcp.CodeNoCapacity)
	u.is("data", "attached 1 a")
	u.does(u.post("/volumes/data/grow", fields{"size_gib": 1}))
	u.detach("data")
	u.does(u.post("/volumes/data/grow", fields{"size_gib": 4}))
	u.refused(u.post("/volumes/data/grow", fields{"size_gib": 3}), 409, "shrink")
	u.does(u.attach("data", "a"))
	u.is("data", "attached 1 a")
	u.does(u.post("/volumes/data/grow", fields{"size_gib": 4}))

	ok(t, w.Sim.CommitThenDrop(t.Context(), simapi.OpDeleteVolume, 1))
	u.does(w.P.Delete("/volumes/late"))
	if got := storedVolumes(t, w); got != "4" {
		t.Errorf("the hypervisor has the volumes %q", got)
	}
}

func TestVolumeOfAnAbandonedVMStaysReserved(t *testing.T) {
	w, u := startVolumeWorld(t, "a", "b")
	a := w.P.VM(t, "a")
	u.create("data", fields{"size_gib": 1})
	u.does(u.attach("data", "a"))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpDelete, "locked", 1000))
	job := harness.Accepted(t, w.P.Delete("/vms/a")).Job
	harness.Eventually(t, time.Minute, "the delete has failed once", func() string {
		if slices.ContainsFunc(w.P.Job(t, job.ID).Steps, func(s hcp.StepView) bool { return s.Error != nil }) {
			return ""
		}
		return "no step has an error"
	})
	harness.Accepted(t, w.Ops.Post("/v1/ops/jobs/"+string(job.ID)+"/abandon", "", fields{"reason": "test"}))
	w.P.Ends(t, job.ID, time.Minute)

	u.refused(u.attach("data", "b"), 409, "volume_attached", "what is left")
	if job := w.P.Ends(t, harness.Accepted(t, u.post("/volumes/data/detach", nil)).JobID, time.Minute); job.Error == nil || job.Error.Reason != "attached" {
		t.Fatalf("the detach is %s with %+v", job.State, job.Error)
	}
	_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: string(a.ID)})
	ok(t, err)
	u.detach("data")
	u.does(u.attach("data", "b"))
}

func TestVolumeCommands(t *testing.T) {
	w, _ := startVolumeWorld(t, "a", "b")
	for _, step := range [][2]string{
		{"volume create data --size-gib 2 -l team=db", "data detached 2"},
		{"volume attach a data", "data attached 2 a"},
		{"volume grow a data --size-gib 3", "data attached 3 a"},
		{"export vm/a", "volumes: []"},
		{"volume detach a data", "data detached 3"},
		{"volume update data --name old --remove-label team -l tier=1 --jq .resource.labels", `{"tier":"1"}`},
		{"volume-snapshot create nightly --volume old", "nightly active old 3"},
		{"volume create new --from-snapshot nightly", "new detached 3"},
		{"volume create a logs --size-gib 1 --detached", "logs detached 1 a"},
		{"volume attach b logs --move", "logs attached 1 b"},
		{"volume detach logs", "logs detached 1"},
		{"volume delete logs --yes", "logs deleted 1"},
		{"volume create b x --size-gib 1 --zone local", "omit the VM"},
	} {
		_, stdout, stderr := hcpctl(t, w, strings.Fields(step[0])...)
		if got := strings.Join(strings.Fields(stdout+stderr), " "); !strings.Contains(got, step[1]) {
			t.Fatalf("%s printed %q, want %q in it", step[0], got, step[1])
		}
	}
}
