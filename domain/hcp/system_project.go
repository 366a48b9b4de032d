package hcp

// A project's system project has the hidden parts of its resources, such as the VMs of a database. No tenant can enter
// it, but its tenant's quota, usage, policies and freezes cover it.
//
// Its ID is the tenant's with one more variant bit set, which no UUIDv7 has. Each thus follows from the other without a read.
const (
	variantByte = 8
	systemBit   = 0x40
)

// System returns the ID of the project's system project.
func (p ProjectID) System() ProjectID { return p.withSystemBit(systemBit) }

// Tenant returns the project that a system project serves, and any other project unchanged.
func (p ProjectID) Tenant() ProjectID { return p.withSystemBit(0) }

// IsSystem reports whether the ID is that of a system project.
func (p ProjectID) IsSystem() bool { return p.Tenant() != p }

func (p ProjectID) withSystemBit(bit byte) ProjectID {
	kind, uuid, isID := splitID(string(p))
	if !isID || uuid[variantByte]&systemBit == bit {
		return p
	}
	uuid[variantByte] ^= systemBit
	return ProjectID(FormatID(kind, uuid))
}

// SystemProject returns the record of the project's system project. No other project can have a slash in its name.
func (p Project) SystemProject() Project {
	return Project{ID: p.ID.System(), Org: p.Org, Name: "system/" + string(p.ID), CreatedAt: p.CreatedAt}
}
