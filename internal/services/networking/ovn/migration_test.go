package ovn

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// During a live migration, the source and the target chassis took the port from each other twice a second.
func TestAMigrationRequestsBothChassisUnlessInDoubt(t *testing.T) {
	c := startCloud(t)
	vm := c.object("vm_t").(network.VM)
	port := vm.Ports[0].ID
	c.SBCtl(strings.Fields("chassis-add a geneve 192.0.2.1 -- chassis-add b geneve 192.0.2.2 -- chassis-add c geneve 192.0.2.3" +
		" -- set Chassis a hostname=twin -- set Chassis b hostname=kvm-b -- set Chassis c hostname=twin -- lsp-bind " + port + " a")...)
	for _, test := range []struct{ hosts, options string }{
		{"a kvm-b", "activation-strategy=rarp requested-chassis=a,b"},
		{"a unknown", ""},
		{"twin b", ""},
		{"b c", ""}, // Neither has the port.
		{"b a", "activation-strategy=rarp requested-chassis=b,a"},
		{"", ""},
	} {
		vm.Migration = strings.Fields(test.hosts)
		c.put(vm)
		if got := c.NBCtl("--bare", "--columns=options", "list", tableSwitchPort, port); got != test.options {
			t.Errorf("with the hosts %q, the port has the options %q, want %q", test.hosts, got, test.options)
		}
		c.expectDrift("a migration between "+test.hosts, "")
	}

	c.Stop("sb")
	if vm.Migration = []string{"a", "b"}; c.chassisOf(t.Context(), vm) != nil {
		t.Error("chassis are requested without the southbound database")
	}
}
