package jobs

import (
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func jobRoutes(registry kind.Registry) []rest.Route {
	tenant := hcp.ScopeTenant
	accepted := hcp.AcceptedView{}
	return []rest.Route{
		{
			ID:          "jobs.list",
			Method:      "GET",
			Path:        rest.TenantPath + "/jobs",
			Action:      auth.JobList,
			Scope:       tenant,
			CLI:         "job list",
			Conditional: true,
			Summary:     "List jobs, newest first",
			Answer:      v1.Page[hcp.JobView]{},
			Handle:      listJobs,
			Query: rest.PageParams(slices.Concat(rest.SearchParams(persistence.NewestFirst, persistence.OldestFirst),
				[]rest.Param{{Name: "vm", Type: "string", Doc: "Name, ID or LRN"}},
				jobTargetParams(registry), []rest.Param{{Name: "state", Type: "string", Enum: rest.Words(hcp.JobStates())}})...),
		},
		{
			ID:      "jobs.get",
			Method:  "GET",
			Path:    rest.JobPath,
			Action:  auth.JobGet,
			Scope:   tenant,
			CLI:     "job get",
			Summary: "Show a job",
			Answer:  hcp.JobView{},
			Handle:  getJob,
		},
		{
			ID:      "jobs.wait",
			Method:  "GET",
			Path:    rest.JobPath + "/wait",
			Action:  auth.JobGet,
			Scope:   tenant,
			CLI:     "job wait",
			Waits:   true,
			Summary: "Wait for a job to finish",
			Answer:  hcp.JobView{},
			Handle:  waitJob,
			Query:   []rest.Param{{Name: "timeout", Type: "string", Doc: "How long to wait, from 0s to 60s. Defaults to 30s"}},
		},
		{
			ID:      "jobs.cancel",
			Method:  "POST",
			Path:    rest.JobPath + "/cancel",
			Action:  auth.JobCancel,
			Scope:   tenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "job cancel",
			Summary: "Cancel a job at the next safe point",
			Answer:  accepted,
			Handle:  jobVerb(hcp.VerbCancel),
		},
		{
			ID:      "jobs.retry",
			Method:  "POST",
			Path:    rest.JobPath + "/retry",
			Action:  auth.JobRetry,
			Scope:   tenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "job retry",
			Summary: "Retry a failed or cancelled job",
			Answer:  accepted,
			Handle:  jobVerb(hcp.VerbRetry),
		},
		{
			ID:      "jobs.retry_undo",
			Method:  "POST",
			Path:    rest.JobPath + "/retry-undo",
			Action:  auth.JobRetryUndo,
			Scope:   tenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "job retry-undo",
			Summary: "Retry a job's failed rollback",
			Answer:  accepted,
			Handle:  jobVerb(hcp.VerbRetryUndo),
		},
		{
			ID:      "jobs.explain",
			Method:  "GET",
			Path:    rest.JobPath + "/explain",
			Action:  auth.JobGet,
			Scope:   tenant,
			CLI:     "job explain",
			Summary: "Explain a job's current state and show its timeline",
			Answer:  hcp.Explanation{},
			Handle:  explainJob,
		},
	}
}

func opsJobRoutes(registry kind.Registry) []rest.Route {
	project := rest.Param{Name: "project", Type: "string", Doc: "Name, ID or LRN"}
	cluster := rest.Param{Name: "cluster", Type: "string", Doc: "Name, ID or LRN"}
	jobs := rest.OpsRoute("ops.jobs.list", "GET", "/jobs", auth.OpsJobRead, "job list", "List the jobs of all projects", nil,
		v1.Page[v1.OpsJob]{}, opsListJobs)
	jobs.Query = append(jobRoutes(registry)[0].Query, project, cluster)
	jobs.Conditional = true
	retryUndo := rest.OpsRoute("ops.jobs.retry_undo", "POST", "/jobs/{job}/retry-undo", auth.OpsJobRepair, "job retry-undo",
		"Retry a job's failed rollback", nil, hcp.AcceptedView{}, opsRetryUndo)
	abandon := rest.OpsRoute("ops.jobs.abandon", "POST", "/jobs/{job}/abandon", auth.OpsJobRepair, "job abandon",
		"Abandon a job; the operator must clean up any leftover resources", v1.AbandonJob{}, hcp.AcceptedView{}, abandonJob)
	abandon.Observing = true
	cancel := rest.OpsRoute("ops.jobs.cancel", "POST", "/jobs/{job}/cancel", auth.OpsJobRepair, "job cancel",
		"Cancel a job of any project or of an operator", nil, hcp.AcceptedView{}, jobVerb(hcp.VerbCancel))
	for _, r := range []*rest.Route{&cancel, &retryUndo, &abandon} {
		r.Async, r.Audit, r.Status = true, rest.AuditActor, 0
	}
	return []rest.Route{
		jobs,
		rest.OpsRoute("ops.jobs.explain", "GET", "/jobs/{job}/explain", auth.OpsJobRead, "job explain",
			"Explain a job's current state, including provider errors", nil, hcp.Explanation{}, explainJob),
		rest.OpsRoute("ops.jobs.get", "GET", "/jobs/{job}", auth.OpsJobRead, "job get", "Show a job", nil, v1.OpsJob{}, opsGetJob),
		cancel, retryUndo, abandon,
	}
}
