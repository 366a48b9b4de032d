package admission

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestTheRemainingZonesDecideWhetherASpreadCreateIsRetried(t *testing.T) {
	p := &plan{vm: hcp.VM{Group: &hcp.GroupPin{Name: "db", Rule: hcp.RuleZoneAntiAffinity, Hard: true}}}
	for reason, want := range map[string]hcp.Code{
		"unreachable": hcp.CodeUnavailable,
		"no_room":     hcp.CodeNoCapacity,
		"no_artefact": hcp.CodeFeatureNotSupported,
	} {
		e := p.refusal([]hcp.Rejection{{Zone: "a", Reason: string(hcp.RuleZoneAntiAffinity)}, {Zone: "b", Reason: reason}})
		if e.Code != want || !strings.Contains(e.Message, `limit of 1 per zone in zone "a"; elsewhere: `) {
			t.Errorf("%s: got %v, want %s", reason, e, want)
		}
	}
}
