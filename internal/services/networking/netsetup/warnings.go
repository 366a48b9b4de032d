package netsetup

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// maxNamed is how many resources a warning names.
const maxNamed = 3

// ProviderWarnings says what a provider's valid options break.
func (s *Service) ProviderWarnings(ctx context.Context, p backend.Provider) (warnings []string, err error) {
	if p.Service != network.Service {
		return nil, nil
	}
	settings, err := network.SettingsOf(p.Options)
	if err != nil {
		return nil, err
	}
	for _, ip := range settings.DNS {
		vpcs, err := s.connectedVPCs(ctx, func(vpc networking.VPC) bool { return vpc.Spec.Contains(ip) })
		if err != nil {
			return nil, err
		}
		if len(vpcs) > 0 {
			warnings = append(warnings, fmt.Sprintf("the DNS server %s cannot be reached from the VPCs whose range contains it (%s); "+
				"give it an address that tenants do not use, or have them set dns_servers on their subnets", ip, some(vpcs)))
		}
	}
	if len(settings.Allowed) > 0 && len(settings.Denied) == 0 {
		warnings = append(warnings, "allowed_destinations limits nothing, because it only has exceptions to denied_destinations; "+
			"to deny all other destinations, set that option to 0.0.0.0/0,::/0")
	}
	pools, err := s.Pools(ctx)
	for _, pool := range pools {
		warnings = append(warnings, deniedPoolWarnings(pool, settings)...)
	}
	return warnings, err
}

// PoolWarnings says what a valid pool breaks.
func (s *Service) PoolWarnings(ctx context.Context, p network.Pool) (warnings []string, err error) {
	if !p.Is4() && p.CIDR.Addr().IsPrivate() {
		warnings = append(warnings, fmt.Sprintf("%s is within fc00::/7, which VPCs use, so a tenant's load balancer could take over "+
			"an address of the public network; use a global IPv6 prefix", p.CIDR))
	}
	vpcs, err := s.connectedVPCs(ctx, func(vpc networking.VPC) bool { return slices.ContainsFunc(vpc.Spec.CIDRs(), p.CIDR.Overlaps) })
	if err != nil {
		return nil, err
	}
	if len(vpcs) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s overlaps VPCs (%s), which can neither use nor reach the pool's addresses; "+
			"its projects can create no further VPC with such a range", p.CIDR, some(vpcs)))
	}
	holders, err := s.formerHolders(ctx, p)
	if err != nil {
		return nil, err
	}
	if len(holders) > 0 {
		warnings = append(warnings, fmt.Sprintf("other projects keep the addresses that they have from IP pool %s (%s); "+
			"list them with hcpctl ip-pool addresses", p.Name, some(holders)))
	}
	settings, err := networking.ProviderSettings(ctx, s.Store)
	return append(warnings, deniedPoolWarnings(p, settings)...), err
}

func deniedPoolWarnings(p network.Pool, settings network.Settings) []string {
	first, last := p.Range.Bounds()
	// The lowest denied address of the range is its first, begins a denied CIDR, or follows an allowed one.
	candidates := []netip.Addr{first}
	for _, cidr := range slices.Concat(settings.Denied, settings.Allowed) {
		candidates = append(candidates, cidr.Addr(), network.LastAddress(cidr).Next())
	}
	for _, ip := range candidates {
		if !ip.Less(first) && !last.Less(ip) && settings.Denies(network.Packet{}, ip) {
			return []string{fmt.Sprintf("denied_destinations covers addresses of IP pool %s, such as %s, so VMs cannot reach "+
				"floating IPs there; to let them, add the pool's range to allowed_destinations", p.Name, ip)}
		}
	}
	return nil
}

// formerHolders returns the addresses of a pool whose projects can no longer use it.
func (s *Service) formerHolders(ctx context.Context, p network.Pool) (addresses []string, err error) {
	if !p.IsLimited() {
		return nil, nil
	}
	used, err := s.PoolAddresses(ctx, p, "")
	for _, a := range used {
		if !p.IsOpenTo(a.Project) {
			addresses = append(addresses, a.Address)
		}
	}
	return addresses, err
}

// connectedVPCs returns the IDs of the selected VPCs of all projects, apart from the isolated ones.
func (s *Service) connectedVPCs(ctx context.Context, isSelected func(networking.VPC) bool) (ids []string, err error) {
	f := persistence.ResourceFilter{AllProjects: true, Kind: networking.KindVPC, Page: persistence.Page{Limit: persistence.MaxLimit}}
	for {
		rows, err := persistence.ResourcesOf(s.Store).ListResources(ctx, f)
		if err != nil {
			return nil, err
		}
		for _, r := range rows {
			vpc, err := kind.Decode[networking.VPCSpec, networking.VPCStatus](r)
			if err != nil {
				return nil, err
			}
			if !vpc.Spec.Isolated && isSelected(vpc) {
				ids = append(ids, vpc.ID)
			}
			f.Page.After = &persistence.Position{CreatedAt: r.CreatedAt, ID: r.ID}
		}
		if len(rows) < f.Page.Limit {
			return ids, nil
		}
	}
}

func some(names []string) string {
	if len(names) > maxNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	}
	return strings.Join(names, ", ")
}
