package hcp

import (
	"slices"
	"time"
)

// Adoption says how HCP came to a machine that it did not make.
type Adoption struct {
	By string    `json:"by"` // whose consent it was
	At time.Time `json:"at"`
	// Was is the marker that the machine carried: that of a deleted VM of HCP, of the
	// VM that it is a copy of, or one that the store does not know.
	Was VMID `json:"was,omitempty"`
	// Done is true from the commit on that ends the adoption well. Until then the
	// machine is its owner's: nothing but our marker is ever removed from it.
	Done bool `json:"done,omitempty"`
}

// Adopting reports whether the VM's machine is not HCP's yet: its adoption has
// not ended well.
func (v VM) Adopting() bool { return v.Adoption != nil && !v.Adoption.Done }

// ReasonIDChanged is the reason of the condition "missing" while exactly one machine carries the
// VM's marker under another provider ID.
const ReasonIDChanged = "id_changed"

// HasChangedID reports whether the VM is missing with the reason ReasonIDChanged.
func (v VM) HasChangedID() bool {
	return slices.ContainsFunc(v.Conditions, func(c Condition) bool { return c.Type == "missing" && c.Reason == ReasonIDChanged })
}

// Machine is one machine of a cluster as its provider describes it, for operators.
type Machine struct {
	Ref       ProviderRef   `json:"ref"`
	Name      string        `json:"name"`
	Power     Power         `json:"power" enum:"running,stopped,paused,suspended,unknown"`
	VCPUs     int           `json:"vcpus"`
	MemoryMiB int           `json:"memory_mib"`
	DiskGiB   int           `json:"disk_gib" doc:"Total size of all disks, each rounded up"`
	Disks     []MachineDisk `json:"disks" nullable:"false"`
	Firmware  Firmware      `json:"firmware,omitempty" enum:"bios,uefi"`
	Addresses []Address     `json:"addresses,omitempty"`
	Marker    VMID          `json:"marker,omitempty"`
	SeenAt    time.Time     `json:"seen_at"`

	Installation string `json:"installation,omitempty" doc:"Installation ID that was written with the marker"`
}

// MachineDisk is one disk of a machine by the provider's name.
type MachineDisk struct {
	Name    string `json:"name"`
	SizeGiB int    `json:"size_gib" doc:"Size in GiB, or 0 if the provider does not report it"`
}

// Sizes is what the machine counts as.
func (m Machine) Sizes() Sizes {
	return Sizes{VCPUs: int64(m.VCPUs), MemoryMiB: int64(m.MemoryMiB), DiskGiB: int64(m.DiskGiB)}
}

// AdoptedWord stands where an adopted VM has no image and no flavor of the catalogue.
const AdoptedWord = "adopted"
