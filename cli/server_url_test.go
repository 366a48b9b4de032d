package cli

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// S1: a trailing slash on the server URL lifted the guards of a context.
func TestContextGuardsHoldForEverySpelling(t *testing.T) {
	t.Parallel()
	s := newStub(t)
	s.addVM("web-1")
	for _, url := range []string{s.url + "/", strings.ToUpper(s.url), strings.Replace(s.url, "127.0.0.1", "localhost", 1)} {
		r := inContext(t, s.url, "--read-only")
		r.env[command.EnvServer] = url
		r.hcpctl("vm", "delete", "web-1", "--yes").expect(t, hcp.ExitNotAllowed, "", "is read-only")
		r = inContext(t, url, "--protected")
		r.hcpctl("vm", "delete", "web-1", "--yes", "--server", s.url).expect(t, hcp.ExitUsage, "", "is protected")
	}
}

// S1: another spelling of a context's server did not get the context's token, and saving it dropped the token.
func TestContextTokenFollowsOnlyTheSameServer(t *testing.T) {
	t.Parallel()
	s := newStub(t)
	r := newRun(t)
	r.stdin = "secret-token"
	r.hcpctl("login", "--token-stdin", "--no-check", "--server", s.url+"/", "--jq", ".server").expect(t, 0, s.url+"\n", "")
	r.hcpctl("token", "print", "--server", strings.ToUpper(s.url)).expect(t, 0, "secret-token", "")
	r.hcpctl("context", "add", "default", "--server", s.url+"//", "--jq", ".has_token").expect(t, 0, "true", "")
	for _, url := range []string{strings.Replace(s.url, "127.0.0.1", "localhost", 1), strings.Replace(s.url, "http", "https", 1)} {
		r.hcpctl("token", "print", "--server", url).expect(t, hcp.ExitNotAllowed, "", "not logged in")
	}
}
