package api

import (
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// opsRoute is one row of the operators' scope. Mutations of the catalogue have
// their audit row in the commit that makes them.
func opsRoute(rid, method, path string, action auth.Action, cli, summary string, body, answer any, h func(*Server, *call) (answer, error)) Route {
	r := Route{ID: rid, Method: method, Path: opsPath + path, Action: action, Scope: hcp.ScopeOps, CLI: cli, Summary: summary,
		Body: body, Answer: answer, handle: h}
	if r.Mutates() {
		r.Audit = AuditOwn
	}
	if method == "POST" && answer != nil {
		r.Status = 201
	}
	return r
}

func opsInfraRoutes() []Route {
	cluster, one := "/clusters", "/clusters/{cluster}"
	view := hcp.ClusterView{}
	clusters := []Route{
		opsRoute("ops.clusters.list", "GET", cluster, auth.ClusterRead, "cluster list", "List clusters", nil, v1.Page[hcp.ClusterView]{}, (*Server).listClusters),
		opsRoute("ops.clusters.register", "POST", cluster, auth.ClusterRegister, "cluster register", "Register a cluster", v1.RegisterCluster{}, view, (*Server).registerCluster),
		opsRoute("ops.clusters.get", "GET", one, auth.ClusterRead, "cluster get", "Show a cluster", nil, view, (*Server).getCluster),
		opsRoute("ops.clusters.update", "PATCH", one, auth.ClusterUpdate, "cluster update", "Update a cluster's name, endpoint or options", v1.UpdateCluster{}, view, (*Server).updateCluster),
		opsRoute("ops.clusters.delete", "DELETE", one, auth.ClusterDelete, "cluster delete", "Unregister a cluster that has no VMs", nil, nil, (*Server).deleteCluster),
		opsRoute("ops.clusters.probe", "POST", one+"/probe", auth.ClusterProbe, "cluster probe", "Probe a cluster now", nil, view, (*Server).probeCluster),
		opsRoute("ops.clusters.maintenance", "POST", one+"/maintenance", auth.ClusterMaintenance, "cluster maintenance", "Enter or leave maintenance mode", v1.SetMaintenance{}, view, (*Server).setMaintenance),
		opsRoute("ops.clusters.credentials", "POST", one+"/credentials", auth.ClusterCredentials, "cluster credentials", "Replace a cluster's credentials", v1.SetCredentials{}, view, (*Server).setCredentials),
		opsRoute("ops.clusters.orphans", "GET", one+"/orphans", auth.ClusterOrphans, "cluster orphans",
			"List the unmanaged VMs and volumes on a cluster", nil, hcp.OrphanList{}, (*Server).listOrphans),
	}
	for i := range clusters {
		r := &clusters[i]
		if r.Mutates() {
			r.Audit = AuditActor
			if r.ID != "ops.clusters.register" && r.Answer != nil {
				r.Status = 200
			}
			// To judge what happened the hypervisors must answer.
			r.Observing = r.ID == "ops.clusters.probe" || r.ID == "ops.clusters.credentials" || r.ID == "ops.clusters.maintenance"
		}
	}
	artefact := opsRoute("ops.images.artefact", "PUT", "/images/{image}/artefacts/{cluster}", auth.ImageWrite, "image artefact",
		"Upload an image file to a cluster (application/octet-stream), or register an existing artifact (application/json)",
		v1.SetArtefact{}, v1.OpsImage{}, (*Server).putArtefact)
	artefact.Upload = true
	return append(clusters,
		opsRoute("ops.zones.list", "GET", "/zones", auth.OpsZoneRead, "zone list", "List zones with their clusters", nil, v1.Page[v1.OpsZone]{}, (*Server).opsListZones),
		opsRoute("ops.zones.create", "POST", "/zones", auth.ZoneWrite, "zone create", "Create a zone", v1.PutZone{}, v1.OpsZone{}, (*Server).createZone),
		opsRoute("ops.zones.get", "GET", "/zones/{zone}", auth.OpsZoneRead, "zone get", "Show a zone", nil, v1.OpsZone{}, (*Server).opsGetZone),
		opsRoute("ops.zones.put", "PUT", "/zones/{zone}", auth.ZoneWrite, "zone update", "Replace a zone's name, region and clusters", v1.PutZone{}, v1.OpsZone{}, (*Server).putZone),
		opsRoute("ops.zones.delete", "DELETE", "/zones/{zone}", auth.ZoneWrite, "zone delete", "Delete a zone that has no VMs", nil, nil, (*Server).deleteZone),
		imageFileRoute(), distributeRoute(), pruneImagesRoute(),
		opsRoute("ops.images.list", "GET", "/images", auth.OpsImageRead, "image list", "List images with their artifacts", nil, v1.Page[v1.OpsImage]{}, (*Server).opsListImages),
		opsRoute("ops.images.create", "POST", "/images", auth.ImageWrite, "image create", "Create an image and set its source", v1.CreateImage{}, v1.OpsImage{}, (*Server).createImage),
		opsRoute("ops.images.get", "GET", "/images/{image}", auth.OpsImageRead, "image get", "Show an image and its status on each cluster", nil, v1.OpsImage{}, (*Server).opsGetImage),
		opsRoute("ops.images.update", "PATCH", "/images/{image}", auth.ImageWrite, "image update", "Update an image's state, minimum sizes or visibility", v1.UpdateImage{}, v1.OpsImage{}, (*Server).updateImage),
		opsRoute("ops.images.delete", "DELETE", "/images/{image}", auth.ImageWrite, "image delete", "Delete an image that no VM uses", nil, nil, (*Server).deleteImage),
		artefact,
		opsRoute("ops.flavors.list", "GET", "/flavors", auth.OpsFlavorRead, "flavor list", "List flavors", nil, v1.Page[v1.Flavor]{}, (*Server).opsListFlavors),
		opsRoute("ops.flavors.create", "POST", "/flavors", auth.FlavorWrite, "flavor create", "Create a flavor", v1.CreateFlavor{}, v1.Flavor{}, (*Server).createFlavor),
		opsRoute("ops.flavors.get", "GET", "/flavors/{flavor}", auth.OpsFlavorRead, "flavor get", "Show a flavor", nil, v1.Flavor{}, (*Server).getFlavor),
		opsRoute("ops.flavors.update", "PATCH", "/flavors/{flavor}", auth.FlavorWrite, "flavor update", "Retire or reactivate a flavor", v1.UpdateFlavor{}, v1.Flavor{}, (*Server).updateFlavor),
		opsRoute("ops.flavors.delete", "DELETE", "/flavors/{flavor}", auth.FlavorWrite, "flavor delete", "Delete a flavor; existing VMs keep their size", nil, nil, (*Server).deleteFlavor),
	)
}

func opsTenancyRoutes() []Route {
	projects := opsRoute("ops.projects.list", "GET", "/projects", auth.ProjectRead, "project list", "List projects", nil, v1.Page[v1.Project]{}, (*Server).listProjects)
	projects.Query = []Param{{Name: "org", Type: "string", Doc: "Name, ID or LRN"}}
	bindings := opsRoute("ops.role_bindings.list", "GET", "/role-bindings", auth.BindingRead, "role-binding list", "List role bindings", nil, v1.Page[hcp.RoleBinding]{}, (*Server).listBindings)
	bindings.Query = []Param{{Name: "subject", Type: "string"}}
	return []Route{
		opsRoute("ops.orgs.list", "GET", "/orgs", auth.OrgRead, "org list", "List organizations", nil, v1.Page[v1.Org]{}, (*Server).listOrgs),
		opsRoute("ops.orgs.create", "POST", "/orgs", auth.OrgWrite, "org create", "Create an organization", v1.CreateOrg{}, v1.Org{}, (*Server).createOrg),
		opsRoute("ops.orgs.get", "GET", "/orgs/{org}", auth.OrgRead, "org get", "Show an organization", nil, v1.Org{}, (*Server).getOrg),
		opsRoute("ops.orgs.delete", "DELETE", "/orgs/{org}", auth.OrgWrite, "org delete", "Delete an organization that has no projects", nil, nil, (*Server).deleteOrg),
		projects,
		opsRoute("ops.projects.create", "POST", "/projects", auth.ProjectWrite, "project create", "Create a project", v1.CreateProject{}, v1.Project{}, (*Server).createProject),
		opsRoute("ops.projects.get", "GET", "/projects/{id}", auth.ProjectRead, "project get", "Show a project", nil, v1.Project{}, (*Server).getProject),
		opsRoute("ops.projects.update", "PATCH", "/projects/{id}", auth.ProjectWrite, "project update", "Update a project's recycle bin retention", v1.UpdateProject{}, v1.Project{}, (*Server).updateProject),
		opsRoute("ops.projects.delete", "DELETE", "/projects/{id}", auth.ProjectWrite, "project delete", "Delete a project that has no VMs", nil, nil, (*Server).deleteProject),
		opsRoute("ops.quotas.get", "GET", "/quotas/{scope}/{id}", auth.OpsQuotaRead, "quota get", "Show the quota of an organization, a project or a user (project/subject)", nil, v1.QuotaSubject{}, (*Server).opsGetQuota),
		opsRoute("ops.quotas.set", "PUT", "/quotas/{scope}/{id}", auth.QuotaWrite, "quota set", "Set quota limits", v1.SetQuota{}, v1.QuotaSubject{}, (*Server).setQuota),
		bindings,
		opsRoute("ops.role_bindings.create", "POST", "/role-bindings", auth.BindingWrite, "role-binding create", "Create a role binding", v1.CreateBinding{}, hcp.RoleBinding{}, (*Server).createBinding),
		opsRoute("ops.role_bindings.get", "GET", "/role-bindings/{binding}", auth.BindingRead, "role-binding get", "Show a role binding", nil, hcp.RoleBinding{}, (*Server).getBinding),
		opsRoute("ops.role_bindings.delete", "DELETE", "/role-bindings/{binding}", auth.BindingWrite, "role-binding delete", "Delete a role binding", nil, nil, (*Server).deleteBinding),
		opsRoute("ops.roles.list", "GET", "/roles", auth.RoleRead, "role list", "List roles", nil, v1.Page[v1.Role]{}, (*Server).listRoles),
	}
}

func opsReadRoutes(registry kind.Registry) []Route {
	project := Param{Name: "project", Type: "string", Doc: "Name, ID or LRN"}
	cluster := Param{Name: "cluster", Type: "string", Doc: "Name, ID or LRN"}
	vms := opsRoute("ops.vms.list", "GET", "/vms", auth.OpsVMRead, "vm list", "List the VMs of all projects", nil, v1.Page[v1.OpsVM]{}, (*Server).opsListVMs)
	vms.Query = append(vmRoutes()[1].Query, project, Param{Name: "org", Type: "string", Doc: "Name, ID or LRN"}, cluster,
		Param{Name: "host", Type: "string", Doc: "Name of the host that has the VM now"})
	jobs := opsRoute("ops.jobs.list", "GET", "/jobs", auth.OpsJobRead, "job list", "List the jobs of all projects", nil, v1.Page[v1.OpsJob]{}, (*Server).opsListJobs)
	jobs.Query = append(jobRoutes(registry)[0].Query, project, cluster)
	vms.Conditional, jobs.Conditional = true, true
	audit := opsRoute("ops.audit.list", "GET", "/audit", auth.OpsAuditRead, "audit list", "List the audit log entries of all projects", nil, v1.Page[hcp.AuditRecord]{}, (*Server).listAudit)
	audit.Query, audit.Audit = auditParams(project), AuditRead
	events := opsRoute("ops.events.stream", "GET", "/events", auth.OpsEventRead, "event watch", "Stream the events of all projects and operators", nil, nil, (*Server).streamEvents)
	events.Stream, events.Query = true, eventParams()
	history := opsRoute("ops.events.list", "GET", "/history", auth.OpsEventRead, "event list", "List the events of all projects and operators, newest first", nil, v1.Page[v1.Event]{}, (*Server).eventHistory)
	history.Query = pageParams(eventParams()[0], Param{Name: "vm", Type: "string", Doc: "ID or LRN"}, targetParam())
	retryUndo := opsRoute("ops.jobs.retry_undo", "POST", "/jobs/{job}/retry-undo", auth.OpsJobRepair, "job retry-undo", "Retry a job's failed rollback", nil, hcp.AcceptedView{}, (*Server).opsRetryUndo)
	abandon := opsRoute("ops.jobs.abandon", "POST", "/jobs/{job}/abandon", auth.OpsJobRepair, "job abandon", "Abandon a job; the operator must clean up any leftover resources", v1.AbandonJob{}, hcp.AcceptedView{}, (*Server).abandonJob)
	abandon.Observing = true
	cancel := opsRoute("ops.jobs.cancel", "POST", "/jobs/{job}/cancel", auth.OpsJobRepair, "job cancel", "Cancel a job of any project or of an operator", nil, hcp.AcceptedView{}, jobVerb(hcp.VerbCancel))
	for _, r := range []*Route{&cancel, &retryUndo, &abandon} {
		r.Async, r.Audit, r.Status = true, AuditActor, 0
	}
	resume := opsRoute("ops.system.resume", "POST", "/system/resume", auth.SystemResume, "system resume", "Leave observe mode and resume reconciliation", v1.Resume{}, v1.Resumed{}, (*Server).resumeSystem)
	resume.Observing, resume.Status = true, 200
	freeze := opsRoute("ops.freezes.create", "POST", "/freezes", auth.FreezeWrite, "system freeze", "Freeze operations", v1.CreateFreeze{}, hcp.Freeze{}, (*Server).createFreeze)
	unfreeze := opsRoute("ops.freezes.delete", "DELETE", "/freezes/{freeze}", auth.FreezeWrite, "system unfreeze", "Lift a freeze", nil, nil, (*Server).deleteFreeze)
	freeze.Observing, unfreeze.Observing = true, true
	nodes := opsRoute("ops.system.nodes", "GET", "/system/nodes", auth.SystemRead, "system nodes", "List control plane nodes, sorted by name", nil, v1.Page[v1.Node]{}, (*Server).listNodes)
	nodes.Query = pageParams()
	return slices.Concat(auditRoutes(), policyRoutes(), keyRoutes(), []Route{
		vms,
		opsRoute("ops.vms.get", "GET", "/vms/{vm}", auth.OpsVMRead, "vm get", "Show a VM by ID or LRN", nil, v1.OpsVM{}, (*Server).opsGetVM),
		opsRoute("ops.vms.explain", "GET", "/vms/{vm}/explain", auth.OpsVMRead, "vm explain", "Explain a VM's current state, including provider errors", nil, hcp.Explanation{}, (*Server).explainVM),
		jobs,
		opsRoute("ops.jobs.explain", "GET", "/jobs/{job}/explain", auth.OpsJobRead, "job explain", "Explain a job's current state, including provider errors", nil, hcp.Explanation{}, (*Server).explainJob),
		opsRoute("ops.jobs.get", "GET", "/jobs/{job}", auth.OpsJobRead, "job get", "Show a job", nil, v1.OpsJob{}, (*Server).opsGetJob),
		cancel, retryUndo, abandon, audit, events, history,
		opsRoute("ops.freezes.list", "GET", "/freezes", auth.SystemRead, "system freezes", "List active freezes", nil, v1.Page[hcp.Freeze]{}, (*Server).listFreezes),
		opsRoute("ops.freezes.get", "GET", "/freezes/{freeze}", auth.SystemRead, "system freezes", "Show a freeze", nil, hcp.Freeze{}, (*Server).getFreeze),
		freeze, unfreeze, resume,
		opsRoute("ops.system.status", "GET", "/system", auth.SystemRead, "system status", "Show control plane health and current problems", nil, v1.SystemStatus{}, (*Server).systemStatus),
		nodes,
		opsRoute("ops.system.node", "GET", "/system/nodes/{node}", auth.SystemRead, "system nodes", "Show a control plane node", nil, v1.Node{}, (*Server).getNode),
		opsRoute("ops.system.store", "GET", "/system/store", auth.SystemRead, "system store", "Show database size and retention", nil, v1.StoreSize{}, (*Server).storeSize),
	})
}
