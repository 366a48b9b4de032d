package api

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

func adoptVolumeRoute() Route {
	r := opsRoute("ops.clusters.adopt_volume", "POST", "/clusters/{cluster}/adopt-volume", auth.ClusterAdopt, "cluster adopt-volume",
		"Adopt a volume that HCP has no record of into a project", v1.AdoptVolume{}, v1.AdoptedVolume{}, (*Server).adoptVolume)
	r.Audit = AuditActor
	return r
}

// orphanVolumes has the cluster's owner search its storage, which also updates the system status.
func (s *Server) orphanVolumes(c *call, cluster hcp.ClusterID) (found hcp.OrphanVolumes, err error) {
	a, err := s.do(c, hcp.Command{Verb: hcp.VerbClusterOrphanVolumes, Cluster: cluster})
	if err == nil {
		err = unmarshalAnswer(a, &found)
	}
	return found, err
}

// orphanVolumesOrWhyNot is for the list of orphans, which shows VMs even if the storage cannot be searched.
func (s *Server) orphanVolumesOrWhyNot(c *call, cluster hcp.ClusterID) *hcp.OrphanVolumes {
	found, err := s.orphanVolumes(c, cluster)
	if err != nil {
		found.Error = hcp.AsError(err).Message
	}
	if found.Items == nil {
		found.Items = []hcp.OrphanVolume{}
	}
	return &found
}

func (s *Server) adoptVolume(c *call) (answer, error) {
	var in v1.AdoptVolume
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	cl, err := c.theCluster()
	if err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	project, err := findIn(c, s.projects, in.Project, "project", "/project")
	if err != nil {
		return answer{}, err
	}
	zone, err := findIn(c, s.zones, in.Zone, "zone", "/zone")
	if err != nil {
		return answer{}, err
	}
	if !slices.ContainsFunc(zone.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == cl.ID }) {
		return answer{}, badField("/zone", "cluster_not_in_zone", "the cluster is not in this zone")
	}
	orphan, err := s.orphanVolume(c, cl.ID, hcp.VolumeID(in.Volume))
	if err != nil {
		return answer{}, err
	}
	meta := resource.Meta{Name: name, Org: project.Org, Project: project.ID, Owner: cmp.Or(in.Owner, c.identity.Subject), CreatedAt: c.now()}
	r := volumes.Adopted(meta, orphan, cl.ID, zone)
	attempt := c.attempt()
	attempt.In, attempt.Org, attempt.Project, attempt.LRN = project, project.Org, project.ID, r.LRN()
	a, err := s.Admission.AdoptVolume(c.ctx, attempt, orphan, r)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	if !c.isDryRun {
		_, _ = s.orphanVolumes(c, cl.ID) // If this fails, the next regular search updates the system status.
	}
	if a.Status == http.StatusAccepted { // The volume exists, although its VM's job may still run.
		a.Status = http.StatusCreated
	}
	return c.accepted(a), nil
}

// orphanVolume finds one by its ID.
func (s *Server) orphanVolume(c *call, cluster hcp.ClusterID, id hcp.VolumeID) (hcp.OrphanVolume, error) {
	found, err := s.orphanVolumes(c, cluster)
	i := slices.IndexFunc(found.Items, func(v hcp.OrphanVolume) bool { return v.ID == id })
	switch {
	case err != nil:
		return hcp.OrphanVolume{}, err
	case i >= 0 && slices.ContainsFunc(found.Items[i+1:], func(v hcp.OrphanVolume) bool { return v.ID == id }):
		return hcp.OrphanVolume{}, hcp.Errorf(hcp.CodeConflict, "ambiguous", "a move has left several volumes with this ID").
			WithHint("hcpctl cluster orphans --volumes -o wide lists them; move all but one out of the cluster's storage")
	case i >= 0:
		return found.Items[i], nil
	case len(found.Unread) > 0:
		return hcp.OrphanVolume{}, hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable",
			"the volume was not found, but these could not be searched: %s", strings.Join(found.Unread, ", ")).WithHint("retry when they are back")
	}
	return hcp.OrphanVolume{}, badField("/volume", "not_found", "the cluster has no such volume, or HCP already has a record of it")
}

// orphanVolumeTrouble is the entry of the system status for a cluster that has any.
func orphanVolumeTrouble(c hcp.Cluster) []v1.Attention {
	if c.OrphanVolumes == 0 {
		return nil
	}
	return []v1.Attention{{Severity: v1.HealthWarning, Reason: "orphan_volumes", Subject: c.Name, Count: c.OrphanVolumes,
		Message: fmt.Sprintf("cluster %s has %s that HCP has no record of", c.Name, several(c.OrphanVolumes, "volume", "volumes")),
		Hint: "HCP does not change such volumes; list the cluster's orphans and adopt yours; " +
			"on shared storage, another installation may be using the others"}}
}
