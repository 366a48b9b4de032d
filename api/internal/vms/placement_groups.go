package api

import (
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/persistence"
)

const groupsPath = tenantPath + "/placement-groups"

func placementRoutes() []Route {
	tenant, view := hcp.ScopeTenant, v1.PlacementGroup{}
	one := groupsPath + "/{placement_group}"
	capacity := opsRoute("ops.zones.capacity", "GET", "/zones/{zone}/capacity/{flavor}", auth.OpsZoneRead, "zone capacity", "Show how many more VMs of a flavor fit in a zone", nil, v1.ZoneCapacity{}, (*Server).zoneCapacity)
	capacity.Query = []Param{{Name: "image", Type: "string", Doc: "Name or ID of an image. Only clusters that have the image are counted"},
		{Name: "count", Type: "integer", Doc: "Number of VMs to check for, from 1 to 10000. Defaults to 1000"}}
	return []Route{
		{ID: "placement_groups.list", Method: "GET", Path: groupsPath, Action: auth.PlacementGroupRead, Scope: tenant, CLI: "placement-group list",
			Summary: "List placement groups", Answer: v1.Page[v1.PlacementGroup]{}, handle: (*Server).listPlacementGroups},
		{ID: "placement_groups.create", Method: "POST", Path: groupsPath, Action: auth.PlacementGroupWrite, Scope: tenant, Audit: AuditOwn, CLI: "placement-group create",
			Summary: "Create an affinity or anti-affinity placement group", Status: 201, Body: v1.CreatePlacementGroup{}, Answer: view, handle: (*Server).createPlacementGroup},
		{ID: "placement_groups.get", Method: "GET", Path: one, Action: auth.PlacementGroupRead, Scope: tenant, CLI: "placement-group get",
			Summary: "Show a placement group and whether its rule is satisfied", Answer: view, handle: (*Server).getPlacementGroup},
		{ID: "placement_groups.delete", Method: "DELETE", Path: one, Action: auth.PlacementGroupWrite, Scope: tenant, Audit: AuditOwn, CLI: "placement-group delete",
			Summary: "Delete an empty placement group", handle: (*Server).deletePlacementGroup},
		capacity,
	}
}

func (s *Server) listPlacementGroups(c *call) (answer, error) {
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordPlacementGroup, string(c.project.ID))
	if err != nil {
		return answer{}, err
	}
	page := v1.Page[v1.PlacementGroup]{Items: make([]v1.PlacementGroup, 0, len(records))}
	for _, rec := range records {
		g, err := decoded[hcp.PlacementGroup](rec)
		if err != nil {
			return answer{}, err
		}
		v, err := s.groupView(c, g)
		if err != nil {
			return answer{}, err
		}
		page.Items = append(page.Items, v)
	}
	return ok(page)
}

func (s *Server) groupView(c *call, g hcp.PlacementGroup) (v1.PlacementGroup, error) {
	v := v1.PlacementGroup{ID: g.ID, LRN: lrnOfGroup(g), Name: g.Name, Rule: g.Rule, Soft: !g.Hard, Members: []v1.GroupMember{}, CreatedAt: g.CreatedAt}
	members, err := s.Store.GroupMembers(c.ctx, g.ID, "")
	if err != nil {
		return v, err
	}
	members = slices.DeleteFunc(members, func(m hcp.GroupMember) bool { return m.IsIncoming })
	broken := g.Rule.Breaking(members)
	v.Compliant = len(broken) == 0
	for _, m := range members {
		v.Members = append(v.Members, v1.GroupMember{VM: m.VM, Breaks: slices.Contains(broken, m.VM)})
	}
	return v, nil
}

func lrnOfGroup(g hcp.PlacementGroup) string {
	return hcp.LRN{Service: hcp.ServiceCompute, Project: g.Project, Type: "placement-group", ID: string(g.ID)}.String()
}

func (s *Server) getPlacementGroup(c *call) (answer, error) {
	r, err := s.catalog.Group(c.ctx, c.project.ID, c.params["placement_group"])
	if err != nil {
		return answer{}, err
	}
	v, err := s.groupView(c, r.Value)
	if err != nil {
		return answer{}, err
	}
	for i := range v.Members {
		k, err := s.Store.GetVM(c.ctx, c.project.ID, string(v.Members[i].VM))
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return answer{}, err
		}
		v.Members[i].Name = k.VM.Name
	}
	return ok(v)
}

func (s *Server) createPlacementGroup(c *call) (answer, error) {
	var in v1.CreatePlacementGroup
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name, err := cleanName(in.Name)
	if err != nil {
		return answer{}, err
	}
	g := hcp.PlacementGroup{ID: id[hcp.PlacementGroupID](s, hcp.KindPlacementGroup), Name: name, Org: c.project.Org, Project: c.project.ID,
		Rule: in.Rule, Hard: !in.Soft, CreatedAt: c.now()}
	rec, err := record(persistence.RecordPlacementGroup, string(g.ID), catalog.NameInProject(g.Project, name), string(g.Project), 0, g)
	if err != nil {
		return answer{}, err
	}
	v, err := s.groupView(c, g)
	if err != nil {
		return answer{}, err
	}
	defer s.groups.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: hcp.EventResourceCreated, subject: v.LRN, status: http.StatusCreated, body: v,
		data: hcp.EventData{Name: g.Name}})
}

func (s *Server) deletePlacementGroup(c *call) (answer, error) {
	r, err := s.catalog.Group(c.ctx, c.project.ID, c.params["placement_group"])
	if err != nil {
		return answer{}, err
	}
	defer s.groups.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{dropRecord(persistence.RecordPlacementGroup, r.ID, r.Name, r.Version)},
		event: hcp.EventResourceDeleted, subject: lrnOfGroup(r.Value), status: http.StatusNoContent, data: hcp.EventData{Name: r.Value.Name}})
}
