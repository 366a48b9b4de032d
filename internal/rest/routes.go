package api

import (
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/persistence"
)

// Route is one row of the table. Everything about a call that is not its work
// stands here: the router, authorisation, audit, the OpenAPI document and the
// tests all read it.
type Route struct {
	ID      string // "vms.create"; the operationId
	Method  string
	Path    string      // "/v1/projects/{project}/vms"
	Action  auth.Action // what the caller must be allowed to; also the audit row's action
	Scope   hcp.Scope   // empty: any valid token (or none, with auth.Public)
	Async   bool        // answers 202 with a job
	Audit   Audit
	CLI     string // the hcpctl command that covers it
	Summary string

	KeyRequired  bool // Idempotency-Key is not optional
	Query        []Param
	Body         any // sample of the body's type; nil: none
	BodyOptional bool
	Answer       any // sample of the answer's type; nil: no content
	Status       int // of success
	Upload       bool
	Waits        bool
	Stream       bool // answers text/event-stream
	Socket       bool // becomes a WebSocket
	Conditional  bool // takes If-Match or If-None-Match, answers ETag
	Observing    bool // works in observe mode, too
	// NoDryRun says why a call that changes something cannot be tried. Empty: it takes dry_run.
	NoDryRun string

	handle func(*Server, *call) (answer, error)
	params []string // names in Path
	noun   string   // of the route's kind, if that is a registered one
	// kindAnswers are samples of the responses that replace Answer if the call is about a registered kind.
	kindAnswers []any

	// linkPatchRoutes sets these.
	patchable bool                                 // the path accepts PATCH
	read      func(*Server, *call) (answer, error) // the GET handler of a PATCH route's resource
	resets    map[string]any                       // the value that null stands for in a merge patch, by field
}

// Mutates reports whether the call may change something.
func (r Route) Mutates() bool { return r.Method != "GET" }

// SlashIn reports whether that path parameter may contain a percent-encoded slash.
func (r Route) SlashIn(param string) bool {
	return strings.HasPrefix(r.ID, "ops.quotas.") && param == "id" || r.ID == "ops.users.get" || param == "host" || strings.HasPrefix(r.ID, "ops.vlans.")
}

// Routes is the whole table, in the order of the documentation.
func Routes() []Route { return routesOf(services.All()) }

// routesOf returns the table of a server that has these kinds.
func routesOf(registry kind.Registry) []Route {
	routes := slices.Concat(rootRoutes(), vmRoutes(), capabilityRoutes(), consoleRoutes(), bootLogRoutes(), nicRoutes(), volumeRoutes(), projectVolumeRoutes(), jobRoutes(registry.OfProjects()), tenantReadRoutes(), opsInfraRoutes(), opsTenancyRoutes(), opsReadRoutes(registry), adoptRoutes(), accessRoutes(auth.NewRoleSet(registry.Descriptors())), placementRoutes(), networkRoutes(), bulkRoutes(), reservationRoutes())
	routes = append(routes, cloneRoutes()...)
	routes = append(routes, hostRoutes()...)
	routes = append(routes, gpuRoutes()...)
	routes = slices.Concat(routes, providerRoutes(), ipPoolRoutes(), vlanRoutes())
	routes = append(routes, withheldRoutes()...)
	routes = append(routes, hostDrainRoutes()...)
	routes = append(routes, verificationRoutes()...)
	routes = append(routes, opsPowerRoutes()...)
	routes = append(routes, moveRoutes()...)
	routes = append(routes, isoRoutes()...)
	routes = append(routes, projectImageRoutes()...)
	routes = append(routes, usageRoutes()...)
	routes = append(routes, vmMetricsRoutes()...)
	routes = append(routes, eventConsumerRoutes()...)
	routes = append(routes, kindRoutes(registry.Generic())...)
	routes = append(routes, subscriptionRoutes(registry)...)
	routes = append(routes, backupRoutes(registry)...)
	routes = slices.Concat(routes, backupScheduleRoutes(registry), backupTargetRoutes())
	routes = append(routes, graphRoutes()...)
	routes = withBucketRoutes(routes, registry)
	routes = append(routes, migrateRoutes()...)
	accepted := slices.Clip(append(acceptedBodies(registry.Generic()), v1.AcceptedVolume{}))
	for i := range routes {
		r := &routes[i]
		for part := range strings.SplitSeq(r.Path, "/") {
			if strings.HasPrefix(part, "{") {
				r.params = append(r.params, strings.Trim(part, "{}"))
			}
		}
		if r.NoDryRun = untried(r.ID); r.Mutates() && r.NoDryRun == "" {
			r.Query = slices.Concat(r.Query, []Param{dryRunParam()})
		}
		if r.Async && slices.Contains(r.params, "job") {
			r.kindAnswers = accepted
		}
		if r.Status == 0 {
			switch {
			case r.Async:
				r.Status = 202
			case r.Socket:
				r.Status = 101
			case r.Answer == nil && !r.Stream:
				r.Status = 204
			default:
				r.Status = 200
			}
		}
	}
	linkPatchRoutes(routes)
	return routes
}

