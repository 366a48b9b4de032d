package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// seated is a terminal whose shell knows the tenant of P.
func seated(t *testing.T, w *harness.World, width, height int) *harness.Screen {
	t.Helper()
	return harness.OpenScreen(t, width, height, "HOME="+w.Dir, "HCP_SERVER="+w.Ready.URL, "HCP_TOKEN="+w.Ready.Token, "HCP_PROJECT="+w.Ready.Project)
}

// The dashboard in a real terminal: it shows what happens elsewhere, goes from a machine to
// the steps of its job, asks before it acts, and leaves the terminal as it was.
func TestDashboard(t *testing.T) {
	w := system(t, harness.Options{})
	w.P.Made(t, "web-1")
	w.P.Made(t, "web-2")
	s := seated(t, w, 80, 24)
	s.Keys("hcpctl ui --mouse; echo ended with $?", "Enter")
	s.Shows("live", "web-1", "web-2", "● running")
	if m := s.Modes(); m != "1 1 0" {
		t.Errorf("second screen, mouse, cursor: %s", m)
	}

	w.P.Made(t, "web-3") // somebody else's work comes by itself
	s.Shows("web-3")
	s.Keys("/", "web-1", "Enter")
	s.Shows("vms  /web-1")
	s.Keys("Enter")
	s.Shows("vms › jobs", "create", "succeeded")
	s.Keys("Enter")
	s.Shows("jobs › job", "prepare", "configure", "verify", "━")
	s.Keys("Escape")
	s.Shows("KIND") // two at once would be another key
	s.Keys("Escape")
	s.Shows("web-1", "enter open  s power")

	s.Keys("s")
	s.Shows("Power actions for web-1", "▸ Do nothing")
	s.Keys("Enter", "s", "Right", "Enter") // the first Enter changes nothing
	s.Shows("○ stopped")

	s.Resize(50, 10)
	s.Shows("dashboard needs", "60x16")
	s.Resize(120, 40)
	s.Shows("web-1", w.Ready.URL)
	s.Keys("q")
	s.Shows("ended with 0")
	s.Sane()

	var jobs struct{ Items []hcp.JobView }
	if r := w.P.Get("/jobs?kind=vm.stop"); r.Status != http.StatusOK || r.Into(&jobs) != nil || len(jobs.Items) != 1 {
		t.Errorf("want one stop, got %s", r)
	}
}

// Complaint 16 of users of other dashboards: after a signal the terminal was left without
// echo, with escape codes at each move of the mouse.
func TestDashboardToldToEnd(t *testing.T) {
	w := system(t, harness.Options{})
	s := seated(t, w, 80, 24)
	s.Keys("hcpctl ui --mouse & echo $! > "+w.Dir+"/pid; fg; echo ended with $?", "Enter")
	s.Shows("live", "no vms found")
	pid, err := os.ReadFile(filepath.Join(w.Dir, "pid"))
	ok(t, err)
	ok(t, exec.Command("kill", "-TERM", strings.TrimSpace(string(pid))).Run())
	s.Shows("ended with 130")
	s.Sane()
}
