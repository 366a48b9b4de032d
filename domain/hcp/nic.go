package hcp

import (
	"slices"
	"strings"
)

// The jobs and commands that change the NICs of a VM.
const (
	JobAddNIC     JobKind = "vm.add_nic"
	JobRemoveNIC  JobKind = "vm.remove_nic"
	VerbAddNIC    Verb    = "vm.add_nic"
	VerbRemoveNIC Verb    = "vm.remove_nic"
)

// MaxNICs is how many NICs a VM can have.
const MaxNICs = 8

// ChangesNIC reports whether a kind of job adds or removes a NIC.
func (k JobKind) ChangesNIC() bool { return k == JobAddNIC || k == JobRemoveNIC }

// NICChange is the NIC that a command or job adds or removes.
type NICChange struct {
	Network string `json:"network,omitempty"` // its name; empty for a NIC that is on no published network
	NIC     NIC    `json:"nic"`               // The VM's actor chooses the MAC address of a new one.
	// Existing are the MAC addresses that the hypervisor reports for a VM without NIC records: one that is adopted or
	// on the default network.
	Existing []string `json:"existing,omitempty"`
}

// NICState says whether the hypervisor is known to have a NIC.
type NICState string

const (
	NICAttached NICState = "attached"
	NICAdding   NICState = "adding"
	NICUnknown  NICState = "unknown" // A job ended without a known outcome. The NIC keeps its address until it is removed.
)

// NICView is what a tenant sees of a NIC.
type NICView struct {
	Network string   `json:"network,omitempty" doc:"Omitted if the NIC is on the cluster's default network, or was adopted with the VM"`
	MAC     string   `json:"mac"`
	Address string   `json:"address,omitempty" doc:"Static IP address. Omitted if the NIC uses DHCP"`
	State   NICState `json:"state" enum:"attached,adding,unknown" doc:"A NIC whose state is unknown may not exist on the hypervisor. Remove it to free its address"`

	Subnet   string `json:"subnet,omitempty" doc:"ID of the NIC's subnet. Its network is then the name that the subnet had when the NIC was created"`
	Address6 string `json:"ipv6_address,omitempty" doc:"IPv6 address of a NIC on a dual-stack subnet"`
}

// NICViews lists the recorded NICs in their order. Networks names those that are on a published network.
func (v VM) NICViews() (views []NICView) {
	names := v.Networks
	for _, nic := range v.NICs {
		view := NICView{MAC: nic.MAC, Address: nic.IP(), State: NICAttached}
		if nic.State != "" {
			view.State = nic.State
		}
		if nic.IsOnSubnet() {
			view.Subnet = string(nic.Network)
			view.Address6, _, _ = strings.Cut(nic.Address6, "/")
		}
		if nic.Network != "" && len(names) > 0 {
			view.Network, names = names[0], names[1:]
		}
		views = append(views, view)
	}
	return views
}

// byNetwork maps the names of the NICs' networks to a field of theirs, where it is set.
func byNetwork(nics []NICView, field func(NICView) string) (values map[string]string) {
	for _, nic := range nics {
		if value := field(nic); value != "" && nic.Network != "" {
			if values == nil {
				values = map[string]string{}
			}
			values[nic.Network] = value
		}
	}
	return values
}

// Is reports whether ref is the name of the NIC's network, the ID of its subnet or its MAC address.
func (n NICView) Is(ref string) bool {
	return ref != "" && (n.Network == ref || n.Subnet == ref || strings.EqualFold(n.MAC, ref))
}

// NICAt returns the index of the NIC with that network name or MAC address, or -1.
func (v VM) NICAt(ref string) int {
	return slices.IndexFunc(v.NICViews(), func(n NICView) bool { return n.Is(ref) })
}

// NextMAC is the address of a NIC that is added in this generation of the VM. It differs from those of removed NICs,
// whose configuration the guest may still have.
func (v VM) NextMAC() string { return macOf(v.ID, MaxNICs+int(v.Generation)) }

// AddNIC records a NIC, after those that the VM was found to have.
func (v *VM) AddNIC(c NICChange) {
	if len(v.NICs) == 0 {
		for _, mac := range c.Existing {
			v.NICs = append(v.NICs, NIC{MAC: mac})
		}
	}
	// A subnet can have, or have had, the name of another network. Its ID then stands for it.
	if at := v.NICAt(c.Network); at >= 0 && v.NICs[at].IsOnSubnet() && slices.Contains(v.Networks, c.Network) {
		v.Networks[slices.Index(v.Networks, c.Network)] = string(v.NICs[at].Network)
	} else if at >= 0 && c.NIC.IsOnSubnet() {
		c.Network = string(c.NIC.Network)
	}
	v.NICs, v.Networks = append(v.NICs, c.NIC), append(v.Networks, c.Network)
}

// RemoveNIC drops the record of a NIC.
func (v *VM) RemoveNIC(c NICChange) {
	if at := v.NICAt(c.NIC.MAC); at >= 0 {
		c.Network = v.NICViews()[at].Network
	}
	v.NICs = slices.DeleteFunc(v.NICs, func(n NIC) bool { return n.MAC == c.NIC.MAC })
	v.Networks = slices.DeleteFunc(v.Networks, func(name string) bool { return name == c.Network })
}

// HasMixedNICs reports whether the VM has several NICs, of which one is on no published network. HCP cannot create
// such a set of NICs again.
func (v VM) HasMixedNICs() bool {
	return len(v.NICs) > 1 && slices.ContainsFunc(v.NICs, func(n NIC) bool { return n.Network == "" })
}
