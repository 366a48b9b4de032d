package cli

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestListsAreSearchedAndSortedByTheServer(t *testing.T) {
	s, r := newStub(t), newRun(t)
	s.addVM("web-1")
	r.against(s.url)
	r.hcpctl("vm", "list", "--filter", "vcpus > 1", "--sort", "-name", "--limit", "3").expect(t, 0, "web-1", "")
	r.hcpctl("job", "list", "--filter", "state = failed", "--sort", "created_at").expect(t, 0, "", "")
	for _, want := range []string{"vms?filter=vcpus+%3E+1&order_by=name+desc&page_size=3", "jobs?filter=state+%3D+failed&order_by=created_at&page_size=100"} {
		if !strings.Contains(strings.Join(s.log, "\n"), want) {
			t.Errorf("%s was not asked for:\n%s", want, strings.Join(s.log, "\n"))
		}
	}
	r.hcpctl("vm", "list", "--sort", "owner", "--limit", "3").expect(t, hcp.ExitUsage, "", "--sort must be name or created_at")
	r.hcpctl("job", "list", "--sort", "name").expect(t, hcp.ExitUsage, "", "--sort must be created_at")
}
