package resources

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
)

func TestAnExpiredBindingIsReportedAndNotRenewed(t *testing.T) {
	for expiry, isExpired := range map[string]bool{"2001-02-03T04:05:06.789Z": true, "2999-01-01T00:00:00Z": false} {
		state := object.Values{"subject": "guest", "role": "project-viewer", "hours": json.Number("8"), "expires_at": expiry}
		p := &object.Plan{Change: object.Change{Old: state, New: state}}
		err := planRoleBinding(t.Context(), nil, p)
		if isReported := strings.Contains(strings.Join(p.Warnings, ""), "expired at 2001-02-03T04:05:06Z"); err != nil ||
			isReported != isExpired || len(p.Warnings) > 0 != isExpired || len(p.Replace) > 0 {
			t.Errorf("%s: got %+v, %v", expiry, p, err)
		}
	}
}
