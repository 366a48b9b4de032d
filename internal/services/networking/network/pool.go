package network

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Pool is a range of the public network, from which VPCs get their NAT addresses and projects their floating IPs.
type Pool struct {
	ID        hcp.NetworkID    `json:"id"`
	Name      string           `json:"name"`
	CIDR      netip.Prefix     `json:"cidr"`
	Gateway   netip.Addr       `json:"gateway"`
	Range     hcp.AddressRange `json:"range"`
	CreatedAt time.Time        `json:"created_at"`

	// These need hcp.FormatPoolSelection.
	Projects  []hcp.ProjectID `json:"projects,omitempty"` // who can use it; empty: all
	IsDefault bool            `json:"default,omitempty"`
	// Sequence orders the pools that are not the default. It is 0 in those of earlier releases, which go by name.
	Sequence int `json:"sequence,omitempty"`
}

// Network returns the pool in the form that addresses are allocated from.
func (p Pool) Network() hcp.Network {
	return hcp.Network{ID: p.ID, Name: p.Name, CIDR: p.CIDR.String(), Gateway: p.Gateway.String(), AllocationRange: p.Range}
}

// Is4 reports whether the pool has IPv4 addresses.
func (p Pool) Is4() bool { return p.CIDR.Addr().Is4() }

// IsLimited reports whether only some projects can use the pool.
func (p Pool) IsLimited() bool { return len(p.Projects) > 0 }

// IsOpenTo reports whether a project, or its system project, can see and use the pool.
func (p Pool) IsOpenTo(project hcp.ProjectID) bool {
	return !p.IsLimited() || slices.Contains(p.Projects, project.Tenant())
}

// rank puts a default for some projects before the one for all.
func (p Pool) rank() int {
	switch {
	case p.IsDefault && p.IsLimited():
		return 0
	case p.IsDefault:
		return 1
	}
	return 2
}

// PoolsOf returns the pools that a project can use, in the order in which they are tried. The project "" has those
// that are open to all. The pools must be in the order of their names.
func PoolsOf(project hcp.ProjectID, all []Pool) []Pool {
	pools := slices.DeleteFunc(slices.Clone(all), func(p Pool) bool { return !p.IsOpenTo(project) })
	slices.SortStableFunc(pools, func(a, b Pool) int { return cmp.Or(a.rank()-b.rank(), a.Sequence-b.Sequence) })
	return pools
}

// IsFirstFor reports whether a project tries the pool before all others of its IP version.
func (p Pool) IsFirstFor(project hcp.ProjectID, all []Pool) bool {
	for _, first := range PoolsOf(project, all) {
		if first.Is4() == p.Is4() {
			return first.ID == p.ID
		}
	}
	return false
}
