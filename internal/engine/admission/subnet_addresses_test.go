package admission

import (
	"context"
	"net/netip"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// addressTable counts the reads of a whole subnet.
type addressTable struct {
	persistence.Store
	used      map[string]bool
	fullReads int
}

func (a *addressTable) AddressesOf(_ context.Context, _ hcp.NetworkID, ip string) (uses []hcp.AddressUse, _ error) {
	if ip != "" {
		if a.used[ip] {
			uses = []hcp.AddressUse{{IP: ip}}
		}
		return uses, nil
	}
	a.fullReads++
	for ip := range a.used {
		uses = append(uses, hcp.AddressUse{IP: ip})
	}
	return uses, nil
}

func TestAllocationRarelyReadsAWholeSubnet(t *testing.T) {
	const size = 1020
	n := hcp.Network{ID: "subnet_1", CIDR: "10.0.0.0/22", AllocationRange: "10.0.0.2-10.0.3.253"}
	for name, c := range map[string]struct {
		nodes, freeEvery, wantReads int
	}{
		"empty":                  {1, 1, 0},
		"three nodes take turns": {3, 1, 0},
		"fragmented":             {1, 20, 1},
	} {
		table := &addressTable{used: map[string]bool{}}
		for i, ip := 0, netip.MustParseAddr("10.0.0.2"); i < size; i, ip = i+1, ip.Next() {
			if i%c.freeEvery != 0 {
				table.used[ip.String()] = true
			}
		}
		nodes := make([]Service, c.nodes)
		allocate := func() (string, error) {
			s := &nodes[len(table.used)%c.nodes]
			s.Store = table
			return s.nextSubnetAddress(t.Context(), &Attempt{}, n)
		}
		for len(table.used) < size {
			ip, err := allocate()
			if err != nil || table.used[ip] {
				t.Fatalf("%s: with %d addresses in use, got %q and %v", name, len(table.used), ip, err)
			}
			table.used[ip] = true
		}
		if table.fullReads != c.wantReads {
			t.Errorf("%s: the subnet was read %d times, want %d", name, table.fullReads, c.wantReads)
		}
		if _, err := allocate(); err == nil || hcp.AsError(err).Reason != hcp.ReasonAddressesExhausted {
			t.Errorf("%s: a full subnet returned %v", name, err)
		}
		delete(table.used, "10.0.2.7")
		if ip, err := allocate(); ip != "10.0.2.7" {
			t.Errorf("%s: got %q and %v instead of the freed address", name, ip, err)
		}
	}
}
