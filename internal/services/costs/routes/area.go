// Package routes serves cost reports.
package routes

import (
	"context"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/costs"
)

// Area returns what the service adds to the API.
func Area(*rest.Server) rest.Area {
	tenant := rest.Route{
		ID:       "costs.get",
		Method:   "GET",
		Path:     rest.TenantPath + "/costs",
		Action:   auth.UsageRead,
		Scope:    hcp.ScopeTenant,
		CLI:      "cost",
		Summary:  "Report daily costs",
		Answer:   v1.CostReport{},
		Handle:   getCosts,
		IsReport: true,
		HasCSV:   true,
		Query: []rest.Param{
			{Name: "from", Type: "string", Doc: "The first day, such as 2026-11-01. Defaults to the start of the month of the last day"},
			{Name: "to", Type: "string", Doc: "The day after the last, at most 731 days later. Defaults to the start of the next month"},
			{Name: "time_zone", Type: "string", Doc: "The IANA time zone of the days. Defaults to that of the price lists"},
			{Name: "group_by", Type: "string", Doc: "project, service, resource or label:KEY; for operators also org. Defaults to project"},
			{Name: "format", Type: "string", Doc: "json, or csv for a report that fits on one page. Defaults to json"},
			{Name: "page_size", Type: "integer", Doc: "Groups per page, from 1 to 10000. A page has at most 400,000 daily values"},
			{Name: "page_token", Type: "string", Doc: "The next_page_token of the previous page. Use the same parameters"},
		},
	}
	ops := tenant
	ops.ID, ops.Path, ops.Action, ops.Scope = "ops.costs.get", rest.OpsPath+"/costs", auth.OpsUsageRead, hcp.ScopeOps
	ops.Query = append([]rest.Param{
		{Name: "project", Type: "string", Doc: "Name, ID or LRN. A deleted project is found only by its ID or LRN"},
		{Name: "org", Type: "string", Doc: "Name, ID or LRN. A deleted organization is found only by its ID or LRN"},
	}, tenant.Query...)
	return rest.Area{
		Routes:           []rest.Route{tenant, ops},
		Conditions:       map[string]rest.ConditionFinder{costs.KindBudget: rest.Each(costs.DiagnoseBudget)},
		ReportsOwnHealth: []string{costs.KindBudget},
		Checks:           []rest.Check{{Rank: rest.RankAccounting, Find: costTrouble}},
	}
}

func costTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	since, err := costs.FailingSince(ctx, s.Store)
	if err != nil || since.IsZero() {
		return nil, err
	}
	return []v1.Attention{{
		Severity: v1.HealthWarning,
		Reason:   "costs_failing",
		Subject:  "costs",
		Since:    &since,
		Message:  "a finished month cannot be closed, or a budget cannot be checked",
		Hint:     `search the hcpd log for "failed to update costs"`,
	}}, nil
}
