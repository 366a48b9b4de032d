package cli

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

type shelfSpec struct {
	Above string `json:"above,omitempty" ref:"shelf" doc:"The shelf above"`
}

type crateSpec struct {
	Shelf   string            `json:"shelf" ref:"shelf" kind:"immutable" doc:"The shelf"`
	Spares  []string          `json:"spares,omitempty" ref:"shelf" doc:"Other shelves"`
	Code    string            `json:"code,omitempty" kind:"immutable" doc:"It is stored in upper case"`
	Grade   string            `json:"grade,omitempty" enum:"a,b" doc:"The grade"`
	SizeMiB int64             `json:"size_mib,omitempty" doc:"The size"`
	Sealed  bool              `json:"sealed,omitempty" doc:"Whether it is sealed"`
	Notes   map[string]string `json:"notes,omitempty" doc:"Notes"`
}

type crateStatus struct {
	Weight int `json:"weight" doc:"The weight"`
}

// manifestKinds has a kind that refers to itself, and one with jobs, references and every type of field.
func manifestKinds() kind.Registry {
	steps := []kind.Step[crateSpec, crateStatus]{{Name: "pack", Do: func(context.Context, *kind.Object[crateSpec, crateStatus]) error { return nil }}}
	return kind.Registry{
		kind.Define(kind.Definition[shelfSpec, struct{}]{Name: "shelf", Plural: "shelves", Summary: "A shelf"}),
		kind.Define(kind.Definition[crateSpec, crateStatus]{Name: "big-crate", Summary: "A crate", Create: steps, Update: steps,
			Admit: func(o *kind.Object[crateSpec, crateStatus]) error {
				o.Spec.Code = strings.ToUpper(strings.TrimSpace(o.Spec.Code))
				return nil
			}}),
	}
}

// manifestServer serves manifestKinds in the project demo. A job takes effect when a client waits for it.
type manifestServer struct {
	t   *testing.T
	url string

	mu        sync.Mutex
	resources []*resource.Resource
	jobs      []hcp.Job
	changes   []string              // "create top"
	refusals  map[string]*hcp.Error // by the start of "METHOD PLURAL"
	failing   string                // the name of the resource whose jobs fail
	lastID    byte
}

