package sqlstore

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// checkAddresses gives each fixed address of a network to one VM.
func (g *Group) checkAddresses(ctx context.Context, p *Prepared, _ *plan) (*persistence.Refusal, error) {
	for _, a := range p.Addresses {
		if a.Network == "" || a.IP == "" || a.VM == "" {
			return nil, malformed("an address record is missing its network, IP address or VM")
		}
		if a.Release {
			continue
		}
		taken, err := g.exists(ctx, `select 1 from network_addresses where network = $1 and address = $2 and vm <> $3`, a.Network, a.IP, a.VM)
		if err != nil {
			return nil, err
		}
		if taken {
			return &persistence.Refusal{Kind: persistence.RefusedAddress,
				Err: hcp.AddressTaken()}, nil
		}
	}
	return nil, nil
}

// hasNoAddresses refuses to forget a network while VMs have fixed addresses of it: one
// published anew on the same wire would give them out a second time.
func (g *Group) hasNoAddresses(ctx context.Context, network string) (*persistence.Refusal, error) {
	e, err := inUse(ctx, g.q, persistence.Reference{Kind: persistence.RecordNetwork, ID: network})
	if e == nil {
		return nil, err
	}
	return &persistence.Refusal{Kind: persistence.RefusedAddress, Err: e}, nil
}

// AddressesOf lists what is taken of a network.
func (r Reads) AddressesOf(ctx context.Context, network hcp.NetworkID, ip string) ([]hcp.AddressUse, error) {
	match := `a.address = $2` // An "or" would keep the primary key from being used.
	if ip == "" {
		match = `a.address <> $2`
	}
	rows, err := r.DB.Query(ctx, `select a.address, a.vm, coalesce(v.name, ''), coalesce(v.project, ''), coalesce(v.gone, 1)
		from network_addresses a left join vms v on v.id = a.vm where a.network = $1 and `+match+` order by a.address`, network, ip)
	return collect(rows, err, func(rows Rows) (a hcp.AddressUse, err error) {
		var gone int
		err = rows.Scan(&a.IP, (*string)(&a.VM), &a.Name, (*string)(&a.Project), &gone)
		a.Left = gone != 0
		return a, err
	})
}

const (
	takeAddress    = `insert into network_addresses (network, address, vm) values ($1, $2, $3) on conflict (network, address) do nothing`
	releaseAddress = `delete from network_addresses where network in ($1, $2) and address = $3 and vm = $4`
	passOnAddress  = `update network_addresses set network = $1 where network = $2 and address = $3
		and not exists (select 1 from network_addresses held where held.network = $1 and held.address = $3)`
)

func (g *Group) writeAddresses(ctx context.Context, p *Prepared, _ *plan) (err error) {
	for _, a := range p.Addresses {
		queue := persistence.QueueOf(a.Network)
		if !a.Release {
			err = g.put(ctx, nil, takeAddress, a.Network, a.IP, a.VM)
		} else if err = g.put(ctx, nil, releaseAddress, a.Network, queue, a.IP, a.VM); err == nil {
			err = g.put(ctx, nil, passOnAddress, a.Network, queue, a.IP)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
