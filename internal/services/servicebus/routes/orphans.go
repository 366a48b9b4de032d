package routes

import (
	"cmp"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/rest/kinds"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicebus/messages"
)

func (s handlers) orphanRoutes(queues kinds.Collection) []rest.Route {
	return []rest.Route{
		rest.OpsRoute("ops.queues.orphans", "GET", "/queues/orphans", auth.ProviderRead, "queue orphans",
			"List the queues with messages that the database has no record of", nil, v1.Page[v1.OrphanQueue]{}, rest.Bound(s.orphans)),
		rest.OpsRoute("ops.queues.adopt", "POST", "/queues/adopt", auth.QueueAdopt, "queue adopt",
			"Create a queue that has the messages of an orphan", v1.AdoptQueue{}, queues.Bodies().View(), rest.Bound(s.adopt)),
	}
}

func (s handlers) orphanSource() rest.OrphanSource {
	return rest.OrphanSource{
		List: func(_ *rest.Server, c *rest.Call) (scan orphan.Scan, _ error) {
			const provider = "service-bus"
			found, err := s.broker.Orphans(c.Ctx)
			if err != nil {
				scan.Uncompared = []string{provider}
			}
			for _, q := range found {
				scan.Objects = append(scan.Objects,
					orphan.Object{ID: q.ID, Kind: servicebus.KindQueue, Name: q.Name, Project: q.Project, Provider: provider})
			}
			return scan, nil
		},
		Adopt: func(o orphan.Object, as rest.Adoption) rest.Delegation {
			return rest.Delegation{Route: "ops.queues.adopt", Body: v1.AdoptQueue{ID: o.ID, Project: as.Project, Name: as.Name}}
		},
	}
}

func restoreSteps() []rest.RestoreStep {
	return []rest.RestoreStep{
		rest.AdoptionStep("queues_orphaned", "queues"),
		{Stage: rest.StageOwners, Reason: "webhooks_withheld", Command: "topic-subscription confirm --help",
			Message: "have the owners of the restored webhooks check and confirm them"},
	}
}

func (s handlers) orphans(c *rest.Call) (rest.Answer, error) {
	found, err := s.broker.Orphans(c.Ctx)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(found, func(q messages.Summary) v1.OrphanQueue {
		return v1.OrphanQueue{ID: q.ID, Name: q.Name, Project: q.Project, FIFO: q.IsFIFO, Messages: q.Depth, SizeBytes: q.Size}
	})
}

func (s handlers) adopt(c *rest.Call) (rest.Answer, error) {
	var in v1.AdoptQueue
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	found, err := s.broker.FindOrphan(c.Ctx, in.ID)
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	if attempt.In, err = rest.FindTenant(c, cmp.Or(in.Project, string(found.Project)), "/project"); err != nil {
		return rest.Answer{}, err
	}
	if err := s.broker.Adopt(c.Ctx, found, in, attempt.In.ID, &attempt.Request); err != nil {
		return rest.Answer{}, err
	}
	a, err := s.Admission.Admit(c.Ctx, attempt)
	a = c.NoteOutcome(attempt, a)
	if err != nil {
		if id := attempt.ID; id != found.ID && !attempt.DryRun {
			e := *hcp.AsError(err)
			e.Message += "; the orphan now has the ID " + id
			err = &e
		}
		return rest.Answer{}, err
	}
	out := c.Accepted(a)
	c.Audited = !a.Replayed
	return out, nil
}
