package load

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// dashboard measures hcpctl ui before very many machines: what a person waits for, what it
// takes of their computer, and what it asks while nobody does anything.
func dashboard(t *bench, w *world) {
	if _, err := exec.LookPath("tmux"); err != nil {
		t.say("hcpctl ui       not measured, there is no tmux")
		return
	}
	home := t.TempDir()
	s := harness.OpenScreen(t, 80, 24, "HOME="+home, "HCP_SERVER="+w.URL, "HCP_TOKEN="+w.Token, "HCP_PROJECT="+w.Project)
	pid := filepath.Join(home, "pid")
	began := now()
	s.Keys("echo $$ > "+pid+"; exec hcpctl ui", "Enter")
	s.Shows("100, more below")
	first := now().Sub(began)
	var keys []time.Duration
	for i := range 20 {
		at := now()
		s.Keys("w") // the headings change
		s.Shows(map[bool]string{true: "LAST", false: "FLAVOR"}[i%2 == 0])
		keys = append(keys, now().Sub(at))
	}
	before := w.metrics(t)["hcp_http_request_duration_seconds_count"]
	harness.Pause(5 * time.Second)
	idle := w.metrics(t)["hcp_http_request_duration_seconds_count"] - before
	raw, err := os.ReadFile(pid)
	if err != nil {
		t.Fatal(err)
	}
	number, err := strconv.Atoi(strings.TrimSpace(string(raw)))
	if err != nil {
		t.Fatal(err)
	}
	t.say("%-15s first rows after %d ms, key press p50 %s (including screen capture), %.0f MiB at peak, %.0f requests in 5 idle seconds",
		"hcpctl ui", first.Milliseconds(), ms(keys, .5), status(t, number, "VmHWM"), idle)
	s.Keys("q")
}
