package system

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/internal/clusters"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

// infraTrouble reports what keeps reachable clusters from hosting VMs well: faults that their
// drivers found, full zones and images that did not reach them.
func infraTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	p, err := s.Catalog.Infra.Get(ctx, true)
	if err != nil {
		return nil, err
	}
	zones, err := s.Catalog.Zones.List(ctx)
	if err != nil {
		return nil, err
	}
	flavors, err := s.Catalog.Flavors.List(ctx)
	if err != nil {
		return nil, err
	}
	images, err := s.Catalog.Images.List(ctx)
	if err != nil {
		return nil, err
	}
	list := append(degradedClusters(p), cordonedHosts(p)...)
	for _, z := range zones {
		list = append(list, fullZone(p, z.Value, flavors)...)
	}
	for _, i := range images {
		list = slices.Concat(list, undistributed(p, i.Value), unavailableImage(p, i.Value))
	}
	return list, nil
}

func degradedClusters(p *rest.Picture) (list []v1.Attention) {
	for _, id := range slices.Sorted(maps.Keys(p.Clusters)) {
		c := clusters.ClusterView(p, p.Clusters[id])
		if c.Info == nil || len(c.Info.Warnings) == 0 || !p.Reach[id].Reachable {
			continue
		}
		list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "cluster_degraded", Subject: c.Name,
			Message: fmt.Sprintf("cluster %s is degraded: %s", c.Name, strings.Join(c.Info.Warnings, "; ")),
			Hint:    "correct the cause on the hypervisor; the warning ends with the next probe"})
	}
	return list
}

// cordonedHosts warns of cordons, because a forgotten one withholds capacity.
func cordonedHosts(p *rest.Picture) (list []v1.Attention) {
	for _, id := range slices.Sorted(maps.Keys(p.Clusters)) {
		if c := p.Clusters[id]; len(c.Cordons) > 0 {
			oldest := slices.MinFunc(c.Cordons, func(a, b hcp.Cordon) int { return a.Since.Compare(b.Since) })
			list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "hosts_cordoned", Subject: c.Name, Count: len(c.Cordons), Since: &oldest.Since,
				Message: fmt.Sprintf("cluster %s has cordoned hosts, which get no new VMs: %s", c.Name, strings.Join(c.CordonedHosts(), ", ")),
				Hint:    "run hcpctl host uncordon when the work on a host is done"})
		}
	}
	return list
}

// fullZone warns of a zone that has no capacity for any flavor.
func fullZone(p *rest.Picture, z hcp.Zone, flavors []rest.Row[hcp.Flavor]) (list []v1.Attention) {
	candidates := p.Candidates([]hcp.Zone{z})
	for _, f := range flavors {
		if f.Value.Retired {
			continue
		}
		ranked, rejected := hcp.Place(hcp.PlaceRequest{Sizes: f.Value.Pin().Sizes(), AnyImage: true}, candidates)
		if len(ranked) > 0 {
			return nil
		}
		if refusal := hcp.PlaceRefusal(rejected); refusal.Reason == "no_room" && list == nil {
			list = []v1.Attention{{Severity: v1.HealthWarning, Reason: "zone_full", Subject: z.Name,
				Message: fmt.Sprintf("zone %s has no capacity for any flavor; for flavor %s: %s", z.Name, f.Value.Name, refusal.Message),
				Hint:    "add hosts, delete VMs, or overcommit with hcpctl zone update --cpu-ratio or --memory-ratio"}}
		}
	}
	return list
}

// undistributed warns of an imported image that a cluster refused, or that no cluster has.
func undistributed(p *rest.Picture, i hcp.Image) []v1.Attention {
	if i.State != hcp.ImageActive || i.File == nil || i.File.ToAllClusters {
		return nil
	}
	var failed []string
	for id, c := range i.Copies {
		if cl, isRegistered := p.Clusters[id]; isRegistered && c.State == hcp.CopyFailed {
			failed = append(failed, cl.Name)
		}
	}
	slices.Sort(failed)
	about := v1.Attention{Severity: v1.HealthWarning, Reason: "image_not_distributed", Subject: string(i.ID),
		Hint: "see the cause with hcpctl image get -o yaml or hcpctl cluster describe, then run hcpctl image distribute " + string(i.ID)}
	switch {
	case len(failed) > 0:
		about.Message = fmt.Sprintf("image %s could not be copied to %s", i.VersionedName(), strings.Join(failed, ", "))
	case len(i.Copies)+len(i.Artefacts) == 0 && len(p.Clusters) > 0:
		about.Message = fmt.Sprintf("image %s is on no cluster, so no VM can be created from it", i.VersionedName())
	default:
		return nil
	}
	return []v1.Attention{about}
}

// unavailableImage warns of the clusters in which only unreachable hosts have an image.
func unavailableImage(p *rest.Picture, i hcp.Image) (list []v1.Attention) {
	for _, id := range slices.Sorted(maps.Keys(i.Artefacts)) {
		c := p.Clusters[id]
		if !i.State.IsUsable() || c.Info == nil || !p.Reach[id].Reachable {
			continue
		}
		sources := c.Info.ImageSources(i.Artefacts[id])
		if len(sources) == 0 || slices.ContainsFunc(sources, c.Info.IsReachable) {
			continue
		}
		hint := "bring the host back, or register a template on another host with hcpctl image artefact"
		if i.File != nil {
			hint = "bring the host back, or run hcpctl image distribute --resend " + string(i.ID)
		}
		list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "image_unavailable", Subject: string(i.ID), Hint: hint,
			Message: fmt.Sprintf("cluster %s cannot create VMs from image %s, which is only on unreachable hosts: %s",
				c.Name, i.VersionedName(), strings.Join(sources, ", "))})
	}
	return list
}
