package api

import (
	"github.com/lotuscloud/hcp/api/internal/access"
	"github.com/lotuscloud/hcp/api/internal/browser"
	"github.com/lotuscloud/hcp/api/internal/bulk"
	"github.com/lotuscloud/hcp/api/internal/catalog"
	"github.com/lotuscloud/hcp/api/internal/clusters"
	"github.com/lotuscloud/hcp/api/internal/consoles"
	"github.com/lotuscloud/hcp/api/internal/events"
	"github.com/lotuscloud/hcp/api/internal/health"
	"github.com/lotuscloud/hcp/api/internal/images"
	"github.com/lotuscloud/hcp/api/internal/jobs"
	"github.com/lotuscloud/hcp/api/internal/orphans"
	"github.com/lotuscloud/hcp/api/internal/projects"
	"github.com/lotuscloud/hcp/api/internal/search"
	"github.com/lotuscloud/hcp/api/internal/system"
	"github.com/lotuscloud/hcp/api/internal/vms"
	"github.com/lotuscloud/hcp/docs"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/rest/kinds"
)

// buildAreas returns the core areas and the services, and keeps the areas that the methods of Server need.
func (s *Server) buildAreas() []rest.Area {
	s.consoles, s.system, s.browser = consoles.New(s.rest), system.New(s.rest), browser.New(s.rest)
	s.rest.Sessions = s.browser
	return append([]rest.Area{
		access.Area(s.rest),
		s.browser.Area(),
		bulk.Area(),
		catalog.Area(),
		clusters.Area(),
		s.consoles.Area(),
		events.Area(s.rest),
		health.Area(),
		images.Area(),
		jobs.Area(s.rest),
		kinds.Area(s.rest),
		s.rest.ManualArea(docs.Files),
		orphans.Area(),
		projects.Area(),
		search.Area(),
		s.system.Area(),
		vms.Area(s.rest),
	}, serviceAreas(s.rest)...)
}

// routeOrder keeps the order in which Routes has been released, where the areas alternate. Each ID begins a section
// that ends at the next listed route of its area. A new route or area needs no entry, and services use rest.Area.Before.
var routeOrder = []string{
	"version", "vms.create", "vms.console", "vms.boot_log", "jobs.list", "images.list", "flavors.list",
	"quota.get", "audit.list", "ops.clusters.list", "ops.zones.list", "ops.images.file", "ops.flavors.list", "ops.orgs.list",
	"ops.role_bindings.list", "ops.audit.chain", "ops.policies.list", "ops.system.rotate_key", "ops.vms.list", "ops.jobs.list",
	"ops.audit.list", "ops.freezes.list", "ops.clusters.adopt", "identity_providers.list",
	"placement_groups.list", "ops.zones.capacity", "bulk.create", "reservations.list", "vms.clone",
	"ops.hosts.list", "ops.hosts.drain", "ops.vms.start", "vms.capture", "vm_metrics.list",
	"event_consumers.list", "kinds.list", "graph.get", "ops.vms.migrate",
}
