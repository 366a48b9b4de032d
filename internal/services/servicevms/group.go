package servicevms

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// MaxMembers is the size of a replicated group.
const MaxMembers = 3

// Group makes each resource of a kind a group of service VMs. S and T are the kind's spec and status.
type Group[S, T, C any] struct {
	Role[C]
	// Of returns what a resource asks of its group, and the place in its private status for the group's state.
	Of func(*kind.Object[S, T]) (Spec, *State)
	// Initial returns the role's part of the first document.
	Initial func(context.Context, *kind.Object[S, T]) (Desired[C], error)
	// HandOver makes another member the leader, and its Undo withdraws that request.
	HandOver kind.Step[S, T]

	isPair bool
}

// Spec is what a resource asks of its group.
type Spec struct {
	Subnet, Flavor            string // The flavor defaults to the smallest that suffices.
	Members                   int
	StorageGiB, MaxStorageGiB int
	AllowedCIDRs              []string // Defaults to the subnet.
	MaintenanceWindow         string   // such as sun:03:00
	// Secret is a secret field of the resource that never changes. The members' tokens derive from it.
	Secret string
	// IsPublic gives a pair a floating IP.
	IsPublic bool
	// Variant names one of Role.Variants, and never changes.
	Variant string
}

// State is what a resource stores about its group.
type State struct {
	Variant  string     `json:"variant,omitempty"`
	Offering string     `json:"offering,omitempty"` // empty if the group is simulated
	Zone     hcp.ZoneID `json:"zone,omitempty"`
	CIDR     string     `json:"cidr,omitempty"` // of the subnet
	Site     placement  `json:"site,omitzero"`
	// Proven is the last shape in which all members have served, and Wanted the one that a job moves them to.
	Proven  Shape         `json:"proven,omitzero"`
	Wanted  Shape         `json:"wanted,omitzero"`
	Members []memberState `json:"members,omitempty"`
	// TriedImage is the target of the last upgrade.
	TriedImage hcp.ImageID `json:"tried_image,omitempty"`
	// Turn is the member that was replaced last, or is being replaced.
	Turn string `json:"turn,omitempty"`
	// Leaving is that member as it was before, if its VM is left behind.
	Leaving *memberState `json:"leaving,omitempty"`
	// HandingOver is the job that has begun a HandOver.
	HandingOver hcp.JobID `json:"handing_over,omitempty"`
	// Heir is the member of a pair that is to take the address.
	Heir string `json:"heir,omitempty"`

	// CA is the group's certificate authority in PEM, and VirtualIPs has its addresses by name.
	CA         string            `json:"ca,omitempty"`
	VirtualIPs map[string]string `json:"virtual_ips,omitempty"`
}

// placement is what a new VM needs of the site.
type placement struct {
	Network     string   `json:"network,omitempty"`
	IsStatic    bool     `json:"static,omitempty"`
	SharesHosts bool     `json:"shares_hosts,omitempty"`
	Endpoints   []string `json:"endpoints,omitempty"`
	ServerKey   string   `json:"server_key,omitempty"`
}

// Shape is what only a new VM can change.
type Shape struct {
	Image     hcp.ImageID  `json:"image"`
	Flavor    hcp.FlavorID `json:"flavor"`
	DiskGiB   int          `json:"disk_gib"`
	MemoryMiB int          `json:"memory_mib"`
}

type memberState struct {
	Name       string `json:"name"`
	Shape      Shape  `json:"shape"`
	StorageGiB int    `json:"storage_gib"`
	// Revision counts the replacements of its VM, and Volume those of its volume.
	Revision int `json:"revision,omitempty"`
	Volume   int `json:"volume,omitempty"`
	// Job has last replaced its VM. A restored store repeats a Revision, whose token a VM from after the backup may have.
	Job hcp.JobID `json:"job,omitempty"`
	// Moves counts the VMs that it has left behind on hosts that did not answer.
	Moves int `json:"moves,omitempty"`
	// IsChanging is set until its new VM has its volume and its document.
	IsChanging bool `json:"changing,omitempty"`

	// isVolumeMissing is set by findMissingVolumes.
	isVolumeMissing bool
}

func (m memberState) vmSlot() kind.Slot {
	if m.Moves == 0 {
		return kind.Slot(m.Name)
	}
	return kind.Slot(fmt.Sprintf("%s-vm%d", m.Name, m.Moves))
}

