package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// Area returns the operators' list.
func Area() rest.Area {
	list := rest.OpsRoute("ops.system.unhealthy", "GET", "/system/unhealthy", auth.SystemRead, "system unhealthy",
		"List the resources of all projects whose health is not ok, the worst first", nil, v1.Page[v1.UnhealthyResource]{}, listUnhealthy)
	list.Query = rest.PageParams(rest.Param{
		Name: "filter", Type: "string",
		Doc: "Filter expression over health, health_reason, kind, name and project, such as kind = database AND health = failing",
	})
	return rest.Area{Routes: []rest.Route{list}}
}

func listUnhealthy(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	kinds := []string{kind.VM}
	for _, k := range s.Kinds {
		kinds = append(kinds, k.Name)
	}
	where, _, searchErr := c.Search(append(rest.HealthFields("health"),
		filter.Field{Name: "kind", Kind: filter.Word, Words: kinds},
		filter.Field{Name: "name", Kind: filter.Text},
		filter.Field{Name: "project", Kind: filter.Name},
	))
	page, pageErr := c.Page(c.Filter())
	projects, err := s.Store.ListRecords(c.Ctx, persistence.RecordProject, "")
	if err := cmp.Or(searchErr, pageErr, err); err != nil {
		return rest.Answer{}, err
	}
	names := map[hcp.ProjectID]string{}
	for _, p := range projects {
		names[hcp.ProjectID(p.ID)] = p.Name
	}
	var rows []v1.UnhealthyResource
	err = survey(c.Ctx, s, func(p patient) {
		if !p.isUnhealthy() {
			return
		}
		row := p.forOperators(names[p.Project.Tenant()])
		if (page.After == nil || sortKey(row) > page.After.ID) && (where == nil || matches(where, row)) {
			rows = append(rows, row)
		}
	})
	if err != nil {
		return rest.Answer{}, err
	}
	slices.SortFunc(rows, func(a, b v1.UnhealthyResource) int {
		return cmp.Or(b.Health.Compare(a.Health), cmp.Compare(a.ID, b.ID))
	})
	position := func(r v1.UnhealthyResource) persistence.Position { return persistence.Position{ID: sortKey(r)} }
	unchanged := func(r v1.UnhealthyResource) v1.UnhealthyResource { return r }
	return rest.Paged(c, c.Filter(), rows[:min(len(rows), page.Limit)], page.Limit, position, unchanged)
}

// sortKey is the order of the list as one text, for the page token.
func sortKey(r v1.UnhealthyResource) string {
	return fmt.Sprint(len(hcp.Healths())-slices.Index(hcp.Healths(), r.Health), r.ID)
}

func matches(where filter.Expr, r v1.UnhealthyResource) bool {
	values := map[string]string{
		"health": string(r.Health), "health_reason": r.Reason, "kind": r.Kind, "name": r.Name, "project": string(r.Project),
	}
	return filter.Matches(where, func(t filter.Test) bool { return t.PassesText(values[t.Field]) })
}

func (p patient) forOperators(projectName string) v1.UnhealthyResource {
	row := v1.UnhealthyResource{
		ID: p.ID, LRN: p.LRN, Kind: p.kind, Name: p.name, Project: p.Project.Tenant(), ProjectName: projectName, Parent: p.parent,
		Health: p.Health, Reason: p.Reason, Conditions: []string{},
	}
	if since := p.cause().Since; !since.IsZero() {
		row.Since = &since
	}
	for _, c := range p.conditions {
		row.Conditions = append(row.Conditions, c.Type+"/"+c.Reason)
	}
	return row
}