// fiberPath writes {x} as Fiber's :x.
func fiberPath(path string) string { return strings.NewReplacer("{", ":", "}", "").Replace(path) }

const (
	tenantPath = "/v1/projects/{project}"
	vmPath     = tenantPath + "/vms/{vm}"
	jobPath    = tenantPath + "/jobs/{job}"
	opsPath    = "/v1/ops"
)

func pageParams(more ...Param) []Param {
	return append(more, Param{Name: "page_size", Type: "integer", Doc: "Items per page, from 1 to 1000. Defaults to 50"},
		Param{Name: "page_token", Type: "string", Doc: "The next_page_token of the previous page. Use the same filter"})
}

func rootRoutes() []Route {
	return []Route{
		{ID: "version", Method: "GET", Path: "/v1/version", Action: auth.Public, CLI: "version", Summary: "Show the server version",
			Answer: v1.Version{}, handle: (*Server).version},
		{ID: "openapi", Method: "GET", Path: "/openapi.json", Action: auth.Public, CLI: "version", Summary: "Get the OpenAPI document",
			Answer: map[string]any{}, handle: (*Server).document},
		{ID: "whoami", Method: "GET", Path: "/v1/whoami", Action: auth.WhoAmI, CLI: "whoami", Summary: "Show the caller's identity and roles",
			Answer: v1.WhoAmI{}, handle: (*Server).whoami},
	}
}

