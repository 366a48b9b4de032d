package api

import (
	"cmp"
	"maps"
	"net/url"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func imageView(r row[hcp.Image], zones []row[hcp.Zone]) v1.Image {
	i := r.value
	v := v1.Image{ID: i.ID, LRN: hcp.LRNOf("image", string(i.ID)), Name: i.Name, Version: i.Version, SHA256: i.SHA256, Firmware: i.Firmware, OS: i.OS,
		VersionRef: imageRef(r), State: i.State, MinDiskGiB: i.MinDisk, MinMemoryMiB: i.MinMemory, Zones: []string{}, CreatedAt: i.CreatedAt}
	for _, z := range zones {
		if slices.ContainsFunc(z.value.Members, func(m hcp.ZoneCluster) bool { return i.Artefacts[m.Cluster] != "" }) {
			v.Zones = append(v.Zones, z.value.Name)
		}
	}
	return v
}

// shows reports whether the project may know of the image.
func (c *call) shows(i hcp.Image) bool { return i.State.IsUsable() && i.SeenBy(c.project.Org) }

// imageNamed resolves a tenant's word for an image.
func (c *call) imageNamed(value string) (row[hcp.Image], error) {
	ref, err := c.ref(value, "image")
	if err != nil {
		return row[hcp.Image]{}, err
	}
	r, err := c.s.images.find(c.ctx, ref)
	if err != nil {
		return row[hcp.Image]{}, err
	}
	if !c.shows(r.value) {
		// One that does not exist is looked for in the store: this one must cost the same.
		if _, err := c.s.images.fresh(c.ctx, ref); err != nil {
			return row[hcp.Image]{}, err
		}
		return row[hcp.Image]{}, hcp.NotFound("image")
	}
	return r, nil
}

// imageIn is imageNamed for a reference in a body; the error names the field.
func (c *call) imageIn(value, pointer string) (hcp.Image, error) {
	r, err := c.imageNamed(value)
	return r.value, inField(err, pointer)
}

// listImages shows what a new VM can be made from; a retired one is found by its name.
func (s *Server) listImages(c *call) (answer, error) {
	images, err := s.images.list(c.ctx)
	if err != nil {
		return answer{}, err
	}
	zones, err := s.zones.list(c.ctx)
	if err != nil {
		return answer{}, err
	}
	images = slices.DeleteFunc(slices.Clone(images), func(r row[hcp.Image]) bool {
		return !c.shows(r.value) || r.value.State == hcp.ImageRetired || imageRef(r) != ""
	})
	return all(images, func(r row[hcp.Image]) v1.Image { return imageView(r, zones) })
}

func (s *Server) getImage(c *call) (answer, error) {
	r, err := c.imageNamed(c.params["image"])
	if err != nil {
		return answer{}, err
	}
	c.target = hcp.LRNOf("image", r.id)
	zones, err := s.zones.list(c.ctx)
	if err != nil {
		return answer{}, err
	}
	v := imageView(r, zones)
	if v.InZones, err = s.imageInZones(c, r.value); err != nil {
		return answer{}, err
	}
	return ok(v)
}

func (s *Server) opsImageView(c *call, r row[hcp.Image]) (v1.OpsImage, error) {
	i := r.value
	zones, err := s.zones.list(c.ctx)
	if err != nil {
		return v1.OpsImage{}, err
	}
	p, err := s.infra.get(c.ctx, false)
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
			views = append(views, v1.ImageCopy{Cluster: cluster, ClusterName: p.clusters[cluster].Name, State: hcp.CopyReady, Progress: 100})
		}
	}
	for _, cluster := range slices.Sorted(maps.Keys(i.Copies)) {
		c := i.Copies[cluster]
		v := v1.ImageCopy{Cluster: cluster, ClusterName: p.clusters[cluster].Name, State: c.State, Fault: c.Fault, Cause: c.Cause}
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
