package moveplan_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/moveplan"
)

func TestAVMWithPortSecurityMovesOnlyToAVLANThatIsFiltered(t *testing.T) {
	const subnet = "subnet_01a2cbbc441f70098e171693f744e86b"
	for _, c := range []struct {
		isCapable                bool
		vlan, obstacle, blockers string
	}{
		{true, "vmbr0:12", "", ""},
		{false, "vmbr0:12", "", "port_security"},
		{true, "vmbr0:12", "rate limits", "port_security"},
		{true, "", "", "networks"},
	} {
		f := movable()
		f.VM.VM.NICs[0].Network, f.VM.VM.NICs[0].On = subnet, hcp.OnOVN
		f.Subnets = []hcp.Network{{ID: subnet, On: map[hcp.ClusterID]string{"b": c.vlan}}}
		f.To.Info.Capabilities[hcp.CapSecurityGroups] = hcp.CapabilityState{Supported: c.isCapable}
		f.FirewallObstacle = c.obstacle
		plan := moveplan.Make(f)
		if reasons(plan.Blockers) != c.blockers || c.blockers == "" && !plan.Moved.HasFirewall() {
			t.Errorf("%+v: the blockers are %v, and the NICs %+v", c, plan.Blockers, plan.Moved.NICs)
		}
	}
}
