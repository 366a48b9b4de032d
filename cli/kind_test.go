package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	widgetID  = "widget_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	widgets   = "/v1/projects/demo/widgets"
	publicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv alice@example.org"
)

// widgetKind has jobs, a reference, its own verb and every type of field. Its color is also a global flag, and a VM's
// image is an object.
func widgetKind() v1.Kind {
	return v1.Kind{Name: "widget", Plural: "widgets", Noun: "widget", Type: "Widget", Summary: "A widget", Quota: []hcp.Resource{"widgets", "vcpus"},
		Fields: []v1.KindField{
			{Name: "size_gib", Type: v1.FieldInteger, Doc: "Its size", Required: true, Column: true},
			{Name: "color", Type: v1.FieldString, Doc: "Its color", Enum: []string{"red", "blue"}},
			{Name: "image", Type: v1.FieldString, Doc: "Its picture", File: true, Immutable: true},
			{Name: "shiny", Type: v1.FieldBoolean, Doc: "It shines"},
			{Name: "keys", Type: v1.FieldStrings, Doc: "Its keys", Ref: "ssh-key"},
			{Name: "options", Type: v1.FieldMap, Doc: "Its options"},
			{Name: "serial", Type: v1.FieldString, Doc: "Its serial number", ReadOnly: true, Column: true},
		},
		Verbs: []v1.KindVerb{{Name: "create", Summary: "Create a widget", Async: true}, {Name: "update", Summary: "Update a widget"},
			{Name: "delete", Summary: "Delete a widget", Async: true}, {Name: "verify", Summary: "Verify a widget", Async: true}},
		Example: map[string]any{"size_gib": 2e6, "color": "red", "image": "two\nlines", "shiny": true, "keys": []any{"a b"}, "options": map[string]any{"a": "b"}},
	}
}

// widgetServer has two widgets and records the changes that it is asked for.
type widgetServer struct {
	*run
	mu      sync.Mutex
	changes []string
	job     hcp.JobView
	fails   bool // Jobs need attention, and widgets are in the error state.
}

func newWidgetServer(t *testing.T) *widgetServer {
	s := &widgetServer{}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.run = newRun(t).against(server.URL)
	s.kinds = append(walkedKinds(), widgetKind())
	t.Chdir(t.TempDir())
	return s
}

func (s *widgetServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	widget := v1.Resource{ResourceView: hcp.ResourceView{ID: widgetID, Kind: "widget", Name: "one", State: hcp.ResourceActive},
		Fields: map[string]any{"size_gib": 2, "image": "text", "serial": "s-1", "keys": []string{"k1", "k2"}}}
	s.job.State = hcp.JobSucceeded
	if s.fails {
		widget.State, s.job.State = hcp.ResourceError, hcp.JobNeedsAttention
	}
	if r.Method != http.MethodGet {
		body, _ := io.ReadAll(r.Body)
		s.changes = append(s.changes, strings.TrimSpace(r.Method+" "+r.URL.RequestURI()+" "+string(body)))
	}
	switch path := r.URL.Path; {
	case r.Method == http.MethodPatch && (r.Header.Get("Content-Type") != "application/merge-patch+json" || r.Header.Get("If-Match") != "*"):
		refuse(w, hcp.Errorf(hcp.CodePreconditionFailed, "generation_moved", "the widget has changed"), path)
	case r.Method == http.MethodPost || r.Method == http.MethodDelete:
		s.job = hcp.JobView{ID: "job_1", Kind: "widget.create", State: hcp.JobQueued, Target: hcp.JobTarget{ID: widgetID, Name: "one"},
			Children: []hcp.Child{{Slot: "part", Job: "job_2"}}}
		if widget.State = hcp.ResourceCreating; r.Method == http.MethodDelete {
			s.job.Kind = "widget.delete"
		}
		answer(w, http.StatusAccepted, map[string]any{"resource_id": widgetID, "job_id": s.job.ID, "resource": widget, "job": s.job})
	case strings.Contains(path, "/jobs/"):
		answer(w, http.StatusOK, s.job)
	case path == widgets || strings.HasSuffix(path, "/ssh-keys"):
		two := widget
		two.ID, two.Name = "widget_2", "two"
		answer(w, http.StatusOK, v1.Page[v1.Resource]{Items: []v1.Resource{widget, two}})
	case path == widgets+"/one" || strings.HasSuffix(path, widgetID):
		answer(w, http.StatusOK, widget)
	default:
		refuse(w, hcp.NotFound("widget"), path)
	}
}

// expect runs a command line and checks its result and, in any order, the changes that it sent.
func (s *widgetServer) expect(t *testing.T, line string, code int, inOut, inErr string, changes ...string) result {
	t.Helper()
	got := s.hcpctl(shellWords(line)...).expect(t, code, inOut, inErr)
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Sort(s.changes); !slices.Equal(s.changes, changes) {
		t.Errorf("%s sent %q, want %q", line, s.changes, changes)
	}
	s.changes = nil
	return got
}

