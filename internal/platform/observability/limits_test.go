package observability

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// CP11: a rejection by a request limit is counted by limit and scope, and one by a quota is not.
func TestLimitRejectionsAreCounted(t *testing.T) {
	o := NewObserver("", nil)
	for _, code := range []hcp.Code{hcp.CodeRateLimited, hcp.CodeUnavailable, hcp.CodeQuotaExceeded} {
		o.Answered(Request{Method: "GET", Err: hcp.Errorf(code, "", "").WithDetail("limit", "streams").WithDetail("scope", "node")})
	}
	families, err := o.Registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]float64{}
	for _, f := range families {
		if f.GetName() != "hcp_limit_rejections_total" {
			continue
		}
		for _, m := range f.GetMetric() {
			counts[m.GetLabel()[0].GetValue()+" "+m.GetLabel()[1].GetValue()] = m.GetCounter().GetValue()
		}
	}
	if len(counts) != 1 || counts["streams node"] != 2 {
		t.Errorf("the counts are %v", counts)
	}
}
