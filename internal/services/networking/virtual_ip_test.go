package networking

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestOnlyAnUnfilteredPartHoldsAVirtualIPOnAVLAN(t *testing.T) {
	const tenant hcp.ProjectID = "prj_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	onVLAN := NICs{{NIC: hcp.NIC{Network: "app"}}}
	for _, c := range []struct {
		vm     hcp.VM
		subnet string
		want   bool
	}{
		{hcp.VM{Project: tenant.System(), NoPortSecurity: true}, "app", true},
		{hcp.VM{Project: tenant.System(), NoPortSecurity: true}, "other", false},
		{hcp.VM{Project: tenant.System()}, "app", false},
		{hcp.VM{Project: tenant, NoPortSecurity: true}, "app", false},
	} {
		if got := onVLAN.canHoldVirtualIP(c.vm, c.subnet); got != c.want {
			t.Errorf("project %s, NoPortSecurity=%t, subnet %s: got %t", c.vm.Project, c.vm.NoPortSecurity, c.subnet, got)
		}
	}
}
