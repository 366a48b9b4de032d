package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// inContext is a run with a context for the server, made with these flags.
func inContext(t *testing.T, url string, flags ...string) *run {
	t.Helper()
	r := newRun(t)
	r.env[command.EnvToken] = "tenant-token"
	r.hcpctl(append([]string{"context", "add", "prod", "--server", url, "--project", "demo"}, flags...)...).expect(t, 0, "prod", "")
	return r
}

// Complaint 9: a command ran against the wrong cluster. Nothing that changes something
// leaves the client in a read-only context, whatever the command.
func TestAReadOnlyContextSendsNoChange(t *testing.T) {
	s := newSampleServer(t)
	s.name = "web-1"
	for path, args := range commandArgs {
		if slices.Contains([]string{"login", "logout", "watch", "audit export", "audit verify"}, path) { // about the token; or they go on for ever here
			continue
		}
		r := inContext(t, s.url, "--read-only")
		if strings.HasPrefix(path, "event watch") {
			args = append(args, "--count", "1")
		}
		r.stdin = stdinOf(path)
		r.hcpctl(append(strings.Fields(path), args...)...)
	}
	for route := range s.asked {
		if !strings.HasPrefix(route, "GET ") {
			t.Errorf("%s left the client", route)
		}
	}
	r := inContext(t, s.url, "--read-only")
	r.hcpctl("vm", "start", "web-1").expect(t, hcp.ExitNotAllowed, "", "is read-only; nothing was done")
	r.hcpctl("query", "-X", "DELETE", "/v1/projects/demo/vms/web-1").expect(t, hcp.ExitNotAllowed, "", "is read-only")
	r.hcpctl("vm", "create", "x", "--image", "i", "--flavor", "f", "--dry-run").expect(t, 0, "", "")
	r.hcpctl("context", "add", "prod", "--read-only=false").expect(t, 0, "prod", "")
	r.hcpctl("vm", "start", "web-1").expect(t, 0, "web-1", "")
}

func TestAProtectedContextWantsTheName(t *testing.T) {
	s := newStub(t)
	s.addVM("web-1")
	r := inContext(t, s.url, "--protected", "--colour", "red")
	r.hcpctl("vm", "delete", "web-1", "--yes").expect(t, hcp.ExitUsage, "", "Try:   hcpctl vm delete web-1 --yes --context prod\n")
	// A raw request deleted without a word.
	r.hcpctl("query", "-X", "DELETE", "/v1/projects/demo/vms/web-1").expect(t, hcp.ExitUsage, "", "context prod is protected")
	r.term = command.Terminal{In: true, Err: true, Width: 80}
	for _, answer := range []string{"yes\n", "y\n", "\n", "web\n"} {
		r.stdin = answer
		r.hcpctl("vm", "delete", "web-1").expect(t, hcp.ExitUsage, "", "(context \x1b[31mprod\x1b[0m)?")
	}
	if len(s.keys) != 0 {
		t.Errorf("sent: %s", s.log)
	}
	r.stdin = "web-1\n"
	r.hcpctl("vm", "delete", "web-1").expect(t, 0, "deleted", "Type web-1 to continue")
	s.addVM("web-2")
	r.term = command.Terminal{}
	r.hcpctl("vm", "delete", "web-2", "--yes", "--context", "prod").expect(t, 0, "deleted", "")
}

// The guards are the server's that the context names, not those of another.
func TestAnotherServerIsNotGuarded(t *testing.T) {
	s := newStub(t)
	s.addVM("web-1")
	r := inContext(t, "http://192.0.2.1:1", "--read-only", "--protected")
	r.hcpctl("vm", "delete", "web-1", "--yes", "--server", s.url).expect(t, 0, "deleted", "")
}