func vmRoutes() []Route {
	tenant := hcp.ScopeTenant
	filters := append(searchParams(persistence.NewestFirst, persistence.OldestFirst, persistence.ByName, persistence.ByNameDown), []Param{{Name: "name", Type: "string", Doc: "Exact name"}, {Name: "state", Type: "string", Enum: words(hcp.States())},
		{Name: "lifecycle", Type: "string", Enum: words(hcp.Lifecycles())}, {Name: "zone", Type: "string", Doc: "Name, ID or LRN"},
		labelParam(), {Name: "deleted", Type: "boolean", Doc: "Include deleted VMs"}}...)
	accepted := hcp.AcceptedView{}
	return []Route{
		{ID: "vms.create", Method: "POST", Path: tenantPath + "/vms", Action: auth.VMCreate, Scope: tenant, Async: true, Audit: AuditActor, CLI: "vm create",
			Summary: "Create a VM", KeyRequired: true, Body: v1.CreateVM{}, Answer: accepted,
			handle: (*Server).createVM},
		{ID: "vms.list", Method: "GET", Path: tenantPath + "/vms", Action: auth.VMList, Scope: tenant, CLI: "vm list", Conditional: true,
			Summary: "List VMs, newest first", Query: pageParams(filters...), Answer: v1.Page[hcp.VMView]{}, handle: (*Server).listVMs},
		{ID: "vms.get", Method: "GET", Path: vmPath, Action: auth.VMGet, Scope: tenant, CLI: "vm get", Conditional: true,
			Summary: "Show a VM", Answer: hcp.VMView{}, handle: (*Server).getVM},
		{ID: "vms.update", Method: "PATCH", Path: vmPath, Action: auth.VMUpdate, Scope: tenant, Audit: AuditActor, CLI: "vm update", Conditional: true,
			Summary: "Update a VM's name, labels, description, deletion protection or expiry", Body: v1.UpdateVM{}, Answer: hcp.VMView{}, handle: (*Server).updateVM},
		{ID: "vms.delete", Method: "DELETE", Path: vmPath, Action: auth.VMDelete, Scope: tenant, Async: true, Audit: AuditActor, CLI: "vm delete",
			Summary: "Delete a VM, or move it to the recycle bin if the project has one", Answer: accepted, handle: (*Server).deleteVM,
			Query: []Param{{Name: "now", Type: "boolean", Doc: "Delete permanently and immediately, even if the VM is in the recycle bin"},
				{Name: "volumes", Type: "string", Enum: []string{"keep", "delete"}, Doc: "Whether to keep or delete the VM's data volumes. Defaults to keep"}}},
		{ID: "vms.restore", Method: "POST", Path: vmPath + "/restore", Action: auth.VMRestore, Scope: tenant, Audit: AuditActor, CLI: "vm restore",
			Summary: "Restore a VM from the recycle bin; it remains stopped", Body: v1.RestoreVM{}, BodyOptional: true, Answer: hcp.VMView{}, handle: (*Server).restoreVM},
		{ID: "vms.start", Method: "POST", Path: vmPath + "/start", Action: auth.VMStart, Scope: tenant, Async: true, Audit: AuditActor, CLI: "vm start",
			Summary: "Start a VM", Answer: accepted, handle: verb(hcp.VerbStart)},
		{ID: "vms.stop", Method: "POST", Path: vmPath + "/stop", Action: auth.VMStop, Scope: tenant, Async: true, Audit: AuditActor, CLI: "vm stop",
			Summary: "Stop a VM, gracefully or by force", Body: v1.StopVM{}, BodyOptional: true, Answer: accepted, handle: (*Server).stopVM},
		{ID: "vms.reboot", Method: "POST", Path: vmPath + "/reboot", Action: auth.VMReboot, Scope: tenant, Async: true, Audit: AuditActor, CLI: "vm reboot",
			Summary: "Reboot a VM", Answer: accepted, handle: verb(hcp.VerbReboot)},
		{ID: "vms.refresh", Method: "POST", Path: vmPath + "/refresh", Action: auth.VMRefresh, Scope: tenant, Async: true, Audit: AuditActor, CLI: "vm refresh",
			Summary: "Refresh a VM's state from the hypervisor", Answer: accepted, handle: verb(hcp.VerbRefresh)},
		{ID: "vms.explain", Method: "GET", Path: vmPath + "/explain", Action: auth.VMExplain, Scope: tenant, CLI: "vm explain",
			Summary: "Explain a VM's current state", Answer: hcp.Explanation{}, handle: (*Server).explainVM},
		{ID: "vms.history", Method: "GET", Path: vmPath + "/history", Action: auth.VMHistory, Scope: tenant, CLI: "vm history",
			Summary: "List a VM's events, newest first", Query: pageParams(), Answer: v1.Page[v1.Event]{}, handle: (*Server).vmHistory},
	}
}

func jobRoutes(registry kind.Registry) []Route {
	tenant := hcp.ScopeTenant
	accepted := hcp.AcceptedView{}
	return []Route{
		{ID: "jobs.list", Method: "GET", Path: tenantPath + "/jobs", Action: auth.JobList, Scope: tenant, CLI: "job list", Conditional: true,
			Summary: "List jobs, newest first", Answer: v1.Page[hcp.JobView]{}, handle: (*Server).listJobs,
			Query: pageParams(slices.Concat(searchParams(persistence.NewestFirst, persistence.OldestFirst), []Param{{Name: "vm", Type: "string", Doc: "Name, ID or LRN"}},
				jobTargetParams(registry), []Param{{Name: "state", Type: "string", Enum: words(hcp.JobStates())}})...)},
		{ID: "jobs.get", Method: "GET", Path: jobPath, Action: auth.JobGet, Scope: tenant, CLI: "job get",
			Summary: "Show a job", Answer: hcp.JobView{}, handle: (*Server).getJob},
		{ID: "jobs.wait", Method: "GET", Path: jobPath + "/wait", Action: auth.JobGet, Scope: tenant, CLI: "job wait", Waits: true,
			Summary: "Wait for a job to finish", Answer: hcp.JobView{}, handle: (*Server).waitJob,
			Query: []Param{{Name: "timeout", Type: "string", Doc: "How long to wait, from 0s to 60s. Defaults to 30s"}}},
		{ID: "jobs.cancel", Method: "POST", Path: jobPath + "/cancel", Action: auth.JobCancel, Scope: tenant, Async: true, Audit: AuditActor, CLI: "job cancel",
			Summary: "Cancel a job at the next safe point", Answer: accepted, handle: jobVerb(hcp.VerbCancel)},
		{ID: "jobs.retry", Method: "POST", Path: jobPath + "/retry", Action: auth.JobRetry, Scope: tenant, Async: true, Audit: AuditActor, CLI: "job retry",
			Summary: "Retry a failed or cancelled job", Answer: accepted, handle: jobVerb(hcp.VerbRetry)},
		{ID: "jobs.retry_undo", Method: "POST", Path: jobPath + "/retry-undo", Action: auth.JobRetryUndo, Scope: tenant, Async: true, Audit: AuditActor, CLI: "job retry-undo",
			Summary: "Retry a job's failed rollback", Answer: accepted, handle: jobVerb(hcp.VerbRetryUndo)},
		{ID: "jobs.explain", Method: "GET", Path: jobPath + "/explain", Action: auth.JobGet, Scope: tenant, CLI: "job explain",
			Summary: "Explain a job's current state and show its timeline", Answer: hcp.Explanation{}, handle: (*Server).explainJob},
	}
}

