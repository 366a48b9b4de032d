package images

import (
	"cmp"
	"maps"
	"net/url"
	"slices"

	"github.com/lotuscloud/hcp/api/internal/clusters"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/imagereplica"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
)

func imageView(r rest.Row[hcp.Image], zones []rest.Row[hcp.Zone]) v1.Image {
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
func listImages(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	images, err := s.Catalog.Images.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	zones, err := s.Catalog.Zones.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	images = slices.DeleteFunc(slices.Clone(images), func(r rest.Row[hcp.Image]) bool {
		return !catalog.IsPublished(r.Value, c.Project) || r.Value.State == hcp.ImageRetired || imageRef(r) != ""
	})
	own, err := s.Catalog.OwnImages(c.Ctx, c.Project.ID)
	if err != nil {
		return rest.Answer{}, err
	}
	for _, r := range own {
		if r, err = nameOwnImage(s, c, r); err != nil {
			return rest.Answer{}, err
		}
		images = append(images, r)
	}
	return rest.All(images, func(r rest.Row[hcp.Image]) v1.Image { return imageView(r, zones) })
}

func getImage(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := s.Catalog.VisibleImage(c.Ctx, c.Project, c.Params["image"])
	if err == nil && r.Value.Owner != nil {
		r, err = nameOwnImage(s, c, r)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	c.Target = hcp.LRNOf("image", r.ID)
	zones, err := s.Catalog.Zones.List(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	v := imageView(r, zones)
	if v.InZones, err = clusters.ImageInZones(s, c, r.Value); err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(v)
}

func opsImageView(s *rest.Server, c *rest.Call, r rest.Row[hcp.Image]) (v1.OpsImage, error) {
	i := r.Value
	zones, err := s.Catalog.Zones.List(c.Ctx)
	if err != nil {
		return v1.OpsImage{}, err
	}
	p, err := s.Catalog.Infra.Get(c.Ctx, false)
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
		v.FileNodes, v.FileErrors = imagereplica.Holders(f), f.NodeErrors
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
func copyViews(i hcp.Image, p *rest.Picture) []v1.ImageCopy {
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
