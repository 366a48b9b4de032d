package nocloud

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// windowsFiles are the NoCloud files in the forms that cloudbase-init reads, in name order.
// There is no default user data, because it has no module for ssh_authorized_keys.
func windowsFiles(spec drivers.Spec) []isoFile {
	var meta strings.Builder
	fmt.Fprintf(&meta, "instance-id: %s\nlocal-hostname: %s\n", quoted(string(spec.VM)), quoted(spec.Hostname))
	if len(spec.SSHKeys) > 0 {
		meta.WriteString("public-keys:\n") // It fails on a list before version 1.1.5.
		for i, k := range spec.SSHKeys {
			fmt.Fprintf(&meta, "  key%d:\n    openssh-key: %s\n", i, quoted(strings.TrimSpace(k)))
		}
	}
	files := []isoFile{{"meta-data", []byte(meta.String())}}
	if network := NetworkConfig(spec); network != nil {
		files = append(files, isoFile{"network-config", network})
	}
	if len(spec.UserData) > 0 {
		files = append(files, isoFile{"user-data", spec.UserData})
	}
	return files
}

// windowsNetworkConfig lists the NICs with static IP addresses; Windows uses DHCP on the others.
// It is in version 1 of the format, because cloudbase-init reads version 2 only since 1.1.5,
// and then fails on a NIC that is not matched by its MAC address.
func windowsNetworkConfig(nics []hcp.NIC) []byte {
	var b strings.Builder
	b.WriteString("version: 1\nconfig:\n")
	for i, n := range nics {
		if n.Address == "" {
			continue
		}
		fmt.Fprintf(&b, "  - type: physical\n    name: nic%d\n    mac_address: %s\n", i, quoted(strings.ToLower(n.MAC)))
		if n.MTU > 0 {
			fmt.Fprintf(&b, "    mtu: %d\n", n.MTU)
		}
		b.WriteString("    subnets:\n")
		v4, v6 := Addressing(nics, i)
		writeWindowsSubnet(&b, v4, "dhcp", "static", n.DNS) // cloudbase-init does not know dhcp4.
		if v4.Address != "" {
			n.DNS = nil // They are listed once.
		}
		if v6.DHCP { // Windows would send DHCPv6 from a random link-local address, which port security drops.
			_, v6 = offered(n)
		}
		writeWindowsSubnet(&b, v6, "dhcp6", "static6", n.DNS)
	}
	return []byte(b.String())
}

func writeWindowsSubnet(b *strings.Builder, c IPConfig, dhcpType, staticType string, dns []string) {
	if c.DHCP {
		fmt.Fprintf(b, "      - type: %s\n", dhcpType)
	}
	if c.Address == "" {
		return
	}
	fmt.Fprintf(b, "      - type: %s\n        address: %s\n", staticType, quoted(c.Address))
	if c.Gateway != "" {
		fmt.Fprintf(b, "        gateway: %s\n", quoted(c.Gateway))
	}
	if len(dns) > 0 {
		servers, _ := json.Marshal(dns) // Strings always marshal.
		fmt.Fprintf(b, "        dns_nameservers: %s\n", servers)
	}
}
