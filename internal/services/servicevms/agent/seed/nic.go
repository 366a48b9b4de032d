package seed

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"go.yaml.in/yaml/v4"
)

// NIC is an entry of cloud-init's network configuration, version 2.
type NIC struct {
	Match              struct{ MACAddress string }
	DHCP4, DHCP6       bool
	MTU                int
	Addresses          []netip.Prefix
	Gateway4, Gateway6 netip.Addr
	Nameservers        struct{ Addresses []netip.Addr }
}

var errNoMAC = errors.New("the network configuration does not have the MAC address of the first NIC")

// OnlyNIC is for a VM with one NIC, which drivers do not list unless it has a fixed address.
func (f Files) OnlyNIC() (NIC, error) {
	nic, err := firstNIC(f.NetworkConfig)
	if errors.Is(err, errNoMAC) {
		return NIC{DHCP4: true}, nil
	}
	return nic, err
}

// firstNIC relies on the second NIC: because that has a fixed address, drivers list all NICs by their MAC addresses.
func firstNIC(networkConfig []byte) (NIC, error) {
	var config struct{ Ethernets struct{ NIC0 NIC } }
	if err := yaml.Unmarshal(networkConfig, &config); err != nil {
		return NIC{}, fmt.Errorf("reading the network configuration: %w", err)
	}
	nic := config.Ethernets.NIC0
	if _, err := net.ParseMAC(nic.Match.MACAddress); err != nil {
		return NIC{}, errNoMAC
	}
	return nic, nil
}

// Networkd returns the NIC's configuration for systemd-networkd.
func (n NIC) Networkd() string {
	match := "Name=eth0"
	if n.Match.MACAddress != "" {
		match = "MACAddress=" + n.Match.MACAddress
	}
	lines := []string{"[Match]", match, "[Network]", fmt.Sprint("IPv6AcceptRA=", n.DHCP6)}
	if n.DHCP4 { // Router advertisements start DHCPv6.
		lines = append(lines, "DHCP=ipv4")
	}
	for _, address := range n.Addresses {
		lines = append(lines, "Address="+address.String())
	}
	for _, gateway := range []netip.Addr{n.Gateway4, n.Gateway6} {
		if gateway.IsValid() {
			lines = append(lines, "Gateway="+gateway.WithZone("").String())
		}
	}
	for _, server := range n.Nameservers.Addresses {
		lines = append(lines, "DNS="+server.WithZone("").String())
	}
	if n.MTU > 0 {
		lines = append(lines, "[Link]", fmt.Sprint("MTUBytes=", n.MTU))
	}
	// Every group has the same host names.
	lines = append(lines, "[DHCPv4]", "ClientIdentifier=mac", "SendHostname=no", "UseHostname=no", "UseMTU=yes", "")
	return strings.Join(lines, "\n")
}
