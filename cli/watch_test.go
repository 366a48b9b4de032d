package cli

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cli/internal/inspect"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// watching starts hcpctl and returns what it writes, and a way to end it as Ctrl-C does.
func watching(t *testing.T, r *run, args ...string) (out *syncedBuffer, stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	out = &syncedBuffer{}
	p := command.Program{
		Clock: r.clock,
		Env:   command.Environment(r.env),
		IO:    command.Streams{In: strings.NewReader(""), Out: out, Err: &syncedBuffer{}},
	}
	code := make(chan int, 1)
	go func() { code <- execute(ctx, p, args) }()
	return out, func() int { cancel(); return <-code }
}

func TestAListIsWatched(t *testing.T) {
	var now atomic.Pointer[[]v1.Zone]
	zones := func(list ...v1.Zone) { now.Store(&list) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer(w, 200, v1.Page[v1.Zone]{Items: *now.Load()})
	}))
	defer server.Close()
	zones(v1.Zone{ID: "zon_1", Name: "home", Region: "a"}, v1.Zone{ID: "zon_2", Name: "lab", Region: "a"})
	out, stop := watching(t, newRun(t).against(server.URL), "zone", "list", "--watch", "-o", "jsonl")
	lines := func(n int) func() bool {
		return func() bool { return strings.Count(out.String(), "\n") == n }
	}
	eventually(t, lines(2))
	zones(v1.Zone{ID: "zon_1", Name: "home", Region: "b"})
	eventually(t, lines(4))
	if code := stop(); code != hcp.ExitInterrupted {
		t.Errorf("exit %d", code)
	}
	var got []string
	for line := range strings.Lines(out.String()) {
		var w command.Watched[v1.Zone]
		if err := json.Unmarshal([]byte(line), &w); err != nil {
			t.Fatal(err)
		}
		got = append(got, w.Type+" "+w.Object.Name+" "+w.Object.Region)
	}
	if want := "initial home a, initial lab a, changed home b, deleted lab a"; strings.Join(got, ", ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWaitForAnyKind(t *testing.T) {
	s := newStub(t)
	s.addVM("web-1", func(v *hcp.VMView) { v.State = hcp.StateRunning })
	s.looks = 2
	r := newRun(t).against(s.url)
	r.hcpctl("vm", "start", "web-1", "--no-wait", "-o", "name").expect(t, 0, "job_", "")
	var id string
	for job := range s.jobs {
		id = string(job)
	}
	r.hcpctl("wait", "vm/web-1", "job/"+id).expect(t, 0, "web-1", "")
	r.hcpctl("wait", "job/"+id, "--for", "state=failed").expect(t, hcp.ExitJobFailed, "", "ended in state succeeded, so the condition state=failed cannot be met")
	r.hcpctl("wait", "job/"+id, "--for", "kind=vm.start").expect(t, 0, "succeeded", "")
	r.hcpctl("wait", "job/job_9").expect(t, hcp.ExitNotFound, "", "use --allow-missing to wait for it")
	r.hcpctl("wait", "job/job_9", "--allow-missing", "--wait-timeout", "20ms").expect(t, hcp.ExitWaitTimeout, "", "it does not exist")
	r.hcpctl("wait", "job/job_9", "--allow-missing", "--for", "deleted").expect(t, 0, "", "")
	r.hcpctl("wait", "vm/web-1", "vm/nope").expect(t, hcp.ExitPartial, "web-1", "1 of 2 failed")
	r.hcpctl("wait", "web-1").expect(t, hcp.ExitUsage, "", "kind/name")
	r.hcpctl("wait", "wm/web-1").expect(t, hcp.ExitNotFound, "", "did you mean vm?")
}

func TestExplain(t *testing.T) {
	r := newRun(t)
	r.hcpctl("explain", "vm.flavor").expect(t, 0, "vm.flavor.vcpus", "")
	r.hcpctl("explain", "vm.power").expect(t, 0, "one of running, stopped", "")
	r.hcpctl("explain", "vm.powr").expect(t, hcp.ExitNotFound, "", "did you mean power?")
	r.hcpctl("explain", "vm", "create").expect(t, 0, "POST /v1/projects/{project}/vms", "")
	r.hcpctl("explain", "vm", "create", "--jq", ".items[0].body[]|select(.required).name").expect(t, 0, "flavor\nimage\nname\n", "")
	r.hcpctl("explain", "context", "use").expect(t, hcp.ExitNotFound, "", "no API request of its own")
	r.hcpctl("explain", "error", "no-capacity").expect(t, 0, "NO_CAPACITY", "")
	d, err := command.ReadAPIDocument()
	if err != nil {
		t.Fatal(err)
	}
	for _, noun := range inspect.Nouns(d) {
		r.hcpctl("explain", noun).expect(t, 0, noun+".", "")
	}
}

func TestQuerySendsAnything(t *testing.T) {
	s := newStub(t)
	r := newRun(t).against(s.url)
	r.stdin = `{"name":"web-1","image":"debian-13","flavor":"small"}`
	r.hcpctl("query", "/v1/projects/{project}/vms", "-d", "@-", "--idempotency-key", "k1", "--jq", ".resource.name").expect(t, 0, "web-1\n", "")
	r.hcpctl("query", "-X", "PATCH", "/v1/projects/demo/vms/web-1", "-d", `{"name":"web-2"}`, "--if-match", `"7"`).expect(t, 0, "web-2", "")
	r.hcpctl("query", "/v1/projects/demo/vms", "--all", "-o", "jsonl", "--jq", ".name").expect(t, 0, "\"web-2\"\n", "")
	r.hcpctl("query", "/v1/x", "-d", "{").expect(t, hcp.ExitUsage, "", "the request body is not valid JSON")
	r.hcpctl("query", "/v1/x", "-d", "{}", "--all").expect(t, hcp.ExitUsage, "", "only with GET")
	if len(s.keys) != 2 || s.keys[0] != "k1" {
		t.Errorf("keys %q of %q", s.keys, s.log)
	}
}

// A press of Tab within half a minute of the last asks nobody.
func TestCompletionAsksOnce(t *testing.T) {
	s := newStub(t)
	s.addVM("web-1")
	r := newRun(t).against(s.url)
	for range 3 {
		r.hcpctl("__complete", "vm", "start", "").expect(t, 0, "web-1\tstopped", "")
	}
	if len(s.log) != 1 {
		t.Errorf("asked %d times", len(s.log))
	}
	r.env[command.EnvToken] = "another"
	r.hcpctl("__complete", "vm", "stop", "").expect(t, 0, "web-1", "")
	if len(s.log) != 2 {
		t.Error("the answer of one token served another")
	}
	r.hcpctl("__complete", "wait", "v").expect(t, 0, "vm/\n", "")
	r.hcpctl("__complete", "wait", "vm/w").expect(t, 0, "vm/web-1\tstopped", "")
}
