package cli

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// The description of a VM steered the terminal of whoever asked for it by --jq or a
// template: only tables were clean.
func TestNoTextOfOthersSteersTheTerminal(t *testing.T) {
	s := newStub(t)
	s.addVM("web-1", func(v *hcp.VMView) { v.Description = "a\x1b]0;b\x07\u009b31m\u202ec\rd" })
	for _, form := range []string{"table", "wide", "json", "jsonl", "yaml", "csv", "jsonpath={.description}", "go-template={{.description}}", "custom-columns=D:.description", "--jq=.description"} {
		r := newRun(t).against(s.url)
		r.term = command.Terminal{In: true, Out: true, Err: true, Width: 80}
		args := []string{"vm", "get", "web-1", "--color=never", "-o", form}
		if strings.HasPrefix(form, "--") {
			args = []string{"vm", "get", "web-1", "--color=never", form}
		}
		got := r.hcpctl(args...)
		if got.code != 0 || strings.ContainsAny(got.out, "\x1b\x07\r\u009b\u202e") {
			t.Errorf("%s: exit %d, %q %s", form, got.code, got.out, got.err)
		}
	}
}
