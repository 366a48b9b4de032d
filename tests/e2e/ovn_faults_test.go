package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovntest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// NW1 and NW3, with OVN's real databases and a chassis that never applies a change.
func TestOVNFaultsAreReportedAndRepaired(t *testing.T) {
	t.Parallel()
	ovn := ovntest.Start(t)
	w := subnetWorld{system(t, harness.Options{}), t, map[string]string{}}
	asOperator(t, w.World, "provider delete sim-network --yes", 0)
	asOperator(t, w.World, "provider add ovn --driver ovn --endpoint "+ovn.Northbound+" --option southbound="+ovn.Southbound+
		" --option public_network=public --option gateway_chassis=gw", 0)
	ovn.SBCtl(strings.Fields("chassis-add gw geneve 127.0.0.1 -- set Chassis gw other_config:ovn-bridge-mappings=public:br-public")...)
	w.create("vpcs", jsonMap{"name": "prod", "cidr": "10.0.0.0/16"})
	w.create("subnets", jsonMap{"name": "web", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	w.create("subnets", jsonMap{"name": "db", "vpc": "prod", "cidr": "10.0.2.0/24", "zone": "local"})
	w.create("security-groups", jsonMap{"name": "web", "vpc": "prod"})
	vm := w.succeeds(w.postVM("web-1", jsonMap{"networks": []string{"web"}, "security_groups": []string{"web"}}))

	asTenant := func(line string, warns bool) {
		t.Helper()
		code, _, errOut := hcpctlAs(t, w.World, w.Ready.Token, strings.Fields(line)...)
		if code != 0 || strings.Contains(errOut, hcp.WarningUnconfirmed) != warns || strings.Contains(errOut, "kvm7") {
			t.Errorf("hcpctl %s: exit %d; want a warning that names no host: %t\n%s", line, code, warns, errOut)
		}
	}
	ovn.SBCtl("chassis-add", "kvm7", "geneve", "127.0.0.7")
	ovn.SBCtl("create", "Chassis_Private", "name=kvm7", "chassis="+ovn.SBCtl("get", "Chassis", "kvm7", "_uuid"))
	asTenant("security-group-rule create http --security-group web --protocol tcp --ports 80 --cidr 0.0.0.0/0", false)
	asOperator(t, w.World, "provider check ovn", 0, "degraded", "chassis kvm7")
	asOperator(t, w.World, "system status", 0, "provider ovn is degraded")

	port := hcp.PortID(hcp.VMID(vm), w.P.VM(t, vm).NICs[0].MAC)
	ovn.SBCtl("lsp-bind", port, "kvm7")
	asTenant("security-group-rule delete http --yes", true)
	asTenant("vm security-groups clear web-1", true)
	created := harness.Accepted(t, w.postVM("web-2", jsonMap{"networks": []string{"web"}}))
	w.P.Succeeds(t, created.JobID, time.Minute)
	if job := w.P.Job(t, created.JobID); len(job.Warnings) != 1 {
		t.Errorf("the create has the warnings %q: %s", job.Warnings, harness.DescribeJob(job))
	}
	asTenant("vm nic add web-2 db", true)

	ovn.SBCtl("chassis-del", "kvm7") // So does an ovn-controller that is stopped.
	asOperator(t, w.World, "provider check ovn", 0, "degraded", vm)
	asTenant("vm stop web-1", false)
	asTenant("vm security-groups set web-1 web", false)
	asOperator(t, w.World, "provider check ovn", 0, "healthy")

	secured := "hcp_" + w.ids["subnets/web"] + "_secured"
	acls := ovn.NBCtl("acl-list", secured)
	ovn.NBCtl("acl-del", secured)
	ovn.Await("a probe to restore the ACLs", func() bool { return ovn.NBCtl("acl-list", secured) == acls })
	ovn.NBCtl("--wait=sb", "acl-del", secured) // It looks like a change of HCP.
	asOperator(t, w.World, "provider repair ovn", 0, "healthy")
	if got := ovn.NBCtl("acl-list", secured); got != acls {
		t.Errorf("after the repair, the ACLs are:\n%s", got)
	}
}
