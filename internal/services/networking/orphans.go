package networking

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/recovery"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// Orphans keeps the addresses that the providers show for objects without a record from being allocated. It is the
// fallback for a restore without the recovery log.
type Orphans struct{ Store persistence.Store }

// maxGuestAddresses bounds what one guest can have reserved by reporting it.
const maxGuestAddresses = 2 * hcp.MaxNICs

// HoldMachines is a provider.HoldOrphansFunc. A hypervisor does not tell which network an address is on, so it is reserved on
// each network of the cluster and each subnet that contains it.
func (o Orphans) HoldMachines(ctx context.Context, cluster hcp.ClusterID, machines []drivers.Observation, isWhole bool) error {
	scan := recovery.Scan{Source: string(cluster), IsWhole: isWhole}
	scan.NetworksOf = containing(func() ([]hcp.Network, error) { return o.networksOn(ctx, cluster) })
	for _, m := range machines {
		orphan := recovery.Orphan{ID: string(m.VM), Ref: m.Ref.ID}
		for _, a := range m.Addresses {
			if ip, _ := netip.ParseAddr(a.IP); ip.IsGlobalUnicast() && len(orphan.Addresses) < maxGuestAddresses {
				orphan.Addresses = append(orphan.Addresses, resource.Address{IP: ip.Unmap().String()})
			}
		}
		scan.Orphans = append(scan.Orphans, orphan)
	}
	return recovery.HoldOrphans(ctx, o.Store, scan)
}

// containing returns a recovery.Scan.NetworksOf that reads the networks when it first needs them.
func containing(read func() ([]hcp.Network, error)) func(string) ([]hcp.NetworkID, error) {
	read = sync.OnceValues(read)
	return func(address string) (ids []hcp.NetworkID, _ error) {
		all, err := read()
		ip, _ := netip.ParseAddr(address)
		for _, n := range all {
			if cidr, _ := netip.ParsePrefix(n.CIDR); cidr.Contains(ip) {
				ids = append(ids, n.ID)
			}
		}
		return ids, err
	}
}

func (o Orphans) networksOn(ctx context.Context, cluster hcp.ClusterID) ([]hcp.Network, error) {
	all, err := persistence.ReadRecords[hcp.Network](ctx, o.Store, persistence.RecordNetwork, "")
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(n hcp.Network) bool { return n.On[cluster] == "" })
	filter := persistence.ResourceFilter{AllProjects: true, Kind: KindSubnet, Page: persistence.Page{Limit: persistence.MaxLimit}}
	for {
		page, err := persistence.ResourcesOf(o.Store).ListResources(ctx, filter)
		for _, one := range page {
			subnet, err := kind.Decode[SubnetSpec, SubnetStatus](one)
			if err != nil {
				return nil, err
			}
			all = append(all, hcp.Network{ID: hcp.NetworkID(one.ID), CIDR: subnet.Spec.CIDR})
			filter.Page.After = &persistence.Position{CreatedAt: one.CreatedAt, ID: one.ID}
		}
		if err != nil || len(page) < filter.Page.Limit {
			return all, err
		}
	}
}

// surveyAddresses reserves the addresses of the ports and the public addresses that the store has no record of.
func surveyAddresses(ctx context.Context, providers *backend.Registry, p backend.Provider) error {
	o := Orphans{providers.Store}
	if mayHave, err := o.mayBeAt(ctx, p.ID); err != nil || !mayHave {
		return err
	}
	connection, err := providers.Use(ctx, network.Service)
	lister, canList := connection.(network.AddressLister)
	if err != nil || !canList {
		return err
	}
	uses, err := lister.Addresses(ctx)
	if err != nil {
		return err
	}
	scan := recovery.Scan{Source: p.ID, IsWhole: true}
	if scan.Orphans, err = o.among(ctx, uses); err != nil {
		return err
	}
	scan.NetworksOf = containing(func() (all []hcp.Network, _ error) {
		pools, err := Pools(ctx, o.Store)
		for _, pool := range pools {
			all = append(all, hcp.Network{ID: pool.ID, CIDR: pool.CIDR.String()})
		}
		return all, err
	})
	return recovery.HoldOrphans(ctx, o.Store, scan)
}

// mayBeAt spares a provider without orphans the second read of all its objects.
func (o Orphans) mayBeAt(ctx context.Context, provider string) (bool, error) {
	if isObserving, err := persistence.IsObserving(ctx, o.Store); isObserving || err != nil {
		return isObserving, err
	}
	if holds, err := recovery.HoldsOrphans(ctx, o.Store, provider); holds || err != nil {
		return holds, err
	}
	return netsync.Reader{Store: o.Store}.HasOrphans(ctx, provider)
}

// among returns the owners that have no row, with their addresses.
func (o Orphans) among(ctx context.Context, uses []network.AddressUse) (orphans []recovery.Orphan, _ error) {
	byOwner := map[string][]resource.Address{}
	for _, use := range uses {
		byOwner[use.Owner] = append(byOwner[use.Owner], resource.Address{Network: hcp.NetworkID(use.Subnet), IP: use.Address.String()})
	}
	changes, has := o.Store.(persistence.Changes)
	if !has {
		return nil, nil
	}
	err := changes.ScanRowVersions(ctx, func(id string, _ int64) { delete(byOwner, id) })
	for id, addresses := range byOwner {
		orphans = append(orphans, recovery.Orphan{ID: id, Addresses: addresses})
	}
	return orphans, err
}
