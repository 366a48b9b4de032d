package catalog

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/api/internal/clusters"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
)

func flavorView(f rest.Row[hcp.Flavor]) v1.Flavor {
	v := f.Value
	return v1.Flavor{ID: v.ID, LRN: hcp.LRNOf("flavor", string(v.ID)), Name: v.Name, VCPUs: v.VCPUs, MemoryMiB: v.MemoryMiB,
		DiskGiB: v.DiskGiB, GPUs: v.GPUs, GPUPool: v.GPUPool, Retired: v.Retired, CreatedAt: v.CreatedAt}
}

func listFlavors(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.Flavors.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	rows = slices.Clone(rows)
	slices.SortStableFunc(rows, func(a, b rest.Row[hcp.Flavor]) int {
		return cmp.Or(cmp.Compare(a.Value.VCPUs, b.Value.VCPUs), cmp.Compare(a.Value.MemoryMiB, b.Value.MemoryMiB))
	})
	return rest.All(rows, flavorView)
}

func getFlavor(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.Find(c, s.Catalog.Flavors, "flavor", "flavor")
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(flavorView(r))
}

func zoneView(s *rest.Server, p *rest.Picture, z hcp.Zone) v1.Zone {
	caps, available := clusters.ZoneCapabilities(p, z)
	return v1.Zone{ID: z.ID, LRN: hcp.LRNOf("zone", string(z.ID)), Name: z.Name, Region: z.Region, Available: available, Capabilities: caps, PlaceLabels: placeLabels(z),
		StorageClasses: catalog.StorageClasses(p.Candidates([]hcp.Zone{z}), p.Clusters)}
}

func listZones(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.Zones.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	p, err := s.Catalog.Infra.Get(c.Ctx, false)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(rows, func(r rest.Row[hcp.Zone]) v1.Zone { return zoneView(s, p, r.Value) })
}

func getZone(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := rest.Find(c, s.Catalog.Zones, "zone", "zone")
	if err != nil {
		return rest.Answer{}, err
	}
	p, err := s.Catalog.Infra.Get(c.Ctx, false)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(zoneView(s, p, r.Value))
}
