package netsetup

import (
	"context"
	"maps"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// ProviderEdit is what a request does in addition to the fields of a provider.
type ProviderEdit struct {
	Credentials map[string]string // An empty value removes one.
	Replace     bool              // Credentials are all that it has afterwards.
	Unchecked   bool              // It is saved even if its check fails.
}

// PutProvider validates and checks a provider, and returns the commit that stores it over a version of its record.
// It completes p, and version 0 adds it.
func (s *Service) PutProvider(ctx context.Context, p *backend.Provider, version int64, edit ProviderEdit) (c persistence.Commit, err error) {
	credentials := map[string]hcp.Secret{}
	if version == 0 {
		p.Service, err = s.Vacancy(ctx, p.Driver)
	} else if !edit.Replace {
		var stored map[string]hcp.Secret
		stored, err = s.Credentials(ctx, p.ID)
		maps.Copy(credentials, stored)
	}
	if err == nil && p.Service == network.Service {
		err = s.checkNetworkProvider(ctx, *p)
	}
	if err == nil && p.Service == backuptarget.Service {
		err = backuptarget.CheckRegistration(ctx, s.Store, backuptarget.Target{Provider: *p})
	}
	if err == nil && p.Service == backuptarget.Service { // Every later backup of the control plane then has the keys of all projects.
		_, err = s.Seed(ctx)
	}
	if err != nil {
		return c, err
	}
	for name, value := range edit.Credentials {
		if credentials[name] = hcp.Secret(value); value == "" {
			delete(credentials, name)
		}
	}
	if err := s.Preflight(ctx, p, credentials, edit.Unchecked); err != nil {
		return c, err
	}
	if edit.Replace || len(edit.Credentials) > 0 {
		secret, err := s.Seal(p, credentials)
		if err != nil {
			return c, err
		}
		c.Secrets = append(c.Secrets, secret)
	}
	record, err := p.Record(version)
	c.Records = append(c.Records, record)
	return c, err
}

// checkNetworkProvider refuses options with which other nodes, or the existing pools or mappings, would not work.
func (s *Service) checkNetworkProvider(ctx context.Context, p backend.Provider) error {
	for _, option := range []string{network.OptionDenied, network.OptionAllowed} {
		if _, isSet := p.Options[option]; !isSet {
			continue
		}
		if err := catalog.RequireFormat(ctx, s.Store, hcp.FormatDeniedDestinations, "the option "+option+" cannot be set"); err != nil {
			return err
		}
	}
	pools, err := s.Pools(ctx)
	if err != nil {
		return err
	}
	if len(pools) > 0 && !has(p, optionPublicNetwork) {
		return conflict("no_public_network", "set the option, or delete the pool with hcpctl ip-pool delete "+pools[0].Name,
			"IP pool %s needs the option public_network", pools[0].Name)
	}
	vlans, err := s.VLANs(ctx)
	for _, v := range vlans {
		if !has(p, optionVLANNetwork) {
			return conflict("no_vlan_network", "set the option, or delete the mappings of hcpctl vlan list", "the mapping of VLAN %d needs the option vlan_network", v.ID)
		}
		if isPublicVLAN(p, v.ID) {
			return conflict("vlan_taken", "choose another public_vlan", "VLAN %d is mapped to subnet %s", v.ID, v.Subnet)
		}
	}
	return err
}

// ProviderView returns a provider as operators see it.
func ProviderView(p backend.Provider) v1.Provider {
	h := p.Health
	v := v1.Provider{ID: p.ID, LRN: p.LRN(), Name: p.Name, Service: string(p.Service), Driver: p.Driver, Endpoint: p.Endpoint,
		Options: map[string]string{}, CredentialNames: append([]string{}, p.Credentials...), CreatedAt: p.CreatedAt,
		Health: v1.ProviderHealth{State: string(h.State), Since: h.Since, Version: h.Version, Warnings: h.Warnings, Cause: h.Cause, Hint: h.Hint}}
	if maps.Copy(v.Options, p.Options); h.State == "" {
		v.Health.State, v.Health.Since = "unknown", p.CreatedAt
	}
	if r := p.Repair; !r.RequestedAt.IsZero() {
		v.Repair = &v1.ProviderRepair{RequestedAt: r.RequestedAt, Repaired: r.Repaired}
		if !r.FinishedAt.IsZero() {
			v.Repair.FinishedAt = &r.FinishedAt
		}
	}
	return v
}
