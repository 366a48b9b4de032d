package netsetup

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// Pools returns the IP pools in the order of their names.
func (s *Service) Pools(ctx context.Context) ([]network.Pool, error) {
	return persistence.ReadRecords[network.Pool](ctx, s.Store, persistence.RecordIPPool, "")
}

// NewPool returns the addresses of a request as a pool, whose range PutPool validates.
func NewPool(in v1.CreateIPPool) (p network.Pool, err error) {
	p.Range, p.IsDefault = in.Range, in.Default
	p.CIDR, err = netip.ParsePrefix(strings.TrimSpace(in.CIDR))
	if ip := p.CIDR.Addr(); err != nil || p.CIDR != p.CIDR.Masked() || ip.Is4In6() || !ip.IsGlobalUnicast() {
		return p, hcp.InvalidField("/cidr", "invalid_cidr", "cidr must be the prefix of a unicast network, such as 203.0.113.0/24")
	}
	p.Gateway, err = netip.ParseAddr(strings.TrimSpace(in.Gateway))
	if err != nil || !p.CIDR.Contains(p.Gateway) || p.Gateway.Is4() && p.CIDR.Bits() < 31 && (p.Gateway == p.CIDR.Addr() || p.Gateway == network.LastAddress(p.CIDR)) {
		return p, hcp.InvalidField("/gateway", "invalid_address", "gateway must be a host address within "+p.CIDR.String())
	}
	return p, nil
}

// PutPool validates a pool, and returns the changes that store it over a version of its record. Version 0 adds it.
// takesDefault lets it replace the default pool of all projects.
func (s *Service) PutPool(ctx context.Context, p *network.Pool, version int64, takesDefault bool) ([]persistence.RecordChange, error) {
	p.Range = p.Range.Canonical()
	if why := rangeFault(*p); why != "" {
		return nil, hcp.InvalidField("/range", "invalid_range", why)
	}
	if _, err := s.providerWith(ctx, optionPublicNetwork, "an IP pool"); err != nil {
		return nil, err
	}
	if err := s.checkOtherPools(ctx, *p); err != nil {
		return nil, err
	}
	if err := s.checkOperatorNetworks(ctx, *p); err != nil {
		return nil, err
	}
	others, err := s.orderPool(ctx, p, version == 0, takesDefault)
	if err != nil {
		return nil, err
	}
	own, err := poolRecord(*p, version)
	return append(others, own), err
}

func poolRecord(p network.Pool, version int64) (persistence.RecordChange, error) {
	return withBody(persistence.Record{Kind: persistence.RecordIPPool, ID: string(p.ID), Name: p.Name, Version: version}, p)
}

func rangeFault(p network.Pool) string {
	switch first, last := p.Range.Bounds(); {
	case !first.IsValid() || !last.IsValid():
		return "range must be two IP addresses such as 203.0.113.10-203.0.113.250"
	case !p.CIDR.Contains(first) || !p.CIDR.Contains(last):
		return "range must be within " + p.CIDR.String()
	case last.Less(first):
		return "range must begin with the lower address"
	case len(p.Network().FreeAddresses(nil, 1)) == 0:
		return "range contains only the network, broadcast or gateway address"
	}
	return ""
}

func overlap(a, b hcp.AddressRange) bool {
	firstA, lastA := a.Bounds()
	firstB, lastB := b.Bounds()
	return firstA.IsValid() && firstB.IsValid() && !lastA.Less(firstB) && !lastB.Less(firstA)
}

func (s *Service) checkOtherPools(ctx context.Context, p network.Pool) error {
	pools, err := s.Pools(ctx)
	for _, other := range pools {
		switch {
		case other.ID == p.ID:
		case other.Name == p.Name:
			return conflict("name_taken", "choose another name", "the name is already in use")
		case overlap(p.Range, other.Range):
			return conflict("overlap", "choose another range", "the range overlaps IP pool %s, which has %s", other.Name, other.Range)
		case p.CIDR.Overlaps(other.CIDR) && (p.CIDR != other.CIDR || p.Gateway != other.Gateway):
			return conflict("overlap", "pools on one network must have the same cidr and gateway",
				"the cidr overlaps IP pool %s, which has %s with the gateway %s", other.Name, other.CIDR, other.Gateway)
		}
	}
	return err
}

