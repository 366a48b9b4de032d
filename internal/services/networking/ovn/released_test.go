package ovn

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// Release 48b4a5ad wrote these marks, and rows without them would be taken for another installation's.
func TestTheMarksOfAReleaseAreRecognized(t *testing.T) {
	s := settings{installation: "inst_1"}
	for table, row := range map[string]ovsdb.Row{
		tableRouter:        {"external_ids": dict{"hcp:installation": "inst_1", "hcp:object": "vpc_1"}},
		tableBalancerGroup: {"name": "hcp:inst_1:vpc_1"},
	} {
		if owner := s.ownerOf(table, row); owner != "vpc_1" {
			t.Errorf("the row of %s belongs to %q, want vpc_1", table, owner)
		}
	}
}