func (m memberState) volumeSlot() kind.Slot {
	return kind.Slot(fmt.Sprintf("%s-data%d", m.Name, m.Volume))
}

func (m memberState) token(secret string) string {
	return hashOf(fmt.Sprint(m.Name, " ", m.Revision, " ", secret, m.Job))
}

// AddressSlot returns the slot of a virtual IP.
func AddressSlot(name string) kind.Slot { return kind.Slot(name + "-ip") }

func (r Role[C]) isAddress(slot kind.Slot) bool {
	return slices.ContainsFunc(r.VirtualIPs, func(name string) bool { return slot == AddressSlot(name) })
}

// member returns nil for a name that is no member's.
func (s *State) member(name string) *memberState {
	if i := slices.IndexFunc(s.Members, func(m memberState) bool { return m.Name == name }); i >= 0 {
		return &s.Members[i]
	}
	return nil
}

func (s *State) isOutdated(m memberState) bool {
	return s.Wanted != (Shape{}) && (m.Shape != s.Wanted || m.IsChanging)
}

// IsShrinking reports whether the members are to get less memory.
func (s *State) IsShrinking() bool {
	return s.Wanted != (Shape{}) && s.Wanted.MemoryMiB < s.Proven.MemoryMiB
}

// StorageGiB returns the size of the largest volume.
func (s *State) StorageGiB() (gib int) {
	for _, m := range s.Members {
		gib = max(gib, m.StorageGiB)
	}
	return gib
}

// Parts is the kind's Parts: the members' VMs and volumes, and the group's addresses.
func (g Group[S, T, C]) Parts(o kind.Object[S, T]) (parts []kind.Part) {
	spec, state := g.Of(&o)
	var vms []kind.Slot
	for _, m := range state.Members {
		vm := m.vmSlot()
		machine := kind.Part{Slot: vm, Kind: kind.VM, Body: state.vmBody(o.ID, spec, m), Revision: m.Revision}
		if m.Revision == 0 {
			machine.After = slices.Clone(vms) // Each is placed apart from those before it.
		} else if volume := o.PartID(m.volumeSlot()); volume != "" {
			machine.Body["near_volume"] = volume
		}
		if parts = append(parts, machine); !g.isPair {
			parts = append(parts, m.volumePart())
		}
		if !m.IsChanging || m.Name == state.Turn { // A replacement that has failed must not block the next.
			vms = append(vms, vm)
		}
	}
	for _, name := range g.VirtualIPs {
		body := kind.Body{"subnet": spec.Subnet, "vms": vms}
		parts = append(parts, kind.Part{Slot: AddressSlot(name), Kind: networking.KindVirtualIP, Body: body})
	}
	if spec.IsPublic {
		parts = append(parts, kind.Part{Slot: slotPublic, Kind: networking.KindFloatingIP, Body: kind.Body{"virtual_ip": AddressSlot(pairIP)}})
	}
	return parts
}

func (m memberState) volumePart() kind.Part {
	attach := kind.Setting{Name: "vm", Requests: []kind.Request{{Verb: "attach", Body: kind.Body{"vm": m.vmSlot()}}}}
	return kind.Part{
		Slot:     m.volumeSlot(),
		Kind:     volumes.KindVolume,
		Body:     kind.Body{"size_gib": m.StorageGiB, "near_vm": m.vmSlot()},
		Settings: []kind.Setting{attach},
	}
}

func (s *State) vmBody(group string, spec Spec, m memberState) kind.Body {
	seed, _ := json.Marshal(protocol.Seed{ // Strings always encode.
		Endpoints: s.Site.Endpoints, ServerKey: s.Site.ServerKey, Group: group, Member: m.Name, Token: m.token(spec.Secret),
	})
	body := kind.Body{
		"image":         m.Shape.Image,
		"flavor":        m.Shape.Flavor,
		"disk_gib":      m.Shape.DiskGiB,
		"networks":      []string{spec.Subnet},
		"port_security": false, // The agent filters, which also works where a subnet is a VLAN.
		"apart":         !s.Site.SharesHosts,
		"user_data":     protocol.SeedPrefix + string(seed) + "\n",
	}
	if s.Site.Network != "" {
		body["networks"] = []string{s.Site.Network, spec.Subnet}
	}
	if s.Site.IsStatic {
		body["addresses"] = map[string]string{s.Site.Network: hcp.AutoAddress}
	}
	return body
}