func TestAKindsFieldsBecomeFlags(t *testing.T) {
	s := newWidgetServer(t)
	s.expect(t, "widget create one --size-gib 1TiB --widget-color red --shiny --keys a --keys b --options k=v,w --image text -l a=b --description d", 0, "active", "succeeded",
		"POST "+widgets+` {"color":"red","description":"d","image":"text","keys":["a","b"],"labels":{"a":"b"},"name":"one","options":{"k":"v,w"},"shiny":true,"size_gib":1024}`)
	s.expect(t, "widget update one --shiny=false --options a=b --unset options.c --unset widget-color --remove-label old --description ''", 0, "s-1", "",
		"PATCH "+widgets+`/one {"color":null,"description":"","labels":{"old":null},"options":{"a":"b","c":null},"shiny":false}`)
	s.expect(t, "widget update one --name two --if-match 7", hcp.CodePreconditionFailed.Entry().Exit, "", "Try:   hcpctl widget get one --project demo", "PATCH "+widgets+`/one {"name":"two"}`)
	for line, message := range map[string]string{
		"create one": "requires --size-gib",
		"create one --size-gib 1 --widget-color green": "must be one of red, blue",
		"create one --size-gib 1 --serial 1":           "has no flag --serial",
		"update one --image text":                      "has no flag --image",
		"update one":                                   "nothing to change",
		"update one --remove-label ''":                 "nothing to change",
		"update one --keys ''":                         "--keys is empty",
		"update one --unset size-gib":                  "must be an optional field",
		"update one --unset options.":                  "must be an optional field",
		"update one --keys a --unset keys":             "cannot be combined",
		"verify one --project ''":                      "--project is empty",
		"delete --filter '' --yes":                     "--filter is empty",
		"delete -l a=b --max 1 --yes":                  "more than 1 widgets match",
		"delete one":                                   "requires confirmation",
	} {
		s.expect(t, "widget "+line, hcp.ExitUsage, "", message)
	}
}

func TestAFileFieldTakesTextAFileOrStandardInput(t *testing.T) {
	s := newWidgetServer(t)
	const create, private = "widget create one --size-gib 1 ", "-----BEGIN OPENSSH PRIVATE KEY-----\nsecret\n-----END OPENSSH PRIVATE KEY-----\n"
	writeTestFile(t, "picture", "\xff\xfeh\x00i\x00")
	writeTestFile(t, "private", private)
	s.expect(t, create+"--image -", hcp.ExitUsage, "", "standard input is empty")
	s.stdin = "hi"
	for _, value := range []string{"hi", "picture", "-"} {
		s.expect(t, create+"--image "+value, 0, "", "", "POST "+widgets+` {"image":"hi","name":"one","size_gib":1}`)
	}
	for _, missing := range []string{"./nope", "nope.pub", "~/nope"} {
		s.expect(t, create+"--image "+missing, hcp.ExitUsage, "", "cannot read the file for --image")
	}
	s.stdin = private
	for _, flags := range []string{"--image private", "--image -", "--image '" + private + "'", "'" + private + "'", "--description '" + private + "'"} {
		if got := s.expect(t, create+flags, hcp.ExitUsage, "", "is a private key"); strings.Contains(got.out+got.err, "secret") {
			t.Errorf("the private key was printed: %s", got.err)
		}
	}
}

func TestAKindsJobsAreAwaited(t *testing.T) {
	s := newWidgetServer(t)
	verify := "POST " + widgets + "/one/verify"
	s.expect(t, "widget verify one --no-wait -o name", 0, "job_1\n", "", verify)
	s.expect(t, "widget verify one --dry-run", 0, "one   widget.create", "no changes were made", verify+"?dry_run=true")
	s.expect(t, "widget verify one "+widgetID, 0, "active", "", "POST "+widgets+"/"+widgetID+"/verify")
	s.expect(t, "widget delete -l a=b --yes", 0, "deleted", "", "DELETE "+widgets+"/"+widgetID, "DELETE "+widgets+"/widget_2")
	for line, change := range map[string]string{"widget verify one": verify, "job retry job_1": "POST /v1/projects/demo/jobs/job_1/retry"} {
		var document struct {
			Resource v1.Resource
			Job      hcp.JobView
		}
		got := s.expect(t, line+" -o json", 0, "", "", change)
		if err := json.Unmarshal([]byte(got.out), &document); err != nil || document.Job.State != hcp.JobSucceeded ||
			document.Resource.State != hcp.ResourceActive || document.Resource.Fields["serial"] != "s-1" {
			t.Errorf("%s: %v\n%s", line, err, got.out)
		}
	}
	s.expect(t, "job describe job_1", 0, "part job_2", "")
	s.expect(t, "wait widget/one "+widgetID, 0, "active", "")

	s.mu.Lock()
	s.fails = true
	s.mu.Unlock()
	s.expect(t, "widget verify one", hcp.ExitNeedsAttention, "", "Try:   hcpctl widget explain "+widgetID, verify)
	s.expect(t, "wait widget/one", hcp.ExitJobFailed, "", "is in the error state")
}

func TestAKindIsListedExplainedAndCompleted(t *testing.T) {
	s := newWidgetServer(t)
	for line, want := range map[string]string{
		"widget list":                               "NAME  STATE   SIZE GIB  SERIAL  AGE",
		"widget list -o csv":                        `one,active,2,,no,"k1,k2",,s-1,`,
		"widget get one --jq .size_gib":             "2\n",
		"widget describe one":                       "Serial:",
		"explain widget.options":                    "map of text",
		"explain widget verify":                     "POST /v1/projects/{project}/widgets/{widget}/verify",
		"quota set --help":                          "--widgets",
		"widget create --help":                      "--size-gib 2000000 --widget-color red --image ./image.txt --shiny --keys 'a b' --options a=b",
		"__complete widget get t":                   "two\n",
		"__complete widget create x --keys o":       "one\n",
		"__complete vm create x --ssh-key o":        "one\n",
		"__complete widget update x --unset sh":     "shiny\n",
		"__complete wait widget/o":                  "widget/one\n",
		"__complete job list --kind widget.v":       "widget.verify\n",
		"__complete widget create --widget-color b": "blue\n",
	} {
		s.expect(t, line, 0, want, "")
	}
	s.expect(t, "widget get nope", hcp.ExitNotFound, "", "(project demo, server")
}
