package routes

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

func adoptVolumeRoute() rest.Route {
	r := rest.OpsRoute("ops.clusters.adopt_volume", "POST", "/clusters/{cluster}/adopt-volume", auth.ClusterAdopt, "cluster adopt-volume",
		"Adopt a volume that HCP has no record of into a project", v1.AdoptVolume{}, v1.AdoptedVolume{}, adoptVolume)
	r.Audit, r.WaitsForProvider = rest.AuditActor, true
	return r
}

func orphanSource() rest.OrphanSource {
	return rest.OrphanSource{
		List: rest.InEachCluster(hcp.VerbClusterOrphanVolumes, reportedVolumes),
		Adopt: func(o orphan.Object, as rest.Adoption) rest.Delegation {
			return rest.Delegation{Route: "ops.clusters.adopt_volume", Params: map[string]string{"cluster": string(o.Cluster)},
				Body: v1.AdoptVolume{Volume: o.ID, Project: as.Project, Name: cmp.Or(as.Name, "adopted-"+o.ID[len(o.ID)-8:]), Zone: as.Zone}}
		},
	}
}

func reportedVolumes(_ *rest.Server, _ *rest.Call, list hcp.OrphanVolumes) (found []orphan.Object, isComplete bool, _ error) {
	for _, v := range list.Items {
		if !v.IsReleased() {
			found = append(found, orphan.Object{ID: string(v.ID), Kind: volumes.KindVolume})
		}
	}
	return found, len(list.Unread) == 0, nil
}

// orphanVolumes has the cluster's owner search its storage, which also updates the system status.
func orphanVolumes(s *rest.Server, c *rest.Call, cluster hcp.ClusterID) (found hcp.OrphanVolumes, err error) {
	a, err := s.Do(c, hcp.Command{Verb: hcp.VerbClusterOrphanVolumes, Cluster: cluster})
	if err == nil {
		err = rest.UnmarshalAnswer(a, &found)
	}
	return found, err
}

// withOrphanVolumes adds volumes to the list of a cluster's orphans, which shows VMs even if the storage cannot be searched.
func withOrphanVolumes(listOrphans rest.Handler) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		a, err := listOrphans(s, c)
		if err != nil {
			return rest.Answer{}, err
		}
		cl, err := c.TheCluster()
		if err != nil {
			return rest.Answer{}, err
		}
		found, err := orphanVolumes(s, c, cl.ID)
		if err != nil {
			found.Error = hcp.AsError(err).Message
		}
		if found.Items == nil {
			found.Items = []hcp.OrphanVolume{}
		}
		list := a.Body.(hcp.OrphanList)
		list.Volumes = &found
		return rest.OK(list)
	}
}

func adoptVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.AdoptVolume
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	cl, err := c.TheCluster()
	if err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	project, err := rest.FindTenant(c, in.Project, "/project")
	if err != nil {
		return rest.Answer{}, err
	}
	zone, err := rest.FindIn(c, s.Catalog.Zones, in.Zone, "zone", "/zone")
	if err != nil {
		return rest.Answer{}, err
	}
	if !slices.ContainsFunc(zone.Members, func(m hcp.ZoneCluster) bool { return m.Cluster == cl.ID }) {
		return rest.Answer{}, rest.BadField("/zone", "cluster_not_in_zone", "the cluster is not in this zone")
	}
	found, err := orphanVolume(s, c, cl.ID, hcp.VolumeID(in.Volume))
	if err != nil {
		return rest.Answer{}, err
	}
	if found.IsKeyLost {
		return rest.Answer{}, hcp.KeyMissing(found.Key).WithHint("hcpctl backup-target import brings back its passphrase " +
			"if it has a backup; otherwise copy its data in the guest if a running VM has it, or use a newer backup of HCP's database")
	} else if found.Key != "" {
		if err := volumes.CheckKeyExists(c.Ctx, s.Store, project.ID, found.Key); err != nil {
			return rest.Answer{}, err
		}
	}
	meta := resource.Meta{Name: name, Org: project.Org, Project: project.ID, Owner: cmp.Or(in.Owner, c.Identity.Subject), CreatedAt: c.Now()}
	r := volumes.Adopted(meta, found, cl.ID, zone)
	attempt := c.Attempt()
	attempt.In, attempt.Org, attempt.Project, attempt.LRN = project, project.Org, project.ID, r.LRN()
	a, err := s.Admission.AdoptVolume(c.Ctx, attempt, found, r)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	if !c.IsDryRun {
		_, _ = orphanVolumes(s, c, cl.ID) // If this fails, the next regular search updates the system status.
	}
	if a.Status == http.StatusAccepted { // The volume exists, although its VM's job may still run.
		a.Status = http.StatusCreated
	}
	return c.Accepted(a), nil
}

// orphanVolume finds one by its ID.
func orphanVolume(s *rest.Server, c *rest.Call, cluster hcp.ClusterID, id hcp.VolumeID) (hcp.OrphanVolume, error) {
	found, err := orphanVolumes(s, c, cluster)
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
	return hcp.OrphanVolume{}, rest.BadField("/volume", "not_found", "the cluster has no such volume, or HCP already has a record of it")
}

// orphanVolumeTrouble returns the entries of the system status for a cluster that has any.
func orphanVolumeTrouble(c hcp.Cluster) []v1.Attention {
	if c.OrphanVolumes == 0 {
		return nil
	}
	list := []v1.Attention{{Severity: v1.HealthWarning, Reason: "orphan_volumes", Subject: c.Name, Count: c.OrphanVolumes,
		Message: fmt.Sprintf("cluster %s has %s that HCP has no record of", c.Name, rest.Several(c.OrphanVolumes, "volume", "volumes")),
		Hint: "HCP does not change such volumes; list the cluster's orphans and adopt yours; " +
			"on shared storage, another installation may be using the others"}}
	if c.KeylessVolumes == 0 {
		return list
	}
	return append(list, v1.Attention{
		Severity: v1.HealthCritical, Reason: hcp.ReasonKeyMissing, Subject: c.Name, Count: c.KeylessVolumes,
		Message: fmt.Sprintf("VMs in cluster %s have %s whose key HCP lacks", c.Name,
			rest.Several(c.KeylessVolumes, "encrypted volume", "encrypted volumes")),
		Hint: "list the cluster's orphan volumes, and have their owners copy the data in the guests before those VMs stop",
	})
}
