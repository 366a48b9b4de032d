package load

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

// world is one hcpd over simulated hypervisors, each a process of its own.
type world struct {
	URL          string `json:"url"`
	AdminURL     string `json:"admin_url"`
	Token        string `json:"token"`
	OpsToken     string `json:"ops_token"`
	Project      string `json:"project"`
	OtherToken   string `json:"other_token"`
	OtherProject string `json:"other_project"`

	bin, dir string
	canTell  bool // how its memory is used; an earlier release may not
	hcpd     *exec.Cmd
	sims     []*hypervisor // the first is that of zone local
}

// hypervisor is one cluster of HCP, alone in its zone.
type hypervisor struct {
	cluster, dir, url string
	process           *exec.Cmd
}

// start starts both; they end with the section. HCPTEST_BIN may name the folder of a build.
func start(t testing.TB, flags ...string) *world {
	t.Helper()
	w := &world{bin: currentBin(t), dir: t.TempDir(), canTell: true}
	w.begin(t, flags...)
	return w
}

// startOf starts another hcpd.
func startOf(t testing.TB, bin string, flags ...string) *world {
	t.Helper()
	w := &world{bin: bin, dir: t.TempDir()}
	w.begin(t, flags...)
	return w
}

func (w *world) begin(t testing.TB, flags ...string) {
	t.Helper()
	w.sims = []*hypervisor{{cluster: "local-sim", dir: filepath.Join(w.dir, "sim")}}
	w.simulate(t, w.sims...)
	w.serve(t, append(slices.Clone(flags), "--dev", "--sim", w.sims[0].url)...)
}

// simulate starts hypervisors on the machines that there are, where they were before.
func (w *world) simulate(t testing.TB, sims ...*hypervisor) {
	t.Helper()
	for _, h := range sims {
		listen := "127.0.0.1:0"
		if u, err := url.Parse(h.url); err == nil && u.Host != "" {
			listen = u.Host
		}
		if err := os.RemoveAll(h.dir + ".url"); err != nil {
			t.Fatal(err)
		}
		h.process = run(t, w.bin, "sim", "--listen", listen, "--data", h.dir, "--ready-file", h.dir+".url")
	}
	for _, h := range sims {
		h.url = strings.TrimSpace(string(await(t, h.dir+".url", h.process)))
	}
}

// register starts one more hypervisor and makes it known.
func (w *world) register(t testing.TB) {
	t.Helper()
	name := fmt.Sprint("sim-", len(w.sims))
	h := &hypervisor{cluster: name, dir: filepath.Join(w.dir, name)}
	w.simulate(t, h)
	w.sims = append(w.sims, h)
	w.addZone(t, h)
}

// addZone registers a hypervisor as a cluster and as a zone of the same name.
func (w *world) addZone(t testing.TB, h *hypervisor) {
	t.Helper()
	w.ops(t, http.MethodPost, "/clusters", v1.RegisterCluster{Name: h.cluster, Driver: "sim", Endpoint: h.url})
	w.ops(t, http.MethodPost, "/zones", v1.PutZone{Name: h.cluster, Region: "local",
		Members: []v1.ZoneMember{{Cluster: h.cluster, CPURatio: 16, MemoryRatio: 1}}})
}

// ops sends an operator's request that must succeed, and returns the response.
func (w *world) ops(t testing.TB, method, path string, in any) []byte {
	t.Helper()
	var body bytes.Buffer
	if in != nil {
		check(t, json.NewEncoder(&body).Encode(in))
	}
	req, err := http.NewRequest(method, w.URL+"/v1/ops"+path, &body)
	check(t, err)
	req.Header.Set("Authorization", "Bearer "+w.OpsToken)
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	check(t, err)
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode >= 300 {
		t.Fatalf("%s %s: %s %s %v", method, path, res.Status, answer, err)
	}
	return answer
}

// serve starts hcpd on the data that there is, and tells how long it took to be ready.
func (w *world) serve(t testing.TB, flags ...string) time.Duration {
	t.Helper()
	ready := filepath.Join(w.dir, "ready.json")
	if err := os.RemoveAll(ready); err != nil {
		t.Fatal(err)
	}
	if w.canTell {
		flags = append(slices.Clone(flags), "--pprof")
	}
	if w.canTell || w.bin == currentBin(t) { // The first backup would be taken for idle load. A later flag can turn it on again.
		flags = append([]string{"--backup.disabled"}, flags...)
	}
	began := now()
	w.hcpd = run(t, w.bin, append([]string{"--data", filepath.Join(w.dir, "data"), "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
		"--ready-file", ready, "--log.level", "warn", "--api.rate", "100000", "--api.burst", "100000",
		"--api.project-rate", "100000", "--api.project-burst", "100000"}, flags...)...)
	raw := await(t, ready, w.hcpd)
	took := now().Sub(began)
	before := *w
	if err := json.Unmarshal(raw, w); err != nil {
		t.Fatal(err)
	}
	if w.Token == "" { // only --dev hands them out; they stay good
		w.Token, w.OpsToken, w.Project = before.Token, before.OpsToken, before.Project
	}
	return took
}

// stop ends a process, as an operator does.
func stop(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
}

// kill ends hcpd without waiting for its work or for a handover.
func (w *world) kill(t testing.TB) {
	t.Helper()
	check(t, w.hcpd.Process.Kill())
	_ = w.hcpd.Wait() // It reports the signal.
}

func run(t testing.TB, bin string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(bin, args...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.Env = &out, &out, harness.CleanEnv()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // an aborted run leaves nothing
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if cmd.ProcessState != nil { // stopped long ago
			return
		}
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
		if t.Failed() {
			said := out.String()
			t.Logf("%s %s said last:\n%s", filepath.Base(bin), args[0], said[max(0, len(said)-4000):])
		}
	})
	return cmd
}

// await reads a file once the process has written it.
func await(t testing.TB, path string, by *exec.Cmd) (content []byte) {
	t.Helper()
	harness.Eventually(t, 5*time.Minute, path, func() string {
		var err error
		if content, err = os.ReadFile(path); err == nil && len(content) > 0 {
			return ""
		}
		if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", by.Process.Pid)); err != nil || bytes.Contains(stat, []byte(") Z ")) {
			t.Fatalf("%s ended before it wrote %s", filepath.Base(by.Path), path)
		}
		return "it is not there"
	})
	return content
}
