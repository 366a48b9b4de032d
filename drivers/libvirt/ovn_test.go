package libvirt_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// The first host has a device with the bridge's name but no Open vSwitch, and the second has neither.
func TestHostsWithoutOVNGiveClearErrors(t *testing.T) {
	one, two := hosts(t)
	image(t)
	one.sh(t, "ip", "link", "add", "br-stopped", "type", "bridge")
	t.Cleanup(func() { one.sh(t, "ip", "link", "del", "br-stopped") })
	l := lab{t, openAt(t, time.Minute, two.uri()+","+one.uri(), map[string]string{"ovn_bridge": "br-stopped"})}
	info, err := l.Probe(t.Context())
	l.must(err, "probe")
	if state := info.Capabilities[hcp.CapSubnets]; !state.Supported || !strings.HasSuffix(state.Reason, "missing on "+two.name) ||
		!strings.Contains(strings.Join(info.Warnings, " "), "no Open vSwitch bridge br-stopped") {
		t.Errorf("the capability is %+v, and the warnings are %q", state, info.Warnings)
	}
	fails := func(err error, reason, text string) {
		t.Helper()
		if e := hcp.AsError(err); err == nil || e.Reason != reason || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %s with %q", err, reason, text)
		}
	}

	spec := l.spec(hcp.FirmwareBIOS)
	nic := hcp.NIC{On: hcp.OnOVN, MAC: "02:00:00:00:0A:01", Address: "10.0.1.5/24", Gateway: "10.0.1.1", MTU: 1400}
	spec.SetNICs([]hcp.NIC{nic})
	pinned := spec
	pinned.Host = two.name
	_, err = l.Prepare(t.Context(), tok(spec.VM, "prepare"), pinned, nil)
	fails(err, "network_missing", "not connected to OVN")

	ref := l.create(spec)
	definition := one.virsh(t, "dumpxml", spec.Name)
	for _, want := range []string{"<source bridge='br-stopped'/>", "<virtualport type='openvswitch'>", "<mtu size='1400'/>",
		"interfaceid='" + hcp.PortID(spec.VM, nic.MAC) + "'"} {
		if !strings.Contains(definition, want) {
			t.Errorf("the definition lacks %s:\n%s", want, definition)
		}
	}
	fails(l.Driver.(drivers.Migrator).CheckMigration(t.Context(), spec.VM, ref, two.name), drivers.ReasonCannotMigrate, "no Open vSwitch bridge")
	_, err = l.Start(t.Context(), tok(spec.VM, "start"), ref)
	fails(err, "network_missing", "Open vSwitch on the host")
	if power := l.get(ref).Power; power != hcp.PowerStopped {
		t.Errorf("after the failed start, the VM is %s", power)
	}
	_, err = l.Driver.(drivers.NICManager).RemoveNIC(t.Context(), tok(spec.VM, "nic"), ref, nic, drivers.Spec{VM: spec.VM})
	l.must(err, "remove the NIC")
}
