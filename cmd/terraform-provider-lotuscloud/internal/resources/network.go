package resources

import (
	"context"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/canonical"
)

func networkType() object.Type {
	sameAddresses := func(name string) object.SameFunc {
		return sameCanonical(name, func(_ context.Context, _ *session.Session, v object.Values) (hcp.Network, error) {
			return networkAddresses(v)
		})
	}
	return object.Type{
		Name: "network", Noun: "network", Parents: []string{"zone"},
		Doc: "A network publishes a bridge, port group or switch to the tenants of a zone. It requires an operator token. " +
			"It cannot be deleted or replaced while a VM is connected to it.",
		Example: `resource "lotuscloud_network" "office" {
  name             = "office"
  zone             = "hanoi-a"
  cidr             = "10.20.0.0/24"
  gateway          = "10.20.0.1"
  dns              = ["10.20.0.53"]
  allocation_range = "10.20.0.100-10.20.0.200"
  clusters         = { "pve-a" = "vmbr0:20" }
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which is unique within the zone."},
			{Name: "zone", Use: object.Required, Replace: true, Same: sameObject("zone", opsZoneID), Doc: "The name, ID or LRN of the zone."},
			{Name: "clusters", Kind: object.Map, Use: object.Required,
				Doc: "The provider network on each cluster. A key is the name, ID or LRN of a cluster. " +
					"Clusters can be added at any time, but an entry that a VM uses cannot be changed or removed.",
				Same: sameCanonical("clusters", func(ctx context.Context, s *session.Session, v object.Values) (map[string]any, error) {
					return byClusterID(ctx, s, v["clusters"])
				})},
			{Name: "cidr", Replace: true, Same: sameAddresses("cidr"), Doc: "The subnet. Without it, VMs cannot have static IP addresses."},
			{Name: "gateway", Replace: true, Same: sameAddresses("gateway"), Doc: "The default gateway."},
			{Name: "dns", Kind: object.List, Replace: true, AllowEmpty: true, Same: sameAddresses("dns"), Doc: "The IP addresses of the DNS servers."},
			{Name: "allocation_range", Same: sameAddresses("allocation_range"),
				Doc: "The IP addresses that HCP assigns automatically, as `FIRST-LAST`. VMs keep their addresses if it changes."},
			{Name: "services_only", Kind: object.Bool, Replace: true,
				Doc: "Reserve the network for the VMs of managed services, and hide it from tenants."},
			lrnField(),
		},
		Read: func(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
			return findNetwork(ctx, s.Ops(), nil, key, func() ([]object.Values, error) { return listNetworks(ctx, s) },
				func() (object.Values, error) {
					return readWithClusters((*client.Ops).GetNetwork, clusterIndex.networkValues)(ctx, s, key)
				})
		},
		Plan: planNetwork,
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			var in v1.CreateNetwork
			if err := want.Into(&in); err != nil {
				return "", nil, err
			}
			network, err := s.Ops().CreateNetwork(ctx, in)
			return string(network.ID), nil, err
		},
		Update: updateNetwork,
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Ops().DeleteNetwork(ctx, have.String("id"))
		},
	}
}

func updateNetwork(ctx context.Context, s *session.Session, c object.Change) error {
	var want v1.CreateNetwork
	if err := c.New.Into(&want); err != nil {
		return err
	}
	var in v1.UpdateNetwork
	if c.Has("allocation_range") {
		in.AllocationRange = &want.AllocationRange
	}
	if c.Has("clusters") {
		in.Clusters = &want.Clusters
	}
	_, err := s.Ops().UpdateNetwork(ctx, c.Old.String("id"), in)
	return err
}

func planNetwork(ctx context.Context, s *session.Session, p *object.Plan) error {
	if p.Old != nil && len(p.Fields) == 0 {
		return nil
	}
	respell(p, "zone", "clusters")
	if err := checkReference(ctx, s, p, "zone", p.New.String("zone"), opsZoneID); err != nil {
		return err
	}
	clusters, _ := p.New["clusters"].(map[string]any)
	for ref := range clusters {
		if err := checkReference(ctx, s, p, "cluster", ref, clusterID); err != nil {
			return err
		}
	}
	warnIfDeleteFails(ctx, p, s.Ops().DeleteNetwork, "Add a network with another name instead, and move the NICs to it.")
	addresses, err := networkAddresses(p.New)
	if err != nil || !allKnown(p.New, "cidr", "gateway", "dns", "allocation_range") {
		return err
	}
	return addresses.Check()
}

// networkAddresses returns the addresses as HCP stores them.
func networkAddresses(v object.Values) (hcp.Network, error) {
	var in v1.CreateNetwork
	err := v.Into(&in)
	n := hcp.Network{CIDR: canonical.IP(in.CIDR), Gateway: canonical.IP(in.Gateway), AllocationRange: in.AllocationRange.Canonical()}
	for _, server := range in.DNS {
		n.DNS = append(n.DNS, canonical.IP(server))
	}
	return n, err
}

// findNetwork looks a name up in the key's zone, because the API resolves only names that a single zone has.
func findNetwork(ctx context.Context, ops *client.Ops, p *client.Project, key object.Values,
	list func() ([]object.Values, error), get func() (object.Values, error)) (object.Values, error) {
	network, err := get()
	isByName := err == nil && network["id"] != key["id"] && !hcp.LooksLikeLRN(key.String("id"))
	if isAmbiguous := hcp.IsCode(err, hcp.CodeConflict); key.String("zone") == "" || !isByName && !isAmbiguous {
		return network, err
	}
	networks, err := list()
	if err == nil {
		networks, err = inZone(ctx, ops, p, key.String("zone"), networks)
	}
	if err != nil {
		return nil, err
	}
	for _, network := range networks {
		if network["name"] == key["id"] {
			return network, nil
		}
	}
	return nil, hcp.NotFound("network")
}

func (index clusterIndex) networkValues(n v1.OpsNetwork) object.Values {
	return valuesOf(n, object.Values{"clusters": index.byName(n.On)})
}

func listNetworks(ctx context.Context, s *session.Session) ([]object.Values, error) {
	return listWithClusters((*client.Ops).ListNetworks, clusterIndex.networkValues)(ctx, s)
}

func networkListing() listing {
	tenantList := func(ctx context.Context, p *client.Project) ([]object.Values, error) {
		page, err := p.ListNetworks(ctx)
		return pageValues(page, plainValues), err
	}
	return listing{name: "network", noun: "network", note: " Only operators see `clusters`.", fields: networkType().Fields, inZones: true,
		get: networkType().Read, list: listNetworks, tenantList: tenantList,
		tenantGet: func(ctx context.Context, p *client.Project, key object.Values) (object.Values, error) {
			return findNetwork(ctx, nil, p, key, func() ([]object.Values, error) { return tenantList(ctx, p) },
				func() (object.Values, error) { return object.From(p.GetNetwork(ctx, key.String("id"))) })
		},
	}
}
