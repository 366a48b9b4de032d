package clusters

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
)

func clusterRoutes() []rest.Route {
	cluster, one := "/clusters", "/clusters/{cluster}"
	view := hcp.ClusterView{}
	clusters := []rest.Route{
		rest.OpsRoute("ops.clusters.list", "GET", cluster, auth.ClusterRead, "cluster list", "List clusters", nil,
			v1.Page[hcp.ClusterView]{}, listClusters),
		rest.OpsRoute("ops.clusters.register", "POST", cluster, auth.ClusterRegister, "cluster register", "Register a cluster",
			v1.RegisterCluster{}, view, registerCluster),
		rest.OpsRoute("ops.clusters.get", "GET", one, auth.ClusterRead, "cluster get", "Show a cluster", nil, view, getCluster),
		rest.OpsRoute("ops.clusters.update", "PATCH", one, auth.ClusterUpdate, "cluster update", "Update a cluster's name, endpoint or options",
			v1.UpdateCluster{}, view, updateCluster),
		rest.OpsRoute("ops.clusters.delete", "DELETE", one, auth.ClusterDelete, "cluster delete", "Unregister a cluster that has no VMs",
			nil, nil, deleteCluster),
		rest.OpsRoute("ops.clusters.probe", "POST", one+"/probe", auth.ClusterProbe, "cluster probe", "Probe a cluster now",
			nil, view, probeCluster),
		rest.OpsRoute("ops.clusters.maintenance", "POST", one+"/maintenance", auth.ClusterMaintenance, "cluster maintenance",
			"Enter or leave maintenance mode", v1.SetMaintenance{}, view, setMaintenance),
		rest.OpsRoute("ops.clusters.credentials", "POST", one+"/credentials", auth.ClusterCredentials, "cluster credentials",
			"Replace a cluster's credentials", v1.SetCredentials{}, view, setCredentials),
		rest.OpsRoute("ops.clusters.orphans", "GET", one+"/orphans", auth.ClusterOrphans, "cluster orphans",
			"List the unmanaged VMs and volumes on a cluster", nil, hcp.OrphanList{}, listOrphans),
	}
	for i := range clusters {
		r := &clusters[i]
		if r.Mutates() {
			r.Audit = rest.AuditActor
			if r.ID != "ops.clusters.register" && r.Answer != nil {
				r.Status = 200
			}
			// To judge what happened the hypervisors must answer.
			r.Observing = r.ID == "ops.clusters.probe" || r.ID == "ops.clusters.credentials" || r.ID == "ops.clusters.maintenance"
		}
	}
	return clusters
}
