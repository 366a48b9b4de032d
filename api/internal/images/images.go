package api

import (
	"cmp"
	"maps"
	"net/url"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

func imageView(r row[hcp.Image], zones []row[hcp.Zone]) v1.Image {
	i := r.Value
	v := v1.Image{ID: i.ID, LRN: hcp.LRNOf("image", string(i.ID)), Name: i.Name, Version: i.Version, SHA256: i.SHA256, Firmware: i.Firmware, OS: i.OS,
		ISO:        i.IsISO(),
		VersionRef: imageRef(r), State: i.State, MinDiskGiB: i.MinDisk, MinMemoryMiB: i.MinMemory, Zones: []string{}, CreatedAt: i.CreatedAt}
	if i.Owner != nil {
		v.Project, v.Copying = i.Owner.Project, i.IsCopying()
	}
	for _, z := range zones {
		if slices.ContainsFunc(z.Value.Members, func(m hcp.ZoneCluster) bool { return i.Artefacts[m.Cluster] != "" }) {
			v.Zones = append(v.Zones, z.Value.Name)
		}
	}
	return v
}

// listImages shows what a new VM can be made from; a retired one is found by its name.
func (s *Server) listImages(c *call) (answer, error) {
	images, err := s.images.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	zones, err := s.zones.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	images = slices.DeleteFunc(slices.Clone(images), func(r row[hcp.Image]) bool {
		return !catalog.IsPublished(r.Value, c.project) || r.Value.State == hcp.ImageRetired || imageRef(r) != ""
	})
	own, err := s.catalog.OwnImages(c.ctx, c.project.ID)
	if err != nil {
		return answer{}, err
	}
	for _, r := range own {
		if r, err = s.nameOwnImage(c, r); err != nil {
			return answer{}, err
		}
		images = append(images, r)
	}
	return all(images, func(r row[hcp.Image]) v1.Image { return imageView(r, zones) })
}

func (s *Server) getImage(c *call) (answer, error) {
	r, err := s.catalog.VisibleImage(c.ctx, c.project, c.params["image"])
	if err == nil && r.Value.Owner != nil {
		r, err = s.nameOwnImage(c, r)
	}
	if err != nil {
		return answer{}, err
	}
	c.target = hcp.LRNOf("image", r.ID)
	zones, err := s.zones.List(c.ctx)
	if err != nil {
		return answer{}, err
	}
	v := imageView(r, zones)
	if v.InZones, err = s.imageInZones(c, r.Value); err != nil {
		return answer{}, err
	}
	return ok(v)
}

func (s *Server) opsImageView(c *call, r row[hcp.Image]) (v1.OpsImage, error) {
	i := r.Value
	zones, err := s.zones.List(c.ctx)
	if err != nil {
		return v1.OpsImage{}, err
	}
	p, err := s.infra.Get(c.ctx, false)
	if err != nil {
		return v1.OpsImage{}, err
	}
	v := v1.OpsImage{Image: imageView(r, zones), SHA512: i.SHA512, Orgs: i.Orgs, Artefacts: i.Artefacts, Fault: i.Fault, Copies: copyViews(i, p)}
	if v.Orgs == nil {
		v.Orgs = []hcp.OrgID{}
	}
	if v.Artefacts == nil {
		v.Artefacts = map[hcp.ClusterID]string{}
	}
	if f := i.File; f != nil {
		v.File = &v1.ImageFile{Node: f.Node, SizeBytes: f.Size, Offset: f.Offset, Format: f.Format, SHA256: f.SHA256}
		if u, err := url.Parse(f.URL); err == nil && f.URL != "" {
			u.RawQuery, u.Fragment = "", "" // a signature may be in it
			v.File.URL = u.String()
		}
		if !f.ExpiresAt.IsZero() {
			v.File.ExpiresAt = &f.ExpiresAt
		}
	}
	return v, nil
}

// copyViews are the copies, and what clusters had before HCP copied anything.
func copyViews(i hcp.Image, p *picture) []v1.ImageCopy {
	views := []v1.ImageCopy{}
	for cluster := range i.Artefacts {
		if _, copied := i.Copies[cluster]; !copied {
			views = append(views, v1.ImageCopy{Cluster: cluster, ClusterName: p.Clusters[cluster].Name, State: hcp.CopyReady, Progress: 100})
		}
	}
	for _, cluster := range slices.Sorted(maps.Keys(i.Copies)) {
		c := i.Copies[cluster]
		v := v1.ImageCopy{Cluster: cluster, ClusterName: p.Clusters[cluster].Name, State: c.State, Fault: c.Fault, Cause: c.Cause}
		switch {
		case c.State == hcp.CopyReady:
			v.Progress = 100
		case c.Size > 0:
			v.Progress = int(100 * c.Sent / c.Size)
		}
		if !c.NextAt.IsZero() {
			v.NextAttemptAt = &c.NextAt
		}
		views = append(views, v)
	}
	slices.SortFunc(views, func(a, b v1.ImageCopy) int {
		return cmp.Or(cmp.Compare(a.ClusterName, b.ClusterName), cmp.Compare(a.Cluster, b.Cluster))
	})
	return views
}