func (s *Service) checkOperatorNetworks(ctx context.Context, p network.Pool) error {
	networks, err := persistence.ReadRecords[hcp.Network](ctx, s.Store, persistence.RecordNetwork, "")
	for _, n := range networks {
		if overlap(p.Range, n.AllocationRange) {
			return conflict("overlap", "choose another range", "the range overlaps network %s, which has the allocation range %s", n.Name, n.AllocationRange)
		}
		if cidr, _ := netip.ParsePrefix(n.CIDR); !cidr.Overlaps(p.CIDR) {
			continue
		}
		used, err := s.Store.AddressesOf(ctx, n.ID, "")
		if err != nil {
			return err
		}
		for _, a := range used {
			if overlap(p.Range, hcp.AddressRange(a.IP+"-"+a.IP)) {
				return conflict("overlap", "choose another range", "the range includes %s, which is a static IP address on network %s", a.IP, n.Name)
			}
		}
	}
	return err
}

// PoolView returns one of all pools as a project sees it.
func PoolView(p network.Pool, project hcp.ProjectID, all []network.Pool) v1.IPPool {
	v := v1.IPPool{ID: string(p.ID), LRN: hcp.LRNOf("ip-pool", string(p.ID)), Name: p.Name, IPVersion: 6, Default: p.IsFirstFor(project, all)}
	if p.Is4() {
		v.IPVersion = 4
	}
	return v
}

// OpsPoolView returns a pool as operators see it. p may be a change that has not been stored yet.
func (s *Service) OpsPoolView(ctx context.Context, p network.Pool) (v1.OpsIPPool, error) {
	all, err := s.Pools(ctx)
	if err != nil {
		return v1.OpsIPPool{}, err
	}
	if i := slices.IndexFunc(all, func(stored network.Pool) bool { return stored.ID == p.ID }); i >= 0 {
		all[i] = p
	} else {
		all = append(all, p)
		slices.SortFunc(all, func(a, b network.Pool) int { return strings.Compare(a.Name, b.Name) })
	}
	used, err := s.Store.AddressesOf(ctx, p.ID, "")
	v := v1.OpsIPPool{
		IPPool:    PoolView(p, "", all),
		CIDR:      p.CIDR.String(),
		Gateway:   p.Gateway.String(),
		Range:     p.Range,
		Used:      len(used),
		CreatedAt: p.CreatedAt,
	}
	v.Default = v.Default || p.IsDefault
	if p.IsLimited() {
		v.Projects = &p.Projects
	}
	return v, err
}

// PoolAddresses returns the addresses of a pool that are in use, in ascending order, with their holders. A
// non-empty only selects that address.
func (s *Service) PoolAddresses(ctx context.Context, p network.Pool, only string) ([]v1.IPPoolAddress, error) {
	used, err := s.Store.AddressesOf(ctx, p.ID, only)
	addresses := make([]v1.IPPoolAddress, 0, len(used))
	for _, a := range used {
		st, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, string(a.VM))
		if hcp.IsCode(err, hcp.CodeNotFound) { // A restore has lost it, or it has just been deleted.
			addresses = append(addresses, v1.IPPoolAddress{Address: a.IP, Resource: string(a.VM)})
			continue
		} else if err != nil {
			return nil, err
		}
		r := st.Resource
		addresses = append(addresses, v1.IPPoolAddress{Address: a.IP, Kind: r.Kind, Resource: r.ID, Name: r.Name, Project: r.Project})
	}
	slices.SortFunc(addresses, func(a, b v1.IPPoolAddress) int {
		first, _ := netip.ParseAddr(a.Address)
		second, _ := netip.ParseAddr(b.Address)
		return first.Compare(second)
	})
	return addresses, err
}
