package resources

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func zoneType() object.Type {
	return object.Type{
		Name: "zone", Noun: "zone",
		Doc: "A zone is a group of clusters in which tenants create VMs. It requires an operator token.",
		Example: `resource "lotuscloud_zone" "a" {
  name   = "hanoi-a"
  region = "hanoi"
  members = [
    { cluster = "pve-a", cpu_ratio = 4, labels = { disk = "nvme" } },
  ]
}`,
		Fields: []object.Field{
			{Name: "name", Use: object.Required, Doc: "The name, which is unique."},
			{Name: "region", Use: object.Required, Doc: "The region, in lowercase letters, digits and hyphens."},
			{Name: "members", Kind: object.Objects, Same: sameCanonical("members", zoneMembers), Doc: "The clusters of the zone.",
				Fields: []object.Field{
					{Name: "cluster", Use: object.Required, Doc: "The name, ID or LRN of the cluster."},
					{Name: "pool", Doc: "The pool within the cluster."},
					{Name: "weight", Kind: object.Int, Doc: "The placement weight, from 1 to 1000. If it is omitted, the weight is 1."},
					{Name: "cpu_ratio", Kind: object.Float, Doc: "The CPU overcommit ratio."},
					{Name: "memory_ratio", Kind: object.Float, Doc: "The memory overcommit ratio."},
					{Name: "labels", Kind: object.Map, AllowEmpty: true, Doc: "The labels that tenants can use as placement constraints."},
				}},
			lrnField(),
		},
		Read: readWithClusters((*client.Ops).GetZone, clusterIndex.zoneValues),
		Plan: func(ctx context.Context, s *session.Session, p *object.Plan) error {
			noteName(s, "zone", p)
			respell(p, "members")
			if p.Old != nil && !p.Has("name", "region") || !allKnown(p.New, "name", "region") {
				return nil
			}
			return certainRefusal(s.Ops().CreateZone(ctx, v1.PutZone{Name: p.New.String("name"), Region: p.New.String("region")}, client.DryRun()))
		},
		Create: func(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
			var in v1.PutZone
			if err := want.Into(&in); err != nil {
				return "", nil, err
			}
			zone, err := s.Ops().CreateZone(ctx, in)
			return string(zone.ID), nil, err
		},
		Update: func(ctx context.Context, s *session.Session, c object.Change) error {
			members, err := zoneMembers(ctx, s, c.New)
			if err != nil {
				return err
			}
			_, err = s.Ops().PutZone(ctx, c.Old.String("id"), v1.PutZone{Name: c.New.String("name"), Region: c.New.String("region"), Members: members})
			return err
		},
		Delete: func(ctx context.Context, s *session.Session, have object.Values) error {
			return s.Ops().DeleteZone(ctx, have.String("id"))
		},
	}
}

// zoneMembers returns the members with the IDs of their clusters.
func zoneMembers(ctx context.Context, s *session.Session, v object.Values) (_ []v1.ZoneMember, err error) {
	var in v1.PutZone
	if err := v.Into(&in); err != nil {
		return nil, err
	}
	for i, member := range in.Members {
		if in.Members[i].Cluster, err = clusterID(ctx, s, member.Cluster); err != nil {
			return nil, err
		}
		if len(member.Labels) == 0 {
			in.Members[i].Labels = nil
		}
	}
	return in.Members, nil
}

func opsZoneID(ctx context.Context, s *session.Session, ref string) (string, error) {
	zone, err := s.Ops().GetZone(ctx, ref)
	return idOrRenamed(s, "zone", ref, string(zone.ID), err)
}

// zoneValues also derives from the clusters what the API tells only tenants.
func (index clusterIndex) zoneValues(z v1.OpsZone) object.Values {
	view := v1.Zone{ID: z.ID, LRN: z.LRN, Name: z.Name, Region: z.Region, PlaceLabels: map[string][]string{}}
	var offers []hcp.Capabilities
	members := []object.Values{}
	for _, member := range z.Members {
		cluster := index[member.Cluster]
		members = append(members, valuesOf(member, object.Values{"cluster": cmp.Or(cluster.Name, string(member.Cluster))}))
		for key, value := range member.Labels {
			view.PlaceLabels[key] = append(view.PlaceLabels[key], value)
		}
		if cluster.Info != nil {
			offers = append(offers, cluster.Info.Capabilities)
			view.Available = view.Available ||
				hcp.Candidate{Member: member, Reachable: isReachable(cluster), Maintenance: cluster.Maintenance, Hosts: cluster.Info.Hosts}.IsAvailable()
		}
	}
	view.Capabilities = hcp.Offer(offers...)
	return tenantZoneValues(view).With("members", members)
}

func tenantZoneValues(z v1.Zone) object.Values {
	labels := []object.Values{}
	for _, key := range slices.Sorted(maps.Keys(z.PlaceLabels)) {
		labels = append(labels, object.Values{"key": key, "values": slices.Compact(slices.Sorted(slices.Values(z.PlaceLabels[key])))})
	}
	return valuesOf(z, capabilityValues(z.Capabilities)).With("place_labels", labels)
}

func zoneListing() listing {
	return listing{name: "zone", noun: "zone", note: " Only operators see `members`.",
		fields: append(append(zoneType().Fields, capabilityFields()...),
			object.Field{Name: "available", Kind: object.Bool,
				Doc: "Whether the zone accepts new VMs now. With an operator token, freezes are not considered."},
			object.Field{Name: "place_labels", Kind: object.Objects, Doc: "The labels that VMs can use as placement constraints.",
				Fields: []object.Field{{Name: "key", Doc: "The key of the label."}, {Name: "values", Kind: object.List, Doc: "Its values in this zone."}}}),
		get:  zoneType().Read,
		list: listWithClusters((*client.Ops).ListZones, clusterIndex.zoneValues),
		tenantGet: func(ctx context.Context, p *client.Project, key object.Values) (object.Values, error) {
			zone, err := p.GetZone(ctx, key.String("id"))
			return tenantZoneValues(zone), err
		},
		tenantList: func(ctx context.Context, p *client.Project) ([]object.Values, error) {
			page, err := p.ListZones(ctx)
			return pageValues(page, tenantZoneValues), err
		},
	}
}
