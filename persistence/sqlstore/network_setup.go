package sqlstore

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// This file has the rules of providers, IP pools and VLAN mappings that a tenant's request could break at the same time.

// readRecord decodes a record's body, and returns nil if there is no such record.
func readRecord[T any](ctx context.Context, q Querier, kind persistence.RecordKind, id string) (*T, error) {
	found, err := bodies[T](q.Query(ctx, `select body from records where kind = $1 and id = $2`, kind, id))
	if len(found) == 0 {
		return nil, err
	}
	return &found[0], err
}

func findResourcesOfProvider() finder {
	find := func(ctx context.Context, q Querier, ref persistence.Reference) (finder, error) {
		var kinds []string
		p, err := readRecord[backend.Provider](ctx, q, ref.Kind, ref.ID)
		if p != nil && !p.IsSimulated() {
			if p.Service.Type().AllowsMany {
				return findRows(`resources where `+refersTo, resourceDependent), err
			}
			kinds = p.Service.Type().Kinds
		}
		// findRows passes the provider's ID, which the query must use.
		return findRows(`resources where id <> $1 and kind in ('`+strings.Join(kinds, "', '")+`')`, resourceDependent), err
	}
	return finder{func(ctx context.Context, q Querier, ref persistence.Reference) (int64, error) {
		f, err := find(ctx, q, ref)
		if err != nil {
			return 0, err
		}
		return f.count(ctx, q, ref)
	}, func(ctx context.Context, q Querier, ref persistence.Reference, limit int) ([]persistence.Dependent, error) {
		f, err := find(ctx, q, ref)
		if err != nil {
			return nil, err
		}
		return f.list(ctx, q, ref, limit)
	}}
}

func isOutside(pool *network.Pool, address string) bool {
	ip, _ := netip.ParseAddr(address)
	first, last := pool.Range.Bounds()
	return ip.Less(first) || last.Less(ip)
}

// checkPoolRanges keeps the addresses that are in use within the ranges of their pools, and new ones with their projects.
func (g *Group) checkPoolRanges(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	for _, a := range p.Addresses {
		if a.Release || !hcp.IsID(hcp.KindIPPool, string(a.Network)) {
			continue
		}
		pool, err := readRecord[network.Pool](ctx, g.q, persistence.RecordIPPool, string(a.Network))
		if err != nil {
			return nil, err
		}
		if pool == nil {
			continue
		}
		if isOutside(pool, a.IP) || p.Resource != nil && !pool.IsOpenTo(p.Resource.Project) { // Admission then starts over.
			return &persistence.Refusal{Kind: persistence.RefusedAddress, Err: hcp.AddressTaken()}, nil
		}
	}
	for _, r := range p.Records {
		if r.Kind != persistence.RecordIPPool || r.Delete || r.Version == 0 {
			continue
		}
		var pool network.Pool
		if err := parse(r.Body, &pool); err != nil {
			return nil, err
		}
		rows, err := g.q.Query(ctx, `select address from network_addresses where network = $1`, pool.ID)
		used, err := collect(rows, err, func(rows Rows) (ip string, err error) {
			err = rows.Scan(&ip)
			return ip, err
		})
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(used, func(ip string) bool { return isOutside(&pool, ip) }); i >= 0 {
			return &persistence.Refusal{Kind: persistence.RefusedReference,
				Err: hcp.Errorf(hcp.CodeConflict, "in_use", "the IP address %s is in use and outside the new range", used[i]).
					WithHint("choose a range that includes all addresses of hcpctl ip-pool addresses")}, nil
		}
	}
	return nil, nil
}

func isOnVLAN(n hcp.NIC) bool { return n.IsOnSubnet() && n.On != "" && n.On != hcp.OnOVN }

// checkVLANs refuses to change a mapping under a VM, and to attach a VM through a mapping that has changed.
func (g *Group) checkVLANs(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	for _, r := range p.Records {
		if r.Kind == persistence.RecordSubnetVLAN && r.Version > 0 {
			if refusal, err := g.checkVLANUnused(ctx, r); refusal != nil || err != nil {
				return refusal, err
			}
		}
	}
	if p.VM == nil {
		return nil, nil
	}
	for _, nic := range p.vm.NICs {
		if !isOnVLAN(nic) || !slices.Contains(p.Needs, persistence.Reference{Kind: persistence.RecordResource, ID: string(nic.Network)}) {
			continue
		}
		vlan, err := readRecord[network.VLAN](ctx, g.q, persistence.RecordSubnetVLAN, string(nic.Network))
		if err != nil {
			return nil, err
		}
		if vlan == nil || vlan.On[p.vm.Cluster] != nic.On {
			return &persistence.Refusal{Kind: persistence.RefusedReference,
				Err: hcp.Errorf(hcp.CodeConflict, "vlan_changed", "the operator has just changed the subnet's VLAN mapping").WithHint("repeat the request")}, nil
		}
	}
	return nil, nil
}

func (g *Group) checkVLANUnused(ctx context.Context, r persistence.RecordChange) (*persistence.Refusal, error) {
	var next network.VLAN
	old, err := readRecord[network.VLAN](ctx, g.q, r.Kind, r.ID)
	if err == nil && !r.Delete {
		err = parse(r.Body, &next)
	}
	if err != nil || old == nil {
		return nil, err
	}
	changesOn := func(c hcp.ClusterID) bool { return old.On[c] != "" && (next.ID != old.ID || next.On[c] != old.On[c]) }
	vms, err := g.vmsOnMappings(ctx, r.ID, changesOn)
	if len(vms) == 0 {
		return nil, err
	}
	return &persistence.Refusal{Kind: persistence.RefusedReference,
		Err: hcp.Errorf(hcp.CodeConflict, "vlan_in_use", "the VLAN mapping is in use by VM %s (%s)", vms[0].Name, vms[0].ID).WithDetail("vms", len(vms)).
			WithHint("delete the VMs that use it, including those in the recycle bin, or remove their NICs on the subnet")}, nil
}

// releaseVLAN ends the mapping of a deleted subnet. If its delete was abandoned, the provider may still bridge it.
func (g *Group) releaseVLAN(ctx context.Context, id string, state hcp.ResourceState) error {
	if state != hcp.ResourceDeleted || !hcp.IsID(hcp.IDKindOf("subnet"), id) {
		return nil
	}
	return g.put(ctx, nil, `update records set kind = $1, name = '', parent = id where kind = $2 and id = $3`,
		persistence.RecordVLANRelease, persistence.RecordSubnetVLAN, id)
}
