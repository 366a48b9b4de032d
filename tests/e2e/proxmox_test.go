package e2e

import (
	"bytes"
	"context"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// control sets one of the faults that only the made-up Proxmox VE has.
func control(t *testing.T, w *harness.World, name string, body any) {
	t.Helper()
	_, err := w.Sim.Control(t.Context(), name, body)
	ok(t, err)
}

// Parallel creates on Proxmox failed on each other's locks, took one number twice, or
// stood for ever when a node went away or an answer was lost between two nodes.
func TestProxmoxManyCreatesThroughTrouble(t *testing.T) {
	const creates, atOnce = 200, 6
	w := system(t, harness.Options{OnProxmox: true})
	// Six copies want the lock of one storage; whoever waits longer than this fails.
	control(t, w, "timings", map[string]any{"task": 80 * time.Millisecond, "storage": 20 * time.Millisecond, "lock": 60 * time.Millisecond})
	if r := w.Ops.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: "/v1/ops/clusters/pve",
		Body: map[string]any{"options": map[string]string{"concurrency": "16", "clones_per_image": "6", "clones_per_storage": "6"}}}); r.Status != http.StatusOK {
		t.Fatalf("set the caps: %s", r)
	}
	watched := make(chan int)
	watch, enough := context.WithCancel(t.Context())
	defer enough()
	go func() { watched <- mostAtOnce(watch, w) }()
	jobs := make([]harness.Response, creates)
	parallel(creates, func(i int) { jobs[i] = w.P.Post("/vms", name("key", i), harness.VMSpec(name("web", i))) })
	control(t, w, "lose_answer", map[string]any{"op": simapi.OpClone, "n": 10, "answer": 599})
	made := func(n int) {
		harness.Eventually(t, time.Minute, "some more machines are there", func() string {
			if have := machines(t, w); have < n {
				return strconv.Itoa(have)
			}
			return ""
		})
	}
	down, up := true, false
	made(creates / 8)
	ok(t, w.Sim.Host(t.Context(), simapi.HostRequest{Name: "pve3", Down: &down}))
	made(creates / 4)
	ok(t, w.Sim.Host(t.Context(), simapi.HostRequest{Name: "pve3", Down: &up}))
	ended := map[hcp.JobState]int{}
	for _, r := range jobs {
		a := harness.Accepted(t, r)
		j := w.P.Ends(t, a.JobID, 3*time.Minute)
		if ended[j.State]++; j.State != hcp.JobSucceeded && (j.State != hcp.JobFailed || j.Error == nil || j.Error.Reason == "") {
			t.Errorf("neither succeeded nor failed with a reason: %s", harness.DescribeJob(j))
		}
	}
	enough()
	if most := <-watched; most > atOnce {
		t.Errorf("%d copies ran at once, the cap is %d", most, atOnce)
	}
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	numbers := map[string]bool{}
	for _, m := range list.Machines {
		if numbers[m.ID] {
			t.Errorf("number %s is there twice", m.ID)
		}
		numbers[m.ID] = true
	}
	t.Logf("%d creates: %v, %d machines", creates, ended, machines(t, w))
	if ended[hcp.JobSucceeded] < creates*9/10 {
		t.Errorf("only %d of %d creates succeeded", ended[hcp.JobSucceeded], creates)
	}
}

// hcpd was restarted while Proxmox copied a disk, and copied it once more: also when
// the number of the task had not come back yet.
func TestProxmoxARestartFollowsTheSameCopy(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{OnProxmox: true})
	for _, when := range []string{"begun", "known"} {
		ok(t, w.Sim.ResetCounts(t.Context()))
		ok(t, w.Sim.Delay(t.Context(), simapi.OpClone, 4*time.Second))
		a := w.P.Create(t, "web-"+when)
		harness.Eventually(t, 20*time.Second, "the copy has "+when, func() string {
			op := simapi.OpClone
			if when == "known" {
				op = simapi.OpTask // somebody asks how it gets on
			}
			if c, err := w.Sim.Count(t.Context(), op); err != nil || c.Calls == 0 {
				return "not yet"
			}
			return ""
		})
		w.Kill()
		w.Restart()
		w.P.Succeeds(t, a.JobID, 90*time.Second)
		if c, err := w.Sim.Count(t.Context(), simapi.OpClone); err != nil || c.Effects != 1 {
			t.Errorf("killed when the copy was %s: %d copies were made (%v)", when, c.Effects, err)
		}
	}
}

