package volumes

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The response to a change said ok without having looked at the volume's cluster.
func TestTheResponseToAChangeClaimsNoHealth(t *testing.T) {
	f := Found{ID: "vol_1", VM: &hcp.Known{VM: hcp.VM{Volumes: []hcp.Volume{{ID: "vol_1", Name: "data", State: hcp.VolumeAttached}}}}}
	if shown := string(f.Shown().View); f.View().Health != hcp.HealthOK || strings.Contains(shown, "health") {
		t.Errorf("a read has the health %q, and the response is %s", f.View().Health, shown)
	}
}
