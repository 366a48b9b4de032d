package proxmox_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
)

// P10: with the option pool, rights on /vms did not count for snapshots and consoles.
func TestRightsOnAllVMsCountInAPool(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, withOptions("pool", "hcp"))
	if r := l.wire(t).do("PUT", "/access/acl", "path=/pool/hcp", "roles=HCPMachines", "users=hcp@pve", "tokens=hcp@pve!hcp", "delete=1"); r.status != 200 {
		t.Fatalf("remove the pool's ACL: %+v", r)
	}
	if caps := l.probed().Capabilities; !caps.Has(hcp.CapSnapshot) || !caps.Has(hcp.CapConsole) {
		t.Errorf("the capabilities are %+v", caps)
	}
}

// P17: a cluster that restricts tags was accepted, and every create then retried a 403.
func TestRestrictedTagsAreRefusedAtRegistration(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	l.control("tag_access", object{"user_allow": "free"})
	ok(t, l.Check(t.Context()))
	l.control("tag_access", object{"user_allow": "existing"})
	spec := l.spec()
	l.refuse(l.create(l, spec, l.prepared(spec)), hcp.CodeProviderUnavailable, "forbidden")
	err := l.Check(t.Context())
	if l.refuse(err, hcp.CodeProviderUnavailable, "forbidden"); !strings.Contains(hcp.AsError(err).Fields[0].Detail, "user-tag-access") {
		t.Errorf("got %v, want it to name the datacenter option", err)
	}
	l.peer.Token = l.peer.RootToken
	ok(t, l.open(nil).Check(t.Context()))
}

func TestTheProbeReportsNodesWithoutKVM(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	l.control("node_mode", object{"name": "pve2", "no_kvm": true})
	if hosts := l.probed().Hosts; hosts[0].Accelerator != hcp.AcceleratorKVM || hosts[1].Accelerator != hcp.AcceleratorEmulation {
		t.Errorf("the hosts are %+v", hosts)
	}
	l.expectWarnings("node pve2 has no hardware virtualization, so it starts only VMs with kvm=0")
}
