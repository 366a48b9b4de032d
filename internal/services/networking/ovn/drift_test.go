package ovn

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func TestDriftIsFoundAndRepaired(t *testing.T) {
	c := startCloud(t)
	ports := c.object("vm_t").(network.VM).Ports
	secured, open := string(c.ref(tableSwitchPort, "vm_t", ports[0].ID).uuid), string(c.ref(tableSwitchPort, "vm_t", ports[1].ID).uuid)
	nat, dhcp := string(c.ref(tableNAT, "fip_t").uuid), string(c.ref(tableDHCP, "subnet_back_t", "ip4").uuid)
	for _, test := range []struct{ command, drifted string }{
		{"set NAT " + nat + " logical_ip=10.0.1.6", "fip_t"},
		{"set Logical_Router hcp_vpc_t enabled=false", "vpc_t"},
		{"set DHCP_Options " + dhcp + " options:ntp_server=192.0.2.1", "subnet_back_t"},
		{"clear Logical_Switch_Port " + secured + " port_security", "vm_t"},
		{"clear NAT " + nat + " external_ids", "fip_t"},
		{"acl-del hcp_sg_web_t", "sg_web_t"},
		{"lr-policy-del hcp_vpc_t", "vpc_t"},
		{"meter-del hcp_vpc_t_control", "vpc_t"},
		{"copp-del hcp_vpc_t", "vpc_t subnet_front_t subnet_back_t"},
		{"qos-del hcp_subnet_front_t", "vm_t"},
		{"destroy DHCP_Options " + dhcp, "subnet_back_t vm_t"},
		{"clear Logical_Router_Port hcp_vpc_t_lrp gateway_chassis", "vpc_t"},
		{"clear Load_Balancer_Group hcp:t:vpc_t load_balancer", "lb_t"},
		{"clear Logical_Switch hcp_subnet_back_t load_balancer_group", "subnet_back_t"},
		{"remove Logical_Switch hcp_subnet_back_t ports " + open + " -- add Logical_Switch hcp_subnet_front_t ports " + open, "vm_t"},
		{"clear Port_Group hcp_subnet_front_t_secured ports", "vm_t"},
		{"add Port_Group hcp_sg_admin_t ports " + secured, "vm_t"},
		{"pg-del hcp_sg_web_t", "sg_web_t vm_t"},
		{"lsp-set-options hcp_public_t_localnet network_name=other", "vpc_t"},
		{"ls-del hcp_public_t", "vpc_t"},
		{"lr-del hcp_vpc_t", "vpc_t subnet_front_t subnet_back_t fip_t lb_t"},
		// These belong to ovn-northd or to the operator.
		{"set Logical_Switch_Port " + secured + " up=true external_ids:note=mine", ""},
		{"pg-add operators " + secured, ""},
	} {
		c.NBCtl(strings.Fields(test.command)...)
		for _, id := range c.expectDrift(test.command, test.drifted) {
			c.put(c.object(id))
		}
		c.expectDrift("repairing "+test.command, "")
	}
}

func TestForeignRowsAreKept(t *testing.T) {
	c := startCloud(t)
	c.NBCtl(strings.Fields("lsp-add hcp_subnet_back_t printer -- lsp-add hcp_public_t probe -- lr-route-add hcp_vpc_t 198.51.100.0/24 10.0.2.9" +
		" -- acl-add hcp_sg_admin_t to-lport 5 udp drop -- pg-add hcp_sg_taken")...)
	c.expectDrift("adding foreign rows", "")
	expectError(t, c.try("sg_taken", network.SecurityGroup{ID: "sg_taken"}), hcp.CodeConflict, "hcp_sg_taken")

	c.remove("lb_t", "fip_t", "vm_t", "sg_web_t", "subnet_front_t")
	expectError(t, c.try("subnet_back_t", nil), hcp.CodeConflict, c.NBCtl("get", tableSwitchPort, "printer", "_uuid"))
	expectError(t, c.try("sg_admin_t", nil), hcp.CodeConflict, "has the ACL")
	expectError(t, c.try("vpc_t", nil), hcp.CodeConflict, "has the Logical_Router_Static_Route")
	c.expectDrift("the refused deletes", "")

	c.NBCtl(strings.Fields("lsp-del printer -- lr-route-del hcp_vpc_t 198.51.100.0/24")...)
	c.remove("subnet_back_t", "vpc_t")
	if ports := c.NBCtl("lsp-list", "hcp_public_t"); !strings.Contains(ports, "(probe)") || strings.Contains(ports, "hcp_vpc_t") {
		t.Errorf("the public switch has these ports:\n%s", ports)
	}
}

// Drift repair removes orphans in the order of their IDs, so a parent can go before its children.
func TestOrphansCanBeRemovedInAnyOrder(t *testing.T) {
	c := startCloud(t)
	c.remove("vpc_t", "subnet_front_t", "sg_web_t", "subnet_back_t", "sg_admin_t", "vm_t", "fip_t", "lb_t")
	c.expectDrift("removing everything", "")
	if left := c.NBCtl("show"); left != "" {
		t.Errorf("rows are left:\n%s", left)
	}
}

func TestPublicSwitchStaysUntilTheLastUplinkGoes(t *testing.T) {
	c := startCloud(t)
	second := c.object("vpc_t").(network.VPC)
	second.ID, second.Uplinks = "vpc_second", []network.Uplink{{Address: cidr("192.0.2.11/24"), Gateway: ip("192.0.2.1")}}
	c.put(second)
	c.remove("fip_t", "vpc_t", "lb_t", "vm_t", "subnet_front_t", "subnet_back_t")
	c.expectDrift("removing the first VPC", "")
	second.Uplinks = nil
	c.put(second)
	if switches := c.NBCtl("--bare", "--columns=name", "list", tableSwitch); switches != "hcp_vpc_second_flush" {
		t.Errorf("want only the VPC's own switch, got:\n%s", switches)
	}
}

// The previous release wrote no flush rows, which must not get a floating IP withheld after a restore.
func TestAFloatingIPIsPermittedWithoutItsFlushRow(t *testing.T) {
	c := startCloud(t)
	c.NBCtl("lb-del", "hcp_fip_t_flush_tcp")
	if permitted, err := c.Permitted(t.Context(), c.object("fip_t").(network.FloatingIP)); err != nil || len(permitted) != 1 {
		t.Errorf("Permitted = %q, %v; want the forwarding", permitted, err)
	}
	c.expectDrift("deleting the row", "fip_t")
}

// The previous release would delete a flush row as drift, and OVN would then reset the connections that it lists.
func TestNoFlushRowIsWrittenDuringAnUpgrade(t *testing.T) {
	c := startCloud(t)
	floating, balancer := c.object("fip_t").(network.FloatingIP), c.object("lb_t").(network.LoadBalancer)
	floating.KeepsFlows, balancer.KeepsFlows = true, true
	c.put(floating)
	c.put(balancer)
	if rows := c.NBCtl("--bare", "--columns=name", "find", tableBalancer, "options:ct_flush=true"); rows != "" {
		t.Errorf("flush rows are left:\n%s", rows)
	}
}
