package cli

import (
	"regexp"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

func TestHelpGroupsCommandsByService(t *testing.T) {
	t.Parallel()
	r := newRun(t)
	r.kinds = v1.Kinds()
	sections := map[string]string{}
	name := regexp.MustCompile(`(?m)^  (\S+) .*\n?`)
	for section := range strings.SplitSeq(r.hcpctl("--help").expect(t, 0, "", "").out, "\n\n") {
		title, lines, _ := strings.Cut(section, ":\n")
		sections[title] = strings.TrimSpace(name.ReplaceAllString(lines, "$1 "))
	}
	for title, want := range map[string]string{
		"Compute":        "bulk console flavor image placement-group reservation ssh-key vm", // A kind that no service lists appears here.
		"Volumes":        "volume volume-snapshot",
		"DNS":            "dns-record dns-zone",
		"Object storage": "bucket storage-key",
	} {
		if sections[title] != want {
			t.Errorf("the section %s has %q, want %q", title, sections[title], want)
		}
	}

	r.kinds = []v1.Kind{}
	if out := r.hcpctl("--help").out; strings.Contains(out, "DNS:") {
		t.Errorf("the help has an empty section:\n%s", out)
	}
}
