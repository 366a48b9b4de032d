// Package netsetup validates what operators set up for tenant networking: providers, IP pools and VLAN mappings. It
// returns the changes, and the API commits them with the setup lock (persistence.RecordSetupLock), which it must read
// before it calls this package. The store checks what tenants could change meanwhile. Start reading at Service.
package netsetup

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// Service has no state of its own.
type Service struct {
	*backend.Registry
	Syncer resource.Syncer
}

// The options of a network provider that name physical networks.
const (
	optionPublicNetwork = "public_network"
	optionPublicVLAN    = "public_vlan"
	optionVLANNetwork   = "vlan_network"
)

func has(p backend.Provider, option string) bool { return p.IsSimulated() || p.Options[option] != "" }

// providerWith returns the network provider, which must have an option that a feature needs.
func (s *Service) providerWith(ctx context.Context, option, feature string) (backend.Provider, error) {
	p, _, err := backend.Find(ctx, s.Store, network.Service)
	if err == nil && !has(p, option) {
		err = hcp.Errorf(hcp.CodeFeatureNotSupported, "no_"+option, "%s needs the option %s, which provider %s does not have", feature, option, p.Name).
			WithHint(fmt.Sprintf("set it with hcpctl provider update %s --option %s=NAME", p.Name, option))
	}
	return p, err
}

func conflict(reason, hint, format string, args ...any) error {
	return hcp.Errorf(hcp.CodeConflict, reason, format, args...).WithHint(hint)
}

func withBody(r persistence.Record, value any) (change persistence.RecordChange, err error) {
	r.Body, err = json.Marshal(value)
	return persistence.RecordChange{Record: r}, err
}

// CheckNetwork refuses an operator's network that shares addresses with an IP pool, or a provider network with a subnet.
func (s *Service) CheckNetwork(ctx context.Context, n hcp.Network) error {
	pools, err := s.Pools(ctx)
	if err != nil {
		return err
	}
	for _, p := range pools {
		if overlap(p.Range, n.AllocationRange) {
			return conflict("overlap", "choose another range", "the allocation range overlaps IP pool %s, which has %s", p.Name, p.Range)
		}
	}
	vlans, err := s.VLANs(ctx)
	if err != nil {
		return err
	}
	for cluster, on := range n.On {
		if err := checkUnmapped(vlans, cluster, on); err != nil {
			return err
		}
	}
	return nil
}
