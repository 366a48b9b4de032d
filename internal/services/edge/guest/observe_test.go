//go:build linux

package guest

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
)

func TestADeadWAFFailsALoadBalancerOnlyIfItRefusesRequests(t *testing.T) {
	for mode, want := range map[string]hcp.Health{balancer.Block: hcp.HealthFailing, balancer.Detect: hcp.HealthDegraded} {
		c := wafCondition(mode)
		if got := (hcp.Condition{Type: c.Type, Reason: c.Reason}).Health(); got != want {
			t.Errorf("in the mode %s, the load balancer is %s, want %s", mode, got, want)
		}
	}
}