func newManifestServer(t *testing.T) *manifestServer {
	s := &manifestServer{t: t, refusals: map[string]*hcp.Error{}}
	mux := http.NewServeMux()
	const base = "/v1/projects/demo/"
	for _, k := range manifestKinds() {
		for _, path := range []string{k.Plural, k.Plural + "/{ref}"} {
			mux.HandleFunc(base+path, func(w http.ResponseWriter, r *http.Request) {
				if status, body, err := s.serve(k, r); err != nil {
					refuse(w, hcp.AsError(err), r.URL.Path)
				} else {
					answer(w, status, body)
				}
			})
		}
	}
	mux.HandleFunc(base+"jobs", func(w http.ResponseWriter, r *http.Request) {
		var page v1.Page[hcp.JobView]
		for _, j := range s.jobs {
			if r.URL.Query().Get("target") == string(j.VM) {
				page.Items = append(page.Items, j.View())
			}
		}
		answer(w, http.StatusOK, page)
	})
	mux.HandleFunc(base+"jobs/{job}/wait", func(w http.ResponseWriter, r *http.Request) {
		answer(w, http.StatusOK, s.finish(r.PathValue("job")))
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { answer(w, http.StatusOK, v1.Page[int]{}) })
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

func (s *manifestServer) find(ref string) *resource.Resource {
	for _, r := range s.resources {
		if r.State != hcp.ResourceDeleted && (r.Name == ref || r.ID == ref || r.LRN() == ref) {
			return r
		}
	}
	return nil
}

func (s *manifestServer) newID(prefix hcp.IDKind) string {
	s.lastID++
	return hcp.FormatID(prefix, [16]byte{6: 0x70, 15: s.lastID})
}

func (s *manifestServer) serve(k kind.Kind, r *http.Request) (status int, body any, err error) {
	for prefix, refusal := range s.refusals {
		if strings.HasPrefix(r.Method+" "+k.Plural, prefix) {
			return 0, nil, refusal
		}
	}
	current := s.find(r.PathValue("ref"))
	switch {
	case r.Method == http.MethodPost:
		return s.change(k, r, resource.Create, &resource.Resource{Meta: resource.Meta{ID: s.newID(k.IDKind())}})
	case r.PathValue("ref") == "":
		var page v1.Page[any]
		key, value, _ := strings.Cut(r.URL.Query().Get("label"), "=")
		for _, one := range s.resources {
			if one.Kind == k.Name && one.State != hcp.ResourceDeleted && one.Labels[key] == value {
				page.Items = append(page.Items, one.View())
			}
		}
		return http.StatusOK, page, nil
	case current == nil:
		return 0, nil, hcp.NotFound(k.Noun)
	case r.Method == http.MethodPatch:
		return s.change(k, r, resource.Update, current)
	case r.Method == http.MethodDelete:
		return s.change(k, r, resource.Delete, current)
	}
	return http.StatusOK, current.View(), nil
}

func (s *manifestServer) change(k kind.Kind, r *http.Request, verb string, current *resource.Resource) (status int, body any, err error) {
	next := *current
	if verb != resource.Delete {
		raw, _ := io.ReadAll(r.Body)
		next, err = k.Resolve(next, raw, func(noun, ref string) (string, error) {
			if found := s.find(ref); found != nil {
				return found.ID, nil
			}
			return "", hcp.NotFound(noun)
		})
	} else if slices.ContainsFunc(s.resources, func(user *resource.Resource) bool {
		return user.State != hcp.ResourceDeleted && bytes.Contains(user.Spec, []byte(current.ID))
	}) {
		err = hcp.Errorf(hcp.CodeConflict, "in_use", "it is in use")
	}
	if err != nil || r.URL.Query().Has("dry_run") {
		return http.StatusOK, next.View(), err
	}
	next.Generation++
	*current, s.changes = next, append(s.changes, verb+" "+next.Name)
	if verb == resource.Create {
		s.resources = append(s.resources, current)
	}
	if !k.HasJobs() {
		current.State = stateAfter(verb)
		return http.StatusOK, current.View(), nil
	}
	job := s.start(current, k.JobKind(verb))
	return http.StatusAccepted, map[string]any{"job_id": job.ID, "resource": current.View(), "job": job.View()}, nil
}

func stateAfter(verb string) hcp.ResourceState {
	if verb == resource.Delete {
		return hcp.ResourceDeleted
	}
	return hcp.ResourceActive
}

func (s *manifestServer) start(r *resource.Resource, job hcp.JobKind) hcp.Job {
	r.State, r.Activity = hcp.ResourceUpdating, job
	s.jobs = append(s.jobs, hcp.Job{ID: hcp.JobID(s.newID(hcp.KindJob)), Kind: job, State: hcp.JobRunning, VM: hcp.VMID(r.ID), VMName: r.Name})
	return s.jobs[len(s.jobs)-1]
}

func (s *manifestServer) finish(id string) hcp.JobView {
	j := &s.jobs[slices.IndexFunc(s.jobs, func(j hcp.Job) bool { return string(j.ID) == id })]
	r := s.find(string(j.VM))
	j.State, r.State = hcp.JobSucceeded, stateAfter(j.Kind.Word())
	if r.Name == s.failing {
		j.State, r.State = hcp.JobFailed, hcp.ResourceError
	}
	r.Activity, r.LastJob = "", &hcp.LastJob{ID: j.ID, Kind: j.Kind, State: j.State}
	return j.View()
}

// hcpctl runs a command with the documents on standard input. Each has the form "KIND METADATA | SPEC".
func (s *manifestServer) hcpctl(command string, docs ...string) result {
	var text string
	for _, d := range docs {
		name, rest, _ := strings.Cut(d, " ")
		metadata, spec, _ := strings.Cut(rest, "|")
		text += "--- {apiVersion: hcp/v1, kind: " + name + ", metadata: {name: " + metadata + "}, spec: {" + spec + "}}\n"
	}
	return s.pipe(text, command)
}

func (s *manifestServer) pipe(text, line string) result {
	var out, errOut bytes.Buffer
	r := newRun(s.t).against(s.url)
	p := command.Program{
		Clock: r.clock,
		Env:   command.Environment(r.env),
		Kinds: manifestKinds().Descriptors(),
		IO:    command.Streams{In: strings.NewReader(text), Out: &out, Err: &errOut},
	}
	code := execute(r.ctx, p, strings.Fields(line))
	return result{code, out.String(), errOut.String()}
}

// wantChanges checks the changes since the last call.
func (s *manifestServer) wantChanges(want ...string) {
	s.t.Helper()
	if !slices.Equal(s.changes, want) {
		s.t.Fatalf("the server made the changes %q, want %q", s.changes, want)
	}
	s.changes = nil
}