// The token, a ticket or a guest's password stood in a log, an error or a file.
func TestProxmoxSecretsAreNowhere(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{OnProxmox: true})
	_, secret, _ := strings.Cut(w.PVE.Token, "=")
	const inGuest = "S3CR3T-7f21-in-the-guest"
	w.P.Made(t, "web", harness.With("user_data", "#cloud-config\npassword: "+inGuest+"\n"))
	const wrong = "S3CR3T-7f21-wrong"
	endpoint := map[string]any{"name": "other", "driver": "proxmox", "endpoint": w.PVE.URL, "credentials": w.Credentials(wrong)}
	if r := w.Ops.Post("/v1/ops/clusters", "", endpoint); r.Status < 400 {
		t.Errorf("a wrong token was taken: %s", r)
	}
	endpoint["unchecked"] = true
	if r := w.Ops.Post("/v1/ops/clusters", "", endpoint); r.Status != http.StatusCreated {
		t.Errorf("register unchecked: %s", r)
	}
	password := map[string]any{"username": w.PVE.User, "password": w.PVE.Password, "ca": w.PVE.CA}
	if r := w.Ops.Post("/v1/ops/clusters/pve/credentials", "", map[string]any{"credentials": password}); r.Status != http.StatusOK {
		t.Fatalf("change to a user with a password: %s", r)
	}
	ok(t, w.Sim.Down(t.Context(), "cut"))
	a := harness.Accepted(t, w.P.Post("/vms/web/stop", "", map[string]any{"mode": "force"}))
	ok(t, w.Sim.Fail(t.Context(), simapi.OpPowerOff, "locked", 2))
	ok(t, w.Sim.Up(t.Context()))
	w.P.Succeeds(t, a.JobID, 60*time.Second)

	secrets := []string{secret, inGuest, wrong, w.PVE.Password, "PVE:" + w.PVE.User}
	search := func(where string, content []byte) {
		for _, s := range secrets {
			if at := bytes.Index(content, []byte(s)); at >= 0 {
				t.Errorf("%s holds a secret: ...%q...", where, content[max(0, at-80):min(len(content), at+20)])
			}
		}
	}
	search("the log", []byte(w.Log()))
	for _, path := range []string{"/v1/ops/audit?page_size=1000", "/v1/ops/jobs?page_size=1000", "/v1/ops/clusters", "/v1/ops/clusters/pve", "/v1/ops/vms"} {
		search(path, w.Ops.Get(path).Body)
	}
	for _, path := range []string{"/vms/web", "/vms/web/explain", "/vms/web/history", "/jobs"} {
		search(path, w.P.Get(path).Body)
	}
	metrics, err := http.Get(w.Ready.AdminURL + "/metrics")
	ok(t, err)
	defer metrics.Body.Close()
	var b bytes.Buffer
	_, err = b.ReadFrom(metrics.Body)
	ok(t, err)
	search("the metrics", b.Bytes())
	ok(t, filepath.WalkDir(filepath.Join(w.Dir, "data"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		search(path, content)
		return err
	}))
}

// Rubbish was saved as what a cluster has of an image, and every create from it failed.
func TestProxmoxSaysWhatIsNoImage(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{OnProxmox: true})
	for artefact, status := range map[string]int{"9999": http.StatusBadRequest, "abc": http.StatusBadRequest, strconv.Itoa(w.PVE.Template): http.StatusOK} {
		r := w.Ops.Do(t.Context(), harness.Request{Method: http.MethodPut, Path: "/v1/ops/images/tiny/artefacts/pve", Body: map[string]string{"artefact": artefact}})
		if r.Status != status {
			t.Errorf("%q: %s, want %d", artefact, r, status)
		}
	}
}
