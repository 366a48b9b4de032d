package vms

import (
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

const groupsPath = rest.TenantPath + "/placement-groups"

func placementRoutes() []rest.Route {
	tenant, view := hcp.ScopeTenant, v1.PlacementGroup{}
	one := groupsPath + "/{placement_group}"
	return []rest.Route{
		{
			ID:      "placement_groups.list",
			Method:  "GET",
			Path:    groupsPath,
			Action:  auth.PlacementGroupRead,
			Scope:   tenant,
			CLI:     "placement-group list",
			Summary: "List placement groups",
			Answer:  v1.Page[v1.PlacementGroup]{},
			Handle:  listPlacementGroups,
		},
		{
			ID:      "placement_groups.create",
			Method:  "POST",
			Path:    groupsPath,
			Action:  auth.PlacementGroupWrite,
			Scope:   tenant,
			Audit:   rest.AuditOwn,
			CLI:     "placement-group create",
			Summary: "Create an affinity or anti-affinity placement group",
			Status:  201,
			Body:    v1.CreatePlacementGroup{},
			Answer:  view,
			Handle:  createPlacementGroup,
		},
		{
			ID:      "placement_groups.get",
			Method:  "GET",
			Path:    one,
			Action:  auth.PlacementGroupRead,
			Scope:   tenant,
			CLI:     "placement-group get",
			Summary: "Show a placement group and whether its rule is satisfied",
			Answer:  view,
			Handle:  getPlacementGroup,
		},
		{
			ID:      "placement_groups.delete",
			Method:  "DELETE",
			Path:    one,
			Action:  auth.PlacementGroupWrite,
			Scope:   tenant,
			Audit:   rest.AuditOwn,
			CLI:     "placement-group delete",
			Summary: "Delete an empty placement group",
			Handle:  deletePlacementGroup,
		},
	}
}

func listPlacementGroups(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordPlacementGroup, string(c.Project.ID))
	if err != nil {
		return rest.Answer{}, err
	}
	page := v1.Page[v1.PlacementGroup]{Items: make([]v1.PlacementGroup, 0, len(records))}
	for _, rec := range records {
		g, err := rest.Decoded[hcp.PlacementGroup](rec)
		if err != nil {
			return rest.Answer{}, err
		}
		v, err := groupView(s, c, g)
		if err != nil {
			return rest.Answer{}, err
		}
		page.Items = append(page.Items, v)
	}
	return rest.OK(page)
}

func groupView(s *rest.Server, c *rest.Call, g hcp.PlacementGroup) (v1.PlacementGroup, error) {
	v := v1.PlacementGroup{ID: g.ID, LRN: lrnOfGroup(g), Name: g.Name, Rule: g.Rule, Soft: !g.Hard, Members: []v1.GroupMember{}, CreatedAt: g.CreatedAt}
	v.MaxPerZone = g.MaxPerZone
	members, err := s.Store.GroupMembers(c.Ctx, g.ID, "")
	if err != nil {
		return v, err
	}
	members = slices.DeleteFunc(members, func(m hcp.GroupMember) bool { return m.IsIncoming })
	broken := g.Pin().Breaking(members)
	v.Compliant = len(broken) == 0
	for _, m := range members {
		v.Members = append(v.Members, v1.GroupMember{VM: m.VM, Breaks: slices.Contains(broken, m.VM)})
	}
	return v, nil
}

func lrnOfGroup(g hcp.PlacementGroup) string {
	return hcp.LRN{Service: hcp.ServiceCompute, Project: g.Project, Type: "placement-group", ID: string(g.ID)}.String()
}

func getPlacementGroup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := s.Catalog.Group(c.Ctx, c.Project.ID, c.Params["placement_group"])
	if err != nil {
		return rest.Answer{}, err
	}
	v, err := groupView(s, c, r.Value)
	if err != nil {
		return rest.Answer{}, err
	}
	for i := range v.Members {
		k, err := s.Store.GetVM(c.Ctx, c.Project.ID, string(v.Members[i].VM))
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return rest.Answer{}, err
		}
		v.Members[i].Name, v.Members[i].Zone = k.VM.Name, k.VM.ZoneName
	}
	return rest.OK(v)
}

func createPlacementGroup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreatePlacementGroup
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name, err := rest.CleanName(in.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	if err := checkZoneRule(s, c, in); err != nil {
		return rest.Answer{}, err
	}
	g := hcp.PlacementGroup{
		ID:        rest.NewID[hcp.PlacementGroupID](s, hcp.KindPlacementGroup),
		Name:      name,
		Org:       c.Project.Org,
		Project:   c.Project.ID,
		Rule:      in.Rule,
		Hard:      !in.Soft,
		CreatedAt: c.Now(),

		MaxPerZone: in.MaxPerZone,
	}
	rec, err := rest.Record(persistence.RecordPlacementGroup, string(g.ID), catalog.NameInProject(g.Project, name), string(g.Project), 0, g)
	if err != nil {
		return rest.Answer{}, err
	}
	v, err := groupView(s, c, g)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Groups.Forget()
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{rec},
		Event:   hcp.EventResourceCreated,
		Subject: v.LRN,
		Status:  http.StatusCreated,
		Body:    v,
		Data:    hcp.EventData{Name: g.Name},
	})
}

func checkZoneRule(s *rest.Server, c *rest.Call, in v1.CreatePlacementGroup) error {
	switch {
	case in.Rule == hcp.RuleZoneAntiAffinity:
		return catalog.RequireFormat(c.Ctx, s.Store, hcp.FormatZoneSpread, "placement groups cannot spread VMs over zones")
	case in.MaxPerZone != 0:
		return hcp.InvalidField("/max_per_zone", "not_allowed", "max_per_zone requires the rule zone_anti_affinity")
	}
	return nil
}

func deletePlacementGroup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := s.Catalog.Group(c.Ctx, c.Project.ID, c.Params["placement_group"])
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Groups.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{rest.DropRecord(persistence.RecordPlacementGroup,
		r.ID, r.Name, r.Version)},
		Event: hcp.EventResourceDeleted, Subject: lrnOfGroup(r.Value), Status: http.StatusNoContent, Data: hcp.EventData{Name: r.Value.Name}})
}
