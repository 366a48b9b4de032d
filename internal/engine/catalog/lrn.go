package catalog

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// IsElsewhere reports whether the service, type or region of an LRN is not that of the resource with its ID. An LRN may
// omit the region. Only the resources of project are read, unless it is empty. If there is no such resource, the
// result may be false, so the caller must still look it up.
func IsElsewhere(ctx context.Context, store persistence.Store, project hcp.ProjectID, l hcp.LRN) (bool, error) {
	service, isLegacy := hcp.LegacyLRNService(l.Kind())
	switch {
	case !isLegacy:
		own, err := emittedLRN(ctx, store, project, l)
		return l.Service != own.Service || l.Type != own.Type || l.Region != "" && l.Region != own.Region, err
	case l.Region == "":
		return l.Service != service && l.Service != hcp.ServiceCompute, nil
	case l.Service != service:
		return true, nil
	}
	regions, err := legacyRegions(ctx, store, project, l)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	return !slices.Contains(regions, l.Region), err
}

// emittedLRN returns the LRN that HCP has given to the resource with the ID of l, or l itself if it knows none.
func emittedLRN(ctx context.Context, store persistence.Store, project hcp.ProjectID, l hcp.LRN) (hcp.LRN, error) {
	found, err := persistence.ResourcesOf(store).GetResource(ctx, cmp.Or(project, l.Project), l.Kind(), l.ID)
	if err == nil {
		return hcp.ParseLRN(found.Resource.LRN())
	}
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		return l, err
	}
	last, err := store.VMHistory(ctx, hcp.VMID(l.ID), 0, 1) // Events outlive their resource.
	if err != nil || len(last) == 0 || project != "" && last[0].Project != project {
		return l, err
	}
	return hcp.ParseLRN(last[0].Subject)
}

// legacyRegions returns the regions that the LRN of a legacy type may have. Only VMs and their jobs store one. Another
// resource has the regions of the zones that it can be used in.
func legacyRegions(ctx context.Context, store persistence.Store, project hcp.ProjectID, l hcp.LRN) (regions []string, err error) {
	var cluster hcp.ClusterID
	switch l.Type {
	case "vm":
		k, err := store.GetVM(ctx, project, l.ID)
		return []string{k.VM.Region}, err
	case "job":
		if j, err := store.GetJob(ctx, project, hcp.JobID(l.ID)); err != nil || j.Region != "" {
			return []string{j.Region}, err
		}
	case "cluster":
		cluster = hcp.ClusterID(l.ID)
	default:
		if cluster, err = clusterOfDisk(ctx, store, project, l); err != nil {
			return nil, err
		}
	}
	zones, err := persistence.ReadRecords[hcp.Zone](ctx, store, persistence.RecordZone, "")
	for _, z := range zones {
		isMember := slices.ContainsFunc(z.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == cluster })
		if (cluster == "" || isMember) && (l.Type != "zone" || l.ID == string(z.ID)) {
			regions = append(regions, z.Region)
		}
	}
	return regions, err
}

// clusterOfDisk returns the cluster that stores a volume or another resource with a disk, and nothing for the rest.
func clusterOfDisk(ctx context.Context, store persistence.Store, project hcp.ProjectID, l hcp.LRN) (hcp.ClusterID, error) {
	found, err := persistence.ResourcesOf(store).GetResource(ctx, cmp.Or(project, l.Project), l.Type, l.ID)
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		return found.Resource.Disk.Cluster, err
	}
	if !hcp.IsID(hcp.KindVolume, l.ID) {
		return "", nil
	}
	graph, err := persistence.GraphOf(store)
	if err != nil {
		return "", err
	}
	holder, err := graph.VMOfVolume(ctx, project, hcp.VolumeID(l.ID))
	return holder.VM.Cluster, err
}

// RegionFor returns the region of a new resource: that of its zone or, if it names none, that of the oldest zone.
func (c *Catalog) RegionFor(ctx context.Context, zone hcp.ZoneID) (string, error) {
	if zone != "" {
		found, err := c.Zones.Find(ctx, string(zone))
		return found.Value.Region, err
	}
	zones, err := c.Zones.List(ctx)
	if err != nil || len(zones) == 0 {
		return "", err
	}
	return slices.MinFunc(zones, func(a, b Row[hcp.Zone]) int { return a.Value.CreatedAt.Compare(b.Value.CreatedAt) }).Value.Region, nil
}
