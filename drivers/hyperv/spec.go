package hyperv

import (
	"crypto/sha256"
	"fmt"
	"net"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// Limits of Hyper-V.
const (
	maxNameLength = 100
	minMemoryMiB  = 32
)

// nicSpec is a NIC of a new VM.
type nicSpec struct {
	// switchName is empty for the host's only virtual switch.
	switchName string
	vlan       int
	// mac is 12 hex digits.
	mac string
}

// parseNIC takes a switch with an optional VLAN tag, and a MAC address.
func parseNIC(network, mac string) (nicSpec, error) {
	if err := drivers.RefuseOVN(network); err != nil {
		return nicSpec{}, err
	}
	name, vlan, err := parseNetwork(network)
	if err != nil || name == "" && network != "" {
		return nicSpec{}, errNoSwitch.WithCause(fmt.Errorf("%q is not a switch with an optional VLAN tag from 1 to 4094", network))
	}
	address, err := net.ParseMAC(mac)
	if err != nil {
		return nicSpec{}, invalidSpec("a MAC address is invalid").WithCause(err)
	}
	return nicSpec{switchName: name, vlan: vlan, mac: fmt.Sprintf("%X", []byte(address))}, nil
}

// params are those of the script add-nic.
func (n nicSpec) params(name string) params {
	return params{"name": name, "switchName": n.switchName, "vlan": n.vlan, "mac": n.mac}
}

func invalidSpec(why string) *hcp.Error {
	return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_spec", "the hypervisor cannot run this VM: %s", why)
}

// validate checks that Hyper-V can run the VM, and returns its NICs.
func (o options) validate(spec drivers.Spec) ([]nicSpec, error) {
	switch name := spec.Name; {
	case spec.VM == "" || name == "":
		return nil, invalidSpec("its ID or name is missing")
	case len(name) > maxNameLength || !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return nil, invalidSpec("its name is too long or has a control character")
	case (spec.SecureBoot || spec.TPM) && spec.Firmware != hcp.FirmwareUEFI:
		return nil, invalidSpec("Secure Boot and a TPM require UEFI firmware")
	case len(spec.GPUs) > 0 && spec.Host == "":
		return nil, invalidSpec("it has GPUs but no host")
	}
	if err := validateSizes(spec.VCPUs, spec.MemoryMiB); err != nil {
		return nil, err
	}
	networks := spec.Networks
	if len(networks) == 0 {
		networks = []string{o.network}
	}
	nics := make([]nicSpec, len(networks))
	for i, network := range networks {
		mac := defaultMAC(spec.VM, i).String()
		if i < len(spec.NICs) && spec.NICs[i].MAC != "" {
			mac = spec.NICs[i].MAC
		}
		var err error
		if nics[i], err = parseNIC(network, mac); err != nil {
			return nil, err
		}
	}
	return nics, nil
}

// defaultMAC returns a locally administered address for the VM's nth NIC. A dynamic address would
// change when the VM first starts on another host, and a Linux guest would then lose its network.
func defaultMAC(vm hcp.VMID, n int) net.HardwareAddr {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", vm, n))
	return append(net.HardwareAddr{0x02}, sum[:5]...)
}

func validateSizes(vcpus, memoryMiB int) error {
	switch {
	case vcpus < 1 || memoryMiB < minMemoryMiB:
		return invalidSpec("it requires at least 1 vCPU and 32 MiB of memory")
	case memoryMiB%2 != 0:
		return invalidSpec("its memory is not a multiple of 2 MiB")
	}
	return nil
}
