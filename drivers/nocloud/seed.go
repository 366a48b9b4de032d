package nocloud

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// seedFiles are the NoCloud files of a machine, in name order. All of meta-data
// is JSON, which is YAML: no value can break out of it. User data are the
// caller's bytes, untouched; without any, the keys go in by #cloud-config too.
func seedFiles(spec drivers.Spec) []isoFile {
	var meta strings.Builder
	fmt.Fprintf(&meta, "instance-id: %s\n", quoted(string(spec.VM)))
	fmt.Fprintf(&meta, "local-hostname: %s\n", quoted(spec.Hostname))
	if len(spec.SSHKeys) > 0 {
		meta.WriteString("public-keys:\n")
		for _, k := range spec.SSHKeys {
			fmt.Fprintf(&meta, "  - %s\n", quoted(strings.TrimSpace(k)))
		}
	}
	user := spec.UserData
	if len(user) == 0 {
		user = cloudConfig(spec)
	}
	return []isoFile{
		{"meta-data", []byte(meta.String())},
		{"network-config", NetworkConfig(spec)},
		{"user-data", user},
	}
}

// NetworkConfig is how a guest is to set up its network cards, in version 2 of
// cloud-init's format. It lets every card ask for its address, unless one has a fixed one: then
// each is named by its MAC.
//
// A Windows guest gets version 1 of the format, or nil if all of its NICs use DHCP.
func NetworkConfig(spec drivers.Spec) []byte {
	switch hasStatic := slices.ContainsFunc(spec.NICs, func(n hcp.NIC) bool { return n.Address != "" }); {
	case spec.OS == hcp.OSWindows && hasStatic:
		return windowsNetworkConfig(spec.NICs)
	case spec.OS == hcp.OSWindows:
		return nil
	case !hasStatic:
		return []byte("version: 2\nethernets:\n  primary:\n    match:\n      name: \"e*\"\n    dhcp4: true\n")
	}
	var b strings.Builder
	b.WriteString("version: 2\nethernets:\n")
	for i, n := range spec.NICs {
		fmt.Fprintf(&b, "  nic%d:\n    match:\n      macaddress: %s\n", i, quoted(strings.ToLower(n.MAC)))
		writeNIC(&b, spec.NICs, i)
	}
	return []byte(b.String())
}

func writeNIC(b *strings.Builder, nics []hcp.NIC, i int) {
	n := nics[i]
	v4, v6 := Addressing(nics, i)
	if v4.DHCP {
		b.WriteString("    dhcp4: true\n")
		if followsSubnet(nics, i) {
			b.WriteString("    dhcp4-overrides:\n      use-routes: false\n")
		}
	}
	switch {
	case v6.DHCP: // The route comes from router advertisements, which ifupdown would otherwise ignore.
		b.WriteString("    dhcp6: true\n    accept-ra: true\n")
	case v6.Address != "" && n.IsOnSubnet():
		b.WriteString("    accept-ra: false\n")
	}
	if n.MTU > 0 {
		fmt.Fprintf(b, "    mtu: %d\n", n.MTU)
	}
	if v4.Address == "" && v6.Address == "" {
		return
	}
	b.WriteString("    addresses:\n")
	for _, c := range []IPConfig{v4, v6} {
		if c.Address != "" {
			fmt.Fprintf(b, "      - %s\n", quoted(c.Address))
		}
	}
	// These keys are deprecated, but a default route under "routes" loses the gateway on
	// common guests. For ifupdown, cloud-init turns it into a call of net-tools' route, which
	// Debian 12 does not install, and before 23.1 it turns ::/0 into ::/64.
	if v4.Gateway != "" {
		fmt.Fprintf(b, "    gateway4: %s\n", quoted(v4.Gateway))
	}
	if v6.Gateway != "" {
		fmt.Fprintf(b, "    gateway6: %s\n", quoted(v6.Gateway))
	}
	if len(n.DNS) > 0 {
		servers, _ := json.Marshal(n.DNS) // strings always marshal
		fmt.Fprintf(b, "    nameservers:\n      addresses: %s\n", servers)
	}
}

func cloudConfig(spec drivers.Spec) []byte {
	var b strings.Builder
	b.WriteString("#cloud-config\n")
	if len(spec.SSHKeys) == 0 {
		return []byte(b.String() + "{}\n") // cloud-init's schema requires a mapping.
	}
	b.WriteString("ssh_authorized_keys:\n")
	for _, k := range spec.SSHKeys {
		fmt.Fprintf(&b, "  - %s\n", quoted(strings.TrimSpace(k)))
	}
	return []byte(b.String())
}

func quoted(s string) string {
	b, err := json.Marshal(s)
	if err != nil { // a string always marshals
		return `""`
	}
	return string(b)
}

// ISO is the seed of a machine: a disc with the label that cloud-init looks for. The
// same spec gives the same bytes.
func ISO(spec drivers.Spec) ([]byte, error) {
	if spec.OS == hcp.OSWindows {
		return writeISO("cidata", windowsFiles(spec))
	}
	return writeISO("cidata", seedFiles(spec))
}