func tenantReadRoutes() []Route {
	tenant := hcp.ScopeTenant
	read := func(rid, path string, action auth.Action, cli, summary string, answer any, h func(*Server, *call) (answer, error)) Route {
		return Route{ID: rid, Method: "GET", Path: tenantPath + path, Action: action, Scope: tenant, CLI: cli, Summary: summary, Answer: answer, handle: h}
	}
	events := read("events.stream", "/events", auth.EventRead, "event watch", "Stream events", nil, (*Server).streamEvents)
	events.Stream, events.Query = true, eventParams()
	history := read("events.list", "/history", auth.EventRead, "event list", "List the project's events, newest first", v1.Page[v1.Event]{}, (*Server).eventHistory)
	history.Query = pageParams(eventParams()[0], targetParam())
	audit := read("audit.list", "/audit", auth.AuditRead, "audit list", "List audit log entries, newest first", v1.Page[hcp.AuditRecord]{}, (*Server).listAudit)
	audit.Query = auditParams()
	return []Route{
		read("images.list", "/images", auth.ImageRead, "image list", "List images", v1.Page[v1.Image]{}, (*Server).listImages),
		read("images.get", "/images/{image}", auth.ImageRead, "image get", "Show an image", v1.Image{}, (*Server).getImage),
		read("flavors.list", "/flavors", auth.FlavorRead, "flavor list", "List flavors", v1.Page[v1.Flavor]{}, (*Server).listFlavors),
		read("flavors.get", "/flavors/{flavor}", auth.FlavorRead, "flavor get", "Show a flavor", v1.Flavor{}, (*Server).getFlavor),
		read("zones.list", "/zones", auth.ZoneRead, "zone list", "List zones with their capabilities", v1.Page[v1.Zone]{}, (*Server).listZones),
		read("zones.get", "/zones/{zone}", auth.ZoneRead, "zone get", "Show a zone", v1.Zone{}, (*Server).getZone),
		read("quota.get", "/quota", auth.QuotaRead, "quota get", "Show the project's quota limits and usage", v1.Quota{}, (*Server).quota),
		read("quota.verify", "/quota/verify", auth.QuotaRead, "quota verify", "Check quota usage against existing resources", v1.QuotaVerify{}, (*Server).verifyQuota),
		audit, events, history,
	}
}

func eventParams() []Param {
	return []Param{{Name: "types", Type: "string", Multi: true, Doc: "Event types. Separate them with commas or repeat the parameter"},
		{Name: "vm", Type: "string", Doc: "Name, ID or LRN"}, {Name: "cursor", Type: "string", Doc: "Resume after this cursor. Equivalent to Last-Event-ID"},
		targetParam()}
}

func auditParams(more ...Param) []Param {
	return pageParams(append(more, Param{Name: "actor", Type: "string"}, Param{Name: "action", Type: "string"},
		Param{Name: "kind", Type: "string", Enum: words(hcp.AuditKinds())},
		Param{Name: "request_id", Type: "string"}, Param{Name: "since", Type: "string", Doc: "Only entries at or after this time (RFC 3339), or midnight UTC of this date"},
		Param{Name: "until", Type: "string", Doc: "Only entries before this time (RFC 3339), or midnight UTC of this date"})...)
}

func words[T ~string](list []T) []string {
	out := make([]string, len(list))
	for i, w := range list {
		out[i] = string(w)
	}
	return out
}
