package ovn

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// NW1: the test writes what ovn-controller would. TestAChangeThatAChassisLacksIsNotConfirmed has real ones.
func TestAChassisThatIsBehindIsReported(t *testing.T) {
	c := startCloud(t)
	config := configOf(c.Central)
	config.Options = map[string]string{"southbound": c.Southbound}
	isRunning := true
	config.MayRun = func(context.Context, string) bool { return isRunning }
	p := openProvider(t, config)
	config.Options = nil
	blind := openProvider(t, config)
	p.chassisPatience, blind.chassisPatience = 0, 0

	vm := ident.Random().New(hcp.KindVM)
	c.put(network.VM{ID: vm, Ports: []network.Port{{ID: "nic", Subnet: "subnet_back_t", MAC: "52:54:00:00:01:01"}}})
	c.SBCtl(strings.Fields("chassis-add one geneve 127.0.0.1 -- set Chassis one hostname=kvm1")...)
	c.SBCtl(strings.Fields("lsp-bind nic one -- set Port_Binding nic up=true")...)
	private := c.SBCtl("create", "Chassis_Private", "name=one", "chassis="+c.SBCtl("get", "Chassis", "one", "_uuid"))
	report := func(sequence string) {
		c.SBCtl("set", "Chassis_Private", private, "nb_cfg="+sequence)
	}
	expect := func(p *provider, matters string, isConfirmed bool, warning string) {
		t.Helper()
		if got, err := p.Confirm(t.Context(), func(id string) bool { return id == matters }); got != isConfirmed || err != nil {
			t.Errorf("Confirm for %s = %t, %v; want %t", matters, got, err, isConfirmed)
		}
		_, warnings, err := p.Check(t.Context())
		if got := strings.Join(warnings, "; "); err != nil || !strings.Contains(got, warning) || warning == "" && got != "" {
			t.Errorf("Check = %q, %v; want %q", got, err, warning)
		}
	}
	report(c.NBCtl("get", tableGlobal, ".", "nb_cfg"))
	expect(p, vm, true, "")

	c.put(groupWith("sg_web_t", 1, 1))
	expect(p, vm, false, "chassis one (host kvm1)")
	expect(p, "vm_elsewhere", true, "chassis one (host kvm1)")
	c.NBCtl("--wait=sb", "sync")
	expect(blind, "vm_elsewhere", false, "a chassis has not applied")

	report("1000") // It last heard from a northbound database that has since been replaced.
	expect(p, vm, false, "chassis one")
	c.SBCtl("set", "Chassis", "one", "other_config:is-remote=true")
	expect(p, vm, true, "")

	c.SBCtl("chassis-del", "one")
	expect(p, vm, false, "the chassis of "+vm+" has unregistered")
	expect(p, "vm_elsewhere", true, "has unregistered")
	isRunning = false
	expect(p, vm, true, "")
}

// A gateway whose ovn-controller was stopped keeps translating, and has no chassis that could be behind.
func TestAFloatingIPDoesNotMoveWhileItsGatewayHasUnregistered(t *testing.T) {
	c := startCloud(t)
	config := configOf(c.Central)
	config.Options["southbound"] = c.Southbound
	p := openProvider(t, config)
	p.chassisPatience = 0
	const port = "cr-hcp_vpc_t_lrp"
	c.SBCtl("set", "Port_Binding", port, "up=true")
	moved := c.object("fip_t").(network.FloatingIP)
	moved.Target = moved.Target.Next()

	if _, err := p.Sync(t.Context(), moved.ID, backendtest.Want(moved)); !errors.Is(err, errGateway) {
		t.Errorf("the move returned %v", err)
	}
	if isConfirmed, err := p.Confirm(t.Context(), func(id string) bool { return id == "vpc_t" }); isConfirmed || err != nil {
		t.Errorf("Confirm = %t, %v", isConfirmed, err)
	}
	if _, warnings, err := p.Check(t.Context()); !strings.Contains(strings.Join(warnings, "; "), "the gateway of vpc_t has unregistered") {
		t.Errorf("Check = %q, %v", warnings, err)
	}
	c.SBCtl("set", "Port_Binding", port, "up=false") // No chassis has ever had it.
	if _, err := p.Sync(t.Context(), moved.ID, backendtest.Want(moved)); err != nil {
		t.Errorf("without a gateway, the move returned %v", err)
	}
}
