package tui

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/cli/tui/model"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// server answers as HCP does, with as many VMs as a test wants, and keeps what it is asked.
type server struct {
	url  string
	vms  int
	mu   sync.Mutex
	seen []string // "GET /v1/..." without the query
}

func newServer(t *testing.T, vms int) *server {
	t.Helper()
	s := &server{vms: vms}
	answer := func(v any) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { reply(w, v) }
	}
	every := []string{"vm.start", "vm.stop", "vm.reboot", "vm.delete", "vm.console", "job.cancel", "job.retry", "job.retry_undo",
		"ops.job.repair", "ops.cluster.probe", "ops.cluster.maintenance"}
	job := hcp.Job{ID: "job_1", Kind: hcp.JobCreate, State: hcp.JobFailed, VM: "vm_1", VMName: "web-1", Steps: []hcp.Step{{Name: "create"}}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/whoami", answer(v1.WhoAmI{Subject: "ann", Projects: []v1.ProjectAccess{{ID: "prj_1", Name: "demo", Actions: every}}}))
	mux.HandleFunc("GET /v1/ops/test-permissions", answer(v1.Permissions{Allowed: every}))
	mux.HandleFunc("GET /v1/{scope}/{project}/vms", s.list)
	mux.HandleFunc("GET /v1/ops/vms", s.list)
	for _, base := range []string{"/v1/projects/demo", "/v1/ops"} {
		mux.HandleFunc("GET "+base+"/jobs", answer(v1.Page[hcp.JobView]{Items: []hcp.JobView{job.View()}}))
		view := job.View()
		mux.HandleFunc("GET "+base+"/jobs/{job}/explain", answer(hcp.Explanation{Job: &view, Summary: "it failed",
			Tasks: []hcp.ProviderTask{{Step: "create", ID: "UPID:7", Op: "clone", State: hcp.TaskFailed, Answer: "no space on the storage"}}}))
		mux.HandleFunc("GET "+base+"/vms/{vm}/explain", answer(hcp.Explanation{Summary: "it runs"}))
	}
	mux.HandleFunc("GET /v1/ops/clusters", answer(v1.Page[hcp.ClusterView]{Items: []hcp.ClusterView{{ID: "cl_1", Name: "lab"}}}))
	mux.HandleFunc("GET /v1/ops/projects", answer(v1.Page[v1.Project]{Items: []v1.Project{{ID: "prj_1", Name: "demo"}}}))
	mux.HandleFunc("GET /", answer(v1.Page[int]{Items: []int{}}))
	mux.HandleFunc("/", answer(hcp.AcceptedView{JobID: "job_2"}))
	h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		s.seen = append(s.seen, r.Method+" "+r.URL.Path)
		s.mu.Unlock()
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(h.Close)
	s.url = h.URL
	return s
}

func reply(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // a client that went away is no failure of the test
}

// list pages through the VMs; the token is where the page begins.
func (s *server) list(w http.ResponseWriter, r *http.Request) {
	from, _ := strconv.Atoi(r.URL.Query().Get("page_token"))
	size, _ := strconv.Atoi(r.URL.Query().Get("page_size"))
	page := v1.Page[hcp.VMView]{}
	for i := from; i < min(from+size, s.vms); i++ {
		page.Items = append(page.Items, hcp.VMView{ID: hcp.VMID(fmt.Sprintf("vm_%d", i)), Name: fmt.Sprintf("web-%d", i), State: hcp.StateRunning, Project: "prj_1"})
	}
	if from+size < s.vms {
		page.NextPageToken = strconv.Itoa(from + size)
	}
	reply(w, page)
}

// asked counts the requests that begin so, for example "GET" or "POST /v1/projects".
func (s *server) asked(prefix string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(slices.DeleteFunc(slices.Clone(s.seen), func(r string) bool { return !strings.HasPrefix(r, prefix) }))
}

// sit is somebody before the dashboard of that server: each key is done with when the
// next one comes.
func sit(t *testing.T, s *server, isOps bool, place model.Place) *linear {
	t.Helper()
	c, err := client.New(s.url, "token")
	if err != nil {
		t.Fatal(err)
	}
	place.Server, place.Project, place.HasConsole = s.url, "demo", true
	session := Session{Source: data.NewSource(c, "demo", isOps), Place: place}
	h := &host{ctx: t.Context(), session: session, Options: Options{In: strings.NewReader(""), Out: io.Discard, Clock: clock.Real(), Folder: t.TempDir(),
		Dial: func(string, string) (Session, error) { return session, nil },
		Self: func(model.Place, []string) *exec.Cmd { return exec.Command("true") }}}
	l := &linear{host: h, state: model.New(time.Time{}, place, "mono", true)}
	h.send = func(m any) { l.take(m) }
	if err := l.identify(); err != nil {
		t.Fatal(err)
	}
	l.state.Who.IsOps = isOps
	return l
}
