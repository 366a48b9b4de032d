package tui

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/tui/data"
	"github.com/lotuscloud/hcp/cli/tui/model"
	"github.com/lotuscloud/hcp/cli/tui/views"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	crateID   = "bigcrate_00000000000070000000000000000001"
	cratePath = "/v1/projects/demo/big-crates/" + crateID
)

func testKinds() data.Kinds {
	return data.Kinds{{Name: "shelf", Plural: "shelves", Noun: "shelf"}, {Name: "big-crate", Plural: "big-crates", Noun: "big crate", Summary: "A crate",
		Fields: []v1.KindField{{Name: "shelf", Type: v1.FieldString, Ref: "shelf", Column: true}, {Name: "size", Type: v1.FieldInteger, Column: true},
			{Name: "sealed", Type: v1.FieldBoolean}, {Name: "tags", Type: v1.FieldStrings}, {Name: "notes", Type: v1.FieldMap}},
		Verbs: []v1.KindVerb{{Name: "create", Async: true}, {Name: "update"}, {Name: "delete", Async: true}, {Name: "repack", Summary: "Pack it again", Async: true}}}}
}

// openCrates opens the view of a test kind. An old server rejects the parameter target_kind.
func openCrates(t *testing.T, place model.Place, isOld bool, actions ...string) (*linear, *server) {
	t.Helper()
	s := &server{}
	job := hcp.Job{ID: "job_1", Kind: "big_crate.create", State: hcp.JobFailed, VM: crateID, VMName: "box"}
	responses := map[string]any{
		"/v1/whoami":                v1.WhoAmI{Projects: []v1.ProjectAccess{{Name: "demo", Actions: actions}}},
		"/v1/projects/demo/shelves": json.RawMessage(`{"items": [{"id": "shelf_1", "name": "top"}]}`),
		"/v1/projects/demo/big-crates": json.RawMessage(`{"items": [{"id": "` + crateID + `", "name": "box", "state": "active", "shelf": "shelf_1",
			"size": 4000000, "sealed": true, "tags": ["a", "b\u001b"], "notes": {"k": "v"}}]}`),
		cratePath + "/explain": hcp.Explanation{Summary: "the crate is packed"},
	}
	h := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seen = append(s.seen, r.Method+" "+r.URL.Path+" "+r.URL.Query().Get("filter")+" "+r.URL.Query().Get("label"))
		switch isAll := r.URL.Query().Get("target_kind") == "all"; {
		case isAll && isOld:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
			_ = json.NewEncoder(w).Encode(v1.Problem{Status: http.StatusBadRequest, Code: hcp.CodeInvalidRequest, Reason: "unknown_parameter"})
		case isAll && r.URL.Query().Get("target") == crateID:
			reply(w, v1.Page[hcp.JobView]{Items: []hcp.JobView{job.View()}})
		case responses[r.URL.Path] != nil:
			reply(w, responses[r.URL.Path])
		default:
			reply(w, struct{}{})
		}
	}))
	t.Cleanup(h.Close)
	s.url = h.URL
	l := sit(t, s, false, place)
	l.host.session.Source.Kinds, l.state.Kinds = testKinds(), testKinds()
	l.take(model.Begun{View: "big-crate"})
	return l, s
}

func wantShown(t *testing.T, s *model.State, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text := views.Linear(s); !strings.Contains(text, part) {
			t.Errorf("want %q in\n%s", part, text)
		}
	}
}

func TestARegisteredKindHasAView(t *testing.T) {
	l, s := openCrates(t, model.Place{}, false)
	wantShown(t, l.state, "box", "top", "4000000")

	var replayed model.State
	raw, err := json.Marshal(l.state)
	if err != nil || json.Unmarshal(raw, &replayed) != nil || views.Linear(&replayed) != views.Linear(l.state) {
		t.Errorf("a recording does not restore the view (%v): %s", err, raw)
	}
	l.keys("d")
	wantShown(t, l.state, "the crate is packed", "true", "a,b·", "k=v")
	l.keys("esc", "enter")
	wantShown(t, l.state, "big_crate.create", "big crate box")
	l.keys("o")
	wantShown(t, l.state, "the crate is packed")
	l.obey(":big-crates")
	l.obey("/error name=box -l app=x")
	l.keys("l")
	if s.asked(`GET /v1/projects/demo/big-crates name = "box" AND state = "error" app=x`) != 1 || s.asked("GET "+cratePath+"/history") != 1 {
		t.Errorf("the filter or the history was not requested: %q", s.seen)
	}
}

func TestAKindsViewFollowsItsOwnEvents(t *testing.T) {
	l, _ := openCrates(t, model.Place{}, false)
	for i, id := range []string{"vm/vm_1", "big-crate/" + crateID} {
		effects := l.state.Update(l.state.Now.Add(time.Minute), data.Heard{Count: 1, Events: []v1.Event{{Type: hcp.EventResourceCreated, Subject: "lrn:lotuscloud:compute:::" + id}}})
		if len(effects) != i {
			t.Errorf("an event of %s causes %d loads, want %d", id, len(effects), i)
		}
	}
}

func TestAKindsVerbsNeedConfirmationAndPermission(t *testing.T) {
	all := []string{"big_crate.delete", "big_crate.repack"}
	for name, c := range map[string]struct {
		place   model.Place
		actions []string
		keys    string
		want    []string
	}{
		"delete":         {actions: all, keys: "ctrl+d right enter", want: []string{"DELETE " + cratePath + "  "}},
		"own verb":       {actions: all, keys: "s right enter", want: []string{"POST " + cratePath + "/repack  "}},
		"default button": {actions: all, keys: "ctrl+d enter s enter"},
		"no permission":  {actions: []string{"vm.delete"}, keys: "ctrl+d right enter"},
		"read-only":      {place: model.Place{IsReadOnly: true}, actions: all, keys: "s right enter"},
		"protected":      {place: model.Place{IsProtected: true}, actions: all, keys: "ctrl+d right enter"},
	} {
		l, s := openCrates(t, c.place, false, c.actions...)
		l.keys(strings.Fields(c.keys)...)
		if got := slices.DeleteFunc(s.seen, func(r string) bool { return strings.HasPrefix(r, "GET") }); !slices.Equal(got, c.want) {
			t.Errorf("%s sends %q, want %q", name, got, c.want)
		}
	}
}

func TestJobsAreListedOnAnOlderServer(t *testing.T) {
	l, s := openCrates(t, model.Place{}, true)
	l.obey(":jobs")
	if trouble := l.state.Frame().Trouble; trouble != nil || s.asked("GET /v1/projects/demo/jobs") != 2 {
		t.Errorf("the view shows %v after %q", trouble, s.seen)
	}
}
